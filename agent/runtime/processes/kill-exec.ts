import { readFile } from 'node:fs/promises';
import { sleep } from '../../../proto/base/index.ts';
import { mapLimited } from '../../../proto/base/map-limited.ts';
import { signalProcess } from '../../host/index.ts';
import type { Context } from '../context.ts';
import { processIds } from '../resources/stats.ts';
import type { ExecSession } from './exec.ts';

/** The most scans for processes that were forked during the scan before. */
const scansMax = 20;
/** The pause in which a process can finish its `fork` or `execve` on a busy host, if a scan has found nothing else to do. */
const pauseMs = 25;
const readsAtOnce = 8;

interface ProcessInfo {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
  /** Whether the process has inherited the exec's marker variable. */
  readonly isMarked: boolean;
  /** False for a zombie, and in the middle of an `execve`. The environment of such a process reads as empty. */
  readonly isKnown: boolean;
  /** Whether the process is stopped or a zombie, and so cannot fork. */
  readonly isIdle: boolean;
}

/**
 * Kills an exec's command and every process that it started. Killing the process group is not enough, because programs such as `timeout`,
 * `su` and `setsid` leave it. Each process is stopped first, so that it can neither fork nor orphan its children during the search.
 */
export async function killExec(context: Context, session: ExecSession): Promise<void> {
  // Wait for the PID, because on a busy host a time limit can pass before the command has started.
  await session.begun;
  const signaled = new Set<number>();
  /** The processes that an earlier scan has found stopped or ended. Their children are in the list of every later scan. */
  const idle = new Set<number>();
  try {
    for (let scan = 0; scan < scansMax; scan += 1) {
      const pids = await processIds(context, session.entry);
      const processes = await mapLimited(pids, readsAtOnce, (pid) => describeProcess(pid, session.marker));
      const found = membersOf(processes.flat(), session).difference(signaled);
      // A process that could not be read may be a member, or may have forked one before it exited. A member finishes a `fork` that it
      // had begun before the signal.
      const isComplete = processes.every(
        ([one]) => one !== undefined && (idle.has(one.pid) || (one.isKnown && !signaled.has(one.pid))),
      );
      if (found.size === 0 && isComplete) return;
      const idleCount = idle.size;
      for (const { pid, isIdle } of processes.flat()) if (isIdle) idle.add(pid);
      for (const pid of found) {
        signaled.add(pid);
        signalProcess(pid, 'SIGSTOP');
      }
      if (found.size === 0 && idle.size === idleCount) await sleep(context.clock, pauseMs);
    }
  } finally {
    for (const pid of signaled) signalProcess(pid, 'SIGKILL');
  }
}

/** The processes in the command's session or with its marker, their descendants, and the members of the sessions that any of them leads. */
function membersOf(processes: readonly ProcessInfo[], { snapshot, entry }: ExecSession): Set<number> {
  const members = new Set(processes.filter(({ isMarked }) => isMarked).map(({ pid }) => pid));
  // The OCI runtime gives each exec a session, but the command need not be its leader.
  const sessionOf = (wanted: number): number | undefined => processes.find(({ pid }) => pid === wanted)?.session;
  const own = sessionOf(snapshot.pid);
  // Never take the session of the container's main process, in case a runtime leaves an exec in it.
  if (own !== sessionOf(entry.container.pid))
    for (const { pid, session } of processes) if (session === own) members.add(pid);
  // The loop also visits the members that it adds.
  for (const member of members) {
    for (const { pid, parent, session } of processes) if (parent === member || session === member) members.add(pid);
  }
  return members;
}

/** Returns an empty list if the process has exited. */
async function describeProcess(pid: number, marker: string): Promise<ProcessInfo[]> {
  const read = (name: string): Promise<string> => readFile(`/proc/${pid}/${name}`, 'latin1').catch(() => '');
  const [environment, stat] = [await read('environ'), await read('stat')];
  if (stat === '') return [];
  // See proc_pid_stat(5). The program's name comes before these fields, in parentheses, and may contain any character.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state, parent, , session] = fields;
  const [environmentStart, environmentEnd] = fields.slice(47);
  const hasNoVariables = environmentEnd !== '0' && environmentStart === environmentEnd;
  const isKnown = environment !== '' || hasNoVariables;
  const isMarked = environment.split('\0').includes(marker);
  const isIdle = state === 'T' || state === 'Z';
  return [{ pid, parent: Number(parent), session: Number(session), isMarked, isKnown, isIdle }];
}

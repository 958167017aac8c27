import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { AppError } from '../../../proto/rpc/error.ts';
import type { ProxyFiles } from './files.ts';
import type { Slot, WorkerState } from './plan.ts';
import { streamsTable } from './forwarding.ts';
import { originalOf, twinSlotOf } from './twins.ts';

/* HAProxy's command sockets; see sections 9.3 and 9.4 of its management guide. */

const idleTimeoutMs = 10_000;
/** How many commands are sent in one line, which must fit into HAProxy's buffer of 16 KiB. */
const commandsPerLine = 10;
const forcedMaintenance = 0x01;

export interface Workers {
  readonly current: number | undefined;
  /** The PIDs of the workers that a reload has replaced, oldest first. */
  readonly old: readonly number[];
}

function ask(path: string, command: string, timeoutMs = idleTimeoutMs): Promise<string> {
  return readAnswer(connect(path).end(`${command}\n`), timeoutMs);
}

async function readAnswer(socket: Socket, timeoutMs: number): Promise<string> {
  socket.setTimeout(timeoutMs, () => socket.destroy(new Error('timed out')));
  return await text(socket).catch((error: Error) => {
    throw new AppError('unavailable', `HAProxy does not answer: ${error.message}`, error);
  });
}

/**
 * Sends a command to a worker through the master socket, which also reaches old workers. The answer has no rows if the worker has exited.
 */
function askWorker(files: ProxyFiles, pid: number, command: string): Promise<string> {
  const socket = connect(files.masterSocket);
  socket.write(`@!${pid} ${command}\n`);
  // End the input only once the answer begins. If it ends while HAProxy 3.0 or later refuses an unknown PID, the master keeps the
  // connection for good, and it allows only ten.
  socket.once('readable', () => socket.end());
  return readAnswer(socket, idleTimeoutMs);
}

/**
 * Makes HAProxy reread its configuration and start a new worker. A signal would not do, because some releases of 3.1 to 3.3 block signals
 * after a failed reload.
 *
 * The next answer to `listWorkers` shows the outcome in every version. Since 2.7, the command returns when the reload has ended. An earlier
 * master drops the connection at once, and accepts no other until then.
 */
export async function reload(files: ProxyFiles, timeoutMs: number): Promise<void> {
  await ask(files.masterSocket, 'reload', timeoutMs).catch(() => undefined);
}

export async function listWorkers(files: ProxyFiles): Promise<Workers> {
  const sections = (await ask(files.masterSocket, 'show proc')).split(/^# /m);
  const workersIn = (title: string): number[] =>
    rowsOf(sections.find((section) => section.startsWith(title)) ?? '')
      .slice(1)
      .sort((a, b) => Number(b.at(-3)) - Number(a.at(-3)))
      .map(([pid]) => Number(pid));
  if (!sections.some((section) => section.startsWith('workers')))
    throw new AppError('unavailable', 'HAProxy did not list its workers');
  const [[current], old] = [workersIn('workers'), workersIn('old workers')];
  // After a failed reload, HAProxy 2.4 and 3.2 list the worker that still serves as old.
  const newest = old.at(-1);
  if (current === undefined && newest !== undefined && (await describeWorker(files, newest)).accepts)
    return { current: newest, old: old.slice(0, -1) };
  return { current, old };
}

export async function describeWorker(
  files: ProxyFiles,
  pid: number,
): Promise<{ fingerprint: string; accepts: boolean }> {
  const info = await askWorker(files, pid, 'show info');
  return { fingerprint: /^description: (\S+)/m.exec(info)?.[1] ?? '', accepts: /^Stopping: 0/m.test(info) };
}

export async function readWorker(files: ProxyFiles): Promise<WorkerState> {
  const readMap = async (file: string): Promise<Map<string, string>> =>
    new Map(rowsOf(await ask(files.workerSocket, `show map ${file}`)).map(([, key = '', value = '']) => [key, value]));
  const [states, connections, tasks, challenges, fallbacks, health] = await Promise.all([
    ask(files.workerSocket, 'show servers state'),
    ask(files.workerSocket, 'show servers conn'),
    readMap(files.tasksMap),
    readMap(files.challengesMap),
    readMap(files.fallbacksMap),
    readMap(files.healthMap),
  ]);
  const used = new Map(parseConnections(connections).map((slot) => [slot.name, slot.usedConnections]));
  const slots = rowsOf(states).map((row): Slot => {
    const [, backend, , server, address, , adminState, weight] = row;
    const name = `${backend}/${server}`;
    const isEnabled = (Number(adminState) & forcedMaintenance) === 0;
    return {
      name,
      target: `${address}:${row[18]}`,
      isEnabled,
      weight: Number(weight),
      usedConnections: used.get(name) ?? 0,
    };
  });
  return {
    slots: withTwins(slots).map(([slot, twin]) => ({ ...slot, twinWeight: twin?.weight })),
    tasks,
    challenges,
    fallbacks,
    health,
  };
}

type SlotUse = Pick<Slot, 'name' | 'target' | 'usedConnections'>;

/** The slots of a worker that have a request in flight, other than WebSockets and event streams. */
export async function busySlots(files: ProxyFiles, pid: number): Promise<SlotUse[]> {
  const slots = parseConnections(await askWorker(files, pid, 'show servers conn'));
  const table = await askWorker(files, pid, `show table ${streamsTable}`);
  const streams = new Map(
    [...table.matchAll(/key=(\S+) .*conn_cur=(\d+)/g)].map(([, key, count]) => [key, Number(count)]),
  );
  return slots.filter(({ name, usedConnections }) => usedConnections > (streams.get(name) ?? 0));
}

/** Runs commands on the current worker, in order. */
export async function runCommands(files: ProxyFiles, commands: readonly string[]): Promise<void> {
  for (let start = 0; start < commands.length; start += commandsPerLine) {
    const answer = await ask(files.workerSocket, commands.slice(start, start + commandsPerLine).join(';'));
    // Treat any output as a failure, except the messages that a successful change of address prints.
    const failure = answer
      .split('\n')
      .find((line) => line !== '' && !/changed from|no need to change|nothing changed/.test(line));
    if (failure !== undefined) throw new AppError('internal', `HAProxy rejected a change: ${failure}`);
  }
}

function parseConnections(answer: string): SlotUse[] {
  const servers = rowsOf(answer).map(([name = '', , address, port, , , used]) => ({
    name,
    target: `${address}:${port}`,
    usedConnections: Number(used),
  }));
  return withTwins(servers).map(([slot, twin]) => ({
    ...slot,
    usedConnections: slot.usedConnections + (twin?.usedConnections ?? 0),
  }));
}

/** Picks the slots from a worker's servers, and pairs each with the same slot of the backend's twin. */
function withTwins<T extends SlotUse>(servers: readonly T[]): [slot: T, twin: T | undefined][] {
  const byName = new Map(servers.map((server) => [server.name, server]));
  return servers
    .filter(({ name }) => /\/s\d+$/.test(name) && name === originalOf(name))
    .map((slot) => [slot, byName.get(twinSlotOf(slot.name))]);
}

function rowsOf(answer: string): string[][] {
  const lines = answer.split('\n').map((line) => line.trim());
  return lines.filter((line) => line !== '' && !line.startsWith('#')).map((line) => line.split(/\s+/));
}

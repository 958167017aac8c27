import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { exec, execResult, hostNames, limitMemory, until } from '../../deploy/lab/index.ts';
import { agentSocket } from './bench-hosts.ts';
import { countOption } from './comparison.ts';
import { idleCommand } from './docker-client.ts';
import { loads, underLoad } from './loads.ts';
import { boxImage, withSystem, type System } from './two-systems.ts';

/** Containers saturate the CPU, then the disk, then the memory of three managers, while builds and backups run. No host fails. */

export const parts: readonly string[] = Object.keys(loads);
export const options: readonly string[] = ['minutes'];

// Private programs are charged to their host's memory, and can be evicted from it.
const layout = { name: 'overload', hostCount: 3, managerCount: 3, privatePrograms: true };
const hostMemoryBytes = 2 ** 30;
const commandLimitMs = 300_000;
const logDirectory = join(import.meta.dirname, '../../dist/overload-logs');

const randomFile = (path: string): string => `dd if=/dev/urandom of=${path} bs=1M count=32 2>/dev/null`;
const stack = {
  services: {
    fenced: {
      image: boxImage,
      command: idleCommand,
      deploy: { replicas: layout.hostCount, labels: { 'tallship.outage-policy': 'fence' } },
    },
    writer: {
      image: boxImage,
      command: ['sh', '-c', `while :; do ${randomFile('/data/file')}; sleep 10; done`],
      volumes: ['data:/data'],
      deploy: { placement: { constraints: ['node.hostname==h3'] } },
    },
  },
  volumes: { data: {} },
};
const pruneCache = `curl -sSf --unix-socket ${agentSocket} -X POST http://localhost/build/prune`;
const build = `tsctl build -q --no-cache -t built /run/work && tsctl rmi built && ${pruneCache}`;

async function prepare({ lab }: System): Promise<void> {
  const script = `mkdir /run/work "$3"; cd /run/work; echo "$1" >compose.yaml; echo "$2" >Dockerfile
    tsctl stack deploy app; tsctl backup configure --on h2 "$3"`;
  const dockerfile = `FROM ${boxImage}\nRUN ${randomFile('/file')}`;
  const args = [JSON.stringify(stack), dockerfile, join(lab.root, 'h2/repository')];
  await exec(lab, 'h2', ['sh', '-ec', script, 'prepare', ...args], { timeoutMs: commandLimitMs });
  for (const host of hostNames(lab.spec)) await limitMemory(lab, host, hostMemoryBytes);
}

/** Repeats a command until `signal` aborts, and lets the last one finish. Returns how often it succeeded. */
async function repeat({ lab }: System, host: string, script: string, signal: AbortSignal): Promise<string> {
  let [succeeded, all] = [0, 0];
  for (; !signal.aborted; all++) {
    const { code, stderr } = await execResult(lab, host, ['sh', '-c', script], { timeoutMs: commandLimitMs });
    if (code === 0) succeeded++;
    else {
      console.log(`${script}: ${stderr.trim()}`);
      await sleep(1000);
    }
  }
  return `${succeeded} of ${all}`;
}

/** Waits for a leader, and for the replacements of tasks that were killed. */
function runningFencedTasks(system: System): Promise<string[]> {
  const filters = encodeURIComponent(JSON.stringify({ service: ['app_fenced'] }));
  const running = async (): Promise<string[] | undefined> => {
    const tasks = await system
      .api('h1')
      .call<{ ID: string; Status: { State: string } }[]>('GET', `/tasks?filters=${filters}`)
      .catch(() => []);
    const ids = tasks.filter(({ Status }) => Status.State === 'running').map(({ ID }) => ID);
    return ids.length === layout.hostCount ? ids : undefined;
  };
  return until('all fenced tasks run', running, { timeoutMs: commandLimitMs, pauseMs: 500 });
}

function countLogged(system: System, message: string): number {
  const logs = hostNames(system.lab.spec).map((host) => readFileSync(`${system.root(host)}/run/agent.log`, 'utf8'));
  return logs.join('').split(message).length - 1;
}

/** cgroup v1 counts a kill only in the victim's own cgroup, so this reads the machine's counter. */
function oomKills(): number {
  return Number(/^oom_kill (\d+)/m.exec(readFileSync('/proc/vmstat', 'utf8'))?.[1]);
}

async function measure(system: System, script: string, durationMs: number): Promise<object> {
  const counters = (): Record<'elections' | 'down' | 'oomKills', number> => ({
    elections: countLogged(system, 'became leader in term'),
    down: countLogged(system, 'node is down'),
    oomKills: oomKills(),
  });
  const [fenced, before] = [await runningFencedTasks(system), counters()];
  assert.ok(before.elections > 0, 'the log does not show the first election');
  const end = new AbortController();
  const commands = Promise.all([
    repeat(system, 'h2', build, end.signal),
    repeat(system, 'h1', 'tsctl backup run', end.signal),
  ]);
  await underLoad(system, { script, containersPerHost: 1 }, () => sleep(durationMs)).finally(() => end.abort());
  const [builds, backups] = await commands;
  const [survivors, after] = [await runningFencedTasks(system), counters()];
  return {
    elections: after.elections - before.elections,
    'nodes down': after.down - before.down,
    'fenced tasks killed': fenced.filter((id) => !survivors.includes(id)).length,
    builds,
    backups,
    'OOM kills': after.oomKills - before.oomKills,
  };
}

export async function run(chosen: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const phases = Object.entries(loads).filter(([name]) => chosen.length === 0 || chosen.includes(name));
  const phaseMs = (countOption(given, 'minutes', 10) * 60_000) / phases.length;
  await withSystem('Tallship', layout, async (system) => {
    const rows: Record<string, object> = {};
    try {
      await prepare(system);
      for (const [name, script] of phases) rows[name] = await measure(system, script, phaseMs);
    } finally {
      console.table(rows);
      for (const host of hostNames(system.lab.spec))
        cpSync(`${system.root(host)}/run/agent.log`, join(logDirectory, `${host}.log`));
    }
    console.log(`Target: no election, no node down, no fenced task killed. The agents' logs are in ${logDirectory}.`);
  });
}

import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, open, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  freezeGroup,
  groupDirectories,
  limitGroupMemory,
  makeGroup,
  processesOf,
  removeGroup,
  thawGroups,
} from './cgroups.ts';
import { programDirectories } from './lab-state.ts';
import type { Lab } from './lab-state.ts';
import { mainAddress, renderEtcHosts, routerName } from './plan.ts';
import { attachHost, detachHost, unplugHost } from './network.ts';
import { hostDirectory, initOf, startTime } from './init.ts';
import { releaseLoopDevices } from './loop-devices.ts';
import { configureAgent } from './registry.ts';
import { outputOf, runAttached, runResult, until } from './run.ts';
import type { RunOptions, RunResult } from './run.ts';

/** What a host runs by itself: the product's agent, the lab's router with its image registry, or nothing. */
export type HostRole = 'agent' | 'router' | 'bare';

export function hostGroup(lab: Lab, host: string): string {
  return `tslab-${lab.spec.name}/${host}`;
}

/** Boots a host with new namespaces, an empty /run and a link to the router. The host keeps what it had on its disk. */
export async function powerOn(lab: Lab, host: string, role: HostRole): Promise<void> {
  if ((await initOf(lab, host)) !== undefined) throw new Error(`${host} is already running`);
  const folder = hostDirectory(lab, host);
  for (const part of ['etc', 'lib', 'log']) await mkdir(join(folder, part), { recursive: true });
  await writeFile(join(folder, 'hosts'), renderEtcHosts(lab.spec, host));
  await writeFile(join(folder, 'resolv.conf'), `nameserver ${mainAddress(routerName)}\n`);
  if (host !== routerName) await configureAgent(lab, host);
  await makeGroup(hostGroup(lab, host));
  const boot = await startBoot(lab, host, role);
  try {
    const init = await until(`${host} has an init process`, () => boot.firstChild());
    await writeFile(join(folder, 'init'), `${init} ${await startTime(init)}`);
    await attachHost(lab, host, init);
    boot.go();
    await until(`${host} has booted`, async () => {
      if ((await initOf(lab, host)) === undefined) throw new Error(`${host} did not boot: ${await bootLog(folder)}`);
      return existsSync(`/proc/${init}/root/run/lab/booted`) ? true : undefined;
    });
  } catch (error) {
    await powerOff(lab, host);
    throw error;
  }
}

async function bootLog(folder: string): Promise<string> {
  return (await readFile(join(folder, 'log/boot.log'), 'utf8')).trim();
}

interface Boot {
  /** The PID, as this machine sees it, of the host's init process. Undefined until that process exists. */
  firstChild(): Promise<number | undefined>;
  go(): void;
}

async function startBoot(lab: Lab, host: string, role: HostRole): Promise<Boot> {
  const folder = hostDirectory(lab, host);
  const log = await open(join(folder, 'log/boot.log'), 'w');
  const unshare = ['--mount', '--uts', '--ipc', '--pid', '--net', '--cgroup', '--fork', '--propagation', 'private'];
  const boot = [join(import.meta.dirname, 'boot'), host, role, folder, programDirectories(lab)];
  const child = spawn('sh', await inGroup(hostGroup(lab, host), ['unshare', ...unshare, 'tini', '--', ...boot]), {
    detached: true,
    cwd: '/',
    stdio: ['pipe', log.fd, log.fd],
  });
  await log.close();
  const { pid, stdin } = child;
  if (pid === undefined || stdin === null) throw new Error(`could not start ${host}`);
  let ended = false;
  child.on('exit', () => (ended = true));
  stdin.on('error', () => undefined);
  return {
    async firstChild() {
      if (ended) throw new Error(`${host} did not boot: ${await bootLog(folder)}`);
      const text = await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8').catch(() => '');
      const first = Number(text.trim().split(' ')[0]);
      if (first === 0 || (await readFile(`/proc/${first}/comm`, 'utf8').catch(() => '')).trim() !== 'tini')
        return undefined;
      return first;
    },
    go() {
      stdin.end('go\n');
      // Kill `unshare`, which only waits for its child. Its cgroup must be free of processes, and the host keeps running without it.
      child.kill('SIGKILL');
      child.unref();
    },
  };
}

/** Arguments for `sh` that run a command inside a control group from its first instruction on. */
async function inGroup(group: string, command: readonly string[]): Promise<string[]> {
  const folders = await groupDirectories(group);
  const script = 'while [ "$1" != -- ]; do echo $$ >"$1/cgroup.procs"; shift; done; shift; exec "$@"';
  return ['-c', script, 'lab', ...folders, '--', ...command];
}

/** Simulates a power cut: the host goes silent, and its processes are killed without any cleanup. The host's disk is kept. */
export async function powerOff(lab: Lab, host: string): Promise<void> {
  const group = hostGroup(lab, host);
  // Unplug the host first. Its kernel lives on, and would close the connections of the killed processes, which no real power cut does.
  await unplugHost(lab, host);
  const init = await initOf(lab, host);
  if (init !== undefined) process.kill(init, 'SIGKILL');
  // Kill the processes that are left in the host's cgroup. Only those that entered it from outside can outlive the host's PID 1.
  await until(`all processes on ${host} have exited`, async () => {
    const left = await living(await processesOf(group));
    for (const pid of left) killQuietly(pid);
    await thawGroups(group);
    return left.length === 0 ? true : undefined;
  });
  await detachHost(lab, host);
  await removeGroup(group);
  await releaseLoopDevices(hostDirectory(lab, host));
  await rm(join(hostDirectory(lab, host), 'init'), { force: true });
}

/** Loses a host together with its disk. `powerOn` then boots a new machine with the same name and address. The logs stay. */
export async function destroy(lab: Lab, host: string): Promise<void> {
  await powerOff(lab, host);
  for (const part of ['etc', 'lib', 'contexts']) {
    await rm(join(hostDirectory(lab, host), part), { recursive: true, force: true });
  }
}

async function living(pids: readonly number[]): Promise<number[]> {
  const started = await Promise.all(pids.map((pid) => startTime(pid)));
  return pids.filter((_, index) => started[index] !== undefined);
}

function killQuietly(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // The process has already exited.
  }
}

/** Freezes or thaws every process of a host. The kernel of a frozen host still answers on the network. */
export async function pause(lab: Lab, host: string, paused: boolean): Promise<void> {
  await requireInit(lab, host);
  await freezeGroup(hostGroup(lab, host), paused);
}

/** Gives a host this much memory until it is powered off. */
export function limitMemory(lab: Lab, host: string, bytes: number): Promise<void> {
  return limitGroupMemory(hostGroup(lab, host), bytes);
}

async function requireInit(lab: Lab, host: string): Promise<number> {
  const init = await initOf(lab, host);
  if (init === undefined) throw new Error(`${host} is off: "lab power-on ${host}" starts it`);
  return init;
}

async function enter(lab: Lab, host: string, command: readonly string[], cwd: string): Promise<string[]> {
  const init = await requireInit(lab, host);
  const environment = [
    'HOME=/root',
    `TERM=${process.env['TERM'] ?? 'dumb'}`,
    `PATH=${programDirectories(lab)}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
  ];
  const spaces = ['--mount', '--uts', '--ipc', '--pid', '--net', '--cgroup'];
  const inside = ['env', '-i', '-C', cwd, ...environment, ...command];
  return inGroup(`${hostGroup(lab, host)}/host`, ['nsenter', '-t', `${init}`, ...spaces, '--', ...inside]);
}

/** Runs a command on a host as root, and returns its output and exit code without throwing. */
export async function execResult(
  lab: Lab,
  host: string,
  command: readonly string[],
  options: RunOptions = {},
): Promise<RunResult> {
  return runResult('sh', await enter(lab, host, command, options.cwd ?? '/'), { ...options, cwd: '/' });
}

/** Runs a command on a host as its root; throws when it fails. */
export async function exec(
  lab: Lab,
  host: string,
  command: readonly string[],
  options: RunOptions = {},
): Promise<string> {
  return outputOf(`${host}: ${command.join(' ')}`, await execResult(lab, host, command, options));
}

/** Runs a command on a host, attached to this terminal and in the caller's working directory. */
export async function execAttached(lab: Lab, host: string, command: readonly string[]): Promise<number> {
  return runAttached('sh', await enter(lab, host, command, process.cwd()));
}

/** Every host that has a directory in the lab. The router comes last, because the other hosts depend on it. */
export async function knownHosts(lab: Lab): Promise<string[]> {
  const entries = await readdir(lab.root, { withFileTypes: true }).catch(() => []);
  const names = entries.filter((entry) => entry.isDirectory()).map((entry) => entry.name);
  return names.filter((name) => /^h\d+$/.test(name)).concat(names.includes(routerName) ? [routerName] : []);
}

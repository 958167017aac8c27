import { mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Clock } from '../../../proto/base/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { readTextIfReadable, replaceFileSync, spawnProcess } from '../../host/index.ts';
import { environment, type Tools } from '../processes/conmon.ts';
import { killMatching } from '../processes/kill-matching.ts';

/** Milliseconds since boot. This clock cannot be set, counts during suspend, and is the same for every process. */
export function uptimeMs(): number {
  return Math.round(Number.parseFloat(readFileSync('/proc/uptime', 'utf8')) * 1000);
}

/** Reads a lease's deadline, which is the uptime until which its containers may run. Returns 0 if the file cannot be read. */
export function readDeadline(leaseFile: string): number {
  return Number(readTextIfReadable(leaseFile)) || 0;
}

/** Writes a lease's deadline. The write is synchronous, because the file is on a tmpfs and must not queue behind disk I/O. */
export function writeDeadline(leaseFile: string, deadlineMs: number): void {
  mkdirSync(dirname(leaseFile), { recursive: true, mode: 0o700 });
  replaceFileSync(leaseFile, `${Math.floor(deadlineMs)}\n`);
}

/**
 * The watchdog script, which kills a container when its lease expires. The kill is in an exit trap and starts with shell builtins, so it
 * works even if the shell cannot fork. The trap then calls the OCI runtime, to cover a shared PID namespace and a paused container, which
 * cgroup v1 does not kill until it is resumed.
 */
const script = `
lease=$1 pid=$2 ticks=$3 id=$4
shift 4
alive() { read -r stat <"/proc/$pid/stat" && set -- \${stat##*) } && [ "\${20}" = "$ticks" ]; }
valid() { read -r deadline <"$lease" && IFS='. ' read -r s cs _ </proc/uptime && [ "$s$cs"0 -lt "$deadline" ]; }
in_use() { [ -e "$MARK" ]; }
trap '' HUP INT TERM
trap 'if alive; then kill -KILL "$pid"; fi; if in_use; then "$@" kill --all "$id" KILL; "$@" resume "$id"; fi' EXIT
echo -1000 >/proc/self/oom_score_adj
while valid; do
  in_use || { trap - EXIT; exit; }
  alive || exit
  sleep 1
done
`;

interface WatchedContainer {
  readonly id: string;
  readonly pid: number;
  readonly pidTicks: string;
  readonly inUseMarker: string;
  readonly leaseFile: string;
}

/**
 * Starts a process that outlives the agent and kills the container when its lease expires. Call this after the container's PID 1 is created
 * but before it is started. The container then cannot run without a lease, however long the agent stalls.
 */
export function startWatchdog(tools: Pick<Tools, 'runtime' | 'runtimeArgs'>, container: WatchedContainer): void {
  const { id, pid, pidTicks, inUseMarker, leaseFile } = container;
  const args = [leaseFile, String(pid), pidTicks, id, tools.runtime, ...tools.runtimeArgs];
  spawnProcess('sh', ['-c', script, 'lease-watchdog', ...args], {
    newSession: true,
    cwd: '/',
    // crun would otherwise create a file in /tmp when it starts, and so wait for a disk that hangs.
    env: environment({ MARK: inUseMarker, _LIBCONTAINER_STATEDIR: dirname(leaseFile) }),
  });
  if (readDeadline(leaseFile) <= uptimeMs()) {
    throw new AppError('failedPrecondition', 'the container belongs to a fenced task that holds no lease');
  }
}

/**
 * Ends the watchdog of a container's previous run. It may sleep through the cleanup of that run, and would then kill the next run as the
 * remains of its own.
 */
export async function endWatchdog(clock: Clock, leaseFile: string | undefined): Promise<void> {
  if (leaseFile !== undefined) await killMatching(clock, `\0lease-watchdog\0${leaseFile}\0`);
}

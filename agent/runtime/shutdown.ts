import { systemClock } from '../../proto/base/index.ts';
import { processEnd, settlesWithin, signalProcess } from '../host/index.ts';
import { timestamp } from './context.ts';
import type { Context } from './context.ts';
import { readExitCode } from './exits.ts';
import { monitorEnd, isProcessAlive } from './liveness.ts';
import { runOciCommand } from './monitor.ts';
import { findTools } from './open-runtime.ts';
import type { RuntimeOptions } from './open-runtime.ts';
import { Paths } from './paths.ts';
import { loadUnits, saveUnit } from './records.ts';
import { defaultGraceMs, stopSignalOf } from './stop.ts';
import type { Unit } from './unit.ts';

type ShutdownOptions = Pick<RuntimeOptions, 'root' | 'runDirectory' | 'runtimePath' | 'log' | 'clock'>;

/** A process in uninterruptible sleep survives SIGKILL, and must not block the shutdown. */
const killTimeoutMs = 10_000;

/**
 * Stops all containers in parallel, each with its own signal and grace period. The runtime must be closed. The containers stay recorded as
 * running, so the next agent cleans up and applies restart policies just as it does after a power failure.
 */
export async function stopContainersForShutdown(options: ShutdownOptions): Promise<void> {
  const paths = new Paths(options.root, options.runDirectory);
  const { log, clock = systemClock } = options;
  const context = { paths, tools: findTools(options, paths), log, clock };
  const { units } = await loadUnits(paths);
  // Waiting for a process does not keep the event loop alive.
  const releaseEventLoop = clock.after(Infinity, () => undefined);
  await Promise.all(
    units.map((unit) =>
      stopContainer(context, unit).catch((error: unknown) =>
        log.error({ id: unit.id, error }, 'failed to stop a container'),
      ),
    ),
  );
  releaseEventLoop();
}

async function stopContainer(context: Pick<Context, 'paths' | 'tools' | 'log' | 'clock'>, unit: Unit): Promise<void> {
  if (!(await isProcessAlive(unit))) return;
  const { paths, tools, log, clock } = context;
  const { pid, name, status, config } = unit.container;
  const exited = processEnd(pid);
  if (status === 'paused') await runOciCommand(tools, 'resume', unit.id);
  signalProcess(pid, stopSignalOf(unit));
  if (!(await settlesWithin(clock, exited, config.stopTimeoutMs ?? defaultGraceMs))) signalProcess(pid, 'SIGKILL');
  await settlesWithin(clock, monitorEnd(context, unit.id), killTimeoutMs);
  const exitCode = await readExitCode(paths.exits, unit.id);
  log.info({ container: name, exitCode }, 'stopped a container for host shutdown');
  if (exitCode === undefined) return;
  unit.change({}, { shutdownExit: { exitCode, finishedAt: timestamp(clock) } });
  await saveUnit(paths, unit);
}

import { constants } from 'node:os';
import { processEnd, runOrThrow, signalProcess } from '../host/index.ts';
import { timestamp } from './context.ts';
import type { Context } from './context.ts';
import { readExitCode } from './exits.ts';
import { monitorEnd, isProcessAlive } from './liveness.ts';
import { findTools } from './open-runtime.ts';
import type { RuntimeOptions } from './open-runtime.ts';
import { Paths } from './paths.ts';
import { loadUnits, saveUnit } from './records.ts';
import { defaultGraceMs, stopSignalOf, within } from './stop.ts';
import type { Unit } from './unit.ts';

type ShutdownOptions = Pick<RuntimeOptions, 'root' | 'runDirectory' | 'runtimePath' | 'log'>;

/** A process in uninterruptible sleep survives SIGKILL, and must not block the shutdown. */
const killTimeoutMs = 10_000;
const keepAliveMs = 60_000;

/**
 * Stops all containers in parallel, each with its own signal and grace period. The runtime must be closed. The containers stay recorded as
 * running, so the next agent cleans up and applies restart policies just as it does after a power failure.
 */
export async function stopContainersForShutdown(options: ShutdownOptions): Promise<void> {
  const paths = new Paths(options.root, options.runDirectory);
  const context = { paths, tools: findTools(options, paths), log: options.log };
  const { units } = await loadUnits(paths);
  // Waiting for a process does not keep the event loop alive.
  const keepAlive = setInterval(() => undefined, keepAliveMs);
  await Promise.all(
    units.map((unit) =>
      stopContainer(context, unit).catch((error: unknown) =>
        options.log.error({ id: unit.id, error }, 'failed to stop a container'),
      ),
    ),
  );
  clearInterval(keepAlive);
}

async function stopContainer(context: Pick<Context, 'paths' | 'tools' | 'log'>, unit: Unit): Promise<void> {
  if (!(await isProcessAlive(unit))) return;
  const { paths, tools, log } = context;
  const { pid, name, status, config } = unit.container;
  const exited = processEnd(pid);
  if (status === 'paused') await runOrThrow(tools.runtime, [...tools.runtimeArgs, 'resume', unit.id]);
  signalProcess(pid, stopSignalOf(unit));
  if (!(await within(exited, config.stopTimeoutMs ?? defaultGraceMs))) signalProcess(pid, constants.signals.SIGKILL);
  await within(monitorEnd(context, unit.id), killTimeoutMs);
  const exitCode = await readExitCode(paths.exits, unit.id);
  log.info({ container: name, exitCode }, 'stopped a container for host shutdown');
  if (exitCode === undefined) return;
  unit.change({}, { shutdownExit: { exitCode, finishedAt: timestamp(Date.now()) } });
  await saveUnit(paths, unit);
}

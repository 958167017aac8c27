import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { discardVolumes, keepVolumes } from './anonymous-volumes.ts';
import type { Context } from './context.ts';
import { forget } from './create.ts';
import { missedExits } from './exits.ts';
import { clearUnfinishedRun } from './leftovers.ts';
import type { Lifecycle } from './lifecycle.ts';
import { loadUnits } from './records.ts';
import { logTarget, sandboxRequest, runMark } from './start.ts';
import { isMonitorAlive, isProcessAlive } from './liveness.ts';
import type { Unit } from './unit.ts';

/**
 * Adopts the containers of an earlier agent: running, exited, partly created or partly removed. Exits must already be watched, so
 * that none is missed.
 */
export async function adoptAll(context: Context, lifecycle: Lifecycle): Promise<void> {
  const { units, remains, quarantined } = await loadUnits(context.paths);
  for (const unit of units) {
    context.units.add(unit);
    context.units.claimName(unit.container.name, unit.id);
  }
  const known = new Set([...units.map(({ id }) => id), ...quarantined.keys()]);
  const bundles = await readdir(dirname(context.paths.bundle('x'))).catch(() => []);
  const strangers = new Set([...remains, ...bundles.filter((id) => !known.has(id))]);
  const report = (id: string) => (error: unknown) => context.log.error({ id, error }, 'failed to restore a container');
  await Promise.all([
    ...units.map((unit) => adoptOne(context, lifecycle, unit).catch(report(unit.id))),
    ...[...quarantined].map(([id, reason]) => quarantine(context, id, reason).catch(report(id))),
    ...[...strangers].map((id) => clearStranger(context, id).catch(report(id))),
  ]);
  for (const id of await missedExits(context.paths.exits)) {
    const unit = context.units.find(id);
    if (unit !== undefined) await lifecycle.ended(unit).catch(report(id));
  }
  for (const unit of units) if (wantsToRun(unit)) lifecycle.revive(unit);
}

/** Keeps all of the container's files. Its process is killed, because a replacement task would write to the same volumes. */
async function quarantine(context: Context, id: string, reason: string): Promise<void> {
  const record = context.paths.record(id);
  context.log.error(
    { id, record },
    `quarantined a container because ${reason}; its writable layer, volumes and logs are kept`,
  );
  await clearUnfinishedRun(context, id);
}

/** Cleans up a container without a record, whose creation or removal was interrupted. */
async function clearStranger(context: Context, id: string): Promise<void> {
  await clearUnfinishedRun(context, id);
  await discardVolumes(context, id);
  await forget(context, id);
}

async function adoptOne(context: Context, lifecycle: Lifecycle, unit: Unit): Promise<void> {
  const { status, config } = unit.container;
  await keepVolumes(context, unit.id);
  const isOver = status === 'exited' && config.autoRemove === true;
  if (status === 'removing' || isOver) return lifecycle.remove(unit, { volumes: true });
  if (status !== 'running' && status !== 'paused') {
    // A start may have been interrupted before it was recorded, or a cleanup.
    if (existsSync(runMark(context, unit.id))) await clearUnfinishedRun(context, unit.id);
    return;
  }
  unit.began();
  if (!(await isProcessAlive(unit))) {
    // Its conmon may be just about to write the exit code.
    if (await isMonitorAlive(context, unit.id)) lifecycle.followMonitor(unit);
    else await lifecycle.ended(unit);
    return;
  }
  const sandbox = await context.network.setUp(sandboxRequest(context, unit));
  unit.change({ endpoints: sandbox.endpoints, ports: sandbox.ports });
  await context.logs.begin(logTarget(context, unit));
  lifecycle.watch(unit);
}

/**
 * Applies restart policies after a reboot or an agent restart. As in Docker, `always` also restarts a manually stopped container,
 * and `unless-stopped` does not.
 */
function wantsToRun({ container, hidden, alive }: Unit): boolean {
  if (alive || container.startedAt === '' || container.status === 'removing') return false;
  if (container.status === 'restarting') return true;
  const policy = container.config.restart?.name;
  return policy === 'always' || (policy === 'unless-stopped' && !hidden.stoppedByHand);
}

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { bandwidthOf, problemsOfBandwidth } from '../../../proto/model/network/bandwidth.ts';
import { withoutV1Limits } from '../../../proto/model/containers/cgroup-limits.ts';
import { isEqual } from '../../../proto/model/equal.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { HostFacts } from '../../host/index.ts';
import type { ContainerConfig, Limits } from '../config.ts';
import type { Context } from '../context.ts';
import { deviceNumbers } from './devices.ts';
import { cgroupRoot } from './cgroups.ts';
import { runOciCommand } from '../processes/conmon.ts';
import { toResources } from '../oci/resources.ts';
import type { ContainerUpdate } from '../runtime-port.ts';
import { saveRecord } from '../records.ts';
import { cgroupPathOf } from '../spec-context.ts';
import type { ContainerEntry } from '../container-entry.ts';

/**
 * Drops the limits that this kernel does not support. As in Docker, a container runs without its block I/O weights, and without the soft
 * limit of its memory reservation, for which the scheduler still keeps room.
 */
export function possibleLimits(
  requested: Limits,
  { hasBlockWeights, hasMemoryController, cgroupMode }: HostFacts,
): Limits {
  const { memoryReservationBytes: _soft, ...unreserved } = requested;
  const kept = hasMemoryController ? requested : unreserved;
  const limits: Limits = cgroupMode === 'v2' ? withoutV1Limits(kept) : kept;
  if (hasBlockWeights) return limits;
  const { blkioWeight: _, blkioWeightDevices: __, ...possible } = limits;
  return possible;
}

export function checkBandwidth({ limits, network }: ContainerConfig): void {
  const [problem] = problemsOfBandwidth(limits, network?.mode);
  if (problem !== undefined) throw new AppError('invalid', problem);
}

/** Changes limits and the restart policy, at once for a running container. The caller holds its lock. */
export async function updateContainer(context: Context, entry: ContainerEntry, change: ContainerUpdate): Promise<void> {
  const { config } = entry.container;
  const limits = change.limits === undefined ? undefined : possibleLimits(change.limits, context.facts);
  const next: ContainerConfig = {
    ...config,
    ...(change.restart === undefined ? {} : { restart: change.restart }),
    ...(limits === undefined ? {} : { limits: { ...config.limits, ...limits } }),
  };
  if (next.autoRemove === true && change.restart !== undefined && change.restart.name !== 'no') {
    throw new AppError('invalid', 'Restart policy cannot be updated because AutoRemove is enabled for the container');
  }
  checkBandwidth(next);
  if (entry.alive && limits !== undefined) await applyAllLimits(context, entry, limits);
  entry.change({ config: next });
  await saveRecord(context.paths, entry);
  context.events.emit(entry.container, 'update');
}

/**
 * Applies new limits to a running container. The bandwidth is changed first, because it can be rolled back if the kernel rejects another
 * limit.
 */
async function applyAllLimits(context: Context, entry: ContainerEntry, limits: Limits): Promise<void> {
  const present = entry.container.config.limits;
  const [before, after] = [bandwidthOf(present), bandwidthOf({ ...present, ...limits })];
  if (isEqual(before, after)) return applyLimits(context, entry, limits);
  try {
    await context.network.limitBandwidth(entry.id, after);
    await applyLimits(context, entry, limits);
  } catch (error) {
    await context.network.limitBandwidth(entry.id, before).catch(() => undefined);
    throw error;
  }
}

async function applyLimits(context: Context, entry: ContainerEntry, limits: Limits): Promise<void> {
  const file = join(context.paths.bundle(entry.id), 'update.json');
  const { memoryBytes = 0, memorySwapBytes = 0 } = entry.container.config.limits ?? {};
  // If either the memory or the swap limit changes, pass both to the OCI runtime, because they must be updated together.
  const isMemory = limits.memoryBytes !== undefined || limits.memorySwapBytes !== undefined;
  const changed = isMemory ? { memoryBytes, memorySwapBytes, ...limits } : limits;
  await writeFile(file, JSON.stringify(toResources(changed, deviceNumbers)));
  await runOciCommand(context.tools, 'update', '--resources', file, entry.id);
  await liftLimits(context, entry, limits);
}

/**
 * Removes the PID and CPU limits by writing the cgroup files directly, because crun 1.8 writes values for "unlimited" that the kernel
 * rejects.
 */
async function liftLimits(context: Context, entry: ContainerEntry, { pids, cpuQuotaUs }: Limits): Promise<void> {
  const isUnified = context.facts.cgroupMode === 'v2';
  const lift = (controller: string, name: string, text: string): Promise<void> =>
    writeFile(join(cgroupRoot, isUnified ? '' : controller, cgroupPathOf(context, entry), name), text);
  if (pids !== undefined && pids <= 0) await lift('pids', 'pids.max', 'max');
  if (cpuQuotaUs === undefined || cpuQuotaUs >= 0) return;
  await (isUnified ? lift('', 'cpu.max', 'max') : lift('cpu', 'cpu.cfs_quota_us', '-1'));
}

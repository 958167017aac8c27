import { hostname } from 'node:os';
import { nanosecondsPerMs } from '../../../proto/base/duration.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { hostPlatform } from '../../build/index.ts';
import type { BuildCacheEntry } from '../../build/types.ts';
import type { ApiContext } from '../context.ts';
import type { GrpcService } from './grpc-service.ts';
import type { Draft } from './messages.ts';
import { timestamp } from './messages.ts';

/** The builder as a machine: what it is and what its cache holds. */
export function addWorkerCalls(service: GrpcService, context: ApiContext): void {
  service
    .answer('Info', ['Empty', 'Info'], () => ({ version: versionOf(context) }))
    .answer('ListWorkers', ['FilterRequest', 'Workers'], () => ({ workers: [describeWorker(context)] }))
    .answer('DiskUsage', ['FilterRequest', 'DiskUsage'], ({ filter }) => {
      refuseFilters(filter);
      return { records: context.builder.cacheEntries().map(showEntry) };
    })
    .stream('Prune', ['PruneRequest', 'UsageRecord'], async function* (request) {
      refuseFilters(request.filter);
      refuseFreeSpace(request.minFreeSpace);
      const before = context.builder.cacheEntries();
      const { removed } = await context.builder.pruneCache({
        all: request.all,
        keepBytes: Math.max(request.reservedSpace, request.maxUsedSpace),
        ...(request.keepDuration === 0 ? {} : { unusedMs: request.keepDuration / nanosecondsPerMs }),
      });
      yield* before.filter(({ id }) => removed.includes(id)).map(showEntry);
    });
}

/**
 * The label of the snapshotter is what buildx goes by: with it, it lets its users export archives and push at once, and leaves both to the
 * builder (docker/buildx, driver/docker/driver.go).
 */
export function describeWorker(context: ApiContext): Draft<'Worker'> {
  const { id, storageDriver } = context.host;
  const gateway = context.networks.inspectNetwork('bridge')?.subnets[0]?.gateway;
  const labels = {
    // For `--add-host NAME:host-gateway`, which buildx turns into an address itself.
    ...(gateway === undefined ? {} : { 'org.mobyproject.buildkit.worker.moby.host-gateway-ip': gateway }),
    'org.mobyproject.buildkit.worker.executor': 'oci',
    'org.mobyproject.buildkit.worker.hostname': hostname(),
    'org.mobyproject.buildkit.worker.snapshotter': storageDriver,
  };
  return { id, labels, platforms: [hostPlatform], version: versionOf(context) };
}

function versionOf({ host }: ApiContext): Draft<'Version'> {
  return { package: 'tallship', version: `v${host.version}`, revision: '' };
}

function refuseFilters(filters: readonly string[]): void {
  if (filters.length > 0)
    throw new AppError('unsupported', `unsupported build cache filter "${filters.join(',')}": remove --filter`);
}

export function refuseFreeSpace(bytes = 0): void {
  if (bytes > 0)
    throw new AppError('unsupported', 'pruning the build cache by free space is not supported: use --max-used-space');
}

function showEntry({ id, description, bytes, createdMs, lastUsedMs }: BuildCacheEntry): Draft<'UsageRecord'> {
  return {
    id,
    size: bytes,
    createdAt: timestamp(createdMs),
    lastUsedAt: timestamp(lastUsedMs),
    usageCount: 1,
    description,
    recordType: 'regular',
  };
}

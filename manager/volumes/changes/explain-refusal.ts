import { newId } from '../../../proto/base/id.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import { describeSource, isBindSource, isGlobal } from '../../../proto/model/index.ts';
import { describeData } from '../inventory/node-inventory.ts';
import type { Volumes } from '../volumes.ts';
import type { SpecWriter } from '../inventory/writers.ts';

/** A database that a change would leave behind. */
interface LeftDatabase {
  /** The service that runs on the database, or did before it was removed. */
  readonly owner: string;
  readonly source: string;
  readonly target: string;
  readonly nodeIds: readonly string[];
  /** Whether the new spec still mounts the database's volume or directory, although its program would not find the data. */
  readonly isMounted: boolean;
  /** How a deploy can bring the database along, if it can. */
  readonly advice?: string | undefined;
}

/**
 * The archive IDs by source. Each check of a change has its own `Volumes`, so within a check, replicas that share a source get the same
 * message, which is then shown once.
 */
const archiveIds = new WeakMap<Volumes, Map<string, string>>();

/**
 * An ID that keeps the advised `volume backup` from overwriting an earlier archive. The ID is random, because no version in the store
 * changes when the volume's data does.
 */
function archiveIdOf(volumes: Volumes, source: string): string {
  const ids = archiveIds.get(volumes) ?? new Map<string, string>();
  const id = ids.get(source) ?? newId().slice(-10);
  archiveIds.set(volumes, ids.set(source, id));
  return id;
}

/**
 * The error message for a service that would run without its database, with the commands for each solution. `next` is what the service
 * would mount instead.
 */
export function explainRefusal(
  service: string,
  { owner, source, target, nodeIds, isMounted, advice }: LeftDatabase,
  next: SpecWriter | undefined,
  volumes: Volumes,
): { message: string; mentions: string[] } {
  const hostnames = nodeIds.map((nodeId) => volumes.hostnameOf(nodeId, source));
  const [hostname = ''] = hostnames;
  const mode = volumes.view.byName('SERVICE', owner)?.spec.mode;
  const remove = command('service', 'rm', owner);
  const stop = mode === undefined ? [] : [isGlobal(mode) ? remove : command('service', 'scale', `${owner}=0`)];
  const forget = hostnames.map((one) => command('volume', 'forget', source, one));
  const isNew = next !== undefined && next.source !== source && !next.isRemote && !next.source.includes('{{');
  const declaration = volumes.get(source).anonymous ? `\`external: true\` and ` : '';
  const naming = isBindSource(source) ? '' : ` (in a Compose file, give the volume ${declaration}\`name: ${source}\`)`;
  const { database: kind, copies } = volumes.get(next?.source ?? '');
  const isOlder = isNew && kind !== undefined && copies.some(({ state }) => state !== 'COPY_STALE');
  const archive = `${owner}-mount-change-${archiveIdOf(volumes, source)}`;
  const copy = isNew &&
    !isOlder && [
      ...stop,
      command('volume', 'backup', source, '-o', `${archive}.tar.gz`),
      command('--node', hostname, 'volume', 'restore', next.source, '-i', `${archive}.tar.gz`),
      ...(isBindSource(next.source) ? [command('volume', 'adopt', next.source, hostname)] : []),
    ];
  const isAdded = volumes.view.byName('SERVICE', service) === undefined;
  const database = service === owner ? 'its database' : `the database of ${owner}`;
  const message = [
    `service ${service} would run without ${database}, which is in ${describeData(source, volumes.view)} on ${hostnames.join(', ')}`,
    ...(isOlder ? [`  ${describeSource(next.source)} holds an older database, which it has left before`] : []),
    isMounted
      ? `  to keep it, leave its mount at ${target} and the data directory as they were; if the program does find it, run ${remove} first`
      : `  to keep it, mount ${source} at ${target}${naming}`,
    ...(advice === undefined ? [] : [`  ${advice}`]),
    ...(copy && advice === undefined && (service === owner || isAdded)
      ? [`  to copy it, first run ${copy.join(', ')}`]
      : []),
    `  to go on without it, first run ${[...stop, ...forget].join(', ')}`,
  ].join('\n');
  // The last service on a stack's volume may be another stack's, and the archive is named after it.
  return { message, mentions: service === owner ? [] : [owner, archive] };
}

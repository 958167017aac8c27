import { basename } from 'node:path';
import type { Mount } from '../../proto/gen/tallship/v1/Mount.ts';
import type { ProjectSource } from '../../proto/gen/tallship/v1/ProjectSource.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { command } from '../../proto/base/text/command-line.ts';
import { recordedLocations, type DataLocation, type DataRecord } from '../../proto/model/data/project-data.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Source } from './sources.ts';

/** How a bind source is delivered to the nodes, as the mounts in the service specs record it. */
export interface Delivery extends Omit<ProjectSource, 'key'> {
  /** The path on the nodes. */
  readonly source: string;
  readonly createHostPath: boolean;
}

export type Location = Pick<Delivery, 'source' | 'dataRoot'>;

/** What the cluster remembers of earlier deploys of a stack. */
export interface History {
  /** The deployed services, each with the nodes of its current tasks. */
  readonly services: readonly { readonly spec: ServiceSpec; readonly nodeIds: readonly string[] }[];
  /** The copies of the stack's data on the nodes. These records are kept after the stack is removed. */
  readonly copies: readonly (DataRecord & { readonly nodeId: string })[];
  /** The copies that tasks must not use, because their data was moved to another node, replaced or given up. */
  readonly stale?: readonly { readonly source: string; readonly nodeId: string }[];
  /** The volumes that fail over automatically. */
  readonly failingOver?: readonly string[];
}

export const nothingSent: Omit<Delivery, keyof Location> = {
  digest: '',
  nodeId: '',
  seedOnly: false,
  createHostPath: false,
  replaces: [],
};

export interface Deployed {
  readonly delivery: Delivery | undefined;
  readonly isWritable: boolean;
  /** The nodes of the tasks that mount the source. */
  readonly nodeIds: readonly string[];
}

/** How the stack's deployed services mount a bind source, wherever the project was checked out when they were deployed. */
export function deployedOf(source: Source, { services }: History): Deployed {
  const mounts = services.flatMap(({ spec, nodeIds }) => {
    const isUser = source.uses.some(({ service }) => service.name === spec.name);
    const own = spec.task.container.mounts.filter((mount) => isMountOf(source, spec, mount));
    return own.map((mount) => ({ mount, nodeIds, rank: (mount.project?.dataRoot === '' ? 2 : 0) + Number(!isUser) }));
  });
  const [first] = mounts.toSorted((a, b) => a.rank - b.rank);
  return {
    delivery: first && deliveryOf(source, first.mount),
    isWritable: mounts.some(({ mount }) => !mount.readOnly),
    nodeIds: mounts.flatMap(({ nodeIds }) => nodeIds),
  };
}

/**
 * Where the cluster has recorded a bind source's data, according to `recordedLocations`. Throws if there are several locations, rather than
 * guess.
 */
export function recordedLocation(source: Source, { copies }: History, inherits: boolean): DataLocation | undefined {
  // Give the source's key to a record that has only a matching path. Data that was recorded without a project key is identified by its
  // path.
  const records = copies.map((copy) =>
    copy.projectKey === '' && copy.source === source.path && source.isWritable
      ? { ...copy, projectKey: source.key }
      : copy,
  );
  const locations = recordedLocations(source.key, records, inherits);
  if (locations.length <= 1) return locations[0];
  const paths = locations.map(({ dataRoot }) => dataRoot).join(', ');
  const isListed = (found: DataLocation): boolean => locations.some((one) => one.source === found.source);
  const forget = records
    .filter((copy) => recordedLocations(source.key, [copy], inherits).some(isListed))
    .map((copy) => command('volume', 'forget', copy.source, copy.nodeId));
  throw new AppError(
    'failedPrecondition',
    `${source.name} has data at several paths: ${paths}; find their nodes with \`tsctl volume ls --cluster\`, and give up the outdated ones with ${forget.join(' or ')}`,
  );
}

function isMountOf({ key, path, uses }: Source, service: ServiceSpec, mount: Mount): boolean {
  if (mount.type !== 'BIND') return false;
  if (mount.source === path) return true;
  if (mount.project !== undefined) return mount.project.key === key;
  // Match a mount without project information by its service, target and base name, because earlier releases stored only the absolute path.
  const isSameMount = uses.some((use) => use.service.name === service.name && use.mount.target === mount.target);
  return isSameMount && basename(mount.source) === basename(path);
}

function deliveryOf({ isWritable, type }: Source, { source, createHostPath, project }: Mount): Delivery {
  if (project === undefined)
    return { ...nothingSent, source, createHostPath, dataRoot: isWritable && type !== 'file' ? source : '' };
  const { key: _key, ...rest } = project;
  return { ...rest, source, createHostPath };
}

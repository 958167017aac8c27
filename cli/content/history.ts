import { basename } from 'node:path';
import type { Mount } from '../../proto/gen/tallship/v1/Mount.ts';
import type { ProjectSource } from '../../proto/gen/tallship/v1/ProjectSource.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isWithin } from '../../proto/model/content.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Source } from './sources.ts';

/** What a source's mounts say in the deployed specs. */
export interface Delivery extends Omit<ProjectSource, 'key'> {
  /** The path on the nodes. */
  readonly source: string;
  readonly createHostPath: boolean;
}

/** What the cluster remembers of earlier deploys of a stack. */
export interface History {
  /** With the nodes of their current tasks. */
  readonly services: readonly { readonly spec: ServiceSpec; readonly nodeIds: readonly string[] }[];
  /** Data locations, which outlive the stack. */
  readonly copies: readonly { readonly source: string; readonly nodeId: string; readonly projectKey: string }[];
}

export interface Previous {
  readonly delivery: Delivery;
  /** The nodes that have the source's files. */
  readonly nodeIds: readonly string[];
}

const plainBind = { digest: '', nodeId: '', seedOnly: false, createHostPath: true } as const;

/** How a source was last deployed, wherever the project was checked out then. */
export function previousOf(source: Source, { services, copies }: History): Previous | undefined {
  const mounts = services.flatMap(({ spec, nodeIds }) =>
    spec.task.container.mounts.filter((mount) => isMountOf(source, spec, mount)).map((mount) => ({ mount, nodeIds })),
  );
  const deployed = mounts[0] && deliveryOf(source, mounts[0].mount);
  // A directory that is deployed read-only may have been data before.
  const isSettled = deployed !== undefined && (deployed.dataRoot !== '' || source.type === 'file');
  const delivery = isSettled ? deployed : (recordedDelivery(source, copies) ?? deployed);
  if (delivery === undefined) return undefined;
  const recorded = copies.filter((copy) => copy.source === delivery.dataRoot).map(({ nodeId }) => nodeId);
  return { delivery, nodeIds: [...new Set([...recorded, ...mounts.flatMap(({ nodeIds }) => nodeIds)])] };
}

function isMountOf({ key, path, uses }: Source, service: ServiceSpec, mount: Mount): boolean {
  if (mount.type !== 'BIND') return false;
  if (mount.source === path) return true;
  if (mount.project !== undefined) return mount.project.key === key;
  // Earlier releases stored only the absolute path.
  const isSameMount = uses.some((use) => use.service.name === service.name && use.mount.target === mount.target);
  return isSameMount && basename(mount.source) === basename(path);
}

function deliveryOf({ isWritable, type }: Source, { source, createHostPath, project }: Mount): Delivery {
  if (project === undefined)
    return { ...plainBind, source, createHostPath, dataRoot: isWritable && type !== 'file' ? source : '' };
  const { digest, nodeId, dataRoot, seedOnly } = project;
  return { source, createHostPath, digest, nodeId, dataRoot, seedOnly };
}

function recordedDelivery(wanted: Source, copies: History['copies']): Delivery | undefined {
  const { key, path, isWritable, type } = wanted;
  if (!isWritable) return undefined;
  const own = copies.some(({ source }) => source === path) ? path : recordedPath(wanted, key, copies);
  if (own !== undefined) return { ...plainBind, source: own, dataRoot: own };
  const outer = copies.find(({ projectKey }) => isWithin(key, projectKey) && !isWithin(key, `${projectKey}/..`));
  if (outer === undefined || type === 'file') return undefined;
  const dataRoot = recordedPath(wanted, outer.projectKey, copies) ?? outer.source;
  return { ...plainBind, source: `${dataRoot}${key.slice(outer.projectKey.length)}`, dataRoot };
}

/** A project that was moved has a record for each of its paths. */
function recordedPath({ name, path }: Source, key: string, copies: History['copies']): string | undefined {
  const paths = [...new Set(copies.filter(({ projectKey }) => projectKey === key).map(({ source }) => source))];
  const local = paths.find((root) => isWithin(path, root));
  if (local !== undefined || paths.length <= 1) return local ?? paths[0];
  throw new AppError(
    'failedPrecondition',
    `${name} has data at several paths: ${paths.join(', ')}; find their nodes with \`tsctl volume ls --cluster\`, and give up the outdated ones with \`tsctl volume forget PATH NODE\``,
  );
}

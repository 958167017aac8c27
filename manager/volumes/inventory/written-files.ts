import { managedPathOf } from '../../../proto/model/images/content.ts';
import { isWritableProjectFile } from '../../../proto/model/data/data-mounts.ts';
import { dataMountsOf, type DataMount, type MountOwner, type Volume } from '../../../proto/model/index.ts';
import { projectsDirectories, type View } from '../../store/index.ts';
import { stateOn } from './node-inventory.ts';

/** The mounts of project files that a deploy uploaded, and that became data when a container wrote to them. */
export function writtenFilesOf(owner: MountOwner, nodeId: string, view: View): DataMount[] {
  const { spec } = owner;
  const mounts = spec.container.mounts.filter(isWritableProjectFile).flatMap(({ project, ...mount }) => {
    if (project === undefined) return [];
    const paths = [mount.source, ...projectsDirectories(view).map((root) => managedPathOf(root, project.key))];
    const source = writtenPath(owner, nodeId, paths, view);
    return source === undefined ? [] : [{ ...mount, source, project: { ...project, nodeId: '', dataRoot: source } }];
  });
  return mounts.length === 0
    ? []
    : dataMountsOf({ ...owner, spec: { ...spec, container: { ...spec.container, mounts } } });
}

/** Whether a failover has left all copies of project data behind, so that the next task fills one. Data that was given up has `wasReset`. */
export function awaitsRefill({ wasReset, copies }: Volume): boolean {
  return !wasReset && copies.length > 0 && copies.every(({ state }) => state === 'COPY_STALE');
}

function writtenPath(
  { serviceId, serviceName, slot }: MountOwner,
  nodeId: string,
  paths: string[],
  view: View,
): string | undefined {
  const node = view.get('NODE', nodeId);
  if (node !== undefined) return paths.find((path) => stateOn(view, node, path) === 'STORAGE_USED');
  const volumes = paths.flatMap((path) => view.get('VOLUME', path) ?? []).filter((one) => !awaitsRefill(one));
  const claimed = volumes.find(({ claims }) =>
    claims.some((claim) => claim.service === serviceName && claim.slot === slot),
  );
  return (claimed ?? (view.get('SERVICE', serviceId)?.spec.replicas === 1 ? volumes[0] : undefined))?.id;
}

import { basename } from 'node:path/posix';
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { ProjectSource } from '../../../proto/gen/tallship/v1/ProjectSource.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { managedPathOf } from '../../../proto/model/images/content.ts';
import { isWritableProjectFile } from '../../../proto/model/data/data-mounts.ts';
import { isEqual, type Copy } from '../../../proto/model/index.ts';
import { dataLocationOf, recordedLocations, type DataLocation } from '../../../proto/model/data/project-data.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { projectsDirectories, type Transaction, type View } from '../../store/index.ts';
import { requireNoHold } from '../hold.ts';
import { forgetCopy } from '../inventory/copies.ts';
import { operationOf } from '../kept/operations.ts';
import { currentCopies, Volumes, withStaleCopy } from '../volumes.ts';

/**
 * Refuses a spec that would switch a mount of a Compose project path from its existing data to another copy, unless the mount names the
 * data that it replaces. That data is then given up. `before` is the service's stored spec.
 */
export function keepProjectData(tx: Transaction, spec: ServiceSpec, before?: ServiceSpec): void {
  const data = new ProjectData(tx.view);
  const isStored = (mount: Mount): boolean => before?.task.container.mounts.some((one) => isEqual(one, mount)) === true;
  for (const mount of spec.task.container.mounts.filter((one) => !isStored(one))) {
    const locations = data.abandonedBy(mount, before);
    const kept = locations.find(({ dataRoot }) => mount.project?.replaces.includes(dataRoot) !== true);
    if (kept !== undefined) {
      const name = kept.rootKey.replace(/^[^/]*/, '.');
      throw new AppError(
        'failedPrecondition',
        `service ${spec.name} would leave its data in ${kept.source} for another copy; a current tsctl keeps the data, and its \`stack deploy --relocate ${name}\` gives it up`,
      );
    }
    for (const { dataRoot } of locations) {
      for (const copy of currentCopies(tx.get('VOLUME', dataRoot) ?? { copies: [] })) {
        if (copy.isUnchanged === true && isReadOnlyContent(mount)) release(tx, dataRoot, copy);
        else forgetCopy(tx, dataRoot, copy.nodeId);
      }
    }
  }
}

/** Gives up a copy that has only the deploy's files. Unlike other data it may be in use, because its tasks lose nothing. */
function release(tx: Transaction, source: string, copy: Copy): void {
  const volumes = new Volumes(tx.view);
  requireNoHold(source, tx.view);
  volumes.write(tx, withStaleCopy(volumes.get(source), copy), operationOf(tx, 'CAUSE_CHOICE', source));
}

function isReadOnlyContent({ readOnly, project }: Mount): boolean {
  return readOnly && project?.dataRoot === '';
}

/**
 * Adapts an earlier spec for a rollback. A mount of a Compose project path that has since become data, or was relocated, keeps the location
 * that it has in `current`.
 */
export function followProjectData(view: View, spec: ServiceSpec, current?: ServiceSpec): ServiceSpec {
  const data = new ProjectData(view, current);
  const mounts = spec.task.container.mounts.map((mount) => data.follow(mount, current));
  return { ...spec, task: { ...spec.task, container: { ...spec.task.container, mounts } } };
}

/**
 * Looks up what the cluster has recorded about the Compose project paths that services mount: the services' mounts, and the volume records,
 * which outlive the services.
 */
class ProjectData {
  readonly #view: View;
  readonly #newest: ServiceSpec | undefined;
  #mounts: ReadonlyMap<string | undefined, readonly Mount[]> | undefined;

  /** `newest` is used in place of the stored spec of the same service. */
  constructor(view: View, newest?: ServiceSpec) {
    this.#view = view;
    this.#newest = newest;
  }

  /**
   * The locations of data that a mount would leave unused. Empty if the mount uses the existing data of its Compose project path, or if
   * that path has no data.
   */
  abandonedBy(mount: Mount, service: ServiceSpec | undefined): DataLocation[] {
    const key = this.#keyOf(mount, service);
    if (key === '') return [];
    const deployed = this.#deployed(key);
    const path = dataLocationOf(mount)?.source ?? mount.source;
    let locations = deployed.flatMap((one) => dataLocationOf(one) ?? []);
    if (locations.length === 0) {
      // A mount that is already deployed as a read-only upload of the project's files abandons no data. Earlier releases switched a mount
      // from its data to such an upload when `:ro` was added.
      if (isReadOnlyContent(mount) && deployed.length > 0 && deployed.every(isReadOnlyContent)) return [];
      const records = this.#view
        .list('VOLUME')
        .filter(({ copies }) => copies.some(({ state }) => state !== 'COPY_STALE'))
        .map(({ id, projectKey }) => ({ source: id, projectKey }));
      locations = recordedLocations(key, records, dataLocationOf(mount) !== undefined);
    }
    if (isReadOnlyContent(mount)) return locations;
    if (isWritableProjectFile(mount)) {
      // Do not count the cluster-managed path of a writable project file as abandoned, because the scheduler finds the file both there and
      // at its source path.
      const managed = projectsDirectories(this.#view).map((root) => managedPathOf(root, key));
      locations = locations.filter(({ source }) => !managed.includes(source));
    }
    const isChosen = (mount.project?.replaces.length ?? 0) > 0;
    const others = locations.filter(({ source }) => source !== path);
    return others.length < locations.length && !isChosen ? [] : others;
  }

  follow(mount: Mount, service: ServiceSpec | undefined): Mount {
    const old = mount.project;
    const unnamed = old === undefined ? mount : { ...mount, project: { ...old, replaces: [] } };
    const [location = dataLocationOf(mount)] = this.abandonedBy(unnamed, service);
    if (location === undefined) return unnamed;
    const key = this.#keyOf(mount, service);
    const deployed = this.#deployed(key).find((one) => dataLocationOf(one)?.source === location.source);
    const { dataRoot } = location;
    if (deployed === undefined && dataRoot === old?.dataRoot) return unnamed;
    const current: ProjectSource = deployed?.project ?? { ...noSource, key, dataRoot };
    const revertsEdits = old !== undefined && !old.seedOnly && !current.seedOnly && old.digest !== '';
    return {
      ...mount,
      source: deployed?.source ?? location.source,
      createHostPath: deployed?.createHostPath ?? false,
      project: { ...current, digest: revertsEdits ? old.digest : current.digest, replaces: [] },
    };
  }

  /**
   * The project key of a mount, or empty if it has none. The first release stored a project source as a plain bind mount of the checkout's
   * path, so such a mount takes the key of the service's matching current mount.
   */
  #keyOf({ type, source, target, createHostPath, project }: Mount, service: ServiceSpec | undefined): string {
    if (project !== undefined) return project.key;
    const current = service?.task.container.mounts.find((one) => one.target === target);
    const isSame = type === 'BIND' && createHostPath && basename(source) === basename(current?.source ?? '');
    return (isSame && current?.project?.dataRoot && current.project.key) || '';
  }

  #deployed(key: string): readonly Mount[] {
    const newest = this.#newest;
    this.#mounts ??= Map.groupBy(
      [
        ...(newest === undefined ? [] : [newest]),
        ...this.#view
          .list('SERVICE')
          .flatMap(({ spec, removing }) => (removing || spec.name === newest?.name ? [] : spec)),
      ].flatMap(({ task }) => task.container.mounts),
      ({ project }) => project?.key,
    );
    return this.#mounts.get(key) ?? [];
  }
}

const noSource: ProjectSource = { key: '', digest: '', nodeId: '', dataRoot: '', seedOnly: false, replaces: [] };

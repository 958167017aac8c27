/** Finds the mounts at which a deploy replaces a volume or directory that has data with another one, and plans to copy that data. */
import type { RestoreItem } from '../../../proto/gen/tallship/v1/RestoreItem.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import {
  describeSource,
  isEqual,
  mountsOf,
  normalizeSource,
  ownerOfSlot,
  writableMountsOf,
  type DataMount,
  type Service,
} from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { describeCopy } from '../../volumes/kept/index.ts';
import {
  describeOccupied,
  hasDataAnywhere,
  itemInstead,
  localCopiesOf,
  sharedDataOf,
  type LocalCopy,
} from './local-copies.ts';

export const sharedObstacle = 'it is on a network file system, or is a file of the host';

export interface ChangedMount {
  readonly service: string;
  readonly target: string;
  readonly copy: LocalCopy;
  /** The path inside the copy that the service has mounted. Empty if it has mounted all of the copy. */
  readonly subpath: string;
  readonly next: DataMount;
  /** Why the data cannot be copied to the new mount. Empty if it can. */
  readonly obstacle: string;
}

export function changedMounts(view: View, specs: readonly ServiceSpec[]): ChangedMount[] {
  return specs.flatMap((spec) => {
    const service = view.byName('SERVICE', spec.name);
    return service === undefined ? [] : changedMountsOf(view, service, spec);
  });
}

/** The mounts with data that change when a service gets `spec`. */
export function changedMountsOf(view: View, service: Service, spec: ServiceSpec): ChangedMount[] {
  const { mounts } = spec.task.container;
  if (service.removing || isEqual(service.spec.task.container.mounts, mounts)) return [];
  // Look at each mount alone, because several mounts can share one source.
  const alone = (from: ServiceSpec, slot: number): DataMount[] =>
    from.task.container.mounts.flatMap((mount) => {
      const task = { ...from.task, container: { ...from.task.container, mounts: [mount] } };
      return mountsOf({ id: service.id, spec: { ...from, task } }, slot);
    });
  return localCopiesOf(view, [service]).flatMap((copy) =>
    copy.uses.flatMap(({ slot, target: first }) => {
      const own = alone(service.spec, slot).filter(({ source }) => source === copy.data.source);
      return (copy.data.anonymous === undefined ? own : [undefined]).flatMap((old): ChangedMount[] => {
        const target = old === undefined ? first : normalizeSource(old.mount.target);
        const next = alone(spec, slot).find(({ mount }) => normalizeSource(mount.target) === target);
        if (next === undefined || next.mount.readOnly || next.source === copy.data.source || isRelocation(old, next))
          return [];
        const subpath = old === undefined ? '' : subpathOf(old);
        return [{ service: spec.name, target, copy, subpath, next, obstacle: obstacleTo(view, copy, next) }];
      });
    }),
  );
}

/** Whether both mounts are of one project path, whose data `keepProjectData` follows. */
function isRelocation(old: DataMount | undefined, { mount: { project } }: DataMount): boolean {
  return (
    project !== undefined &&
    old !== undefined &&
    (project.key === old.mount.project?.key || project.replaces.includes(old.source))
  );
}

function subpathOf({ source, mount }: DataMount): string {
  const inner = mount.project !== undefined && isWithin(mount.source, source) ? mount.source.slice(source.length) : '';
  return normalizeSource(`/${inner}/${mount.subpath}`).slice(1);
}

function obstacleTo(view: View, copy: LocalCopy, next: DataMount): string {
  return (
    obstacleOfLayout(copy, next) ||
    copy.obstacle ||
    (hasDataAnywhere(view, next.source) ? describeOccupied(view, next.source) : '')
  );
}

/** Why data can never be copied between these two mounts. Empty if it can. */
export function obstacleOfLayout(copy: LocalCopy, next: DataMount): string {
  if (subpathOf(next) !== '') return `only a part of ${describeSource(next.source)} is mounted`;
  if (isWithin(next.source, copy.data.source) || isWithin(copy.data.source, next.source))
    return 'one of the two directories is inside the other';
  return '';
}

/** Refuses to replace a mount whose data is on a network file system, because the service would start without that data. */
export function refuseSharedChanges(view: View, specs: readonly ServiceSpec[]): void {
  for (const spec of specs) {
    const service = view.byName('SERVICE', spec.name);
    const next = writableMountsOf(ownerOfSlot({ id: service?.id ?? '', spec }, 1));
    const left = (service === undefined ? [] : sharedDataOf(view, service)).find((old) =>
      next.some(({ source, target }) => target === old.target && source !== old.source),
    );
    if (left !== undefined)
      throw new AppError('invalid', `cannot copy ${describeSource(left.source)}: ${sharedObstacle}; copy it yourself`);
  }
}

export function describeChange({ copy, subpath, next }: ChangedMount): string {
  return `${subpath && `${subpath} in `}${describeCopy(copy)} to ${describeSource(next.source)} on ${copy.hostname}`;
}

/** One item for each new copy. Throws if the data of a changed mount cannot follow it. */
export function planCopies(view: View, changes: readonly ChangedMount[]): RestoreItem[] {
  const groups = Map.groupBy(changes, ({ next, copy }) => `${copy.nodeId} ${next.source}`);
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const rival = others.find(
      ({ copy, subpath }) => copy.data.source !== first.copy.data.source || subpath !== first.subpath,
    );
    const obstacle = first.obstacle || (rival && `it would also get the data of ${describeCopy(rival.copy)}`);
    if (obstacle) throw new AppError('invalid', `cannot copy ${describeChange(first)}: ${obstacle}`);
    const copy = { ...first.copy, uses: [first, ...others].flatMap((one) => one.copy.uses) };
    const item = itemInstead(view, copy, first.next, 'ORIGIN_COPY');
    return first.subpath === '' ? item : { ...item, fromSubpath: first.subpath };
  });
}

/** Determines which labels are in effect for a volume, and which labels the mounts of services declare for it. */
import type { AnonymousMount } from '../../../proto/gen/tallship/v1/AnonymousMount.ts';
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import {
  dataMountsOf,
  defaultOptions,
  isEqual,
  isGlobal,
  ownerOfSlot,
  type DataMount,
  type VolumeUser,
} from '../../../proto/model/index.ts';
import { label } from '../../../proto/model/labels/table.ts';
import {
  copiesLabel,
  pickVolumeLabels,
  volumeOptionsOf,
  type Labels,
  type ReplicationOptions,
} from '../../../proto/model/data/replication-options.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { sourcesBeside } from '../inventory/data-inventory.ts';
import { slotsOf } from '../inventory/users.ts';

export interface Settings {
  readonly labels: Labels;
  readonly declared: Labels;
}

export const noSettings: Settings = { labels: {}, declared: {} };

/**
 * The labels in effect for a volume. An anonymous volume inherits the replication labels of the first replicated volume of its slot, so
 * that the two fail over together.
 */
export function labelsOfVolume(view: View, name: string): Labels {
  const own = view.get('VOLUME_SETTINGS', name)?.labels;
  const { anonymous } = { ...view.get('VOLUME', name) };
  const [model] = anonymous === undefined ? [] : replicatedVolumesOf(anonymous, view);
  if (model === undefined) return own ?? {};
  const { [label.backup.key]: _, ...replication } = view.get('VOLUME_SETTINGS', model)?.labels ?? {};
  return { ...replication, ...own };
}

/** The replicated named volumes that are used together with this anonymous mount. */
export function replicatedVolumesOf(anonymous: AnonymousMount, view: View): string[] {
  if (view.count('VOLUME_SETTINGS') === 0 || clusterVersion(view) < 4) return [];
  return sourcesBeside(anonymous, view).filter(
    (source) => volumeOptionsOf(view.get('VOLUME_SETTINGS', source)?.labels ?? {}).copies > 1,
  );
}

export function settingsOf(view: View, name: string): ReplicationOptions {
  return volumeOptionsOf(labelsOfVolume(view, name));
}

/** Whether the volume of a mount is replicated, or will be once the spec with that mount is stored. */
export function isReplicatedMount({ source, mount }: DataMount, view: View): boolean {
  const declared = mount.volumeLabels[copiesLabel];
  const isNew = declared !== undefined && declared !== view.get('VOLUME_SETTINGS', source)?.declared[copiesLabel];
  return volumeOptionsOf(isNew ? mount.volumeLabels : labelsOfVolume(view, source)).copies > 1;
}

/** A service's mounts of named volumes, each with the volume's name. Volumes whose data the cluster does not track are included. */
export function namedMountsOf(user: VolumeUser, view: View): [string, Mount][] {
  const { task, mode } = user.spec;
  return task.container.mounts
    .filter(({ type, source }) => type === 'VOLUME' && source !== '')
    .flatMap((mount): [string, Mount][] => {
      if (!mount.source.includes('{{')) return [[mount.source, mount]];
      const bare = { ...mount, volumeDriver: '', volumeOptions: {}, volumeLabels: {} };
      const spec = { ...task, container: { ...task.container, mounts: [bare] } };
      return (isGlobal(mode) ? [0] : slotsOf(user, view)).map((slot) => {
        const [expanded] = dataMountsOf({ ...ownerOfSlot(user, slot), spec }, defaultOptions);
        return [expanded?.source ?? mount.source, mount];
      });
    });
}

/**
 * The labels that a service declares for each volume. A mount without labels counts as an empty declaration only if a stack defines the
 * volume.
 */
export function declarationsOf(user: VolumeUser | undefined, view: View): Map<string, Labels> {
  const declarations = new Map<string, Labels>();
  for (const [name, { volumeLabels }] of user === undefined ? [] : namedMountsOf(user, view)) {
    const labels = { ...declarations.get(name), ...pickVolumeLabels(volumeLabels) };
    if (Object.keys(labels).length > 0 || stackLabel in volumeLabels) declarations.set(name, labels);
  }
  return declarations;
}

/**
 * The volume label declarations that a new spec changes. Unchanged ones are left out, so that an unrelated update does not bring back
 * labels that were since replaced.
 */
export function changedDeclarations(
  user: VolumeUser,
  previous: VolumeUser | undefined,
  view: View,
): [string, Labels][] {
  const [before, after] = [declarationsOf(previous, view), declarationsOf(user, view)];
  for (const [name] of namedMountsOf(user, view)) if (before.has(name) && !after.has(name)) after.set(name, {});
  return [...after].filter(([name, labels]) => !isEqual(labels, before.get(name)));
}

/**
 * Applies the labels whose declaration in the services' mounts has changed. The other labels keep any value that `volume update` gave them.
 */
export function withDeclaration(settings: Settings, declared: Labels): Settings {
  const isChanged = ([key]: [string, string]): boolean => declared[key] !== settings.declared[key];
  const kept = Object.entries(settings.labels).filter((entry) => !isChanged(entry));
  return { labels: Object.fromEntries([...kept, ...Object.entries(declared).filter(isChanged)]), declared };
}

/** Describes each changed label, such as `tallship.copies: 2 -> 3`. */
export function describeChanges(before: Labels, after: Labels): string[] {
  return Object.keys({ ...before, ...after })
    .filter((key) => before[key] !== after[key])
    .toSorted()
    .map((key) => `${key}: ${before[key] ?? 'unset'} -> ${after[key] ?? 'unset'}`);
}

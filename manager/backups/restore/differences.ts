/**
 * Compares a backup's state with the cluster's, to warn about what differs around the restored data and to choose the volume settings to
 * restore.
 */
import type { FileReference } from '../../../proto/gen/tallship/v1/FileReference.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { VolumeSettings } from '../../../proto/gen/tallship/v1/VolumeSettings.ts';
import { isEqual, type Secret, type Service } from '../../../proto/model/index.ts';
import {
  engineOf,
  exactImageOf,
  majorVersionOf,
  returnsTo,
  upgradeFlagFor,
} from '../../../proto/model/data/database-upgrades.ts';
import type { Labels } from '../../../proto/model/data/replication-options.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { checkpointsOf } from '../../volumes/kept/index.ts';
import { checkSettings } from '../../volumes/settings/check.ts';
import { describeChanges, labelsOfVolume, namedMountsOf } from '../../volumes/settings/labels.ts';
import { liveServices } from '../../volumes/settings/presence.ts';
import { dataNameOf, type Objects } from './objects.ts';
import type { SavedState } from './repository.ts';

const kinds = [
  ['secret', 'secrets', 'SECRET'],
  ['config', 'configs', 'CONFIG'],
] as const;

/** Whether an upgrade has shown that a service's present image uses another data format than the image of `saved`. */
function wasUpgradedFrom(view: View, saved: ServiceSpec): boolean {
  const images = {
    next: exactImageOf(saved),
    current: exactImageOf(view.byName('SERVICE', saved.name)?.spec ?? saved),
  };
  const checkpoints = checkpointsOf(view, stackOf(saved) ?? '');
  return checkpoints.some(({ upgradedImages }) => returnsTo(upgradedImages[saved.name], images));
}

/**
 * Warnings about the images, secrets and configs that differ from the backup's and that the restore leaves unchanged. The warnings show no
 * content. `asFiles` names the services whose data is restored as files, and not from a dump.
 */
export function differencesOf(
  view: View,
  state: SavedState,
  saved: readonly Service[],
  wanted: Objects,
  asFiles: ReadonlySet<string>,
): string[] {
  const pairs = saved.flatMap(({ spec }) => {
    const { name, task } = spec;
    const now = view.byName('SERVICE', name)?.spec;
    return now === undefined
      ? []
      : [
          {
            name,
            before: task.container,
            now: now.task.container,
            flag: upgradeFlagFor(spec, now),
            isPostgres: engineOf(spec) === 'PostgreSQL',
            wasUpgraded: wasUpgradedFrom(view, spec),
          },
        ];
  });
  const images = pairs
    .filter(({ before, now }) => before.image !== now.image || before.imageContent !== now.imageContent)
    .map(({ name, before, now, flag, isPostgres, wasUpgraded }) => {
      const majors = new Set([before, now].flatMap(({ image }) => majorVersionOf(image) ?? []));
      const isUnreadable = isPostgres && asFiles.has(name) && majors.size > 1;
      const earlier = before.image === now.image ? 'another build of it' : before.image;
      const cause = isUnreadable
        ? 'PostgreSQL cannot read the files of another major version'
        : 'an earlier upgrade has changed the format of its files';
      const advice =
        isUnreadable || (asFiles.has(name) && wasUpgraded)
          ? `; ${cause}, so afterwards deploy the backup's version, or deploy with ${flag}`
          : '';
      return `service ${name} keeps the image ${now.image}, but the backup was made with ${earlier}${advice}`;
    });
  const files = kinds.flatMap(([word, field, kind]) => {
    const all = state.list(word);
    const mounted = pairs.flatMap(({ before, now }) =>
      [...before[field], ...now[field]].flatMap(({ target }) => {
        const idIn = (some: readonly FileReference[]): string =>
          some.find((one) => one.target === target)?.source ?? '';
        const [oldId, id] = [idIn(before[field]), idIn(now[field])];
        const both: (Secret | undefined)[] = [view.get(kind, id), all.find((one) => one.id === oldId)];
        if (isEqual(both[0]?.spec.data, both[1]?.spec.data)) return [];
        return both.flatMap((one) => (one === undefined ? [] : dataNameOf(one))).slice(0, 1);
      }),
    );
    const reused = wanted[field].filter(({ name, data }) => !isEqual(view.byName(kind, name)?.spec.data ?? data, data));
    return [...new Set([...mounted, ...reused.map(({ name }) => name)])].map(
      (name) => `${word} ${name} differs from the backup's, and stays as it is; the restored data may need the old one`,
    );
  });
  return [...images, ...files];
}

/** The saved settings of the restored volumes, and of those that the created services mount. A volume that has settings keeps them. */
export function settingsToRestore(
  view: View,
  state: SavedState,
  sources: readonly string[],
  created: readonly ServiceSpec[],
): { settings: VolumeSettings[]; warnings: string[] } {
  const added = created.map((spec) => ({ id: '', spec }));
  const names = new Set([...sources, ...added.flatMap((user) => namedMountsOf(user, view).map(([name]) => name))]);
  const saved = state.list('volumeSettings').filter(({ id }) => names.has(id));
  const missing = saved.filter(({ id }) => view.get('VOLUME_SETTINGS', id) === undefined);
  const labelsOf = (name: string): Labels =>
    missing.find(({ id }) => id === name)?.labels ?? labelsOfVolume(view, name);
  const context = { view, users: [...added, ...liveServices(view)], labelsOf };
  const warnings: string[] = [];
  const settings = saved.filter((one) => {
    const found = missing.includes(one) && clusterVersion(view) >= 4 ? checkSettings(one.id, context) : undefined;
    if (found?.errors.length === 0) {
      warnings.push(...found.warnings);
      return true;
    }
    const changes = describeChanges(one.labels, labelsOfVolume(view, one.id)).join(', ');
    if (changes !== '')
      warnings.push(`volume ${one.id} does not get the backup's labels (${changes})`, ...(found?.errors ?? []));
    return false;
  });
  return { settings, warnings };
}

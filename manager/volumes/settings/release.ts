/** Keeps a volume's standby copies and backups through a release that can still fail, and through a rollback. */
import { command } from '../../../proto/base/text/command-line.ts';
import { isUpToDate, type Service } from '../../../proto/model/index.ts';
import {
  backupLabel,
  copiesLabel,
  failoverLabel,
  volumeOptionsOf,
} from '../../../proto/model/data/replication-options.ts';
import type { Labels } from '../../../proto/model/data/replication-options.ts';
import { pickLabels } from '../../../proto/model/labels/check.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import { sourcesBeside } from '../inventory/data-inventory.ts';
import { declarationsOf, labelsOfVolume, settingsOf } from './labels.ts';
import { liveServices } from './presence.ts';

/**
 * The number of copies that a volume keeps. If a release lowers the number, the existing standbys stay until that release is accepted,
 * because its rollback would need them again.
 */
export function copiesInForce(view: View, source: string): number {
  const { copies } = settingsOf(view, source);
  const existing = 1 + (view.get('REPLICATION', source)?.standbys.length ?? 0);
  if (existing <= copies) return copies;
  const { anonymous } = { ...view.get('VOLUME', source) };
  const names = anonymous === undefined ? [source] : sourcesBeside(anonymous, view);
  const declaredBy = ({ id }: Service, spec: Service['spec']): number => {
    const declarations = declarationsOf({ id, spec }, view);
    return Math.max(1, ...names.map((name) => volumeOptionsOf(declarations.get(name) ?? {}).copies));
  };
  const earlier = liveServices(view).map((service) => {
    const { spec, previousSpec = spec, update } = service;
    if (update.state === 'ROLLING_BACK') return 1;
    const before = declaredBy(service, previousSpec);
    return before > declaredBy(service, spec) && isOnTrial(view, service) ? before : 1;
  });
  return Math.max(
    copies,
    Math.min(
      existing,
      earlier.reduce((most, count) => Math.max(most, count), 1),
    ),
  );
}

function isOnTrial(view: View, service: Service): boolean {
  const deployment = view.lookup('DEPLOYMENT', 'stack', stackOf(service.spec) ?? '').at(-1);
  return (
    ['UPDATING', 'UPDATE_PAUSED'].includes(service.update.state) ||
    view.tasksOfService(service.id).some((task) => isActive(task) && !isUpToDate(task, service)) ||
    (deployment !== undefined &&
      deployment.status.state !== 'DEPLOYMENT_SUCCEEDED' &&
      deployment.startVersion < service.specVersion)
  );
}

/**
 * The labels that a volume gets from a rollback to the `restored` labels. The user asked for an earlier release, and not for less protection
 * of the data, so backups and existing standby copies stay. They go only if they do not work with the restored services.
 */
export function labelsAfterRollback(
  view: View,
  name: string,
  restored: Labels,
  works: (labels: Labels) => boolean,
): Labels {
  const current = labelsOfVolume(view, name);
  const [before, after] = [volumeOptionsOf(current), volumeOptionsOf(restored)];
  const backup = pickLabels(before.backup && !after.backup ? current : restored, (key) => key === backupLabel);
  const hasStandby = (view.get('REPLICATION', name)?.standbys.length ?? 0) > 0;
  const isWeaker = after.copies < before.copies || (before.failover === 'auto' && after.failover === 'manual');
  const copies = { [copiesLabel]: String(Math.max(before.copies, after.copies)) };
  const withoutFailover = pickLabels(restored, (key) => key !== failoverLabel);
  const kept =
    hasStandby && isWeaker
      ? [
          { ...current, ...copies },
          { ...withoutFailover, ...copies },
        ].find(works)
      : undefined;
  return { ...pickLabels(kept ?? restored, (key) => key !== backupLabel), ...backup };
}

/** Says which labels a volume keeps in spite of a rollback, and how to give it the `restored` labels. */
export function describeKept(name: string, labels: Labels, restored: Labels): string[] {
  const keys = Object.keys({ ...labels, ...restored }).filter((key) => labels[key] !== restored[key]);
  if (keys.length === 0) return [];
  const kept = keys.map((key) => (key in labels ? `${key}=${labels[key]}` : `the default of ${key}`));
  const flags = keys.flatMap((key) =>
    key in restored ? ['--label-add', `${key}=${restored[key]}`] : ['--label-rm', key],
  );
  return [
    `volume ${name} keeps ${kept.join(' and ')}, because a rollback does not reduce the protection of data; to roll that back too, run ${command('volume', 'update', ...flags, name)}`,
  ];
}

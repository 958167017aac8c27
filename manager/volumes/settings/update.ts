/** Handles the two ways in which a user changes a volume's labels: through the mounts of services, and with `volume update`. */
import { command } from '../../../proto/base/text/command-line.ts';
import { unmatchedLabels } from '../../../proto/base/text/unmatched-removal.ts';
import { featuresOfLabels } from '../../../proto/gate/feature-gate.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { UpdateVolumeRequest } from '../../../proto/gen/tallship/v1/UpdateVolumeRequest.ts';
import { isEqual, type Service, type VolumeUser } from '../../../proto/model/index.ts';
import { problemsOfVolumeLabels, settingLabels, type Labels } from '../../../proto/model/data/replication-options.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { clusterVersion, type Transaction, type View } from '../../store/index.ts';
import { retryPreparation } from '../replication/preparation.ts';
import { checkSettings, type Findings } from './check.ts';
import {
  changedDeclarations,
  declarationsOf,
  describeChanges,
  labelsOfVolume,
  namedMountsOf,
  noSettings,
  withDeclaration,
  type Settings,
} from './labels.ts';
import { isKnownVolume, liveServices } from './presence.ts';
import { describeKept, labelsAfterRollback } from './release.ts';

export interface SettingsPreview extends Findings {
  /** The new settings of the volumes that would change, by volume name. */
  readonly changed: ReadonlyMap<string, Settings>;
  /** For a rollback, one line for each volume that keeps labels which the restored specs lack. */
  readonly kept: readonly string[];
}

export interface SettingsChange {
  /** The names of the services that the same change removes. */
  readonly removed?: readonly string[];
  readonly isRollback?: boolean;
  /** The specs that later steps of the same deploy or rollback write. They declare no labels yet, but the labels must work with them. */
  readonly later?: readonly ServiceSpec[];
}

interface WriteOptions {
  readonly isRollback: boolean;
  /** What later steps of the same deploy or rollback write and remove. */
  readonly remainder?: { readonly specs: readonly ServiceSpec[]; readonly removed: readonly string[] };
}

const tooOld = 'the managers are too old for replication and backup labels; upgrade all of them';

function storedSettings(view: View, name: string): Settings {
  const { labels, declared } = view.get('VOLUME_SETTINGS', name) ?? noSettings;
  return { labels, declared };
}

/** Predicts how storing the specs would change the labels of their volumes. */
export function previewSettings(
  view: View,
  written: readonly VolumeUser[],
  { removed = [], isRollback = false, later = [] }: SettingsChange = {},
): SettingsPreview {
  const declarations = written.flatMap((user) =>
    changedDeclarations(user, view.byName('SERVICE', user.spec.name), view),
  );
  const changed = new Map<string, Settings>();
  const kept: string[] = [];
  const usersAfter = (): VolumeUser[] => {
    const upcoming = later.map((spec) => ({ id: view.byName('SERVICE', spec.name)?.id ?? '', spec }));
    const byName = new Map([...written, ...upcoming].map((user) => [user.spec.name, user]));
    const others = liveServices(view).filter(({ spec }) => !byName.has(spec.name));
    return [...byName.values(), ...others].filter(({ spec }) => !removed.includes(spec.name));
  };
  for (const [name, labels] of new Map(declarations)) {
    const declared = withDeclaration(storedSettings(view, name), labels);
    const next = isRollback ? afterRollback(view, name, declared, usersAfter()) : declared;
    kept.push(...describeKept(name, next.labels, declared.labels));
    if (!isEqual(next, storedSettings(view, name))) changed.set(name, next);
  }
  const labelsOf = (name: string): Labels => changed.get(name)?.labels ?? labelsOfVolume(view, name);
  const mounted = new Set(written.flatMap((user) => namedMountsOf(user, view).map(([name]) => name)));
  const names = [...mounted].filter((name) => changed.has(name) || view.get('VOLUME_SETTINGS', name) !== undefined);
  if (names.length === 0) return { changed, kept, errors: [], warnings: [] };
  if (clusterVersion(view) < 3)
    return { changed, kept, errors: [`volume ${names.join(', ')}: ${tooOld}`], warnings: [] };
  const users = usersAfter();
  const findings = names.map((name) => checkSettings(name, { view, users, labelsOf }));
  const declared = written.flatMap((user) => [...declarationsOf(user, view)]);
  return {
    changed,
    kept,
    errors: [...conflicts(declarations), ...findings.flatMap(({ errors }) => errors)],
    warnings: [
      ...findings.flatMap(({ warnings }) => warnings),
      ...(isRollback ? [] : declared).flatMap(([name, labels]) => overrideWarnings(name, labels, labelsOf(name))),
    ],
  };
}

/**
 * Gives volumes the labels of a service that has rolled itself back, and describes the effect. Unlike a request, such a rollback cannot be
 * refused. `restored` is the service in its state after the rollback.
 */
export function restoreMountLabels(tx: Transaction, restored: Service): string[] {
  if (clusterVersion(tx.view) < 3) return [];
  const preview = previewWritten(tx.view, [restored], { isRollback: true });
  for (const [id, settings] of preview.changed) tx.put('VOLUME_SETTINGS', { id, ...settings });
  return [...describeSettingsChanges(tx.view, preview), ...preview.kept];
}

/** The settings that a rollback gives a volume, if its specs declare `restored`. `users` are all services after the rollback. */
function afterRollback(view: View, name: string, restored: Settings, users: readonly VolumeUser[]): Settings {
  const works = (labels: Labels): boolean => {
    const labelsOf = (other: string): Labels => (other === name ? labels : labelsOfVolume(view, other));
    return checkSettings(name, { view, users, labelsOf }).errors.length === 0;
  };
  return { ...restored, labels: labelsAfterRollback(view, name, restored.labels, works) };
}

function conflicts(declarations: readonly [string, Labels][]): string[] {
  return [...Map.groupBy(declarations, ([name]) => name)]
    .filter(([, own]) => own.some(([, labels]) => !isEqual(labels, own[0]?.[1])))
    .map(([name]) => `volume ${name}: its mounts give it different labels; set them once, where the volume is defined`);
}

function overrideWarnings(name: string, declared: Labels, effective: Labels): string[] {
  return Object.entries(declared)
    .filter(([key, value]) => effective[key] !== value)
    .map(
      ([key, value]) =>
        `volume ${name}: ${key} was changed to ${effective[key] ?? 'its default'} later, and stays so; to undo that, run ${command('volume', 'update', '--label-add', `${key}=${value}`, name)}`,
    );
}

/**
 * Stores the volume labels that the services declare in the same transaction as their specs, so that no task starts before the labels
 * apply. Returns the errors for which the specs must be refused. If no label changes, the errors that `baseline` has too are left out.
 */
export function applyMountLabels(
  tx: Transaction,
  services: readonly Service[],
  { baseline, ...options }: WriteOptions & { readonly baseline: readonly Service[] },
): string[] {
  const { changed, errors } = previewWritten(tx.view, services, options);
  if (errors.length > 0 && changed.size === 0) {
    const known = previewWritten(tx.view, baseline, options).errors;
    return errors.filter((error) => !known.includes(error));
  }
  for (const [id, settings] of errors.length === 0 ? changed : []) {
    tx.put('VOLUME_SETTINGS', { id, ...settings });
    retryPreparation(tx, id);
  }
  return errors;
}

function previewWritten(
  view: View,
  services: readonly Service[],
  { isRollback, remainder }: WriteOptions,
): SettingsPreview {
  const { specs: later = [], removed: removedLater = [] } = { ...remainder };
  const removed = [...services.filter(({ removing }) => removing).map(({ spec }) => spec.name), ...removedLater];
  // Pass only the specs, because a written service's `options` are derived again only when its transaction is applied.
  const written = services.flatMap(({ id, spec, removing }) => (removing ? [] : { id, spec }));
  return previewSettings(view, written, { removed, isRollback, later });
}

/** What a rollback does to the labels of volumes. `services` are in their state after the rollback, and `view` in its state before. */
export function describeVolumeRollback(view: View, services: readonly Service[]): string[] {
  const preview = previewWritten(view, services, { isRollback: true });
  return [...describeSettingsChanges(view, preview), ...preview.kept];
}

/** One line for each volume label that would change. */
export function describeSettingsChanges(view: View, { changed }: SettingsPreview): string[] {
  return [...changed].flatMap(([name, { labels }]) =>
    describeChanges(labelsOfVolume(view, name), labels).map((change) => `volume ${name}: ${change}`),
  );
}

/** Adds and removes a volume's labels for `tsctl volume update`, and returns warnings. */
export function updateVolumeLabels(tx: Transaction, { name, addLabels, removeLabels }: UpdateVolumeRequest): string[] {
  const { view } = tx;
  const fixed = [...Object.keys(addLabels), ...removeLabels].find((key) => !settingLabels.includes(key));
  if (fixed !== undefined)
    throw new AppError(
      'invalid',
      `cannot change the label ${JSON.stringify(fixed)}; only these can change: ${settingLabels.join(', ')}`,
    );
  if (clusterVersion(view) < 3) throw new AppError('failedPrecondition', tooOld);
  const newer = featuresOfLabels('volume', addLabels).find(({ version }) => version > clusterVersion(view));
  if (newer !== undefined)
    throw new AppError(
      'failedPrecondition',
      `${newer.name}${newer.isSpelling ? ',' : ''} needs all managers to be upgraded`,
    );
  const before = storedSettings(view, name);
  const kept = Object.entries(before.labels).filter(([key]) => !removeLabels.includes(key));
  const labels = { ...Object.fromEntries(kept), ...addLabels };
  const [invalid] = problemsOfVolumeLabels(labels);
  if (invalid !== undefined) throw new AppError('invalid', `volume ${name}: ${invalid}`);
  if (!isKnownVolume(name, view))
    throw new AppError('notFound', `no such named volume: ${name}; see \`tsctl volume ls --cluster\``);
  const labelsOf = (other: string): Labels => (other === name ? labels : labelsOfVolume(view, other));
  const { errors, warnings } = checkSettings(name, { view, users: liveServices(view), labelsOf });
  if (errors.length > 0) throw new AppError('invalid', errors.join('\n'));
  tx.put('VOLUME_SETTINGS', { id: name, ...before, labels });
  retryPreparation(tx, name);
  return [...unmatchedLabels(`volume ${name}`, before.labels, removeLabels), ...warnings];
}

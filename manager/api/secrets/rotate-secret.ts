import { isEqual, isJob, problemsOfData } from '../../../proto/model/index.ts';
import { problemsOfSecretVariables } from '../../../proto/model/stacks/secret-variables.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { mistakesInPasswords, problemsOfPasswords } from '../../routes/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { noUpdate, replaceSpec } from '../services/change-service.ts';
import { baseName, filesField, isOldVersion, oldVersionName, versionNumber } from './secret-versions.ts';
import type { Data, DataKind } from './secret-versions.ts';
import { refuse, type ObjectChange } from '../objects/object-change.ts';
import { problemsOfSignal } from '../services/reload-tasks.ts';

const words = { SECRET: 'secret', CONFIG: 'config' } as const;

/**
 * Rotates a secret or config: stores the new content as a new object that takes over the name, and moves every service to it. The content
 * under an ID never changes, so a service's previous spec still refers to the old version. If the content is unchanged, only the services
 * that use an old version are moved.
 */
export function rotateData(tx: Transaction, current: Data, { kind, action, object }: ObjectChange<DataKind>): Data {
  const name = baseName(current);
  if (isOldVersion(current)) refuse([`${words[kind]} ${current.spec.name} is an old version; rotate ${name} instead`]);
  const isRollback = action === 'ROLLBACK';
  const { data } = (isRollback ? previousVersion(tx.view, kind, current) : object).spec;
  const signal = (object.rotation ?? (isRollback ? current.rotation : undefined))?.signal ?? '';
  // Validate without the labels, so that empty content is always refused. A stack's secret may be empty, but empty input to a rotation most
  // likely comes from a failed pipe.
  if (!isRollback) refuse(problemsOfData(words[kind], { ...current.spec, labels: {}, data }));
  if (kind === 'SECRET' && tx.view.servicesWithPassword(name).length > 0) {
    refuse(problemsOfPasswords(name, data));
    if (!isRollback && !isEqual(data, current.spec.data)) refuse(mistakesInPasswords(name, data));
  }
  if (object.rotation !== undefined) refuse(problemsOfSignal(signal));
  const versions = tx.view.list(kind).filter((one) => baseName(one) === name);
  let next = current;
  if (!isEqual(data, current.spec.data)) {
    const number = retire(tx, kind, current, versions) + 1;
    next = tx.create(kind, { spec: { ...current.spec, data }, rotation: { name, number, signal } });
  }
  tx.expect(kind, next.id);
  const oldIds = versions.flatMap(({ id }) => (id === next.id ? [] : id));
  moveServices(tx, { kind, oldIds, source: next.id, signal: signal || 'none' });
  return next;
}

function previousVersion(view: View, kind: DataKind, current: Data): Data {
  const { name } = current.spec;
  const previous = view.byName(kind, oldVersionName(name, versionNumber(current) - 1));
  if (previous !== undefined) return previous;
  throw new AppError('failedPrecondition', `${words[kind]} ${name} has no previous version to roll back to`);
}

/**
 * Renames the current version of a secret or config to `NAME@NUMBER` to free its name, and returns the number. A first rotation chooses a
 * number above those of any old versions that a removed object of the same name left behind.
 */
function retire(tx: Transaction, kind: DataKind, { id, spec, ...current }: Data, versions: readonly Data[]): number {
  const unused = Math.max(0, ...versions.filter(isOldVersion).map(versionNumber)) + 1;
  const rotation = current.rotation ?? { name: spec.name, number: unused, signal: '' };
  tx.patch(kind, id, { rotation, spec: { ...spec, name: oldVersionName(spec.name, rotation.number) } });
  return rotation.number;
}

interface Move {
  readonly kind: DataKind;
  readonly oldIds: readonly string[];
  readonly source: string;
  readonly signal: string;
}

function moveServices(tx: Transaction, { kind, oldIds, source, signal }: Move): void {
  for (const service of new Set(oldIds.flatMap((id) => tx.view.servicesUsing(id)))) {
    const { task } = service.spec;
    const files = task.container[filesField[kind]].map((file) =>
      oldIds.includes(file.source) ? { ...file, source } : file,
    );
    const spec = { ...service.spec, task: { ...task, container: { ...task.container, [filesField[kind]]: files } } };
    refuse(problemsOfSecretVariables(spec.task.container, (id) => tx.get('SECRET', id)?.spec));
    // Patch a job's spec without a new spec version, which would run the job again.
    if (isJob(spec.mode)) tx.patch('SERVICE', service.id, { spec });
    else replaceSpec(tx, service, { spec, update: noUpdate, signal });
  }
}

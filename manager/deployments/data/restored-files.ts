/** Remembers that a restore has given a service files that another major version wrote. */
import type { Service } from '../../../proto/model/index.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import { localCopiesOf } from './local-copies.ts';

/** The image that wrote a service's files, if they come from a backup of another major version and no release has worked on them since. */
export function restoredWriterOf(view: View, service: Service): string | undefined {
  const { name } = service.spec;
  const restores = view.list('RESTORE').filter(({ status }) => status.isSwitched);
  if (!restores.some(({ writers }) => Object.hasOwn(writers, name))) return undefined;
  const sources = localCopiesOf(view, [service]).map(({ data }) => data.source);
  const own = restores.flatMap((restore) =>
    restore.status.items.filter(({ data }) => sources.includes(data.source)).map(({ origin }) => ({ restore, origin })),
  );
  const last = own.toSorted((a, b) => a.restore.startedAtMs - b.restore.startedAtMs).at(-1);
  if (last?.origin !== 'ORIGIN_FILES' || !Object.hasOwn(last.restore.writers, name)) return undefined;
  const isReleased = view
    .lookup('REVISION', 'stack', stackOf(service.spec) ?? '')
    .some(({ summary, createdAtMs }) => isVerified(summary) && createdAtMs > last.restore.createdAtMs);
  return isReleased ? undefined : last.restore.writers[name];
}

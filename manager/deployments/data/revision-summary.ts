/** Tells the user what a rollback with data would restore, and what it would not. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { CheckpointSummary } from '../../../proto/gen/tallship/v1/CheckpointSummary.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { graphOf, reachedBy, type View } from '../../store/index.ts';
import { mounts } from '../../volumes/inventory/spec-mounts.ts';
import { Users } from '../../volumes/inventory/users.ts';
import { describeCopy } from '../../volumes/kept/index.ts';
import { restoredAtMsOf } from '../../volumes/legacy/lineage.ts';
import { stopOrder, usersOf } from './affected.ts';
import { hostnameOf, localCopiesOf } from './local-copies.ts';
import { oneOffWarningsOf } from './one-off-runs.ts';
import {
  dataOfRevision,
  hasCheckpoint,
  isMountedIn,
  isRefilled,
  needsCopy,
  notNamed,
  type RevisionData,
} from './revision-data.ts';

export function summaryOf(view: View, revision: Revision): CheckpointSummary | undefined {
  const data = dataOfRevision(view, revision);
  if (!('saved' in data)) return undefined;
  const expiries = data.saved.flatMap(({ copy }) => copy.expiresAtMs ?? []);
  return {
    takenAtMs: Math.min(...data.saved.map(({ copy }) => copy.keptAtMs)),
    ...(expiries.length > 0 && { expiresAtMs: Math.min(...expiries) }),
    parts: data.saved.map((one) => ({
      subject: describeCopy(one),
      hostname: hostnameOf(view, one.nodeId),
      takenAtMs: one.copy.keptAtMs,
    })),
    warnings: warningsOf(view, revision, data),
    ...(data.gaps.length > 0 && { isPartial: true }),
  };
}

/** What the user must know before a rollback: the data that it leaves as it is, and the other services whose writes it discards. */
export function warningsOf(view: View, target: Revision, { saved, gaps }: RevisionData): string[] {
  const { stack } = target;
  const users = Users.of(view);
  const foreign = saved.flatMap((one) => {
    const isUnmounted = one.copy.form === 'KEPT_UNMOUNTED';
    return (isUnmounted && !needsCopy(target, one.copy) ? [] : users.sharing(one.data.source))
      .filter(({ spec }) => stackOf(spec) !== stack)
      .map(
        ({ spec }) =>
          `service ${spec.name} also uses ${describeCopy(one)}, so it restarts${isUnmounted ? '' : ', and its writes are discarded too'}`,
      );
  });
  const left = gaps.map((gap) => {
    const fate = isRefilled(view, target, gap.data) ? "gets only the revision's own files" : 'stays as it is now';
    const reason = gap.obstacle === notNamed ? notNamed : `it has no checkpoint: ${gap.obstacle}`;
    return `${describeCopy(gap)} ${fate}, because ${reason}`;
  });
  const listed = [...saved, ...gaps].map(({ data }) => data.source);
  const isListed = (source: string): boolean => listed.some((one) => isWithin(source, one));
  // A slot that has moved has another anonymous volume under the same description.
  const described = new Set(gaps.map(describeCopy));
  const graph = graphOf(view, stack);
  // A service whose mount has changed uses the restored data only after the rollback.
  const returning = graph.services.filter(({ spec: { name } }) =>
    target.services.some((spec) => spec.name === name && saved.some(({ data }) => mounts(view, spec, data))),
  );
  const direct = [...usersOf(view, graph, isListed), ...returning];
  const servers = direct.flatMap(({ spec }) => reachedBy(spec, graph));
  const related = localCopiesOf(view, [...stopOrder(graph, direct).flat(), ...servers])
    .filter((copy) => !described.has(describeCopy(copy)))
    .filter(({ data }) => !isListed(data.source) && isMountedIn(view, target, data) && !isRefilled(view, target, data))
    .map(
      (copy) =>
        `${describeCopy(copy)} is not in the checkpoint, so it keeps its later writes and may not match the restored data`,
    );
  const history = view.lookup('REVISION', 'stack', stack);
  const next = history.find(({ summary }) => summary.revision === target.summary.revision + 1);
  // If the history no longer has the next revision, warn of any restore since the target began.
  const endedAtMs = history.at(-1)?.id === target.id ? Infinity : (next ?? target).createdAtMs;
  const replaced = saved
    .filter(({ record, item, copy, data, nodeId }) =>
      // A later restore changes data that was left where it is, but not a copy.
      copy.form === 'KEPT_UNMOUNTED'
        ? restoredAtMsOf(view, data, nodeId) > endedAtMs
        : (item.restoredAtMs ?? restoredAtMsOf(view, data, nodeId, record.takenAtMs)) > endedAtMs,
    )
    .map(
      (one) =>
        `${describeCopy(one)} was restored from a backup after revision ${target.summary.revision} had ended, so it lacks the writes since that backup too`,
    );
  const copied = saved
    .filter(({ copy }) => needsCopy(target, copy))
    .map(
      ({ copy, data }) =>
        `revision ${target.summary.revision} is not known to work, and may change the data again; it gets a copy of ${copy.form === 'KEPT_UNMOUNTED' ? `${describeCopy({ data })}, whose original is set aside under another name` : `${copy.location}, which is kept`}`,
    );
  return [
    ...new Set([
      ...oneOffWarningsOf(view, target, saved),
      ...left,
      ...related,
      ...replaced,
      ...copied,
      ...foreign,
      ...earlierFailureWarnings(view, target),
    ]),
  ];
}

/** Names an older checkpoint if a failed release may have damaged the data before this revision's checkpoint was taken. */
export function earlierFailureWarnings(
  view: View,
  { stack, summary: { revision }, beforeFailures }: Revision,
): string[] {
  const earlier = view.get('REVISION', `${stack}/${beforeFailures}`);
  if (earlier === undefined || !hasCheckpoint(view, earlier)) return [];
  const rollback = command('stack', 'rollback', '--with-data', stack, String(beforeFailures));
  return [
    `revision ${revision} has the data that a failed or rolled back release left; for the data from before that release, run ${rollback}, which sets the later writes aside`,
  ];
}

/** Plans what a deploy or a rollback does with existing data: the checkpoint that it keeps, and the data that it replaces. */
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { CheckpointItem } from '../../../proto/gen/tallship/v1/CheckpointItem.ts';
import type { DataChange } from '../../../proto/gen/tallship/v1/DataChange.ts';
import type { DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { heldSourcesOf, isUnderway } from '../../../proto/model/backups/restore.ts';
import { asksForUpgrade, upgradeFlagFor } from '../../../proto/model/data/database-upgrades.ts';
import { filesOf } from '../../../proto/model/data/other-files.ts';
import { describeSource, type Service } from '../../../proto/model/index.ts';
import { label, readLabel } from '../../../proto/model/labels/table.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { clusterVersion, graphOf, runsOnce, type StackGraph, type View } from '../../store/index.ts';
import { explainTurn, requireNoHold } from '../../volumes/hold.ts';
import { mounts } from '../../volumes/inventory/spec-mounts.ts';
import { checkpointsOf, describeCopy } from '../../volumes/kept/index.ts';
import { lastWorkingOf } from '../stored/stored-stack.ts';
import { causesAmong, outgoingServices, stopOrder, usersOfAny } from './affected.ts';
import { changedMounts, describeChange, planCopies, refuseSharedChanges } from './changed-mounts.ts';
import { planCheckpoint } from './checkpoint-plan.ts';
import { contains, hasDataAnywhere, itemFor, type LocalCopy } from './local-copies.ts';
import { describeUncopied, missedCopies } from './missed-copies.ts';
import { epochOf, rollbackWithData, undoAdviceFor } from './replaced.ts';
import { requireRestart } from './restart.ts';
import { dataOfRevision, hasCheckpoint, needsCopy, type RollbackTarget } from './revision-data.ts';
import { warningsOf } from './revision-summary.ts';
import { leftBy } from './unmounted.ts';
import {
  conversionWarningOf,
  isUpgraded,
  outdatedDatabases,
  planUpgrade,
  rebuildWarningOf,
  refuseDowngrade,
  refuseUndecided,
  unbuiltDatabases,
  warningOf,
} from './upgrade.ts';

export interface DataPlan {
  /** The steps that come before any service stops. */
  readonly preparation: readonly DeploymentStepInput[];
  /** The steps that come before any spec is written. */
  readonly steps: readonly DeploymentStepInput[];
  /** The services that those steps stop, in groups, in the order in which they start again. */
  readonly paused: readonly (readonly Service[])[];
  /** The other services that a rollback stops. They hold up no group, because it is unknown what they need or serve. */
  readonly outgoing?: readonly Service[];
  /** The lines for the deploy's plan, except those of the checkpoint, for which the nodes are asked. */
  readonly lines: readonly string[];
  readonly warnings: readonly string[];
  /** The sources whose data the deploy carries over. */
  readonly carried: readonly string[];
  /** For each other source that a flag would carry over: the advice that names the flag. */
  readonly advice: ReadonlyMap<string, string>;
}

export const noDataPlan: DataPlan = {
  preparation: [],
  steps: [],
  paused: [],
  lines: [],
  warnings: [],
  carried: [],
  advice: new Map(),
};

/**
 * `written` are the specs that the deploy creates or changes, and `builds` the images that a dry run has not built. Throws if an upgrade or
 * a copy that the deploy asks for cannot work.
 */
export function planDeployData(
  view: View,
  stack: string,
  desired: DesiredStack,
  written: readonly ServiceSpec[],
  builds: readonly string[] = [],
): DataPlan {
  const { upgradedServices: named, copiesData = false, services: specs, preview } = desired;
  const upgradesData = asksForUpgrade(desired);
  const graph = graphOf(view, stack, desired.dependencies);
  if (clusterVersion(view) < 5) {
    const isRequired = written.some(({ labels }) => readLabel(labels, label.checkpoint) === 'always');
    const tooOld = 'the managers are too old to keep, upgrade or copy data; upgrade all of them';
    if (upgradesData || copiesData || isRequired) throw new AppError('unsupported', tooOld);
    const isAtRisk = causesAmong(view, graph, written, []).some(({ holders }) => holders.length > 0);
    return { ...noDataPlan, lines: isAtRisk ? [`  ! no checkpoint: ${tooOld}`] : [] };
  }
  const rebuilt = specs.filter((spec) => isBuiltBy(builds, spec));
  const unbuilt = unbuiltDatabases(view, rebuilt);
  if (written.length + rebuilt.length === 0 && !upgradesData && !copiesData)
    return { ...noDataPlan, lines: describeRetry(view, stack, graph) };
  const candidates = outdatedDatabases(view, stack, upgradesData ? specs : written, named);
  const upgraded = candidates.filter((one) => isUpgraded(one, desired));
  const unchosen = candidates.filter((one) => !upgraded.includes(one));
  const outdated = unchosen.filter(({ next }) => written.some(({ name }) => name === next.name));
  for (const one of outdated) refuseDowngrade(view, stack, one);
  if (desired.upgradesData) for (const one of unchosen) refuseUndecided(view, one);
  const upgrades = upgraded.map((one) => planUpgrade(view, one, named.includes(one.next.name)));
  const unreadable = outdated.filter((one) => warningOf(one) !== undefined);
  const changed = changedMounts(view, written).filter(
    ({ copy }) =>
      ![...upgraded, ...unreadable].some(({ copies }) => copies.some(({ data }) => data.source === copy.data.source)),
  );
  if (copiesData) refuseSharedChanges(view, written);
  const missed = copiesData ? missedCopies(view, stack, specs) : [];
  const missedLines = [...new Set(missed.map(({ message }) => message))];
  if (missed.some(({ isRecent }) => isRecent) && changed.length === 0)
    throw new AppError('failedPrecondition', missedLines.join('\n'));
  const offered = copiesData ? [] : changed.filter(({ obstacle }) => obstacle === '');
  const items = [...upgrades.flatMap((one) => one.items), ...(copiesData ? planCopies(view, changed) : [])];
  const carried = items.map(({ from }) => from);
  const users = usersOfAny(view, graph, carried);
  const order = stopOrder(graph, users);
  requireRestart(view, { users, stopped: order.flat() }, specs, items);
  // A rollback cannot return to the original of a copy while a service still mounts it.
  const isUnusedOriginal = ({ data }: LocalCopy): boolean =>
    items.some(
      ({ from, origin }) =>
        from === data.source && (origin !== 'ORIGIN_COPY' || !specs.some((spec) => mounts(view, spec, data))),
    );
  const change: DataChange = {
    subject: `the data of stack ${stack}`,
    items,
    upgrades: upgrades.map(({ upgrade }) => upgrade),
    left: leftBy(view, users, specs).filter(isUnusedOriginal).map(leftItem),
    services: users.filter(({ spec }) => !runsOnce(spec, graph)).map(({ spec }) => spec.name),
  };
  const checkpoint = planCheckpoint(view, { graph, written, rebuilt, isPreview: preview !== undefined });
  const ifBuilt = (name: string): string =>
    named.includes(name)
      ? 'if the image changes, the service and its clients stop, and the data is dumped and loaded'
      : `if the image has another major version, deploy with --upgrade-service ${name}`;
  const isPlanned = (name: string): boolean => upgraded.some(({ next }) => next.name === name);
  const lines = [
    ...checkpoint.lines,
    ...unbuilt
      .filter((name) => !isPlanned(name))
      .map((name) => `  ! data of ${name}: a dry run does not build its image; ${ifBuilt(name)}`),
    ...upgrades.map(({ upgrade: { from, to }, items: own }) => {
      const sources = own.map(describeCopy).join(', ');
      const rest = filesOf(from.spec) === undefined ? ', which gets nothing but the dump' : '';
      return `  ~ data of ${to.spec.name}: dump with the old image, and load into a new ${sources}${rest}; the old files are kept`;
    }),
    ...(desired.upgradesData ? outdated : []).map(
      ({ old, next }) =>
        `  ! data of ${next.name}: not upgraded, because it is not a known database; to dump and load it, deploy with ${upgradeFlagFor(old, next)}`,
    ),
    ...named
      .filter((name) => !isPlanned(name) && !unbuilt.includes(name))
      .map((name) => `  = data of ${name}: not upgraded, because the service has no data of another version`),
    ...(copiesData
      ? changed.map((one) => `  ~ data of ${one.service}: copy ${describeChange(one)}; the original is kept`)
      : []),
    ...(desired.upgradesData && upgrades.length + unbuilt.length + outdated.length === 0
      ? ['  = no database gets another major version, so none is upgraded']
      : []),
    ...(copiesData && changed.length === 0 ? ['  = no mount with data is replaced, so nothing is copied'] : []),
    ...(order.length === 0
      ? []
      : [
          `  ! stopped meanwhile: ${order
            .flat()
            .map(({ spec }) => spec.name)
            .join(', ')}`,
        ]),
  ];
  const warnings = [
    ...missedLines,
    ...changed
      .filter(
        ({ next }) =>
          hasDataAnywhere(view, next.source) &&
          checkpointsOf(view, stack).some(({ copiedSources }) => copiedSources.includes(next.source)),
      )
      .map(
        ({ service, copy, next }) =>
          `service ${service} returns to ${describeSource(next.source)}, which lacks the writes to ${describeCopy(copy)}; to keep those, deploy with that mount instead`,
      ),
    ...outdated.flatMap(
      (one) => warningOf(one) ?? conversionWarningOf(one) ?? rebuildWarningOf(view, stack, one) ?? [],
    ),
    ...offered.map(describeUncopied),
  ];
  const advice = new Map([
    ...offered.map(({ copy }) => [copy.data.source, 'to copy it, deploy with --copy-data'] as const),
    ...unreadable.flatMap(({ old, next, copies }) =>
      copies.map(
        ({ data }) =>
          [data.source, `to load it into the new version, deploy with ${upgradeFlagFor(old, next)}`] as const,
      ),
    ),
  ]);
  return {
    ...(items.length === 0
      ? { preparation: [], steps: checkpoint.steps }
      : replaceSteps(view, stack, order, change, checkpoint.steps)),
    paused: order.toReversed(),
    lines: [...new Set(lines)],
    warnings: [...new Set(warnings)],
    carried,
    advice,
  };
}

/** The line for a deploy that only tries a paused update again, whose first attempt has kept a checkpoint. */
function describeRetry(view: View, stack: string, { services }: StackGraph): string[] {
  if (!services.some(({ update }) => update.state === 'UPDATE_PAUSED')) return [];
  const working = lastWorkingOf(view.lookup('REVISION', 'stack', stack));
  if (working === undefined || !hasCheckpoint(view, working)) return [];
  return [`  = no new checkpoint: that of revision ${working.summary.revision} stays, and lacks the later writes`];
}

function isBuiltBy(builds: readonly string[], { task }: ServiceSpec): boolean {
  const nameOf = (image: string): string => image.replace(/(:latest)?(@.*)?$/, '');
  return builds.map(nameOf).includes(nameOf(task.container.image));
}

/** Plans the restore of a revision's checkpoint, after which the stack has the specs `next`. Throws if the revision has none. */
export function planRollbackData(view: View, target: RollbackTarget, next: readonly ServiceSpec[]): DataPlan {
  const { stack, summary, services: specs } = target;
  const data = dataOfRevision(view, target);
  if ('obstacle' in data) {
    if (data.isMisnamed) throw new AppError('failedPrecondition', data.obstacle);
    const retry = data.isDown ? '; try again once that node is back' : '';
    const ofRest =
      data.rest === undefined
        ? ''
        : `; to restore only the rest, which may not match the data that stays, run \`${rollbackWithData(stack, summary.revision, data.rest)}\``;
    throw new AppError(
      'failedPrecondition',
      `revision ${summary.revision} of stack ${stack} has no checkpoint that can be restored: ${data.obstacle}${retry}; see \`tsctl stack history ${stack}\` and \`tsctl backup ls\`${undoAdviceFor(view, target)}${ofRest}`,
    );
  }
  const graph = graphOf(view, stack);
  const restored = data.saved.flatMap((one) => {
    const { form, location: from } = one.copy;
    if (form === 'KEPT_CHECKPOINT') return itemFor(view, one, { origin: 'ORIGIN_CHECKPOINT', from });
    // Data that was left unmounted is replaced by its own copy, which sets the original aside.
    if (needsCopy(target, one.copy)) return itemFor(view, one, { origin: 'ORIGIN_KEPT_COPY', from });
    return form === 'KEPT_UNMOUNTED' ? [] : itemFor(view, one, { origin: 'ORIGIN_KEPT', from });
  });
  const items = restored.filter(
    (one) => one.from !== one.data.source || !restored.some((outer) => contains(outer, one)),
  );
  const left = leftBy(view, graph.services, specs).map(leftItem);
  const sources = [...data.saved, ...left].map((one) => one.data.source);
  const users = usersOfAny(view, graph, sources);
  const order = stopOrder(graph, users);
  const outgoing = outgoingServices(view, stack, next).filter(({ id }) => !order.flat().some((one) => one.id === id));
  requireRestart(view, { users, stopped: [...order.flat(), ...outgoing] }, next, data.saved);
  const change = {
    subject: `the checkpoint of revision ${summary.revision} of stack ${stack}`,
    items,
    upgrades: [],
    left,
    services: [],
  };
  return {
    ...noDataPlan,
    ...replaceSteps(view, stack, outgoing.length === 0 ? order : [outgoing, ...order], change, []),
    paused: order.toReversed(),
    outgoing,
    warnings: warningsOf(view, target, data),
  };
}

/** The sources that a rollback with data restores, and those that it may leave because their services get their earlier data back. */
export function returnedSources(view: View, target: RollbackTarget): string[] {
  const data = dataOfRevision(view, target);
  if ('obstacle' in data) return [];
  const returning = graphOf(view, target.stack).services.filter(({ spec: present }) => {
    const spec = target.services.find(({ name }) => name === present.name);
    const isRegained = (one: BackupSource): boolean =>
      spec !== undefined && mounts(view, spec, one) && !mounts(view, present, one);
    return data.saved.some((one) => isRegained(one.data)) && !data.gaps.some((gap) => isRegained(gap.data));
  });
  return [...data.saved, ...leftBy(view, returning, target.services)].map((item) => item.data.source);
}

/** The form in which `DataChange.left` stores data that will be unmounted. */
function leftItem({ data, nodeId }: LocalCopy): CheckpointItem {
  return { data, nodeId, name: '', kept: '', obstacle: '' };
}

/**
 * The steps that stop the services and replace their data. The checkpoint of the stack's other data comes between the two, so that it is
 * from the same instant as the data that is replaced.
 */
function replaceSteps(
  view: View,
  stack: string,
  order: readonly Service[][],
  dataChange: DataChange,
  checkpoint: readonly DeploymentStepInput[],
): Pick<DataPlan, 'preparation' | 'steps'> {
  const running = view.list('RESTORE').find(isUnderway);
  // The restore of the stack's own deployment is not in the way, because the new deployment ends that one.
  const isOwn = view.get('DEPLOYMENT', running?.deploymentId ?? '')?.status.stack === stack;
  // Refuse rather than wait for an operation on the same data, whose result the user has not seen.
  for (const source of dataChange.items.flatMap(heldSourcesOf)) requireNoHold(source, view, isOwn ? running?.id : '');
  const canWait = clusterVersion(view) >= 6;
  if (running !== undefined && !isOwn && !canWait) throw new AppError('failedPrecondition', explainTurn(running));
  const stops = order.flatMap((group): DeploymentStepInput[] => [
    { action: 'STEP_STOP', ids: group.map(({ id }) => id) },
    { action: 'STEP_WAIT', conditions: group.map(({ id, spec }) => ({ id, name: spec.name, until: 'UNTIL_STOPPED' })) },
  ]);
  return {
    preparation: canWait ? [{ action: 'STEP_PREPARE_DATA' }] : [],
    steps: [...stops, ...checkpoint, { action: 'STEP_REPLACE_DATA', dataChange, epoch: epochOf(view) }],
  };
}

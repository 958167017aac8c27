/** Decides which data a deploy's checkpoint covers, and explains why it leaves out the rest. */
import type { DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { describeSource, mountsOf, type Service } from '../../../proto/model/index.ts';
import { label, readLabel } from '../../../proto/model/labels/table.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { clusterVersion, type StackGraph, type View } from '../../store/index.ts';
import { causesAmong, type Reach } from './affected.ts';
import { sharedObstacle } from './changed-mounts.ts';
import { localCopiesOf, sharedDataOf } from './local-copies.ts';
import { epochOf } from './replaced.ts';

export interface CheckpointRequest {
  readonly graph: StackGraph;
  /** The specs that the deploy creates or changes. */
  readonly written: readonly ServiceSpec[];
  /** The specs whose image a dry run has not built. */
  readonly rebuilt: readonly ServiceSpec[];
  readonly isPreview: boolean;
}

export interface CheckpointPlan {
  readonly steps: readonly DeploymentStepInput[];
  /** A line of the deploy's plan for each reason why data is left out. */
  readonly lines: readonly string[];
}

/** What a checkpoint does with a service's data. */
type Choice =
  | { readonly type: 'required' | 'wanted' | 'precaution' }
  | { readonly type: 'omitted'; readonly reason: string; readonly isAtRisk: boolean };

/** One way in which a deploy may change a service's data. */
interface Use {
  readonly spec: ServiceSpec;
  readonly reach: Reach;
}

const always = `${label.checkpoint.key}=always`;

function modeOf({ labels }: ServiceSpec): string {
  return readLabel(labels, label.checkpoint);
}

/**
 * The label `never` applies to a service's own data, and `always` also to the data that the service uses. Without a label, a release that
 * is not known to write data costs at most a snapshot, and the copies of the service's other data, which belongs with that snapshot.
 */
function choose(spec: ServiceSpec, uses: readonly Use[], hasSnapshot: boolean, isPreview: boolean): Choice {
  const isAtRisk = uses.length > 0;
  const omitted = (reason: string): Choice => ({ type: 'omitted', reason, isAtRisk });
  if (modeOf(spec) === 'never') return omitted(`, because of ${label.checkpoint.key}=never`);
  if (!isAtRisk) return omitted(': no changed service is known to use it; if one does, declare that with depends_on');
  const known = uses.filter(({ reach }) => reach !== 'possible');
  const isAsked = (some: readonly Use[]): boolean => some.some((use) => modeOf(use.spec) === 'always');
  if (isAsked(known) || (modeOf(spec) === 'always' && (known.length > 0 || isAsked(uses)))) return { type: 'required' };
  // A label fails no deploy for the data of a service that its own service may not use at all.
  if (isAsked(uses)) return { type: 'wanted' };
  const advice = `label ${[...new Set(uses.map((use) => use.spec.name))].join(' or ')} with ${always}`;
  // A preview's data is a clone that expires.
  if (isPreview) return omitted(`: a preview keeps none; to keep one, ${advice}`);
  if (uses.some(({ reach }) => reach === 'direct')) return { type: 'wanted' };
  if (hasSnapshot) return { type: known.length > 0 ? 'wanted' : 'precaution' };
  return omitted(`: it is not replicated, so it would have to be copied; to copy it, ${advice}`);
}

/** A line of the plan for the existing data that no service of the stack mounts yet, such as what `stack rm` has kept. */
export function describeUncovered(view: View, services: readonly Service[], specs: readonly ServiceSpec[]): string[] {
  const sources = new Set(
    specs.flatMap((spec) =>
      mountsOf({ id: '', spec }, 1).flatMap(({ source, mount }) => (mount.readOnly ? [] : source)),
    ),
  );
  const existing = [...sources].filter(
    (source) =>
      view.get('VOLUME', source)?.copies.some(({ state }) => state === 'COPY_PRESENT') &&
      !services.some(({ spec }) => mountsOf({ id: '', spec }, 1).some((one) => one.source === source)),
  );
  const names = existing.map((source) => describeSource(source)).join(', ');
  return existing.length === 0 ? [] : [`  ! no checkpoint of ${names}: no service of the stack uses that data yet`];
}

/** Throws if a label requires a checkpoint, and no node could keep any of it. */
export function planCheckpoint(view: View, { graph, written, rebuilt, isPreview }: CheckpointRequest): CheckpointPlan {
  const causes = causesAmong(view, graph, written, rebuilt);
  if (causes.length === 0) return { steps: [], lines: [] };
  const all = graph.services.map((service) => {
    const { name } = service.spec;
    const copies = localCopiesOf(view, [service]);
    const uses = causes.flatMap(({ spec, holders }) =>
      holders.flatMap(({ service: holder, reach }) => (holder === service ? { spec, reach } : [])),
    );
    const hasSnapshot = copies.some(
      ({ data, nodeId }) => view.get('REPLICATION', data.source)?.pooledNodeId === nodeId,
    );
    const choice = choose(written.find((one) => one.name === name) ?? service.spec, uses, hasSnapshot, isPreview);
    const shared = uses.some(({ reach }) => reach !== 'possible') ? sharedDataOf(view, service) : [];
    return { name, choice, sources: copies.map(({ data }) => data.source), shared };
  });
  const covered = all.filter(({ choice, sources }) => choice.type !== 'omitted' && sources.length > 0);
  const required = covered.filter(({ choice }) => choice.type === 'required').map(({ name }) => name);
  const unshared = (some: typeof all): string[] =>
    [...new Set(some.flatMap(({ shared }) => shared.map(({ source }) => source)))].map(
      (source) => `no checkpoint of ${describeSource(source)}: ${sharedObstacle}`,
    );
  const unmet = unshared(all.filter(({ choice }) => choice.type === 'required'));
  if (required.length === 0 && unmet.length > 0)
    throw new AppError('invalid', `${unmet.join('; ')}; remove the label ${always}`);
  const isCovered = (source: string): boolean =>
    covered.some(({ sources }) => sources.some((one) => isWithin(source, one)));
  const omissions = all.flatMap(({ name, choice, sources }) =>
    choice.type === 'omitted' && !sources.every(isCovered) ? { name, ...choice } : [],
  );
  const lines = [
    ...unshared(all).map((text) => `  ! ${text}`),
    ...[...Map.groupBy(omissions, ({ reason }) => reason)].map(([reason, some]) => {
      const mark = some.some(({ isAtRisk }) => isAtRisk) ? '!' : '=';
      return `  ${mark} no checkpoint of the data of ${some.map(({ name }) => name).join(', ')}${reason}`;
    }),
  ];
  if (covered.length === 0) return { steps: [], lines };
  const isPrecaution = covered.every(({ choice }) => choice.type === 'precaution');
  const step = {
    action: 'STEP_CHECKPOINT',
    checkpointed: covered.map(({ name }) => name),
    isRequired: required.length > 0,
    epoch: epochOf(view),
    ...(clusterVersion(view) >= 6 && { requiredServices: required, ...(isPrecaution && { isPrecaution }) }),
  } as const;
  return { steps: [step], lines };
}

import type { RecordStackRevisionRequest } from '../../proto/gen/tallship/v1/RecordStackRevisionRequest.ts';
import type { Revision } from '../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { StackHistory } from '../../proto/gen/tallship/v1/StackHistory.ts';
import { isEqual, type Service } from '../../proto/model/index.ts';
import { stackLabel, withNames } from '../../proto/model/stack.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { hasWorked, isScaledToZero } from '../orchestrator/index.ts';
import type { Transaction, View } from '../store/index.ts';

const revisionsMax = 10;
/** However many deploys fail, the revision that runs and the one before it can be restored. */
const healthyRevisionsMin = 2;
const textLengthMax = 1000;

export function servicesOfStack(view: View, stack: string): Service[] {
  return view.list('SERVICE').filter(({ spec, removing }) => !removing && spec.labels[stackLabel] === stack);
}

/** Oldest first. */
export function revisionsOf(view: View, stack: string): Revision[] {
  return view.lookup('REVISION', 'stack', stack);
}

export function listRevisions(view: View, stack: string): StackHistory {
  const live = liveSpecs(view, stack);
  const revisions = revisionsOf(view, stack).map((record) => {
    const { services } = record;
    const namesOf = (kind: 'secrets' | 'configs'): string[] => [
      ...new Set(services.flatMap(({ task }) => task.container[kind].map(({ source }) => source))),
    ];
    return {
      ...record.summary,
      current: matches(record, live),
      images: Object.fromEntries(services.map(({ name, task }) => [name, task.container.image])),
      secrets: namesOf('secrets'),
      configs: namesOf('configs'),
    };
  });
  return { revisions };
}

/** Idempotent. A stack without services has no history. */
export function recordRevision(tx: Transaction, request: RecordStackRevisionRequest, actor: string): void {
  const { stack, keep } = request;
  const records = revisionsOf(tx.view, stack);
  const last = records.at(-1);
  const summary = summaryOf(tx, request, actor, last);
  const live = liveSpecs(tx.view, stack);
  if (live.services.length === 0) return;
  if (last !== undefined && matches(last, live) && !isNewOutcome(summary, last.summary)) {
    if (last.summary.status === 'unverified' && summary.status === 'healthy')
      tx.patch('REVISION', last.id, { summary: { ...last.summary, status: 'healthy' } });
    return;
  }
  const added = tx.create('REVISION', { id: `${stack}/${summary.revision}`, stack, summary, ...live });
  const healthy = [...records, added].filter((one) => one.summary.status === 'healthy').slice(-healthyRevisionsMin);
  const expendable = records.filter((one) => !healthy.includes(one) && one.summary.revision !== keep);
  for (const old of expendable.slice(0, Math.max(0, records.length + 1 - revisionsMax))) tx.remove('REVISION', old.id);
}

/** Deletes the history of each stack that loses its last service. `changed` are the transaction's services, as it leaves them. */
export function dropHistoryOfEmptyStacks(tx: Transaction, changed: readonly Service[]): void {
  for (const [stack, own] of Map.groupBy(changed, ({ spec }) => spec.labels[stackLabel])) {
    if (stack === undefined || own.some(({ removing }) => !removing)) continue;
    if (servicesOfStack(tx.view, stack).some(({ id }) => tx.get('SERVICE', id)?.removing === false)) continue;
    for (const record of revisionsOf(tx.view, stack)) tx.remove('REVISION', record.id);
  }
}

type Summary = Omit<Revision['summary'], 'current' | 'images' | 'secrets' | 'configs'>;
type RevisionSpecs = Pick<Revision, 'services' | 'networks'>;

function summaryOf(
  { view, nowMs }: Transaction,
  request: RecordStackRevisionRequest,
  actor: string,
  last: Revision | undefined,
): Summary {
  const { stack, action, status, restored } = request;
  const common = {
    revision: (last?.summary.revision ?? 0) + 1,
    createdAtMs: nowMs,
    action,
    restored,
    message: oneLine(request.message),
    error: oneLine(request.error),
  };
  if (action === 'untracked') {
    const optionalServices = last?.summary.optionalServices ?? [];
    const works = servicesOfStack(view, stack).every(
      (service) =>
        optionalServices.includes(service.spec.name) || isScaledToZero(service.spec) || hasWorked(view, service, nowMs),
    );
    return { ...common, actor: '', status: works ? 'healthy' : 'unverified', optionalServices };
  }
  if (!['deploy', 'rollback'].includes(action)) throw new AppError('invalid', `unknown revision action '${action}'`);
  if (!['healthy', 'failed', 'unverified'].includes(status))
    throw new AppError('invalid', `unknown revision status '${status}'`);
  return { ...common, actor, status, optionalServices: request.optionalServices };
}

/** Whether a revision is worth recording although its specs are those of the last one. */
function isNewOutcome(next: Summary, last: Summary): boolean {
  if (next.action === 'untracked') return false;
  if (next.action === 'rollback' && next.restored !== last.restored) return true;
  if (next.status === 'failed') return last.status !== 'failed' || last.error !== next.error;
  return last.status === 'failed';
}

function oneLine(text: string): string {
  return text.slice(0, textLengthMax).replaceAll(/\p{Cc}+/gu, ' ');
}

function liveSpecs(view: View, stack: string): RevisionSpecs {
  const specs = servicesOfStack(view, stack).map(({ spec }) => spec);
  const networkIds = new Set(specs.flatMap(({ task }) => task.networks.map(({ network }) => network)));
  const networks = [...networkIds].flatMap((id) => view.get('NETWORK', id)?.spec ?? []);
  const names = {
    get: (id: string) => (view.get('NETWORK', id) ?? view.get('SECRET', id) ?? view.get('CONFIG', id))?.spec.name,
  };
  return {
    services: specs.map((spec) => withNames(spec, names)).toSorted(byName),
    networks: networks.filter(({ labels }) => labels[stackLabel] === stack).toSorted(byName),
  };
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : 1;
}

/** Renewed registry credentials make no new revision. */
function matches(record: Revision, live: RevisionSpecs): boolean {
  const comparable = ({ task, ...spec }: ServiceSpec): ServiceSpec => ({
    ...spec,
    task: { ...task, container: { ...task.container, registryAuth: '' } },
  });
  return isEqual(record.services.map(comparable), live.services.map(comparable));
}

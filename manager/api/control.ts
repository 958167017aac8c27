import { systemClock } from '../../proto/base/index.ts';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import type { DeploymentStatus } from '../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { Kind } from '../../proto/gen/tallship/v1/Kind.ts';
import { fieldOfKind, type KnownKind, type StoredObject } from '../../proto/model/index.ts';
import { stoppedWarnings } from '../../proto/model/stacks/stack-changes.ts';
import { AppError, type Implementation } from '../../proto/rpc/index.ts';
import { select } from '../../proto/rpc/objects/select.ts';
import type { LogRecord } from '../../proto/gen/tallship/v1/LogRecord.ts';
import type { LogsRequest } from '../../proto/gen/tallship/v1/LogsRequest.ts';
import { createCredential, createToken, listCredentials, revokeCredential, updateCredential } from '../ca/index.ts';
import { planRemoval } from '../deployments/index.ts';
import { describeWithWays, type Present, type Probes } from '../health/index.ts';
import { listPreviews } from '../previews/index.ts';
import { listData, listShortfalls } from '../protection/index.ts';
import type { RaftNode } from '../raft/index.ts';
import { lostDomainsOfUpdates, type PastRequests } from '../routes/index.ts';
import { planMoves } from '../scheduler/index.ts';
import { viewAfter, type Store, type View } from '../store/index.ts';
import { anonymousHolders, changeWarnings, reasonsToStay, type LatestReports } from '../volumes/index.ts';
import type { CheckpointReply, CheckpointStep } from '../../proto/model/data/checkpoint-steps.ts';
import type { Steps } from '../../proto/model/data/steps.ts';
import { withProtection } from '../volumes/settings/index.ts';
import { actorOf } from './rights/require-operator.ts';
import { refuseLockedPlan } from './stacks/variable-locks.ts';
import { admitStackRollback } from './admission/admit.ts';
import { admitChanges, type Admitted } from './admission/admit-changes.ts';
import { mayClaim } from './admission/claims.ts';
import { deploymentsOf, submitDeployment } from './stacks/deployments.ts';
import { withRelocatedLabels } from './objects/labels.ts';
import { ListPages } from './objects/list-pages.ts';
import { checkChanges, checkDeploy, describeDeployData, type CheckOptions } from './stacks/plan-deploy.ts';
import { settle } from './objects/rehearse.ts';
import { present } from './objects/present.ts';
import { find } from '../../proto/rpc/objects/find.ts';
import { deleteCheckpoints } from './stacks/delete-checkpoints.ts';
import { historyOf, listRevisions, recordRevision } from './stacks/stack-history.ts';
import { restoreRevision } from './stacks/restore-revision.ts';
import { redactedVariables, stackVariables, updateVariables } from './stacks/stack-variables.ts';
import { serveSync } from './objects/sync.ts';
import { joinTunnel, type OpenTunnel } from './tunnel.ts';
import { listVolumeCopies } from './data/leftovers.ts';
import { withWaysOfCopies, withWaysOfDeployment, withWaysOfTask } from './data/ways-out.ts';
import { finishImport } from './stacks/imports.ts';
import { adoptVolume, forgetVolume, mergeVolume, moveVolume, planVolumes, updateVolume } from './data/volumes.ts';
import { watchDeployment } from './stacks/watch-deployment.ts';
import { watchObjects } from './objects/watch.ts';
import { parseChange } from './objects/object-change.ts';

const changesMax = 10_000;

export interface ControlOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'status' | 'linearizableRead'>;
  /** Confirms that this manager is still the leader, for the requests of `Sync`. By default each request takes a quorum round trip. */
  readonly leasedRead?: () => Promise<void>;
  readonly openTunnel: OpenTunnel;
  /** Asks nodes whether they can keep a checkpoint. Without it, a plan assumes that they can. */
  readonly checkpointSteps?: Steps<CheckpointStep, CheckpointReply>;
  readonly restoreSteps?: CheckOptions['restoreSteps'];
  /** Reads container logs from the bus; throws `unavailable` without a bus. */
  readonly readLogs: (request: LogsRequest, signal: AbortSignal) => AsyncIterable<LogRecord>;
  /** Returns the metrics in the Prometheus text format. */
  readonly readMetrics: () => Promise<string>;
  readonly latestReports?: LatestReports;
  /** What the leader has found out about hosts and the backup repository. The ways to recover data depend on it. */
  readonly probes?: () => Probes | undefined;
  /** The leader's history of requests, which says whether a domain that a change takes away has visitors. */
  readonly requests?: () => PastRequests | undefined;
}

type Methods = Partial<Implementation<'Control'>>;

/** The leader's implementation of the Control service. */
export function createControl(options: ControlOptions): Implementation<'Control'> {
  return { ...objectMethods(options), ...clusterMethods(options), ...stackAndVolumeMethods(options) };
}

function objectMethods({
  store,
  raft,
  openTunnel,
  checkpointSteps,
  restoreSteps,
  probes,
  requests: pastRequests,
  leasedRead = () => raft.linearizableRead(),
}: ControlOptions) {
  const pages = new ListPages(systemClock);
  return {
    async Get({ kind, reference }) {
      const known = knownKind(kind);
      const view = store.view();
      return withWaysOfTask(present(known, find(view, known, reference), raft.status()), { view, probes: probes?.() });
    },
    async List(request) {
      if (request.pageToken) return pages.next(request.pageToken);
      const kind = knownKind(request.kind);
      const view = store.view();
      const status = raft.status();
      const now = { view, probes: probes?.() };
      const objects = select(view, kind, request)
        .values()
        .map((object): StoredObject => {
          const shown = present(kind, object, status);
          const { service } = shown;
          return service && request.taskCounts
            ? { service: { ...service, taskCounts: view.taskCounts(service) } }
            : withWaysOfTask(shown, now);
        });
      return request.pageToken === undefined ? { objects: [...objects] } : pages.first(objects);
    },
    async Change({ changes }, context) {
      if (changes.length > changesMax)
        throw new AppError('invalid', `too many changes in one request: ${changes.length} (limit ${changesMax})`);
      const requests = changes.map((change) => parseChange(withRelocatedLabels(store.view(), change)));
      if (requests.some((change) => mayClaim(store.view(), change)))
        await checkChanges({ store, raft, openTunnel }, requests);
      const before = store.view();
      let admitted: Admitted = { changed: [], warnings: [] };
      await store.update((tx) => {
        admitted = admitChanges(tx, requests, raft.status());
      }, actorOf(context));
      const { changed, warnings } = admitted;
      const view = store.view();
      const status = raft.status();
      const objects = changed.map(({ kind, object }) => present(kind, view.get(kind, object.id) ?? object, status));
      const serviceIds = objects.flatMap(({ service }) => service?.id ?? []);
      return {
        objects,
        warnings: [
          ...lostDomainsOfUpdates(pastRequests?.(), before, view, serviceIds),
          ...new Set(warnings),
          ...changeWarnings(view, serviceIds),
          ...stoppedWarnings(serviceIds.flatMap((id) => view.get('SERVICE', id) ?? [])),
        ],
      };
    },
    async PlanDeployment({ stack, desired, builds }, { credential, signal }) {
      refuseLockedPlan(store.view(), stack, desired, credential);
      // A read-only credential runs no command in a container.
      const steps = credential?.role === 'read-only' ? undefined : restoreSteps;
      const options = { store, raft, openTunnel, restoreSteps: steps, requests: pastRequests?.() };
      const warnings = await checkDeploy(options, stack, desired);
      return {
        warnings,
        dataLines: await describeDeployData({ store, checkpointSteps }, stack, desired, builds, signal),
      };
    },
    Watch: (request, { signal }) => watchObjects(store, request, () => raft.status(), signal),
    Sync: (stream, context) => serveSync({ store, raft, leasedRead }, stream, context),
  } satisfies Methods;
}

function clusterMethods({ store, openTunnel, readLogs, readMetrics }: ControlOptions) {
  return {
    Logs(request, { signal }) {
      const serviceIds = request.serviceIds.map((reference) => idOf(store.view(), 'SERVICE', reference));
      const taskIds = request.taskIds.map((reference) => idOf(store.view(), 'TASK', reference));
      return readLogs({ ...request, serviceIds, taskIds }, signal);
    },
    Tunnel: (stream, { signal }) => joinTunnel(store, openTunnel, stream, signal),
    Metrics: async () => ({ text: await readMetrics() }),
    async *Snapshot() {
      for await (const data of store.capture()) yield { data };
    },
    async RotateToken({ role }, context) {
      await store.update((tx) => {
        const cluster = find(tx.view, 'CLUSTER', '');
        const token = createToken(cluster.rootCertificate);
        tx.patch('CLUSTER', cluster.id, role === 'MANAGER' ? { managerToken: token } : { workerToken: token });
      }, actorOf(context));
      return { ...find(store.view(), 'CLUSTER', ''), rootKey: '', timelines: [] };
    },
    CreateCredential: (request, context) => createCredential(store, request, actorOf(context)),
    ListCredentials: async () => ({ credentials: listCredentials(store.view()) }),
    UpdateCredential: (request, context) => updateCredential(store, request, actorOf(context)),
    RevokeCredential: ({ name }, context) => revokeCredential(store, name, actorOf(context)),
    async Rebalance({ services, dryRun }, context) {
      const view = store.view();
      const chosen =
        services.length === 0 ? view.list('SERVICE') : services.map((reference) => find(view, 'SERVICE', reference));
      const moves = await planMoves(view, chosen, Date.now(), reasonsToStay(view));
      if (dryRun) return { moves };
      await store.updateMany(
        moves.filter(({ stays }) => stays === ''),
        (tx, { taskId }) => {
          if (tx.get('TASK', taskId) !== undefined) tx.patch('TASK', taskId, { leaving: true });
        },
        actorOf(context),
      );
      return { moves };
    },
  } satisfies Methods;
}

function stackAndVolumeMethods({
  store,
  raft,
  openTunnel,
  latestReports,
  restoreSteps,
  probes,
  requests,
}: ControlOptions) {
  const now = (): Present => ({ view: store.view(), probes: probes?.() });
  // Serializes the submissions for each stack. Two submissions for a new stack write no common object, so the store would not detect a
  // conflict between them.
  const submissions = new KeyedLock();
  // Serializes the submissions of preview stacks, so that two concurrent new previews cannot together exceed the cluster's limit on
  // previews.
  const previewCount = new KeyedLock();
  return {
    SubmitDeployment: (request, context) =>
      submissions.run(request.stack, async () => {
        const { stack, desired, requestId } = request;
        const isRetry = deploymentsOf(store.view(), stack).some((known) => known.requestId === requestId);
        if (desired !== undefined && !isRetry)
          await checkDeploy({ store, raft, openTunnel, restoreSteps }, stack, desired);
        const submit = (): Promise<DeploymentStatus> =>
          submitDeployment(store, raft, request, actorOf(context), { checksLocks: true, requests: requests?.() });
        return withWaysOfDeployment(await (desired?.preview ? previewCount.run('', submit) : submit()), now());
      }),
    async *WatchDeployment(request, { signal }) {
      for await (const status of watchDeployment({ store, raft, clock: systemClock }, request, signal))
        yield withWaysOfDeployment(status, now());
    },
    async PlanRemoval({ stack, externalVolumes }) {
      const plan = planRemoval(store.view(), stack, externalVolumes);
      return { ...plan, copies: withProtection(plan.copies, store.view(), Date.now()) };
    },
    async FinishImport(request, context) {
      await store.update((tx) => finishImport(tx, request), actorOf(context));
      return {};
    },
    ListPreviews: async () => ({ previews: Object.fromEntries(listPreviews(store.view())) }),
    GetStackVariables: async ({ stack, redacted }) =>
      (redacted ? redactedVariables : stackVariables)(store.view(), stack),
    async UpdateStackVariables(request, context) {
      await submissions.run(request.stack, () => store.update((tx) => updateVariables(tx, request), actorOf(context)));
      return {};
    },
    ListStackRevisions: async ({ stack }) => historyOf(store.view(), stack),
    async RecordStackRevision(request, context) {
      await store.update((tx) => void recordRevision(tx, request, actorOf(context)));
      return listRevisions(store.view(), request.stack);
    },
    async DeleteCheckpoints(request, context) {
      let deleted = {};
      await store.update((tx) => void (deleted = deleteCheckpoints(tx, request)), actorOf(context));
      return deleted;
    },
    async RestoreStackRevision(request, context) {
      let warnings: string[] = [];
      await store.update((tx) => {
        warnings = restoreRevision(tx, request, raft.status());
        admitStackRollback(tx.view, settle(viewAfter(tx)));
      }, actorOf(context));
      return { warnings };
    },
    ListVolumes: async ({ serviceIds }) => ({
      copies: withWaysOfCopies(listVolumeCopies(store.view()), now()),
      anonymous: anonymousHolders(store.view(), serviceIds),
    }),
    ListData: async ({ serviceIds }) => ({
      data: listData(store.view(), serviceIds, Date.now(), (fault) => describeWithWays(fault, now())),
    }),
    ListShortfalls: async () => listShortfalls(store.view()),
    PlanVolumes: async (request) => planVolumes(store, request),
    ForgetVolume: (request, context) => forgetVolume(store, request, actorOf(context), latestReports),
    MoveVolume: (request, context) => moveVolume(store, request, actorOf(context)),
    UpdateVolume: (request, context) => updateVolume(store, request, actorOf(context)),
    MergeVolume: (request, context) => mergeVolume(store, request, actorOf(context)),
    AdoptVolume: (request, context) => adoptVolume(store, request, actorOf(context), latestReports),
  } satisfies Methods;
}

/** Resolves a reference to an ID. A full ID is accepted even if no such object exists, because logs outlive their service or task. */
function idOf(view: View, kind: 'SERVICE' | 'TASK', reference: string): string {
  try {
    return find(view, kind, reference).id;
  } catch (error) {
    if (/^[0-9a-z]{25}$/.test(reference)) return reference;
    throw error;
  }
}

function knownKind(kind: Kind): KnownKind {
  if (Object.hasOwn(fieldOfKind, kind)) return kind as KnownKind;
  throw new AppError('invalid', 'the request does not specify a known object kind');
}

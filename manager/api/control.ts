import { systemClock } from '../../proto/base/index.ts';
import type { ChangeRequest } from '../../proto/gen/tallship/v1/ChangeRequest.ts';
import type { Kind } from '../../proto/gen/tallship/v1/Kind.ts';
import type { RebalanceAnswer } from '../../proto/gen/tallship/v1/RebalanceAnswer.ts';
import type { RebalanceRequest } from '../../proto/gen/tallship/v1/RebalanceRequest.ts';
import type { RotateTokenRequest } from '../../proto/gen/tallship/v1/RotateTokenRequest.ts';
import { fieldOfKind, type KnownKind, type StoredObject } from '../../proto/model/index.ts';
import { AppError, type CallContext, type Duplex, type Implementation } from '../../proto/rpc/index.ts';
import type { TunnelFrame } from '../../proto/gen/tallship/v1/TunnelFrame.ts';
import type { TunnelFrameInput } from '../../proto/gen/tallship/v1/TunnelFrame.ts';
import type { LogRecord } from '../../proto/gen/tallship/v1/LogRecord.ts';
import type { LogsRequest } from '../../proto/gen/tallship/v1/LogsRequest.ts';
import { createCredential, createToken, listCredentials, revokeCredential } from '../ca/index.ts';
import type { RaftNode } from '../raft/index.ts';
import { listCopies, planMoves } from '../scheduler/index.ts';
import type { Store, View } from '../store/index.ts';
import { actorOf, requireOperator } from './access.ts';
import { planChanges, type Changed } from './change.ts';
import { ListPages } from './list-pages.ts';
import { present } from './present.ts';
import { find } from './resolve.ts';
import { select } from './select.ts';
import { listRevisions, recordRevision } from './stack-history.ts';
import { restoreRevision } from './stack-restore.ts';
import { joinTunnel, type OpenTunnel } from './tunnel.ts';
import { adoptVolume, forgetVolume, moveVolume, planVolumes } from './volumes.ts';
import { watchObjects } from './watch.ts';
import { parseChange } from './object-change.ts';

const changesMax = 10_000;

export interface ControlOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'status' | 'linearizableRead'>;
  readonly openTunnel: OpenTunnel;
  /** Container logs as the bus keeps them; throws `unavailable` without a bus. */
  readonly readLogs: (request: LogsRequest, signal: AbortSignal) => AsyncIterable<LogRecord>;
  /** In Prometheus' text format. */
  readonly readMetrics: () => Promise<string>;
}

/** The Control service as the leader answers it. */
export class Control implements Implementation<'Control'> {
  readonly #options: ControlOptions;
  readonly #pages = new ListPages(systemClock);

  constructor(options: ControlOptions) {
    this.#options = options;
  }

  async Get({ kind, reference }: { kind: Kind; reference: string }, context: CallContext): Promise<StoredObject> {
    await this.#enter(context);
    const { store, raft } = this.#options;
    const known = knownKind(kind);
    return present(known, find(store.view(), known, reference), raft.status());
  }

  readonly List: Implementation<'Control'>['List'] = async (request, context) => {
    await this.#enter(context);
    if (request.pageToken) return this.#pages.next(request.pageToken);
    const { store, raft } = this.#options;
    const kind = knownKind(request.kind);
    const view = store.view();
    const status = raft.status();
    const objects = select(view, kind, request)
      .values()
      .map((object): StoredObject => {
        const shown = present(kind, object, status);
        const { service } = shown;
        return service && request.taskCounts
          ? { service: { ...service, taskCounts: view.taskCounts(service) } }
          : shown;
      });
    return request.pageToken === undefined ? { objects: [...objects] } : this.#pages.first(objects);
  };

  async Change({ changes }: ChangeRequest, context: CallContext): Promise<{ objects: StoredObject[] }> {
    await this.#enter(context);
    if (changes.length > changesMax) {
      throw new AppError('invalid', `too many changes in one request: ${changes.length} (limit ${changesMax})`);
    }
    const requests = changes.map(parseChange);
    const { store, raft } = this.#options;
    let changed: Changed[] = [];
    await store.update((tx) => {
      changed = planChanges(tx, requests, raft.status());
    }, actorOf(context));
    const view = store.view();
    const status = raft.status();
    return { objects: changed.map(({ kind, object }) => present(kind, view.get(kind, object.id) ?? object, status)) };
  }

  readonly Watch: Implementation<'Control'>['Watch'] = (request, context) => this.#watch(request, context);

  readonly Logs: Implementation<'Control'>['Logs'] = (request, context) => this.#logs(request, context);

  async Tunnel(stream: Duplex<TunnelFrame, TunnelFrameInput>, context: CallContext): Promise<void> {
    await this.#enter(context);
    await joinTunnel(this.#options.store, this.#options.openTunnel, stream, context.signal);
  }

  async RotateToken({ role }: RotateTokenRequest, context: CallContext): Promise<object> {
    await this.#enter(context);
    const { store } = this.#options;
    await store.update((tx) => {
      const cluster = find(tx.view, 'CLUSTER', '');
      const token = createToken(cluster.rootCertificate);
      tx.patch('CLUSTER', cluster.id, role === 'MANAGER' ? { managerToken: token } : { workerToken: token });
    }, actorOf(context));
    return { ...find(store.view(), 'CLUSTER', ''), rootKey: '' };
  }

  readonly CreateCredential: Implementation<'Control'>['CreateCredential'] = async (request, context) => {
    await this.#enter(context);
    return createCredential(this.#options.store, request, actorOf(context));
  };

  readonly ListCredentials: Implementation<'Control'>['ListCredentials'] = async (_request, context) => {
    await this.#enter(context);
    return { credentials: listCredentials(this.#options.store.view()) };
  };

  readonly RevokeCredential: Implementation<'Control'>['RevokeCredential'] = async ({ name }, context) => {
    await this.#enter(context);
    return revokeCredential(this.#options.store, name, actorOf(context));
  };

  async Rebalance({ services, dryRun }: RebalanceRequest, context: CallContext): Promise<RebalanceAnswer> {
    await this.#enter(context);
    const { store } = this.#options;
    const view = store.view();
    const chosen =
      services.length === 0 ? view.list('SERVICE') : services.map((reference) => find(view, 'SERVICE', reference));
    const moves = await planMoves(view, chosen, Date.now());
    if (!dryRun) {
      const leaving = moves.filter(({ stays }) => stays === '');
      await store.updateMany(
        leaving,
        (tx, { taskId }) => {
          if (tx.get('TASK', taskId) !== undefined) tx.patch('TASK', taskId, { leaving: true });
        },
        actorOf(context),
      );
    }
    return { moves };
  }

  readonly ListStackRevisions: Implementation<'Control'>['ListStackRevisions'] = async ({ stack }, context) => {
    await this.#enter(context);
    return listRevisions(this.#options.store.view(), stack);
  };

  readonly RecordStackRevision: Implementation<'Control'>['RecordStackRevision'] = async (request, context) => {
    await this.#enter(context);
    const { store } = this.#options;
    await store.update((tx) => recordRevision(tx, request, actorOf(context)));
    return listRevisions(store.view(), request.stack);
  };

  readonly RestoreStackRevision: Implementation<'Control'>['RestoreStackRevision'] = async (request, context) => {
    await this.#enter(context);
    const { store, raft } = this.#options;
    let warnings: string[] = [];
    await store.update((tx) => {
      warnings = restoreRevision(tx, request, raft.status());
    }, actorOf(context));
    return { warnings };
  };

  readonly ListVolumes: Implementation<'Control'>['ListVolumes'] = async (_request, context) => {
    await this.#enter(context);
    return { copies: listCopies(this.#options.store.view()) };
  };

  readonly PlanVolumes: Implementation<'Control'>['PlanVolumes'] = async (request, context) => {
    await this.#enter(context);
    return planVolumes(this.#options.store, request);
  };

  readonly ForgetVolume: Implementation<'Control'>['ForgetVolume'] = async (request, context) => {
    await this.#enter(context);
    return forgetVolume(this.#options.store, request, actorOf(context));
  };

  readonly MoveVolume: Implementation<'Control'>['MoveVolume'] = async (request, context) => {
    await this.#enter(context);
    return moveVolume(this.#options.store, request, actorOf(context));
  };

  readonly AdoptVolume: Implementation<'Control'>['AdoptVolume'] = async (request, context) => {
    await this.#enter(context);
    return adoptVolume(this.#options.store, request, actorOf(context));
  };

  readonly Snapshot: Implementation<'Control'>['Snapshot'] = (_request, context) => this.#snapshot(context);

  /** Also from a manager that is cut off from the others: that is when somebody looks. */
  async Metrics(_request: object, context: CallContext): Promise<{ text: string }> {
    requireOperator(context, this.#options.store.view());
    return { text: await this.#options.readMetrics() };
  }

  async *#watch(
    ...[request, context]: Parameters<Implementation<'Control'>['Watch']>
  ): ReturnType<typeof watchObjects> {
    await this.#enter(context);
    const { store, raft } = this.#options;
    yield* watchObjects(store, request, () => raft.status(), context.signal);
  }

  async *#logs(request: LogsRequest, context: CallContext): AsyncGenerator<LogRecord> {
    await this.#enter(context);
    const view = this.#options.store.view();
    const serviceIds = request.serviceIds.map((reference) => idOf(view, 'SERVICE', reference));
    const taskIds = request.taskIds.map((reference) => idOf(view, 'TASK', reference));
    yield* this.#options.readLogs({ ...request, serviceIds, taskIds }, context.signal);
  }

  async *#snapshot(context: CallContext): AsyncGenerator<{ data: Buffer }> {
    await this.#enter(context);
    for await (const data of this.#options.store.capture()) yield { data };
  }

  /** Answers rest on the newest state, and on no state at all where this manager may have been cut off from the others. */
  async #enter(context: CallContext): Promise<void> {
    requireOperator(context, this.#options.store.view());
    await this.#options.raft.linearizableRead(context.signal);
  }
}

/** Logs outlive what wrote them: an id that nothing has any more is taken as it is. */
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

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../proto/base/clock.ts';
import type { ChangeInput } from '../../proto/gen/tallship/v1/Change.ts';
import type { ListRequestInput } from '../../proto/gen/tallship/v1/ListRequest.ts';
import {
  fieldOfKind,
  type KnownKind,
  type Node,
  type ObjectOfKind,
  type Service,
  type StoredObject,
} from '../../proto/model/index.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import {
  AppError,
  connect,
  type Client,
  type ConnectOptions,
  type Credentials,
  type ServiceName,
} from '../../proto/rpc/index.ts';
import { listAll } from '../../proto/rpc/objects/list.ts';
import { ifFound } from '../base/if-found.ts';
import { note, type Io } from '../base/io.ts';
import { requireUpgraded } from '../legacy/change-gate.ts';
import { isLeaderless, isUnexplained } from '../legacy/reasons.ts';
import { warmUpUntil } from './warm-up.ts';
import { objectOfKind } from './object-of-kind.ts';
import type { Relay } from './remote/relay.ts';
import { isTransient, retry } from './retry.ts';
import { hasManager, lockReasonOf, settingsOf, type Settings } from './settings.ts';
import type { ShortfallWatch } from './shortfall-watch.ts';

/**
 * How long calls may fail for lack of a leader before the client tries the next endpoint. The limit is longer than an election, so a
 * manager that exceeds it may be cut off from the others.
 */
const leaderlessMsMax = 3000;

/** How long another manager has to show that it has a leader. */
const otherLeaderTimeoutMs = 5000;
/** How long the connected manager has to show that it has found a leader too, before the client leaves it. */
const ownLeaderTimeoutMs = 1000;

/** How long a call may go unanswered before the client checks whether there is a leader, and how long that check may take. */
const silenceMsMax = 2000;

const nodeListTimeoutMs = 2000;

/** An observer that receives the list of all nodes whenever a command has read that list or has changed a node. */
export interface NodeObserver {
  /** Whether to fetch the node list for the observer even if the command does not need it. */
  readonly wantsNodes: boolean;
  onNodes(nodes: readonly Node[]): void;
}

export interface ControlOptions {
  readonly relay?: Relay;
  readonly isOverSsh?: boolean;
  /** Set for a command that explains a lost quorum itself, and so needs no notice while it waits for a leader. */
  readonly explainsQuorum?: boolean;
  readonly observer?: NodeObserver | undefined;
  readonly watch?: ShortfallWatch | undefined;
  /** Called when `get` finds a service through the working directory's project. */
  readonly onInferredStack?: (stack: string) => void;
}

/** The Control API with typed objects, and with retries across a change of leader. */
export class Control {
  readonly api: Client<'Control'>;
  readonly #io: Io;
  readonly #relay: Relay | undefined;
  readonly #destination: ConnectOptions;
  readonly #observer: NodeObserver | undefined;
  readonly #watch: ShortfallWatch | undefined;
  readonly #onInferredStack: ControlOptions['onInferredStack'];
  readonly #explainsQuorum: boolean;
  #isNodeListDue: boolean;
  readonly #services = new Map<ServiceName, { close(): void }>();
  #leaderlessSinceMs: number | undefined;
  #isSeekingLeader = false;
  #callCount = 0;
  #endSilenceWatch: (() => void) | undefined;
  /** The notices already printed for the calls in progress, so that concurrent calls do not repeat them. */
  readonly #noted = new Set<'waiting' | 'lostMajority'>();
  /** The managers' warnings that were printed. A command may make many changes, and each gets the same one. */
  readonly #warned = new Set<string>();

  /** Connects through `relay` if there is one, and otherwise to the local manager or to TALLSHIP_MANAGER. */
  constructor(
    io: Io,
    actor: string,
    { relay, isOverSsh = false, explainsQuorum = false, observer, watch, onInferredStack }: ControlOptions = {},
  ) {
    this.#onInferredStack = onInferredStack;
    this.#watch = watch;
    this.#explainsQuorum = explainsQuorum;
    this.#observer = observer;
    this.#isNodeListDue = observer?.wantsNodes === true;
    this.#relay = relay;
    this.#io = io;
    const destination = relay === undefined ? destinationOf(settingsOf(io)) : { address: relay.address, isOverSsh };
    this.#destination = { ...destination, actor: () => actor, onWarning: (text) => this.#warnOnce(text) };
    this.api = this.#connect('Control');
  }

  get telemetry(): Client<'Telemetry'> {
    return this.service('Telemetry');
  }

  /** Returns the client for another gRPC service of the same manager. The client is connected on first use. */
  service<Name extends ServiceName>(name: Name): Client<Name> {
    const client = this.#services.get(name) ?? this.#connect(name);
    this.#services.set(name, client);
    return client as Client<Name>;
  }

  get clock(): Clock {
    return this.#io.clock;
  }

  get signal(): AbortSignal {
    return this.#io.signal;
  }

  /** Waits for the relay's first connection, so that an unreachable cluster is reported at once. */
  connected(first: Promise<unknown>): Promise<void> {
    return warmUpUntil(first, this.api);
  }

  close(): void {
    this.#endSilenceWatch?.();
    this.api.close();
    for (const client of this.#services.values()) client.close();
    this.#relay?.close();
  }

  /**
   * Looks for a manager with a leader when calls keep failing for lack of one. The connection stays open until such a manager is found,
   * because a manager without a leader still serves reports, history and its list of problems, and the other managers may all be down.
   */
  reportFailure(error: unknown): void {
    if (this.#relay === undefined || this.#isSeekingLeader) return;
    if (toAppError(error).reason !== 'noLeader' && !isUnexplained(error)) return;
    this.#leaderlessSinceMs ??= this.#io.clock.now();
    if (this.#io.clock.now() - this.#leaderlessSinceMs < leaderlessMsMax) return;
    this.#isSeekingLeader = true;
    void this.#relay
      .tryNext((address) => this.#isBetter(address))
      // The calls that keep failing report the lack of a leader, and start the next attempt.
      .catch(() => undefined)
      .finally(() => {
        this.#isSeekingLeader = false;
        this.#leaderlessSinceMs = undefined;
      });
  }

  async list<K extends KnownKind>(kind: K, narrow: Omit<ListRequestInput, 'kind'> = {}): Promise<ObjectOfKind[K][]> {
    const isAllNodes = kind === 'NODE' && Object.keys(narrow).length === 0;
    if (isAllNodes) this.#isNodeListDue = false;
    const objects = await this.call((api, options) => listAll((page) => api.list(page, options), { ...narrow, kind }));
    if (isAllNodes) this.#observer?.onNodes(objects.flatMap(({ node }) => node ?? []));
    return objects.map((stored) => objectOfKind(kind, stored));
  }

  /** Like `getExact`, but also finds a service of the working directory's Compose project by its name in the Compose file. */
  async get<K extends KnownKind>(kind: K, reference: string): Promise<ObjectOfKind[K]> {
    if (kind !== 'SERVICE') return this.getExact(kind, reference);
    const found = await ifFound(this.getExact('SERVICE', reference));
    const isExact = found?.id === reference || found?.spec.name === reference;
    const service = (isExact ? found : await this.#projectService(reference)) ?? found;
    if (service === undefined) throw new AppError('notFound', `service ${reference} not found`);
    return service as ObjectOfKind[K];
  }

  async #projectService(key: string): Promise<Service | undefined> {
    // Imported here, because the Compose loader is large.
    const { fullServiceName, localStackName } = await import('./local-project.ts');
    const stack = await localStackName(this.#io, {}).catch(() => undefined);
    if (stack === undefined) return undefined;
    const narrow = { names: [fullServiceName(stack, key)], labels: [`${stackLabel}=${stack}`] };
    const service = (await this.list('SERVICE', narrow)).find(({ removing }) => !removing);
    if (service !== undefined) this.#onInferredStack?.(stack);
    return service;
  }

  /** Gets an object by ID, unique ID prefix or name. Throws `notFound`. */
  async getExact<K extends KnownKind>(kind: K, reference: string): Promise<ObjectOfKind[K]> {
    return objectOfKind(kind, await this.call((api, options) => api.get({ kind, reference }, options)));
  }

  /**
   * Sends the changes from `plan` as one transaction. After a lost response or a conflict it is unknown whether they were stored, so
   * `plan` is called again with `again` set, and returns what remains to be done.
   */
  async change(plan: (again: boolean) => Promise<ChangeInput[]> | ChangeInput[]): Promise<StoredObject[]> {
    return this.#withRetries(async (attempt) => {
      const changes = await plan(attempt > 0);
      if (changes.length === 0) return [];
      await requireUpgraded(
        changes,
        () => this.list('NODE'),
        (names) => this.list('SERVICE', { names }),
      );
      const { objects, warnings } = await this.api.change({ changes }, { signal: this.signal });
      for (const warning of warnings) note(this.#io, `warning: ${warning}`);
      this.#isNodeListDue ||= changes.some(({ object }) => object?.node !== undefined);
      return objects;
    });
  }

  /**
   * Deletes an object; `force` removes even a running node. A retry succeeds if an attempt whose response was lost has already deleted the
   * object.
   */
  async remove(kind: KnownKind, id: string, force = false): Promise<void> {
    await this.change(async (again) => {
      if (again && (await this.list(kind, { ids: [id] })).length === 0) return [];
      return [{ action: 'DELETE', object: { [fieldOfKind[kind]]: { id } }, force }];
    });
  }

  /** Makes an idempotent call, and retries it across a change of leader. */
  async call<T>(send: (api: Client<'Control'>, options: { signal: AbortSignal }) => Promise<T>): Promise<T> {
    return this.#withRetries(() => send(this.api, { signal: this.signal }));
  }

  /** Whether the manager at `address` has a leader, while the connected manager still has none. */
  async #isBetter(address: string): Promise<boolean> {
    const failureOf = (api: Client<'Control'>, timeoutMs: number): Promise<AppError | undefined> =>
      api.list({ kind: 'CLUSTER' }, { signal: this.signal, timeoutMs }).then(() => undefined, toAppError);
    const other = connect('Control', { ...this.#destination, address });
    const failure = await failureOf(other, otherLeaderTimeoutMs).finally(() => other.close());
    // A credential that may not read the cluster object cannot tell whether there is a leader, so the other manager gets its turn.
    if (failure !== undefined && failure.code !== 'forbidden') return false;
    return (await failureOf(this.api, ownLeaderTimeoutMs)) !== undefined;
  }

  #connect<Name extends ServiceName>(name: Name): Client<Name> {
    const client = connect(name, this.#destination);
    return this.#watch?.wrap(name, client, () => this.#watch?.begin(this.api, this.signal)) ?? client;
  }

  /** Fetches the node list for the observer if it is due. A failed fetch is ignored, because the next command tries again. */
  async #reportNodes(): Promise<void> {
    if (!this.#isNodeListDue || this.#observer === undefined) return;
    this.#isNodeListDue = false;
    const options = { signal: this.signal, timeoutMs: nodeListTimeoutMs };
    const objects = await listAll((page) => this.api.list(page, options), { kind: 'NODE' }).catch(() => undefined);
    if (objects !== undefined) this.#observer.onNodes(objects.flatMap(({ node }) => node ?? []));
  }

  async #withRetries<T>(call: (attempt: number) => Promise<T>): Promise<T> {
    const shouldRetry = (error: AppError, attempt: number): boolean => {
      if (error.code !== 'conflict' && !isTransient(error, this.signal)) return false;
      this.reportFailure(error);
      // Print only the error's first line. The remedies that follow it are left for the final error, because this manager may be the only
      // one that is cut off.
      if (attempt === 3) this.#noteOnce('waiting', `waiting for a manager: ${error.message.split('\n')[0]}`);
      return true;
    };
    if (this.#callCount === 0 && !this.#explainsQuorum) this.#endSilenceWatch = this.#watchSilence();
    this.#callCount += 1;
    try {
      // Request the node list concurrently with the call, so that it adds no round trip.
      const reported = this.#reportNodes();
      this.#watch?.begin(this.api, this.signal);
      const result = await retry(call, shouldRetry, this.#io);
      await reported;
      // Check again whether the node list is due, because the call may have changed a node.
      await this.#reportNodes();
      return result;
    } catch (error) {
      // Report a lost quorum only after the retries have failed, because an election briefly looks the same.
      if (await isLeaderless(this, error)) this.#noteOnce('lostMajority', lostMajority);
      throw isTransient(error, this.signal) ? (this.#relay?.failure() ?? error) : error;
    } finally {
      this.#callCount -= 1;
      if (this.#callCount === 0) {
        this.#noted.clear();
        this.#endSilenceWatch?.();
      }
    }
  }

  /**
   * Tells the user if the calls in progress wait for a leader, and returns the function that ends the watch. A manager without a leader
   * holds a call for many seconds before it fails, so a separate read tells that wait from a call that is merely slow.
   */
  #watchSilence(): () => void {
    const ended = new AbortController();
    const cancel = this.#io.clock.after(silenceMsMax, () => {
      const options = { signal: AbortSignal.any([this.signal, ended.signal]), timeoutMs: silenceMsMax };
      this.api.list({ kind: 'CLUSTER' }, options).catch((error: unknown) => {
        if (!options.signal.aborted && ['unavailable', 'timeout'].includes(toAppError(error).code))
          note(this.#io, "waiting for the managers' leader, which does not answer; `tsctl status` explains why");
      });
    });
    return () => {
      cancel();
      ended.abort();
    };
  }

  #warnOnce(text: string): void {
    if (!this.#warned.has(text)) note(this.#io, `warning: ${text}`);
    this.#warned.add(text);
  }

  /** Prints a notice once for all concurrent calls, which would otherwise each report the same failure. */
  #noteOnce(subject: 'waiting' | 'lostMajority', text: string): void {
    if (!this.#noted.has(subject)) note(this.#io, text);
    this.#noted.add(subject);
  }
}

/** The generic advice after a loss of quorum, for managers that are too old to say which of their peers answer. */
const lostMajority =
  "The managers have no quorum. Check that they are running and can reach each other. If this host's address changed, run `tsctl cluster move`.";

function destinationOf(settings: Settings): ConnectOptions {
  if (settings.manager !== undefined) {
    return { address: settings.manager, credentials: readCredentials(settings.certificates) };
  }
  const lockReason = lockReasonOf(settings);
  if (lockReason !== undefined) throw new AppError('failedPrecondition', lockReason);
  if (!hasManager(settings)) {
    throw new AppError(
      'failedPrecondition',
      `this host is not a manager (${settings.managerSocket} does not exist): run this command on a manager, select one with -H or \`tsctl context use\`, or create a cluster with \`tsctl machine init USER@HOST\` (on a host that runs the agent, \`tsctl cluster init\`). If this host was a manager, it may still be starting: see the agent's log`,
    );
  }
  return { address: `unix:${settings.managerSocket}` };
}

function readCredentials(directory: string): Credentials {
  const read = (name: string): string => {
    try {
      return readFileSync(join(directory, name), 'utf8');
    } catch (error) {
      throw new AppError('failedPrecondition', `cannot read the certificate ${join(directory, name)}`, error);
    }
  };
  return { certificate: read('node.crt'), key: read('node.key'), root: read('root.crt') };
}

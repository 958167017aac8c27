import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { Notifier, Reconciler, sleep, type Input } from '../../proto/base/index.ts';
import type { Availability } from '../../proto/gen/tallship/v1/Availability.ts';
import type { ClusterSpecInput } from '../../proto/gen/tallship/v1/ClusterSpec.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError, toAppError, type Credentials } from '../../proto/rpc/index.ts';
import { updateAddresses } from './address-tracking.ts';
import { defaultJoinAddress, formatHostPort, parseHostPort } from './address.ts';
import { firstThatAnswers, hasDiverged, refuseSecondCluster } from './answering-manager.ts';
import { CertificateRenewer } from './certificate-renewer.ts';
import {
  findManagerOfCluster,
  findNewerRoots,
  isManagerCertificate,
  isTokenOfCluster,
  renewCertificate,
  requestCertificate,
} from './certificate.ts';
import { issueFirstManager } from './cluster-root.ts';
import { isDemotionConfirmed, requireOtherLeader } from './demotion.ts';
import type { HistoryRecord } from './history-record.ts';
import { HostClaim } from './host-claim.ts';
import type { MembershipRecord } from './identity-store.ts';
import { LocalNode, type Member } from './local-node.ts';
import type { ManagerProcess } from './manager-process.ts';
import { ManagerRole, type ManagerRoleOptions, type StartRequest } from './manager-role.ts';
import { natsServerRefusal } from './nats-server.ts';
import { PendingJoin } from './pending-join.ts';
import { movedRecord, otherManagers, ownAddress, recordOf, type Addresses } from './record.ts';

export interface MembershipOptions extends ManagerRoleOptions {
  /** Notifies when the host's IP addresses change. */
  readonly addresses?: Input;
  /** Called before the host creates, restores or joins a cluster, which it does with the current format version. */
  readonly finishUpgrade?: () => Promise<void>;
  /**
   * Called with the membership when the node joins a cluster, to start the session with the leader, and with undefined when the node
   * leaves.
   */
  readonly onChange: (member: Member | undefined) => Promise<void>;
  /**
   * Called before a host that was refused as a copy of another node leaves the cluster, so that the volumes on its disk are not later
   * mistaken for the original node's data.
   */
  readonly onCopyLeaves?: () => Promise<void>;
}

export interface InitOptions extends Addresses {
  readonly spec: ClusterSpecInput;
  /** A file from `tsctl cluster snapshot` to restore. */
  readonly snapshotFile?: string;
}

export interface JoinOptions extends Addresses {
  readonly managers: readonly string[];
  readonly token: string;
  readonly availability: Availability;
}

/**
 * The delay before the address and certificate checks run. An address is often removed just before its replacement is added, and a lost
 * session often returns at once.
 */
const settleMs = 500;
const checkTiming = { periodMs: 60_000, backoff: { firstMs: 500, maxMs: 4500 }, strictBackoff: true };
/** How often the certificate is checked. Correcting the clock can invalidate it at any moment, and the node is cut off until the renewal. */
const renewalPeriodMs = 10_000;
/**
 * How far a forced recovery raises the host's generation, the counter that tells the node from older copies of its disk. The recovery
 * cannot ask a leader for the recorded generation, so it adds more than this disk can have missed.
 */
const recoveryGenerations = 1_000_000;
const rejoiningMessage =
  "this host's disk is older than the cluster's record of it; waiting for the leader to let it rejoin";
const aheadMessage =
  'this host does not rejoin, because the other managers lack changes that it has seen; run `tsctl cluster recover --force` here to ' +
  'keep its state, or `tsctl cluster reconnect MANAGER` to give it up';
const logLostMessage = 'this manager has lost a part of its Raft log; run `tsctl cluster leave` and join again';

/** The commands that change this host's cluster membership, and the loops that maintain it. */
export class Membership {
  readonly certificates: CertificateRenewer;
  readonly claim: HostClaim;
  readonly #options: MembershipOptions;
  readonly #node: LocalNode;
  readonly #role: ManagerRole;
  readonly #pendingJoin: PendingJoin;
  /** Notifies when the node has joined, has lost its session, or has learned of new root certificates. */
  readonly #changes = new Notifier();
  readonly #checks: readonly Reconciler[];
  readonly #rejoins: Reconciler;
  /** The error message to keep if the leader does not let this refused host rejoin. */
  #pendingRefusal = '';
  #disconnectedAtMs: number | undefined;

  constructor(options: MembershipOptions) {
    const { stateDirectory, clock, log } = options;
    this.#options = options;
    this.#node = new LocalNode(stateDirectory, options.keyring);
    this.#pendingJoin = new PendingJoin(join(stateDirectory, 'agent'));
    this.claim = new HostClaim(this.#node, options);
    this.#role = new ManagerRole(this.#node, options, {
      beforeStart: () => this.#verifyClaim(),
      onLogLost: (managers) => {
        this.#node.queue
          .run(() => this.learnManagers([...new Set([...managers, ...this.managerAddresses])]))
          .catch((error: unknown) => log.warn({ err: error }, "failed to save the managers' addresses"));
        this.noteRefused(this.member?.nodeId ?? '', new AppError('nodeTaken', logLostMessage));
        // What the host has seen since its boot may come from its own outdated manager.
        this.#node.queue
          .run(() => this.history.rewind())
          .catch((error: unknown) => log.warn({ err: error }, "failed to save the leader's position"));
      },
    });
    this.#rejoins = new Reconciler({
      reconcile: () => this.#node.queue.run(() => this.#rejoin()),
      backoff: { firstMs: 500, maxMs: 2000 },
      onError: (error) => log.warn({ err: error }, 'cannot rejoin the cluster yet; retrying'),
      clock,
    });
    this.certificates = new CertificateRenewer(this.#node, this.#role, clock);
    const check = (message: string, run: () => Promise<void>, periodMs = checkTiming.periodMs): Reconciler =>
      new Reconciler({
        ...checkTiming,
        periodMs,
        inputs: [this.#changes, ...(options.addresses === undefined ? [] : [options.addresses])],
        reconcile: (signal) => sleep(clock, settleMs, signal).then(run),
        onError: (error) => log.warn({ err: error }, message),
        clock,
      });
    this.#checks = [
      this.#rejoins,
      check("cannot update this node's address; retrying", () => this.#node.queue.run(() => this.#followAddresses())),
      check('certificate renewal failed; retrying', () => this.certificates.renewIfDue(), renewalPeriodMs),
    ];
  }

  get member(): Member | undefined {
    return this.#node.member;
  }

  /** Why the cluster refused this host as a copy of another, if it did. */
  get refusal(): string | undefined {
    return this.#node.refusal;
  }

  get history(): HistoryRecord {
    return this.#node.history;
  }

  get renewals(): Input {
    return this.#node.renewals;
  }

  get manager(): Pick<ManagerProcess, 'isReady' | 'conditions' | 'changes'> {
    return this.#role.process;
  }

  /** The socket of this host's manager, if it runs one. */
  get managerSocket(): string {
    return this.#role.paths.socket;
  }

  /**
   * The addresses at which to look for the leader. A manager puts its own current address first, because the leader's list may still have
   * its old one.
   */
  get managerAddresses(): readonly string[] {
    const { member } = this;
    return member?.role === 'manager' ? [ownAddress(member), ...otherManagers(member)] : (member?.managers ?? []);
  }

  /** When the node lost its session with the leader. Undefined while it has one, and if it has had none since the agent started. */
  get disconnectedAtMs(): number | undefined {
    return this.#node.observed === undefined ? this.#disconnectedAtMs : undefined;
  }

  /** Returns the node's TLS credentials. Throws if the node is not in a cluster. */
  credentials(): Credentials {
    return this.#node.credentials();
  }

  finishDemotion(): Promise<void> {
    return this.#role.finishDemotion();
  }

  /** Restores the membership after an agent restart. */
  resume(): Promise<void> {
    const { log, onChange } = this.#options;
    const warn = (message: string) => (error: unknown) => log.warn({ err: error }, message);
    return this.#node.queue.run(async () => {
      const stored = await this.#node.store.load();
      if (stored === undefined) return;
      await this.#pendingJoin.clear();
      await this.claim.load(stored.identity.nodeId);
      this.history.load(stored.identity.nodeId);
      this.#node.record = stored.record;
      this.#node.identity = stored.identity;
      if (stored.record.isBeginning === true) {
        log.warn('cluster initialization was interrupted and has been discarded; run it again');
        return this.#forget();
      }
      if (this.refusal !== undefined) return log.error(this.refusal);
      // Only warn if the addresses cannot be saved, because a full disk must not keep the node from starting.
      await updateAddresses(this.#node, log).catch(warn("failed to save this node's addresses"));
      if (stored.identity.role === 'worker')
        await this.#role.removeSnapshots().catch(warn("failed to delete this former manager's snapshots"));
      this.#changes.notify();
      await onChange(this.member);
      await this.#role
        .restart('restart')
        .catch((error: unknown) => log.error({ err: error }, 'failed to start tsmanager; retrying'));
    });
  }

  /** Creates a cluster with this node as its first manager. Resolves with the node ID once the API is ready. */
  init(options: InitOptions): Promise<string> {
    return this.#node.queue.run(async () => {
      this.#refuseMember();
      const refusal = natsServerRefusal();
      if (refusal !== undefined) throw refusal;
      const { spec, snapshotFile } = options;
      const { credentials, seed } = await issueFirstManager(snapshotFile, this.#options.clock.now());
      const addresses = recordOf(options, []);
      const record = { ...addresses, managers: [ownAddress(addresses)] };
      await this.#adopt({ ...record, isBeginning: true }, credentials);
      await this.#startManagerOrForget({ mode: 'init', init: { ...seed, spec } });
      await this.#node.saveRecord(record);
      await updateAddresses(this.#node, this.#options.log);
      await this.#options.onChange(this.member);
      return this.#node.requireMember().nodeId;
    });
  }

  /**
   * Makes this node the only manager after a permanent loss of quorum. Unless forced, it is refused while other managers
   * respond, because that would split the cluster. Empty addresses are left unchanged. Resolves with the node ID.
   */
  recover({ force, ...addresses }: Addresses & { readonly force: boolean }): Promise<string> {
    return this.#node.queue.run(async () => {
      if (this.#node.identity?.role !== 'manager') {
        throw new AppError('failedPrecondition', 'this node is not a manager; run the recovery on a manager');
      }
      const wasRefused = this.refusal !== undefined;
      if (force && wasRefused) await this.claim.takeOver(this.claim.current.generation + recoveryGenerations);
      const member = this.#node.requireMember();
      if (!force) await refuseSecondCluster(otherManagers(member), this.credentials(), this.#options.clock);
      const isMoving = hasAny(addresses);
      if (isMoving) await this.#changeAddresses(addresses);
      await this.#role.restart('recover');
      if (isMoving || wasRefused) await this.#options.onChange(this.member);
      return member.nodeId;
    });
  }

  /** Joins by token; the token's kind decides whether the node becomes a manager. */
  join(options: JoinOptions): Promise<void> {
    return this.#node.queue.run(async () => {
      this.#refuseMember();
      const managers = options.managers.map(withPort);
      const advertiseAddress = options.advertiseAddress || (await defaultJoinAddress(managers[0] ?? ''));
      const record = recordOf({ ...options, advertiseAddress }, managers);
      const settings = [options.token, options.availability, record.advertiseAddress];
      const credentials = await firstThatAnswers(managers, (address) =>
        requestCertificate(
          address,
          options.token,
          options.availability,
          () => this.#pendingJoin.request(settings),
          natsServerRefusal(),
        ),
      );
      await this.#adopt(record, credentials);
      if (this.member?.role === 'manager') await this.#startManagerOrForget({ mode: 'join', join: managers });
      await this.#options.onChange(this.member);
    });
  }

  /** Whether a join command is meant to reconnect this node: it names the node's cluster, and no known manager answers. */
  async isCutOffFrom(token: string, addresses: readonly string[]): Promise<boolean> {
    if (this.member === undefined) return false;
    const { root } = this.credentials();
    if (!isTokenOfCluster(token, root)) {
      if (!isTokenOfCluster(token, (await findNewerRoots(addresses.map(withPort), root))?.roots ?? '')) return false;
    }
    return findManagerOfCluster(this.managerAddresses, root).then(
      () => false,
      () => true,
    );
  }

  /**
   * Points the node at managers that have moved, or whose history it is to follow in place of its own. It keeps its identity; addresses
   * that are empty stay as they are.
   */
  async reconnect(addresses: readonly string[], own?: Addresses): Promise<void> {
    if (!this.claim.mayRejoin) this.#node.requireMember();
    const managers = addresses.map(withPort);
    const answering = await findManagerOfCluster(managers, this.credentials().root);
    await this.#node.queue.run(async () => {
      // On a node that is refusing its leader, the command is the user's word that the node is to follow these managers all the same.
      const { isAhead, seen } = this.history;
      // Renew the certificate to verify the membership. A renewal works with an expired certificate and without a quorum, and fails for a
      // removed node.
      const renewed = await renewCertificate(answering, this.credentials(), isAhead ? undefined : seen);
      const givesUpState = await this.#mustGiveUpState(managers, renewed, isAhead);
      if (givesUpState) await this.#role.setAside();
      // The rejoin sets the state of a stopped manager aside, once the host is accepted.
      if (isAhead && this.claim.mayRejoin) await this.#role.process.stop();
      if (isAhead) await this.history.forget();
      await this.#node.saveRenewal(renewed);
      await this.learnManagers([...new Set([answering, ...managers, ...this.managerAddresses])]);
      // End the session, which may be with a leader of the state that was given up.
      if (givesUpState) await this.#options.onChange(this.member);
    });
    if (own !== undefined && hasAny(own)) await this.move(own);
  }

  /** Whether a reconnect replaces this manager's state with that of `managers`. Throws if it must, and they have no leader. */
  async #mustGiveUpState(managers: readonly string[], renewed: Credentials, isAhead: boolean): Promise<boolean> {
    const { member } = this;
    if (member?.role !== 'manager') return false;
    const hasOwnHistory = isAhead || (await hasDiverged(ownAddress(member), this.credentials()));
    if (!hasOwnHistory && isManagerCertificate(renewed.certificate)) return false;
    try {
      await requireOtherLeader(managers, ownAddress(member), this.credentials());
      return true;
    } catch (error) {
      // A manager that has only missed its demotion can wait, because the leader of its next session demotes it.
      if (!hasOwnHistory && this.#node.observed === undefined) return false;
      throw error;
    }
  }

  /**
   * Lets a host that was refused as a copy take over the node's identity. The leader agrees only if the node is down and is not a manager.
   */
  takeOver(addresses: readonly string[]): Promise<void> {
    return this.#node.queue.run(async () => {
      if (this.refusal === undefined)
        throw new AppError('failedPrecondition', 'this host was not refused as a copy; omit --take-over');
      const managers = addresses.map(withPort);
      const answering = await findManagerOfCluster(managers, this.credentials().root);
      // Renew the certificate first, because the copied one may have expired. Save it too, because the next call uses the saved
      // credentials.
      await this.#node.saveRenewal(await renewCertificate(answering, this.credentials()));
      const generation = await this.claim.check(answering, { takeOver: true });
      await this.#role.setAside();
      await this.learnManagers(managers);
      await this.claim.takeOver(generation);
      await updateAddresses(this.#node, this.#options.log);
      await this.#options.onChange(this.member);
    });
  }

  /** Changes the node's addresses. Containers keep running; a manager restarts and announces its new address. */
  move(addresses: Addresses): Promise<void> {
    return this.#node.queue.run(async () => {
      this.#node.requireMember();
      await this.#changeAddresses(addresses);
      await this.#role.restart('restart');
      await this.#options.onChange(this.member);
    });
  }

  /** Forgets the cluster. A manager leaves only by force, since the others may lose their quorum. */
  leave(force: boolean): Promise<void> {
    return this.#node.queue.run(async () => {
      const record = this.#node.requireRecord();
      const isManager = this.member?.role === 'manager';
      if (isManager && !force) {
        throw new AppError(
          'failedPrecondition',
          record.managers.length === 1
            ? 'this node is the last manager, so leaving destroys the cluster; back up with `tsctl cluster snapshot`, then use --force'
            : 'this node is a manager; demote it first (`tsctl node demote`), or use --force at the risk of losing quorum',
        );
      }
      // Delete the snapshots of a manager that missed its demotion. A worker keeps its snapshots, which were copied there after its
      // demotion, probably to be restored next.
      if (isManager && (await isDemotionConfirmed(otherManagers(record), this.credentials(), this.history.seen)))
        await this.#role.removeSnapshots();
      if (this.refusal !== undefined) await this.#options.onCopyLeaves?.();
      await this.#forget();
    });
  }

  /** Forgets the cluster on a node that is locked, and so was never resumed. */
  discard(): Promise<void> {
    return this.#node.queue.run(() => this.#forget());
  }

  /** Saves the credentials again, under the keyring's current key. */
  rewriteCredentials(): Promise<unknown> {
    return this.#node.queue.run(() => this.#node.identity && this.#node.store.saveCredentials(this.credentials()));
  }

  /** Handles the leader's view of this node, whose role may have changed. */
  observe(node: Node): void {
    this.#node.observed = node;
    if (this.certificates.hasOutdatedRoots()) this.#changes.notify();
    this.#role.reconciler.markDirty();
  }

  /** Forgets the leader's view of this node when the session ends, because the node's role may change while it is disconnected. */
  noteDisconnected(): void {
    if (this.#node.observed !== undefined) this.#disconnectedAtMs = this.#options.clock.now();
    this.#node.observed = undefined;
    this.#changes.notify();
  }

  /** Handles the leader's refusal of this host as a copy of `nodeId`. The host's tasks and overlay networks stop, and its volumes stay. */
  noteRefused(nodeId: string, { message }: AppError): void {
    const { log, onChange } = this.#options;
    const withdraw = async (): Promise<void> => {
      if (this.member?.nodeId !== nodeId) return;
      this.#pendingRefusal = message;
      this.claim.setRefusal(rejoiningMessage, { mayRejoin: true });
      await onChange(undefined).finally(() => this.#rejoins.markDirty());
    };
    this.#node.queue
      .run(withdraw)
      .catch((error: unknown) => log.warn({ err: error }, 'failed to clean up a refused host'));
  }

  /** Takes a host that was restored from its own snapshot back into the cluster, and makes the refusal of a clone final. */
  async #rejoin(): Promise<void> {
    const { log, onChange } = this.#options;
    if (!this.claim.mayRejoin) return;
    const generation = await this.claim.requestRejoin().catch(async (error: unknown) => {
      const { reason } = toAppError(error);
      this.history.isAhead = reason === 'historyBehind';
      this.claim.setRefusal(this.history.isAhead ? aheadMessage : rejoiningMessage, { mayRejoin: true });
      if (reason === 'voteNeeded') await this.#role.startEmpty();
      throw error;
    });
    if (generation === undefined) {
      log.error(this.#pendingRefusal);
      await this.#role.process.stop();
      this.claim.setRefusal(this.#pendingRefusal);
      // Save the refusal last, so that after a crash the host is refused again and finishes the cleanup.
      return this.claim.saveRefusal();
    }
    log.warn('this host was restored from an older disk, and rejoins; see `tsctl volume ls --cluster` for its volumes');
    // Set aside the state of a stopped manager, which then rejoins Raft as a learner; that is safe, because the leader has just committed
    // without it. A manager that is running was started while there was no leader. It keeps its Raft ID and catches up, because the quorum
    // may depend on it.
    if (!this.#role.process.running) await this.#role.setAside();
    await this.claim.takeOver(generation);
    await onChange(this.member);
  }

  /** Saves the manager addresses that the leader has sent, for the agent's next start. */
  async learnManagers(managers: readonly string[]): Promise<void> {
    const { record } = this.#node;
    if (record === undefined || managers.length === 0) return;
    if (isDeepStrictEqual(managers.toSorted(), record.managers.toSorted())) return;
    await this.#node.saveRecord({ ...record, managers });
    this.#role.process.refreshFiles();
  }

  /** Stops tsmanager without leaving the cluster. */
  async close(): Promise<void> {
    // Do not wait for the checks to stop, because one may be waiting for unreachable managers. Their writes go through the queue, which is
    // awaited below.
    for (const check of this.#checks) void check.stop();
    await this.#role.reconciler.applied().catch(() => undefined);
    await this.#role.reconciler.stop();
    await this.#node.queue.run(() => this.#role.process.stop());
  }

  #verifyClaim(): ReturnType<HostClaim['verify']> {
    return this.claim.verify().catch((failure: unknown) => {
      const error = toAppError(failure);
      if (error.reason !== 'nodeTaken') throw error;
      this.noteRefused(this.#node.requireMember().nodeId, error);
      throw new AppError('nodeTaken', rejoiningMessage);
    });
  }

  async #changeAddresses(addresses: Addresses): Promise<void> {
    await this.#node.saveRecord(movedRecord(this.#node.requireRecord(), addresses));
    await updateAddresses(this.#node, this.#options.log);
  }

  async #followAddresses(): Promise<void> {
    const tracked = await updateAddresses(this.#node, this.#options.log);
    if (tracked?.hasMoved === true) {
      // Restart the session with the leader before restarting the manager, because the leader reschedules the tasks of a node that stays
      // silent.
      await this.#options.onChange(this.member);
      await this.#role.restart('restart');
    }
    const [lost] = tracked?.lost ?? [];
    if (lost === undefined) return;
    throw new AppError(
      'unavailable',
      `${lost.address} is no longer on ${lost.device} and has no clear replacement; restore it or run \`tsctl cluster move ADDRESS\``,
    );
  }

  #refuseMember(): void {
    if (this.#node.record === undefined) return this.#refuseExistingState();
    const message = this.refusal ?? 'this node is already part of a cluster; run `tsctl cluster leave` first';
    throw new AppError('failedPrecondition', message);
  }

  /**
   * Throws if the state directory already holds a node's identity or Raft state. A new membership would overwrite those files, and delete
   * them if it failed.
   */
  #refuseExistingState(): void {
    const { stateDirectory } = this.#options;
    if (this.#node.store.exists) throw this.#notLoadedError();
    const manager = this.#role.paths.stateDirectory;
    if (!existsSync(join(manager, 'raft'))) return;
    throw new AppError(
      'failedPrecondition',
      `${manager} holds the state of a cluster, but the node's identity is missing; restore ${stateDirectory}/agent, ` +
        `or move ${manager} aside, together with its key ${stateDirectory}/agent/keyring.json`,
    );
  }

  #notLoadedError(): AppError {
    return new AppError(
      'failedPrecondition',
      `${this.#options.stateDirectory} belongs to a node of a cluster, which the agent has not loaded yet; wait for the agent, or restart it`,
    );
  }

  async #adopt(record: MembershipRecord, credentials: Credentials): Promise<void> {
    // Check for existing state again, because a disk may have been mounted while the certificate was requested.
    this.#refuseExistingState();
    await this.#options.finishUpgrade?.();
    this.#node.identity = await this.#node.store.saveCredentials(credentials);
    await this.claim.load(this.#node.identity.nodeId);
    this.history.load(this.#node.identity.nodeId);
    await this.#node.store.saveRecord(record);
    this.#node.record = record;
    await this.#pendingJoin.clear();
    await updateAddresses(this.#node, this.#options.log);
    this.#changes.notify();
  }

  async #startManagerOrForget(request: StartRequest): Promise<void> {
    await this.#role.start(request).catch(async (error: unknown) => {
      await this.#forget();
      throw error;
    });
  }

  async #forget(): Promise<void> {
    const [loaded, stored] = [this.#node.identity?.nodeId, await this.#node.store.nodeId()];
    if (loaded !== undefined && stored !== undefined && loaded !== stored) throw this.#notLoadedError();
    // Tell the leader that the node leaves before discarding the manager, because the leader may be this host's manager.
    await this.#options.onChange(undefined);
    await this.#role.discard();
    await this.#node.forget();
    this.claim.setRefusal(undefined);
  }
}

function withPort(address: string): string {
  return formatHostPort(parseHostPort(address));
}

function hasAny(addresses: Addresses): boolean {
  return Object.values(addresses).some((address) => address !== '');
}

import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { newId, type Log } from '../../proto/base/index.ts';
import type { Availability } from '../../proto/gen/tallship/v1/Availability.ts';
import type { ClusterSpecInput } from '../../proto/gen/tallship/v1/ClusterSpec.ts';
import type { NodeTrust } from '../../proto/gen/tallship/v1/NodeTrust.ts';
import type { Node } from '../../proto/model/index.ts';
import { createRoot, createSigningRequest, issueCertificate } from '../../proto/rpc/certificates.ts';
import { AppError, type Credentials } from '../../proto/rpc/index.ts';
import type { Keyring } from '../encryption/keyring.ts';
import { findAnsweringManager, firstThatAnswers } from './answering-manager.ts';
import { readHostAddresses, trackAddresses, type TrackedAddresses } from './address-tracking.ts';
import { defaultJoinAddress, formatHostPort, parseHostPort } from './address.ts';
import {
  findManagerOfCluster,
  findNewerRoots,
  isRenewalDue,
  isTokenOfCluster,
  reachableManagers,
  renewCertificate,
  requestCertificate,
} from './certificate.ts';
import { clusterOfSnapshot, type ClusterRoot } from './cluster-root.ts';
import { isDemotionConfirmed } from './demotion.ts';
import { IdentityStore, type MembershipRecord, type StoredIdentity } from './identity-store.ts';
import { removeDirectoryAtomically } from './manager-directories.ts';
import { hasRetiredState, ManagerProcess, type ClusterSeed, type ManagerConfig } from './manager-process.ts';
import { natsServerRefusal } from './nats-server.ts';
import { PendingJoin } from './pending-join.ts';
import { PeriodicCheck } from './periodic-check.ts';
import { movedRecord, otherManagers, ownAddress, recordOf, type Addresses } from './record.ts';
import { TrustMonitor } from './trust-monitor.ts';

export interface MembershipOptions {
  /** `/var/lib/tallship`, which contains the agent's and the manager's directories. */
  readonly stateDirectory: string;
  /** `/run/tallship` */
  readonly runDirectory: string;
  /** Without it, the manager's state is not encrypted. */
  readonly keyring?: Keyring;
  readonly managerCommand: readonly [string, ...string[]];
  readonly log: Log;
  /** Starts the session when the node joins a cluster, and ends it (undefined) when the node leaves. */
  readonly onChange: (member: Member | undefined) => Promise<void>;
}

export interface Member extends MembershipRecord {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly role: 'worker' | 'manager' | 'operator';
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

const certificateLifetimeMs = 90 * 24 * 3600_000;
const retryMs = 1000;

/** Manages this node's cluster membership: joining, role changes and leaving. */
export class Membership {
  readonly #options: MembershipOptions;
  readonly #store: IdentityStore;
  readonly #pendingJoin: PendingJoin;
  readonly #manager: ManagerProcess;
  #record: MembershipRecord | undefined;
  #identity: StoredIdentity | undefined;
  #node: Node | undefined;
  readonly #checks: readonly PeriodicCheck[];
  readonly #trust = new TrustMonitor();
  #onRenewed: (() => void) | undefined;
  #retry: NodeJS.Timeout | undefined;
  /** Serializes joins, leaves and role changes. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#store = new IdentityStore(join(options.stateDirectory, 'agent'), options.keyring);
    this.#pendingJoin = new PendingJoin(join(options.stateDirectory, 'agent'));
    const configFile = join(options.runDirectory, 'manager.json');
    this.#manager = new ManagerProcess({
      command: options.managerCommand,
      configFile,
      dataKeys: async () => options.keyring?.dataKeys() ?? [],
      nodeKey: () => this.credentials().key,
      log: options.log,
    });
    this.#checks = [
      new PeriodicCheck({
        check: () => this.#next(() => this.#checkAddresses()),
        onError: (error) => options.log.warn({ err: error }, "cannot update this node's address; retrying"),
      }),
      new PeriodicCheck({
        check: () => this.#checkCertificate(),
        onError: (error) => options.log.warn({ err: error }, 'certificate renewal failed; retrying'),
      }),
    ];
  }

  get member(): Member | undefined {
    if (this.#record === undefined || this.#identity === undefined) return undefined;
    const { nodeId, clusterId, role } = this.#identity;
    return { ...this.#record, nodeId, clusterId, role };
  }

  /** The socket of this host's manager, if it runs one. */
  get managerSocket(): string {
    return join(this.#options.runDirectory, 'manager.sock');
  }

  /** Where to look for the leader. The leader's list can lag behind this manager's own move. */
  get managerAddresses(): readonly string[] {
    const { member } = this;
    return member?.role === 'manager' ? [ownAddress(member), ...otherManagers(member)] : (member?.managers ?? []);
  }

  /** Throws outside of a cluster. */
  credentials(): Credentials {
    if (this.#identity === undefined) throw new AppError('failedPrecondition', 'this node is not part of a cluster');
    return this.#identity.credentials;
  }

  /** For the node's description. Throws outside of a cluster. */
  trust(): NodeTrust {
    return this.#trust.describe(this.credentials());
  }

  /** Replaces the previous listener. */
  onRenewed(listener: () => void): void {
    this.#onRenewed = listener;
  }

  /** Call before loading the keyring: one that an interrupted demotion left behind would lock this worker. */
  async finishDemotion(): Promise<void> {
    if (existsSync(this.#managerPaths().stateDirectory)) return;
    if (await this.#store.isWorker()) await this.#options.keyring?.forget();
  }

  /** Restores the membership after an agent restart. Concurrent requests wait, or two tsmanagers could write to one log. */
  resume(): Promise<void> {
    return this.#next(async () => {
      const stored = await this.#store.load();
      if (stored === undefined) return;
      await this.#pendingJoin.clear();
      this.#record = stored.record;
      this.#identity = stored.identity;
      if (stored.record.isBeginning === true) {
        this.#options.log.warn('cluster initialization was interrupted and has been discarded; run it again');
        return this.#forget();
      }
      // A full disk must not keep the node from starting.
      await this.#trackAddresses().catch((error: unknown) =>
        this.#options.log.warn({ err: error }, "failed to save this node's addresses"),
      );
      if (stored.identity.role === 'worker') {
        await this.#removeSnapshots().catch((error: unknown) =>
          this.#options.log.warn({ err: error }, "failed to delete this former manager's snapshots"),
        );
      }
      this.recheck();
      await this.#options.onChange(this.member);
      if (stored.identity.role === 'manager') {
        await this.#manager.start(this.#managerConfig({ mode: 'restart' })).catch((error: unknown) => {
          this.#options.log.error({ err: error }, 'failed to start tsmanager; retrying');
          this.#reconcileLater();
        });
      }
    });
  }

  /** Creates a cluster with this node as its first manager. Resolves with the node ID once the API is ready. */
  init(options: InitOptions): Promise<string> {
    return this.#next(async () => {
      this.#refuseMember();
      const refusal = natsServerRefusal();
      if (refusal !== undefined) throw refusal;
      const nodeId = newId();
      const nowMs = Date.now();
      const { snapshotFile } = options;
      const { clusterId, root } =
        snapshotFile === undefined ? await newCluster(nowMs) : await clusterOfSnapshot(snapshotFile);
      const { key, signingRequest } = await createSigningRequest();
      const identity = { nodeId, clusterId, role: 'manager' } as const;
      const certificate = await issueCertificate({
        root,
        signingRequest,
        ...identity,
        nowMs,
        lifetimeMs: certificateLifetimeMs,
      });
      const addresses = recordOf(options, []);
      const record = { ...addresses, managers: [ownAddress(addresses)] };
      await this.#adopt({ ...record, isBeginning: true }, { key, certificate, root: root.certificate });
      const seed = { clusterId, rootKey: root.key, rootCertificate: root.certificate, spec: options.spec };
      const from = snapshotFile === undefined ? {} : { snapshotFile };
      await this.#startManagerOrForget({ mode: 'init', init: { ...seed, ...from } });
      this.#record = record;
      await this.#store.saveRecord(record);
      await this.#trackAddresses();
      await this.#options.onChange(this.member);
      return nodeId;
    });
  }

  /**
   * Makes this node the only manager after a permanent loss of quorum. Unless forced, it is refused while other managers
   * respond, because that would split the cluster. Empty addresses are left unchanged. Resolves with the node ID.
   */
  recover({ force, ...addresses }: Addresses & { readonly force: boolean }): Promise<string> {
    return this.#next(async () => {
      if (this.#identity?.role !== 'manager') {
        throw new AppError('failedPrecondition', 'this node is not a manager; run the recovery on a manager');
      }
      if (!force) await this.#refuseSecondCluster(this.#identity.credentials);
      const isMoving = Object.values(addresses).some((address) => address !== '');
      if (isMoving) await this.#changeAddresses(addresses);
      await this.#restartManager('recover');
      if (isMoving) await this.#options.onChange(this.member);
      return this.#identity.nodeId;
    });
  }

  /** Joins by token; the token's kind decides whether the node becomes a manager. */
  join(options: JoinOptions): Promise<void> {
    return this.#next(async () => {
      this.#refuseMember();
      const managers = options.managers.map((address) => formatHostPort(parseHostPort(address)));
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
      if (this.#identity?.role === 'manager') await this.#startManagerOrForget({ mode: 'join', join: managers });
      await this.#options.onChange(this.member);
    });
  }

  /** Whether a join command is meant to reconnect this node: it names the node's cluster, and no known manager answers. */
  async isCutOffFrom(token: string, addresses: readonly string[]): Promise<boolean> {
    const root = this.#identity?.credentials.root;
    if (root === undefined) return false;
    if (!isTokenOfCluster(token, root)) {
      const managers = addresses.map((address) => formatHostPort(parseHostPort(address)));
      if (!isTokenOfCluster(token, (await findNewerRoots(managers, root))?.roots ?? '')) return false;
    }
    return findManagerOfCluster(this.managerAddresses, root).then(
      () => false,
      () => true,
    );
  }

  /** Points the node at managers that have moved. It keeps its identity; addresses that are empty stay as they are. */
  async reconnect(addresses: readonly string[], own?: Addresses): Promise<void> {
    const managers = addresses.map((address) => formatHostPort(parseHostPort(address)));
    const answering = await findManagerOfCluster(managers, this.credentials().root);
    await this.#next(async () => {
      // Works with an expired certificate and without a quorum, and fails for a node that was removed.
      await this.#saveCredentials(await renewCertificate(answering, this.credentials()));
      await this.learnManagers([...new Set([answering, ...managers, ...this.managerAddresses])]);
    });
    if (own !== undefined && Object.values(own).some((address) => address !== '')) await this.move(own);
  }

  /** Checks the node's addresses and certificate soon. */
  recheck(): void {
    for (const check of this.#checks) check.request();
  }

  /** The session ended. What the leader last said about the node's role may be outdated from here on. */
  noteDisconnected(): void {
    this.#node = undefined;
    this.recheck();
  }

  /** Changes the node's addresses. Containers keep running; a manager restarts and announces its new address. */
  move(addresses: Addresses): Promise<void> {
    return this.#next(async () => {
      await this.#changeAddresses(addresses);
      await this.#restartManager('restart');
      await this.#options.onChange(this.member);
    });
  }

  /** Forgets the cluster. A manager leaves only by force, since the others may lose their quorum. */
  leave(force: boolean): Promise<void> {
    return this.#next(async () => {
      if (this.#record === undefined) throw new AppError('failedPrecondition', 'this node is not part of a cluster');
      if (this.#identity?.role === 'manager' && !force) {
        const isLast = this.#record.managers.length === 1;
        throw new AppError(
          'failedPrecondition',
          isLast
            ? 'this node is the last manager, so leaving destroys the cluster; back up with `tsctl cluster snapshot`, then use --force'
            : 'this node is a manager; demote it first (`tsctl node demote`), or use --force at the risk of losing quorum',
        );
      }
      // Snapshots on a worker were copied there since its demotion, probably to be restored after this leave.
      const isManager = this.#identity?.role === 'manager';
      if (isManager && (await isDemotionConfirmed(otherManagers(this.#record), this.credentials())))
        await this.#removeSnapshots();
      await this.#forget();
    });
  }

  /** Forgets the cluster on a node that is locked, and so was never resumed. */
  discard(): Promise<void> {
    return this.#next(() => this.#forget());
  }

  /** Saves the credentials again, under the keyring's current key. */
  rewriteCredentials(): Promise<unknown> {
    return this.#next(async () => this.#identity && this.#store.saveCredentials(this.#identity.credentials));
  }

  /** Handles the leader's view of this node, whose role may have changed. */
  observe(node: Node): void {
    this.#node = node;
    if (this.#hasOutdatedRoots()) this.recheck();
    this.#reconcile();
  }

  /** Managers learned from the leader, kept for the next start. */
  async learnManagers(managers: readonly string[]): Promise<void> {
    if (this.#record === undefined || managers.length === 0) return;
    if (managers.toSorted().join() === this.#record.managers.toSorted().join()) return;
    this.#record = { ...this.#record, managers };
    await this.#store.saveRecord(this.#record);
    this.#manager.refreshFiles();
  }

  /** Stops tsmanager without leaving the cluster. */
  async close(): Promise<void> {
    for (const check of this.#checks) check.stop();
    clearTimeout(this.#retry);
    await this.#queue.catch(() => undefined);
    clearTimeout(this.#retry);
    await this.#manager.stop();
  }

  async #changeAddresses(addresses: Addresses): Promise<void> {
    const before = this.#record;
    if (before === undefined) throw new AppError('failedPrecondition', 'this node is not part of a cluster');
    this.#record = movedRecord(before, addresses);
    await this.#store.saveRecord(this.#record);
    await this.#trackAddresses();
  }

  async #trackAddresses(): Promise<TrackedAddresses | undefined> {
    const before = this.#record;
    if (before === undefined) return undefined;
    const tracked = await trackAddresses(before, readHostAddresses());
    const { record } = tracked;
    if (isDeepStrictEqual(record, before)) return tracked;
    await this.#store.saveRecord(record);
    // The leader may have sent other manager addresses meanwhile.
    if (this.#record !== before) return this.#trackAddresses();
    this.#record = record;
    const { advertiseAddress, vtepAddress } = record;
    if (tracked.hasMoved) this.#options.log.info({ advertiseAddress, vtepAddress }, "this node's address has changed");
    return tracked;
  }

  async #checkAddresses(): Promise<boolean> {
    const tracked = await this.#trackAddresses();
    if (tracked?.hasMoved === true) {
      // The session first: the leader reschedules the tasks of a node that stays silent.
      await this.#options.onChange(this.member);
      await this.#restartManager('restart');
    }
    const [lost] = tracked?.lost ?? [];
    if (lost === undefined) return true;
    throw new AppError(
      'unavailable',
      `${lost.address} is no longer on ${lost.device} and has no clear replacement; restore it or run \`tsctl cluster move ADDRESS\``,
    );
  }

  /** Only other managers are probed: without them, this one either has no quorum or is the only manager. */
  async #refuseSecondCluster(credentials: Credentials): Promise<void> {
    const record = this.#record;
    if (record === undefined) return;
    const answering = await findAnsweringManager(otherManagers(record), credentials);
    if (answering === undefined) return;
    throw new AppError(
      'failedPrecondition',
      `the cluster does not need recovery: the manager at ${answering} is still serving it. To split this node off as a separate cluster, run ` +
        '`tsctl cluster recover --force`',
    );
  }

  /** Does nothing on a worker. A failed start is retried later. */
  async #restartManager(mode: 'restart' | 'recover'): Promise<void> {
    if (this.#identity?.role !== 'manager') return;
    await this.#manager.stop();
    try {
      await this.#manager.start(this.#managerConfig({ mode }));
    } catch (error) {
      this.#reconcileLater();
      throw error;
    }
  }

  #next<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(step, step);
    this.#queue = result.catch(() => undefined);
    return result;
  }

  #reconcile(): void {
    this.#next(() => this.#followRole()).catch((error: unknown) => {
      this.#options.log.warn({ err: error }, 'role change failed; retrying');
      this.#reconcileLater();
    });
  }

  #reconcileLater(): void {
    clearTimeout(this.#retry);
    this.#retry = setTimeout(() => this.#reconcile(), retryMs);
  }

  async #followRole(): Promise<void> {
    const node = this.#node;
    if (this.#identity === undefined || this.#record === undefined) return;
    const isManager = this.#manager.running || this.#identity.role === 'manager';
    // The manager must keep voting until the leader confirms its removal from Raft.
    if (node === undefined || (node.spec.role === 'WORKER' && node.manager !== undefined)) {
      if (isManager) await this.#manager.start(this.#managerConfig({ mode: 'restart' }));
      return;
    }
    if (isManager || node.spec.role === 'MANAGER') await this.#discardDemotedState(node);
    const wanted = node.spec.role === 'MANAGER' ? 'manager' : 'worker';
    if (this.#identity.role !== wanted) await this.#saveCredentials(await this.#requestRenewal());
    if (this.#identity.role !== wanted)
      throw new AppError('unavailable', `the certificate does not have the ${wanted} role yet`);
    if (wanted === 'worker') {
      await this.#options.keyring?.forget();
      return this.#removeSnapshots();
    }
    // `join` resumes from existing state. Being a Raft member does not imply having any: the join may have been interrupted.
    await this.#manager.start(this.#managerConfig({ mode: 'join', join: otherManagers(this.#record) }));
  }

  /** A removed Raft member can never return, so its state goes even if the node has been promoted again since. */
  async #discardDemotedState(node: Node): Promise<void> {
    if (node.manager !== undefined) return;
    const config = this.#managerConfig({ mode: 'restart' });
    const isDemoted = node.spec.role === 'WORKER' || (await hasRetiredState(config, node.retiredRaftId));
    if (node.spec.role === 'WORKER') await this.#removeSnapshots();
    if (isDemoted) await this.#manager.forget(config);
  }

  /** A worker must not keep the CA key and the secrets. Stopping tsmanager first prevents another snapshot. */
  async #removeSnapshots(): Promise<void> {
    if (this.#identity === undefined) return;
    await this.#manager.stop();
    await removeDirectoryAtomically(join(this.#options.stateDirectory, 'snapshots', this.#identity.clusterId));
  }

  #refuseMember(): void {
    if (this.#record === undefined) return;
    throw new AppError('failedPrecondition', 'this node is already part of a cluster; run `tsctl cluster leave` first');
  }

  async #adopt(record: MembershipRecord, credentials: Credentials): Promise<void> {
    this.#identity = await this.#store.saveCredentials(credentials);
    await this.#store.saveRecord(record);
    this.#record = record;
    await this.#pendingJoin.clear();
    await this.#trackAddresses();
    this.recheck();
  }

  async #startManagerOrForget(request: Pick<ManagerConfig, 'mode' | 'join'> & { init?: ClusterSeed }): Promise<void> {
    try {
      await this.#manager.start(this.#managerConfig(request));
    } catch (error) {
      await this.#forget();
      throw error;
    }
  }

  async #forget(): Promise<void> {
    clearTimeout(this.#retry);
    // Notify the leader first, because it may be this host's manager.
    await this.#options.onChange(undefined);
    await this.#manager.forget(this.#managerPaths());
    this.#record = undefined;
    this.#identity = undefined;
    this.#node = undefined;
    await this.#store.forget();
  }

  #hasOutdatedRoots(): boolean {
    return this.#identity !== undefined && this.#trust.isOutdated(this.credentials(), this.#node);
  }

  /** A manager that is further into a root rotation than this node. */
  async #findRotatedManager(): Promise<string | undefined> {
    if (this.member === undefined || !this.#trust.shouldPoll(this.credentials(), this.#node)) return undefined;
    const local = this.#manager.running ? [`unix:${this.managerSocket}`] : [];
    return (await findNewerRoots([...local, ...otherManagers(this.member)], this.credentials().root))?.address;
  }

  async #checkCertificate(): Promise<boolean> {
    const isDue = (): boolean =>
      this.#identity !== undefined &&
      (isRenewalDue(this.credentials().certificate, Date.now()) || this.trust().digest === '');
    const rotated = isDue() ? undefined : await this.#findRotatedManager();
    if (rotated === undefined && !isDue()) return !this.#hasOutdatedRoots();
    // Waits for a manager that is starting. The request itself must not hold up commands while managers are unreachable.
    const identity = await this.#next(async () => this.#identity);
    const renewed = await (rotated === undefined
      ? this.#requestRenewal()
      : renewCertificate(rotated, this.credentials()));
    await this.#next(async () => {
      if (this.#identity === identity) await this.#saveCredentials(renewed);
    });
    return !isDue() && !this.#hasOutdatedRoots();
  }

  /**
   * When all managers' certificates have expired, only the local socket still works. It comes last, because the other
   * managers may know that this node was removed or demoted while it was off.
   */
  async #requestRenewal(): Promise<Credentials> {
    const credentials = this.credentials();
    const remote = this.#record === undefined ? [] : otherManagers(this.#record);
    const managers = this.#manager.running
      ? [...(await reachableManagers(remote)), `unix:${this.managerSocket}`]
      : remote;
    return firstThatAnswers(managers, (address) => renewCertificate(address, credentials));
  }

  async #saveCredentials(renewed: Credentials): Promise<void> {
    this.#identity = await this.#store.saveCredentials(renewed);
    this.#manager.reload();
    this.#onRenewed?.();
  }

  #managerPaths(): Pick<ManagerConfig, 'socket' | 'stateDirectory' | 'busDirectory'> {
    const root = this.#options.stateDirectory;
    return { socket: this.managerSocket, stateDirectory: join(root, 'manager'), busDirectory: join(root, 'bus') };
  }

  #managerConfig(request: Pick<ManagerConfig, 'mode' | 'join'> & { init?: ClusterSeed }): ManagerConfig {
    const record = this.#record;
    if (record === undefined || this.#identity === undefined)
      throw new AppError('failedPrecondition', 'this node is not part of a cluster');
    return {
      ...request,
      nodeId: this.#identity.nodeId,
      hostname: hostname(),
      advertiseAddress: ownAddress(record),
      listenAddress: record.listenAddress,
      ...this.#managerPaths(),
      certificateFile: this.#store.path('certificate'),
      keyFile: this.#store.path('key'),
      rootFile: this.#store.path('root'),
      membershipFile: this.#store.path('record'),
    };
  }
}

async function newCluster(nowMs: number): Promise<ClusterRoot> {
  const clusterId = newId();
  return { clusterId, root: await createRoot(clusterId, nowMs) };
}

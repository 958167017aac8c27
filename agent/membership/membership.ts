import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { newId, type Log } from '../../proto/base/index.ts';
import type { Availability } from '../../proto/gen/tallship/v1/Availability.ts';
import type { ClusterSpecInput } from '../../proto/gen/tallship/v1/ClusterSpec.ts';
import type { Node } from '../../proto/model/index.ts';
import { createRoot, createSigningRequest, issueCertificate, renewAtMs } from '../../proto/rpc/certificates.ts';
import { AppError, type Credentials } from '../../proto/rpc/index.ts';
import { findAnsweringManager } from './answering-manager.ts';
import { chooseAdvertiseAddress, defaultJoinAddress, formatHostPort, parseHostPort } from './address.ts';
import { renewCertificate, requestCertificate } from './certificate.ts';
import { clusterOfSnapshot, type ClusterRoot } from './cluster-root.ts';
import { IdentityStore, type MembershipRecord, type StoredIdentity } from './identity-store.ts';
import { ManagerProcess, type ClusterSeed, type ManagerConfig } from './manager-process.ts';

export interface MembershipOptions {
  /** `/var/lib/tallship`; the agent's part and the manager's lie below. */
  readonly stateDirectory: string;
  /** `/run/tallship` */
  readonly runDirectory: string;
  readonly managerCommand: readonly [string, ...string[]];
  readonly log: Log;
  /** The node belongs to a cluster now, or (undefined) to none any more: the session begins or ends. */
  readonly onChange: (member: Member | undefined) => Promise<void>;
}

export interface Member extends MembershipRecord {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly role: 'worker' | 'manager' | 'operator';
}

export interface Addresses {
  readonly advertiseAddress: string;
  readonly listenAddress: string;
  /** Address for the traffic between containers; the advertised one when empty. */
  readonly dataPathAddress: string;
}

export interface InitOptions extends Addresses {
  readonly spec: ClusterSpecInput;
  /** State of an earlier cluster with which this one begins, taken by `tsctl cluster snapshot`. */
  readonly snapshotFile?: string;
}

export interface JoinOptions extends Addresses {
  readonly managers: readonly string[];
  readonly token: string;
  readonly availability: Availability;
}

const certificateLifetimeMs = 90 * 24 * 3600_000;
const retryMs = 1000;
const renewalCheckMs = 60_000;

/** This node's place in a cluster: how it gets in, what role it has, and how it gets out. */
export class Membership {
  readonly #options: MembershipOptions;
  readonly #store: IdentityStore;
  readonly #manager: ManagerProcess;
  #record: MembershipRecord | undefined;
  #identity: StoredIdentity | undefined;
  #node: Node | undefined;
  #renewal: NodeJS.Timeout | undefined;
  #retry: NodeJS.Timeout | undefined;
  /** Joining, leaving and changes of role follow one another. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#store = new IdentityStore(join(options.stateDirectory, 'agent'));
    const configFile = join(options.runDirectory, 'manager.json');
    this.#manager = new ManagerProcess({ command: options.managerCommand, configFile, log: options.log });
  }

  get member(): Member | undefined {
    if (this.#record === undefined || this.#identity === undefined) return undefined;
    const { nodeId, clusterId, role } = this.#identity;
    return { ...this.#record, nodeId, clusterId, role };
  }

  /** Where the manager on this host answers, while there is one. */
  get managerSocket(): string {
    return join(this.#options.runDirectory, 'manager.sock');
  }

  /** Throws outside of a cluster. */
  credentials(): Credentials {
    if (this.#identity === undefined) throw new AppError('failedPrecondition', 'this node is not part of a cluster');
    return this.#identity.credentials;
  }

  /**
   * Takes up the place that the node had before the agent was restarted. Whoever wants another one meanwhile has to
   * wait: two tsmanagers would write to one log.
   */
  resume(): Promise<void> {
    return this.#next(async () => {
      const stored = await this.#store.load();
      if (stored === undefined) return;
      this.#record = stored.record;
      this.#identity = stored.identity;
      if (stored.record.isBeginning === true) {
        this.#options.log.warn('cluster initialization was interrupted and has been discarded; run it again');
        return this.#forget();
      }
      this.#watchCertificate();
      await this.#options.onChange(this.member);
      if (stored.identity.role === 'manager') {
        await this.#manager.start(this.#managerConfig({ mode: 'restart' })).catch((error: unknown) => {
          this.#options.log.error({ err: error }, 'failed to start tsmanager; retrying');
          this.#reconcileLater();
        });
      }
    });
  }

  /** Makes a new cluster with this node as its first manager. Resolves with the node's id once the cluster answers. */
  init(options: InitOptions): Promise<string> {
    return this.#next(async () => {
      this.#refuseMember();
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
      await this.#options.onChange(this.member);
      return nodeId;
    });
  }

  /**
   * Goes on as the only manager, after most of the others were lost for good. Refused while they answer, unless by
   * force: there would be two clusters. Addresses that are empty stay as they are. Resolves with the node's id.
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
      const credentials = await firstThatAnswers(managers, (address) =>
        requestCertificate(address, options.token, options.availability),
      );
      await this.#adopt(record, credentials);
      if (this.#identity?.role === 'manager') await this.#startManagerOrForget({ mode: 'join', join: managers });
      await this.#options.onChange(this.member);
    });
  }

  /** The host is reached at another address now. Its containers run on; a manager tells the others as soon as it is back. */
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
      await this.#forget();
    });
  }

  /** The node as the leader has it: its role may have changed. */
  observe(node: Node): void {
    this.#node = node;
    this.#reconcile();
  }

  /** Managers learned from the leader, kept for the next start. */
  async learnManagers(managers: readonly string[]): Promise<void> {
    if (this.#record === undefined || managers.length === 0) return;
    if (managers.toSorted().join() === this.#record.managers.toSorted().join()) return;
    this.#record = { ...this.#record, managers };
    await this.#store.saveRecord(this.#record);
  }

  /** Stops tsmanager; the place in the cluster stays. */
  async close(): Promise<void> {
    clearInterval(this.#renewal);
    clearTimeout(this.#retry);
    await this.#queue.catch(() => undefined);
    clearTimeout(this.#retry);
    await this.#manager.stop();
  }

  async #changeAddresses(addresses: Addresses): Promise<void> {
    const before = this.#record;
    if (before === undefined) throw new AppError('failedPrecondition', 'this node is not part of a cluster');
    const record = recordOf(keptWhereEmpty(addresses, before), []);
    const isOther = (address: string): boolean => address !== ownAddress(before);
    const own = before.managers.every(isOther) ? [] : [ownAddress(record)];
    this.#record = { ...record, managers: [...own, ...before.managers.filter(isOther)] };
    await this.#store.saveRecord(this.#record);
  }

  /** The others are asked: without them this manager has no majority, or is the only one and may do what it likes. */
  async #refuseSecondCluster(credentials: Credentials): Promise<void> {
    const record = this.#record;
    if (record === undefined) return;
    const others = record.managers.filter((address) => address !== ownAddress(record));
    const answering = await findAnsweringManager(others, credentials);
    if (answering === undefined) return;
    throw new AppError(
      'failedPrecondition',
      `the cluster does not need recovery: the manager at ${answering} is still serving it. To split this node off as a separate cluster, run ` +
        '`tsctl cluster recover --force`',
    );
  }

  /** If there is one. When it does not come back, it is tried again later. */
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
    // Not heard of the leader yet, or it has still to take the member out of Raft: until then that must go on voting.
    if (node === undefined || (node.spec.role === 'WORKER' && node.manager !== undefined)) {
      if (isManager) await this.#manager.start(this.#managerConfig({ mode: 'restart' }));
      return;
    }
    // Also of one that could not run: with a place that it has lost it could never become a manager again.
    if (node.spec.role === 'WORKER' && isManager) await this.#manager.forget(this.#managerConfig({ mode: 'restart' }));
    const wanted = node.spec.role === 'MANAGER' ? 'manager' : 'worker';
    if (this.#identity.role !== wanted) await this.#renew();
    if (this.#identity.role !== wanted)
      throw new AppError('unavailable', `the certificate does not have the ${wanted} role yet`);
    if (wanted === 'worker') return;
    const own = ownAddress(this.#record);
    // Whoever has its place on disk just goes on. That Raft knows it does not say so: it may have been killed before.
    const join = this.#record.managers.filter((address) => address !== own);
    await this.#manager.start(this.#managerConfig({ mode: 'join', join }));
  }

  #refuseMember(): void {
    if (this.#record === undefined) return;
    throw new AppError('failedPrecondition', 'this node is already part of a cluster; run `tsctl cluster leave` first');
  }

  async #adopt(record: MembershipRecord, credentials: Credentials): Promise<void> {
    this.#identity = await this.#store.saveCredentials(credentials);
    await this.#store.saveRecord(record);
    this.#record = record;
    this.#watchCertificate();
  }

  async #startManagerOrForget(wish: Pick<ManagerConfig, 'mode' | 'join'> & { init?: ClusterSeed }): Promise<void> {
    try {
      await this.#manager.start(this.#managerConfig(wish));
    } catch (error) {
      await this.#forget();
      throw error;
    }
  }

  async #forget(): Promise<void> {
    clearInterval(this.#renewal);
    clearTimeout(this.#retry);
    // First: the leader, which may be the manager of this host, is told.
    await this.#options.onChange(undefined);
    await this.#manager.forget(this.#managerConfig({ mode: 'restart' }));
    this.#record = undefined;
    this.#identity = undefined;
    this.#node = undefined;
    await this.#store.forget();
  }

  #watchCertificate(): void {
    clearInterval(this.#renewal);
    this.#renewal = setInterval(() => {
      if (this.#identity === undefined || Date.now() < renewAtMs(this.#identity.credentials.certificate)) return;
      this.#next(() => this.#renew()).catch((error: unknown) => {
        this.#options.log.warn({ err: error }, 'certificate renewal failed; retrying');
      });
    }, renewalCheckMs);
  }

  async #renew(): Promise<void> {
    const { credentials } = this.#identity ?? {};
    if (credentials === undefined || this.#record === undefined) return;
    const renewed = await firstThatAnswers(this.#record.managers, (address) => renewCertificate(address, credentials));
    this.#identity = await this.#store.saveCredentials(renewed);
    this.#manager.reload();
  }

  #managerConfig(wish: Pick<ManagerConfig, 'mode' | 'join'> & { init?: ClusterSeed }): ManagerConfig {
    const { stateDirectory } = this.#options;
    const record = this.#record;
    if (record === undefined || this.#identity === undefined)
      throw new AppError('failedPrecondition', 'this node is not part of a cluster');
    return {
      ...wish,
      nodeId: this.#identity.nodeId,
      hostname: hostname(),
      advertiseAddress: ownAddress(record),
      listenAddress: record.listenAddress,
      socket: this.managerSocket,
      stateDirectory: join(stateDirectory, 'manager'),
      busDirectory: join(stateDirectory, 'bus'),
      certificateFile: this.#store.path('certificate'),
      keyFile: this.#store.path('key'),
      rootFile: this.#store.path('root'),
    };
  }
}

async function newCluster(nowMs: number): Promise<ClusterRoot> {
  const clusterId = newId();
  return { clusterId, root: await createRoot(clusterId, nowMs) };
}

function ownAddress({ advertiseAddress, port }: Pick<MembershipRecord, 'advertiseAddress' | 'port'>): string {
  return formatHostPort({ host: advertiseAddress, port });
}

/** A port of its own goes with the advertised address; the tunnels' end follows that address unless it is named. */
function keptWhereEmpty(wish: Addresses, before: MembershipRecord): Addresses {
  const { advertiseAddress, listenAddress, dataPathAddress } = wish;
  const own = listenAddress === '' ? ownAddress(before) : before.advertiseAddress;
  return {
    advertiseAddress: advertiseAddress || own,
    listenAddress: listenAddress || before.listenAddress,
    dataPathAddress: dataPathAddress || (advertiseAddress === '' ? before.vtepAddress : ''),
  };
}

function recordOf(options: Addresses, managers: readonly string[]): MembershipRecord {
  const listen = parseHostPort(options.listenAddress === '' ? '0.0.0.0' : options.listenAddress);
  // Who names no port means the one on which the manager listens.
  const { host, port } = chooseAdvertiseAddress(options.advertiseAddress, listen.port);
  const vtepAddress = options.dataPathAddress === '' ? host : chooseAdvertiseAddress(options.dataPathAddress).host;
  // All addresses: the socket for IPv6 takes IPv4 as well.
  const isForAll = listen.host === '0.0.0.0' && isIP(host) === 6;
  const listenAddress = formatHostPort(isForAll ? { ...listen, host: '::' } : listen);
  return { advertiseAddress: host, port, vtepAddress, listenAddress, managers };
}

/** Asks one manager after the other; an answer that refuses counts, silence does not. */
async function firstThatAnswers<T>(addresses: readonly string[], ask: (address: string) => Promise<T>): Promise<T> {
  let last = new AppError('invalid', 'no manager address was given');
  for (const address of addresses) {
    try {
      return await ask(address);
    } catch (error) {
      if (!(error instanceof AppError) || !['unavailable', 'timeout'].includes(error.code)) throw error;
      last = new AppError('unavailable', `manager ${address} is unreachable: ${error.message}`, error);
    }
  }
  throw last;
}

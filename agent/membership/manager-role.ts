import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { Reconciler, type Clock, type Log } from '../../proto/base/index.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError, type Credentials } from '../../proto/rpc/index.ts';
import type { Keyring } from '../encryption/keyring.ts';
import { firstThatAnswers } from './answering-manager.ts';
import { reachableManagers, renewCertificate } from './certificate.ts';
import type { MembershipRecord } from './identity-store.ts';
import type { LocalNode } from './local-node.ts';
import { removeDirectoryAtomically, setDirectoryAside } from './manager-directories.ts';
import { hasRetiredState, ManagerProcess, type ManagerConfig } from './manager-process.ts';
import { otherManagers, ownAddress } from './record.ts';

export interface ManagerRoleOptions {
  /** The state directory, `/var/lib/tallship` by default. It contains the agent's and the manager's directories. */
  readonly stateDirectory: string;
  /** The agent's run directory, `/run/tallship` by default. */
  readonly runDirectory: string;
  /** The keys that encrypt the manager's state. Without a keyring, the state is not encrypted. */
  readonly keyring?: Keyring;
  readonly managerCommand: readonly [string, ...string[]];
  readonly clock: Clock;
  readonly log: Log;
}

export type StartRequest = Pick<ManagerConfig, 'mode' | 'join' | 'init'>;

interface ManagerHooks {
  /** Called before each start of tsmanager. It throws while tsmanager must not run. */
  readonly beforeStart: () => Promise<ManagerConfig['unconfirmedClaim']>;
  readonly onLogLost: (managers: readonly string[]) => void;
}

const retryMs = 1000;

/** Runs tsmanager while the node is a manager, and follows promotions and demotions. Call its methods from the node's queue. */
export class ManagerRole {
  readonly process: ManagerProcess;
  readonly reconciler: Reconciler;
  readonly paths: Pick<ManagerConfig, 'socket' | 'stateDirectory' | 'busDirectory'>;
  readonly #node: LocalNode;
  readonly #options: ManagerRoleOptions;
  readonly #beforeStart: ManagerHooks['beforeStart'];
  /** Whether the state on disk was begun by `startEmpty`, so that its retries resume that state. */
  #isEmptied = false;

  constructor(node: LocalNode, options: ManagerRoleOptions, { beforeStart, onLogLost }: ManagerHooks) {
    const { stateDirectory, runDirectory, clock, log } = options;
    this.#node = node;
    this.#options = options;
    this.#beforeStart = beforeStart;
    this.paths = {
      socket: join(runDirectory, 'manager.sock'),
      stateDirectory: join(stateDirectory, 'manager'),
      busDirectory: join(stateDirectory, 'bus'),
    };
    this.process = new ManagerProcess({
      command: options.managerCommand,
      configFile: join(runDirectory, 'manager.json'),
      dataKeys: async () => options.keyring?.dataKeys() ?? [],
      onLogLost,
      nodeKey: () => node.credentials().key,
      clock,
      log,
    });
    node.renewals.subscribe(() => this.process.reload());
    this.reconciler = new Reconciler({
      reconcile: () => node.queue.run(() => this.#followRole()),
      backoff: { firstMs: retryMs, maxMs: retryMs },
      onError: (error) => log.warn({ err: error }, 'role change failed; retrying'),
      clock,
    });
  }

  /** The address of this host's manager, if it is running. */
  get localAddresses(): string[] {
    return this.process.running ? [`unix:${this.paths.socket}`] : [];
  }

  async start(request: StartRequest): Promise<void> {
    this.#isEmptied = false;
    if (this.process.running) return;
    const unconfirmedClaim = request.mode === 'recover' ? undefined : await this.#beforeStart();
    await this.#launch(this.#node.requireMember(), { ...request, unconfirmedClaim });
  }

  /** Sets an outdated state aside and starts tsmanager without one, while the host still waits for a leader to let it rejoin. */
  async startEmpty(): Promise<void> {
    const { identity } = this.#node;
    if (this.process.running || identity === undefined) return;
    const record = this.#node.requireRecord();
    if (!this.#isEmptied) await this.setAside();
    this.#isEmptied = true;
    await this.#launch({ ...record, nodeId: identity.nodeId }, { mode: 'join', join: otherManagers(record) });
  }

  async #launch(
    member: MembershipRecord & { readonly nodeId: string },
    request: StartRequest & Pick<ManagerConfig, 'unconfirmedClaim'>,
  ): Promise<void> {
    const { store } = this.#node;
    await this.process.start({
      ...request,
      nodeId: member.nodeId,
      hostname: hostname(),
      advertiseAddress: ownAddress(member),
      listenAddress: member.listenAddress,
      ...this.paths,
      certificateFile: store.path('certificate'),
      keyFile: store.path('key'),
      rootFile: store.path('root'),
      membershipFile: store.path('record'),
    });
  }

  /** Restarts tsmanager, and does nothing on a worker. A failed start is retried. */
  async restart(mode: 'restart' | 'recover'): Promise<void> {
    if (this.#node.member?.role !== 'manager') return;
    await this.process.stop();
    await this.start({ mode }).catch((error: unknown) => {
      this.reconciler.markDirty();
      throw error;
    });
  }

  /** Stops tsmanager and deletes its state, and any that was set aside. Only the user's command may lead here. */
  async discard(): Promise<void> {
    await this.process.forget(this.paths, removeDirectoryAtomically);
    await removeDirectoryAtomically(this.#asideDirectory);
  }

  /** Stops tsmanager and sets its state aside, with the key that encrypts it. Earlier copies stay, because any of them may be the newest. */
  setAside(): Promise<void> {
    const { stateDirectory, clock, log } = this.#options;
    return this.process.forget(this.paths, async (directory) => {
      // A manager that has never joined Raft has no state.
      if (!existsSync(join(directory, 'raft/identity.json'))) return removeDirectoryAtomically(directory);
      const prefix = join(this.#asideDirectory, `${new Date(clock.now()).toISOString().slice(0, 10)}-`);
      const aside = await setDirectoryAside(directory, prefix, join(stateDirectory, 'agent/keyring.json'));
      log.warn(`this host's former manager state is now in ${aside}; it holds the cluster's secrets`);
    });
  }

  get #asideDirectory(): string {
    return join(this.#options.stateDirectory, 'former-manager');
  }

  /**
   * Deletes a keyring that an interrupted demotion left behind. Call it before loading the keyring, which would otherwise lock this worker.
   */
  async finishDemotion(): Promise<void> {
    if (existsSync(this.paths.stateDirectory)) return;
    if (await this.#node.store.isWorker()) await this.#options.keyring?.forget();
  }

  /**
   * Deletes the scheduled snapshots, because a worker must not keep the CA key and the secrets. tsmanager is stopped first, so that no
   * further snapshot is taken.
   */
  async removeSnapshots(): Promise<void> {
    const { clusterId } = this.#node.requireMember();
    await this.process.stop();
    await removeDirectoryAtomically(join(this.#options.stateDirectory, 'snapshots', clusterId));
  }

  /**
   * Requests a new certificate from the other managers, and then through the local socket, which still works when all managers'
   * certificates have expired. The local manager is asked last, because the others may know that this node was removed or demoted while it
   * was off.
   */
  async requestRenewal(): Promise<Credentials> {
    const credentials = this.#node.credentials();
    const remote = otherManagers(this.#node.requireRecord());
    const managers = this.process.running ? [...(await reachableManagers(remote)), ...this.localAddresses] : remote;
    return firstThatAnswers(managers, (address) => renewCertificate(address, credentials, this.#node.history.seen));
  }

  async #followRole(): Promise<void> {
    const { member, observed } = this.#node;
    if (member === undefined) return;
    const isManager = this.process.running || member.role === 'manager';
    // Keep the manager running while its role is unknown or its demotion is unfinished. It must keep voting until the leader confirms its
    // removal from Raft.
    if (observed === undefined || (observed.spec.role === 'WORKER' && observed.manager !== undefined)) {
      if (isManager) await this.start({ mode: 'restart' });
      return;
    }
    if (isManager || observed.spec.role === 'MANAGER') await this.#setDemotedStateAside(observed);
    const wanted = observed.spec.role === 'MANAGER' ? 'manager' : 'worker';
    if (member.role !== wanted) await this.#node.saveRenewal(await this.requestRenewal());
    if (this.#node.identity?.role !== wanted)
      throw new AppError('unavailable', `the certificate does not have the ${wanted} role yet`);
    if (wanted === 'worker') {
      await this.#options.keyring?.forget();
      return this.removeSnapshots();
    }
    // Always start in `join` mode, which resumes from existing state. Even a Raft member may have no state, if its join was interrupted.
    await this.start({ mode: 'join', join: otherManagers(this.#node.requireRecord()) });
  }

  /**
   * Sets aside the manager state of a node that was removed from Raft. A removed member can never return, so this happens even if the node has
   * been promoted again.
   */
  async #setDemotedStateAside({ manager, spec, retiredRaftId }: Node): Promise<void> {
    if (manager !== undefined) return;
    if (spec.role === 'WORKER') await this.removeSnapshots();
    if (spec.role === 'WORKER' || (await hasRetiredState(this.paths, retiredRaftId))) await this.setAside();
  }
}

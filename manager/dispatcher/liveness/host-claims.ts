import type { Clock } from '../../../proto/base/index.ts';
import type { AgentMessage } from '../../../proto/gen/tallship/v1/AgentMessage.ts';
import type { ClaimRequest } from '../../../proto/gen/tallship/v1/ClaimRequest.ts';
import type { HostClaim } from '../../../proto/gen/tallship/v1/HostClaim.ts';
import type { Node } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { clusterVersion, type Store, type Transaction, type View } from '../../store/index.ts';
import { sessionTiming } from '../session-timing.ts';
import type { AgentSession } from '../session.ts';

/**
 * How long a host that claims a node from a new address waits for the node's previous host to connect. An unreachable previous host may be
 * booting, and a reachable one may be up without its agent.
 */
const waitMs = { unreachable: 10_000, reachable: 60_000 };
/**
 * How often a connected host is told to advance its generation, a counter that is kept on its disk and in the store. This makes any copy of
 * the disk outdated, even if the copy never competes with the original.
 */
const advancePeriodMs = 3_600_000;
/**
 * How often a connected host is told to advance its sequence number, a second counter on its disk. It makes copies of the disk outdated
 * sooner than the hourly generation counter does. Each advance costs a disk write on the host, but no Raft entry.
 */
const sequencePeriodMs = 30_000;

export interface HostClaimsOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly sessionOf: (nodeId: string) => AgentSession | undefined;
  readonly isHostAlive: (address: string) => Promise<boolean>;
  /** Marks the data of a node that rejoins from an older disk as rolled back, so that no task uses that outdated data. */
  readonly markRolledBack?: (tx: Transaction, nodeId: string) => void;
}

/**
 * Decides which host may act as a node when copies of the node's disk exist, such as cloned VMs. Each host presents a claim with its boot
 * ID and its generation, a counter on its disk. A host whose generation is below the recorded generation is a copy. A host with a different
 * boot ID is either the node after a reboot or a recent copy. Such a host waits while the recorded host is asked to advance its generation,
 * which only a running host can do.
 */
export class HostClaims {
  readonly #options: HostClaimsOptions;
  /** For each node ID, the time since which a second host has been waiting to claim the node. */
  readonly #contestedAtMs = new Map<string, number>();
  /**
   * For each node ID, the host with an outdated disk that is asking to rejoin, and the generation counter that the store had for the node
   * at the time of the host's first request.
   */
  readonly #rejoins = new Map<string, { bootId: string; generation: number; sinceMs: number }>();
  /**
   * For each node ID, the latest sequence number that its host has reported in this term, and when the host was last asked to advance it.
   */
  readonly #sequences = new Map<string, { sequence: number; askedAtMs: number }>();

  constructor(options: HostClaimsOptions) {
    this.#options = options;
  }

  /**
   * Checks whether a host may act as the node. Throws `nodeTaken` if the host has an outdated copy of the disk, and `conflict` while that
   * is undecided. Agents before format version 3 send no claim.
   */
  async check(node: Node, { claim, address }: Pick<ClaimRequest, 'claim' | 'address'>): Promise<void> {
    const { store, clock, sessionOf, isHostAlive } = this.#options;
    const { id, host, status, manager } = node;
    const lead = claim === undefined || host === undefined ? 0 : claim.generation - host.generation;
    if (isOutdated(claim, this.latestClaimOf(node))) throw copyError(node);
    // Accept a host whose generation counter is more than 1 above the stored one. That happens only after the cluster was restored from a
    // backup, or when the host takes over the node.
    if (lead > 1) return;
    const session = sessionOf(id);
    const timing = sessionTiming(store.view());
    // A manager does not count as moved if Raft already has its new address, because Raft records a manager's move first.
    const hasMoved = status.address !== address && manager?.address.replace(/^\[|]?:\d+$/g, '') !== address;
    const isSameBoot = isSameHost(node, claim);
    // Determine whether another host holds the node. Two hosts can have the same boot ID if memory was cloned too. In that case the old
    // session is still active, whereas it is silent after a real address change.
    const isHeld = isSameBoot
      ? status.address !== address &&
        Math.abs(clock.now() - (session?.heardAtMs ?? -Infinity)) < 1.5 * timing.heartbeatPeriodMs
      : session !== undefined;
    if (!isHeld && (isSameBoot || !hasMoved)) return;
    if (isHeld || !this.#contestedAtMs.has(id)) this.#contestedAtMs.set(id, clock.now());
    // Ask the host that has the node's session to advance its generation counter, which proves that it is running. If that host has
    // rebooted, the message makes it reset the half-open connection.
    if (session !== undefined) this.#advance(session);
    const waitedMs = Math.abs(clock.now() - (this.#contestedAtMs.get(id) ?? 0)) - 3 * timing.reconnectSpreadMs;
    if (waitedMs >= waitMs.reachable) return;
    if (waitedMs >= waitMs.unreachable && !(await isHostAlive(status.address))) return;
    throw undecidedError(node);
  }

  /**
   * Returns the node's stored `HostClaim`, which tells its host from copies of its disk, updated with the latest reported sequence number.
   * The result is stored when the node goes down, so that later leaders know the sequence number too.
   */
  latestClaimOf({ id, host }: Node): HostClaim | undefined {
    const sequence = this.#sequences.get(id)?.sequence;
    const isKnown = sequence !== undefined && clusterVersion(this.#options.store.view()) >= 4;
    return host === undefined || !isKnown ? host : { ...host, sequence };
  }

  /**
   * Readmits a host with an outdated disk, provided that it has the node's address and the recorded host is not alive. Resolves with the
   * host's new generation, and throws the same errors as `check`. `peerAddress` is the source address of the connection, which behind 1:1
   * NAT is the only evidence that the host has the node's address.
   */
  async rejoin(node: Node, { claim, address, hasAddress }: ClaimRequest, peerAddress: string): Promise<number> {
    const { store, clock, sessionOf, markRolledBack } = this.#options;
    const { id, status } = node;
    const generation = node.host?.generation ?? 0;
    const isThere = hasAddress === true || peerAddress.replace(/^\[?(::ffff:)?|]?:\d+$/g, '') === address;
    if (claim === undefined || address !== status.address || !isThere || clusterVersion(store.view()) < 4)
      throw copyError(node);
    const known = this.#rejoins.get(id);
    const first = known?.bootId === claim.bootId ? known : { bootId: claim.bootId, generation, sinceMs: clock.now() };
    this.#rejoins.set(id, first);
    if (generation > first.generation) throw copyError(node);
    const session = sessionOf(id);
    if (session !== undefined) this.#advance(session);
    const waitedMs = Math.abs(clock.now() - first.sinceMs) - 3 * sessionTiming(store.view()).reconnectSpreadMs;
    if (session !== undefined || (status.state !== 'DOWN' && waitedMs < waitMs.unreachable)) throw undecidedError(node);
    await store.update((tx) => {
      if (tx.get('NODE', id)?.version !== node.version) throw undecidedError(node);
      tx.patch('NODE', id, { status: { ...status, state: 'DOWN', message: 'it is rejoining from an older disk' } });
      markRolledBack?.(tx, id);
    });
    this.#rejoins.delete(id);
    return generation + 2;
  }

  /**
   * Returns the generation counter with which a rejected host can replace the node's recorded host. Throws if the node is ready or is a
   * manager.
   */
  takeOver({ id, host, status, manager }: Node): number {
    if (status.state === 'READY')
      throw new AppError('failedPrecondition', `node ${id} is running at ${status.address}; shut that host down first`);
    if (manager !== undefined) {
      throw new AppError(
        'failedPrecondition',
        `node ${id} is a manager, and this copy of its Raft log is outdated; run \`tsctl node demote ${id}\` on another manager first`,
      );
    }
    return (host?.generation ?? 0) + 2;
  }

  /**
   * Starts tracking the sequence number on the disk of a newly admitted host. Call this as soon as the host's claim is stored, so that the
   * host is not compared with the sequence number of the disk that it replaces.
   */
  noteAdmitted(nodeId: string, { sequence }: Partial<HostClaim> = {}): void {
    if (sequence === undefined) this.#sequences.delete(nodeId);
    else this.#sequences.set(nodeId, { sequence, askedAtMs: this.#options.clock.now() });
  }

  /**
   * Handles a new session. If the node's host has changed, or a second host has claimed the node, the host's generation counter is
   * advanced, which makes all other copies of its disk outdated. `before` is the node as it was before the session.
   */
  noteSession(session: AgentSession, before: Node): void {
    const { host, status } = this.#options.store.view().get('NODE', before.id) ?? before;
    const hasChanged = host?.bootId !== before.host?.bootId || status.address !== before.status.address;
    session.heardAtMs = session.advancedAtMs = this.#options.clock.now();
    if (this.#contestedAtMs.delete(before.id) || hasChanged) this.#advance(session);
  }

  /**
   * Advances the generation counter on the disk of a host that is shutting down, which makes the VM snapshots taken while it ran outdated.
   * A host is often shut down in order to restore such a snapshot.
   */
  noteShutdown(nodeId: string): void {
    const { store, sessionOf } = this.#options;
    const session = sessionOf(nodeId);
    if (session !== undefined && store.view().get('NODE', nodeId)?.status.shutdown === undefined)
      this.#advance(session);
  }

  noteMessage(session: AgentSession, { claimSequence }: AgentMessage): void {
    const { clock, sessionOf } = this.#options;
    session.heardAtMs = clock.now();
    if (Math.abs(session.heardAtMs - session.advancedAtMs) >= advancePeriodMs) this.#advance(session);
    const latest = this.#sequences.get(session.nodeId);
    if (latest === undefined || sessionOf(session.nodeId) !== session) return;
    latest.sequence = claimSequence ?? latest.sequence;
    if (Math.abs(session.heardAtMs - latest.askedAtMs) < sequencePeriodMs) return;
    latest.askedAtMs = session.heardAtMs;
    session.send({ claimSequence: latest.sequence + 1 });
  }

  #advance(session: AgentSession): void {
    const host = this.#options.store.view().get('NODE', session.nodeId)?.host;
    session.advancedAtMs = this.#options.clock.now();
    if (host !== undefined) session.send({ generation: host.generation + 1 });
  }
}

function isOutdated(claim: HostClaim | undefined, host: HostClaim | undefined): boolean {
  if (claim === undefined || host === undefined) return false;
  if (claim.generation !== host.generation) return claim.generation < host.generation;
  // Tolerate a sequence number that is one behind, because a disk with a volatile write cache may lose the latest write in a power failure.
  return (claim.sequence ?? Infinity) < (host.sequence ?? 0) - 1;
}

/** Whether the claim has the boot ID that is recorded for the node. Also true if no boot ID is recorded. */
export function isSameHost({ host }: Node, claim: HostClaim | undefined): boolean {
  return host === undefined || host.bootId === '' || host.bootId === claim?.bootId;
}

/** Whether the claim is from a new boot, although neither the host's shutdown nor the agent's exit was announced. */
export function isUnannouncedReboot(node: Node, claim: HostClaim | undefined): boolean {
  const { shutdown, exitAnnouncedAtMs } = node.status;
  const isAnnounced = (shutdown !== undefined && shutdown.isPresumed !== true) || exitAnnouncedAtMs !== undefined;
  return claim !== undefined && !isSameHost(node, claim) && !isAnnounced;
}

/**
 * Throws `diskOutdated` if the counters on a manager's disk (its claim) are older than those in the store. A follower can run this check,
 * so it works even without a leader. See manager/raft/membership/restore-guard.ts.
 */
export function refuseOutdatedDisk(view: View, nodeId: string, { claim, takeOver, rejoin }: ClaimRequest): void {
  const host = view.get('NODE', nodeId)?.host;
  if (takeOver || rejoin === true || !isOutdated(claim, host)) return;
  // Accept older counters if they have the recorded boot ID, because tsmanager keeps sending the claim that it was started with.
  if (claim?.bootId === host?.bootId) return;
  throw new AppError('diskOutdated', "this manager's disk is older than the cluster's record of it");
}

function undecidedError({ id, status }: Node): AppError {
  return new AppError('conflict', `waiting to see whether node ${id} is still running at ${status.address}`);
}

/**
 * The error for a host whose disk is outdated. The message covers both cases, because the rejected host may be the original if a copy was
 * accepted while the original was off or partitioned.
 */
function copyError({ id, description, status }: Node): AppError {
  return new AppError(
    'nodeTaken',
    `another host with a copy of this disk is node ${description.hostname} (${id}), last seen at ${status.address}. ` +
      'If this host is the clone, run `tsctl cluster leave` and then `tsctl cluster join` to make it a new node. ' +
      'If it is the original, its volumes may hold the newest data: keep them. ' +
      'To make this host the node, shut the other one down and run `tsctl cluster reconnect --take-over MANAGER`',
  );
}

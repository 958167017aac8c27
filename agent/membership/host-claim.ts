import { join } from 'node:path';
import * as z from 'zod';
import { Notifier, SerialQueue } from '../../proto/base/index.ts';
import { AppError, connect, NotLeaderError, toAppError } from '../../proto/rpc/index.ts';
import { readJsonIfValid, writeFileAtomic } from '../host/index.ts';
import { findAssigned, readHostAddresses } from './address-tracking.ts';
import { readOrCreateId } from './identity-store.ts';
import type { LocalNode } from './local-node.ts';
import type { ManagerRoleOptions } from './manager-role.ts';
import { otherManagers, ownAddress } from './record.ts';

const schema = z.object({
  nodeId: z.string(),
  generation: z.number(),
  sequence: z.number().default(0),
  /** The boot ID and the `host:port` that this host had when the leader last accepted it as the node. */
  bootId: z.string(),
  address: z.string(),
  refusal: z.string().optional(),
});
type StoredClaim = z.infer<typeof schema>;

const callTimeoutMs = 2000;
/**
 * How long a manager whose address has changed waits for a leader to be elected before it starts tsmanager anyway, because the election may
 * need its vote.
 */
const electionMsMax = 10_000;

/**
 * The counters (a generation and a sequence number) with which this host proves to the leader that it is the node and not a copy of the
 * node's disk. The leader has the host raise them regularly, so a copy falls behind. The rules are in
 * manager/dispatcher/liveness/host-claims.ts.
 */
export class HostClaim {
  /** Notifies when the node's `refusal` changes. */
  readonly refusals = new Notifier();
  readonly #node: LocalNode;
  readonly #options: ManagerRoleOptions;
  readonly #path: string;
  readonly #writes = new SerialQueue();
  #stored: StoredClaim = { nodeId: '', generation: 0, sequence: 0, bootId: '', address: '' };
  #bootId = '';
  #mayRejoin = false;
  #loadedAtMs = 0;

  constructor(node: LocalNode, options: ManagerRoleOptions) {
    this.#node = node;
    this.#options = options;
    this.#path = join(options.stateDirectory, 'agent/host-claim.json');
  }

  /** The counters and boot ID with which this host identifies itself to the leader as the node. The counters are already on disk. */
  get current(): { generation: number; sequence: number; bootId: string } {
    return { generation: this.#stored.generation, sequence: this.#stored.sequence, bootId: this.#bootId };
  }

  /** Loads the stored counters. Counters for another node ID, from an earlier membership of this host, are ignored. */
  async load(nodeId: string): Promise<void> {
    // Use a boot ID from the run directory, because the agent may run in a container, and all containers of a machine share the kernel's
    // boot ID.
    this.#bootId = await readOrCreateId(join(this.#options.runDirectory, 'boot-id'));
    const stored = schema.safeParse(readJsonIfValid(this.#path)).data;
    this.#stored = stored?.nodeId === nodeId ? stored : { nodeId, generation: 0, sequence: 0, bootId: '', address: '' };
    this.#loadedAtMs = this.#options.clock.now();
    this.setRefusal(this.#stored.refusal);
  }

  /** Whether the cluster's refusal of this host is provisional, because the leader has not yet said if the host may rejoin. */
  get mayRejoin(): boolean {
    return this.#mayRejoin;
  }

  setRefusal(refusal: string | undefined, { mayRejoin = false } = {}): void {
    this.#node.refusal = refusal;
    this.#mayRejoin = mayRejoin;
    this.refusals.notify();
  }

  /**
   * Saves a new generation, the counter that tells this host from older copies of its disk, and resolves when it is on disk. Only then may
   * the leader record it.
   */
  advance(generation: number): Promise<void> {
    return this.#save(({ generation: before }) => ({
      generation: Math.max(generation, before),
      bootId: this.#bootId,
      address: ownAddress(this.#node.requireRecord()),
    }));
  }

  /** Saves a new sequence number, which outdates copies of this disk sooner than the generation does, and resolves when it is on disk. */
  advanceSequence(sequence: number): Promise<void> {
    return this.#save(() => ({ sequence }));
  }

  /** Saves the cluster's refusal of this host, so that the host stays out of the cluster after a restart, even while no manager answers. */
  saveRefusal(): Promise<void> {
    return this.#save(() => ({ refusal: this.#node.refusal }));
  }

  /** Lifts the cluster's refusal of this host, and saves a generation number that the other host with this node's identity cannot have. */
  async takeOver(generation: number): Promise<void> {
    await this.#save(() => ({ generation, refusal: undefined }));
    this.setRefusal(undefined);
  }

  /**
   * Throws while this host must not start tsmanager, because a copy of a manager's disk would vote and acknowledge entries under the
   * original's Raft ID. If there is no leader to ask, tsmanager may start, because a cluster could otherwise not boot. The result is then
   * the host's unconfirmed counters, which tsmanager checks before it votes.
   */
  async verify(): Promise<HostClaim['current'] | undefined> {
    if (this.#isConfirmed) return undefined;
    const { address } = this.#stored;
    const member = this.#node.requireMember();
    const hasMoved = address !== ownAddress(member);
    // If the address has changed, ask the old address too, because this host may be a copy of the only manager.
    const managers = [...otherManagers(member), ...(hasMoved ? [address] : [])];
    const isWaiting = hasMoved && Math.abs(this.#options.clock.now() - this.#loadedAtMs) < electionMsMax;
    const errors = await Promise.any(managers.map((manager) => this.check(manager))).then(
      () => [],
      (failure: AggregateError) => failure.errors.map(toAppError),
    );
    return this.#decide(errors, { hasMoved, isWaiting });
  }

  #decide(
    errors: readonly AppError[],
    { hasMoved, isWaiting }: { hasMoved: boolean; isWaiting: boolean },
  ): HostClaim['current'] | undefined {
    // Ignore the answers if the leader has accepted this host through its session meanwhile, because the request then carried an outdated
    // generation number.
    if (this.#isConfirmed) return undefined;
    const objection =
      errors.find(({ reason }) => reason === 'nodeTaken') ??
      // An outdated disk at the same address does not keep tsmanager from starting, because the election may need this restored manager.
      errors.find(({ code, reason }) => code === 'conflict' && (hasMoved || reason !== 'diskOutdated')) ??
      errors.find((error) => isWaiting && error instanceof NotLeaderError);
    if (objection !== undefined) throw objection;
    return this.current;
  }

  /** Whether a leader has accepted this host as the node since the boot, or no leader has ever recorded a host for the node. */
  get #isConfirmed(): boolean {
    return this.#stored.bootId === '' || this.#stored.bootId === this.#bootId;
  }

  /**
   * Asks the managers whether this refused host may rejoin. Resolves with the generation number that it must then use, or with undefined if
   * it may not rejoin. Throws while that is undecided.
   */
  async requestRejoin(): Promise<number | undefined> {
    const record = this.#node.requireRecord();
    // The host may not rejoin if its address has changed, which makes it a clone, or if it knows no other manager to ask.
    if (this.#stored.address !== '' && this.#stored.address !== ownAddress(record)) return undefined;
    if (otherManagers(record).length === 0) return undefined;
    const errors: AppError[] = [];
    for (const manager of otherManagers(record)) {
      const answer = await this.check(manager, { rejoin: true }).catch(toAppError);
      // The answer is the generation number that the host must use from now on, or 0 if it may not rejoin. A leader before format version 4
      // never gives such a number.
      if (typeof answer === 'number') return answer || undefined;
      if (answer.reason === 'nodeTaken' || answer.code === 'forbidden') return undefined;
      if (answer.reason === 'voteNeeded' && otherManagers(record).length === 1) throw answer;
      errors.push(answer);
    }
    const behind = errors.find(({ reason }) => reason === 'historyBehind');
    throw behind ?? new AppError('unavailable', [...new Set(errors.map(({ message }) => message))].join('; '));
  }

  /**
   * Asks a manager whether it would accept this host as the node. Resolves with the generation number that the host needs to take over the
   * node's identity.
   */
  async check(manager: string, { takeOver = false, rejoin = false } = {}): Promise<number> {
    const client = connect('Dispatcher', { address: manager, credentials: this.#node.credentials() });
    try {
      const address = this.#node.requireRecord().advertiseAddress;
      const { seen } = this.#node.history;
      const rejoining = rejoin && {
        rejoin,
        hasAddress: findAssigned(readHostAddresses(), address) !== undefined,
        ...(seen && { seen }),
      };
      const request = { claim: this.current, address, takeOver, ...rejoining };
      return (await client.checkClaim(request, { timeoutMs: callTimeoutMs })).generation;
    } catch (error) {
      const leader = (takeOver || rejoin) && error instanceof NotLeaderError ? error.leader : undefined;
      if (leader === undefined || leader === manager) throw error;
      return await this.check(leader, { takeOver, rejoin });
    } finally {
      client.close();
    }
  }

  #save(change: (before: StoredClaim) => Partial<StoredClaim>): Promise<void> {
    return this.#writes.run(async () => {
      const next = { ...this.#stored, ...change(this.#stored) };
      await writeFileAtomic(this.#path, JSON.stringify(next), 0o600);
      if (next.nodeId === this.#stored.nodeId) this.#stored = next;
    });
  }
}

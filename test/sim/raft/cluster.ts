import { decodeMessage } from '../../../manager/raft/codec.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { Machine } from '../machine/machine.ts';
import { Network } from '../machine/network.ts';
import type { SimProcess } from '../machine/process.ts';
import { World, type Listener } from '../machine/world.ts';
import { Violation } from '../violation.ts';
import { Clients } from './clients.ts';
import { Ledger } from './ledger.ts';
import { Manager, type ProgramContext, type Program } from './manager.ts';

export interface ClusterOptions {
  readonly seed: number;
  readonly managers: number;
  readonly boot: (life: ProgramContext) => Promise<Program>;
  readonly listener?: Listener;
}

/** A removal completes or is abandoned within this time. */
const removalMs = 15_000;

/** Managers, their clients and their observers. */
export class ManagerCluster {
  readonly world: World;
  readonly network: Network;
  readonly ledger: Ledger;
  readonly managers: readonly Manager[];
  readonly clients: Clients;
  violation: Violation | undefined;
  /** When the latest removal was requested. It may complete much later. */
  removalAskedAtMs = -Infinity;
  /** Called before a granted vote is sent. */
  onVote: () => void = () => undefined;
  /** Raft ids of those that have stopped, while their process is still there. */
  readonly retired = new Set<number>();
  /** Managers that stay down until this time. */
  readonly #downUntilMs = new Map<Manager, number>();

  constructor({ seed, managers, boot, listener }: ClusterOptions) {
    this.world = new World(seed);
    if (listener !== undefined) this.world.listener = listener;
    this.network = new Network(this.world);
    const report = (violation: Violation): void => this.report(violation);
    this.ledger = new Ledger(report);
    this.network.tap = (service, request) => {
      if (service !== 'RaftTransport' || !('messages' in request)) return;
      for (const bytes of request.messages as Buffer[]) {
        const message = decodeMessage(bytes);
        if (message === undefined) continue;
        this.ledger.sent(message);
        if (this.retired.has(message.from)) {
          this.report(
            new Violation('stopped members send no messages', `member ${message.from} still sends ${message.type}`),
          );
        }
        if (message.type === 'voteResponse' && !message.reject) this.onVote();
      }
    };
    this.network.onThrow = (service, name, error) => {
      if (service !== 'RaftTransport' || name !== 'Stream') return;
      this.report(new Violation('no message breaks a stream', String(error)));
    };
    this.managers = Array.from({ length: managers }, (_, at) => {
      const name = `m${at + 1}`;
      const machine = new Machine(this.network, { name, address: `10.0.0.${at + 1}`, role: 'manager', clusterId: 'c' });
      return new Manager({ machine, ledger: this.ledger, report, boot, rejoin: (manager) => this.#rejoin(manager) });
    });
    this.clients = new Clients({ world: this.world, managers: this.managers, report });
  }

  report(violation: Violation): void {
    this.world.tell('rules', `invariant violated: ${violation.checker}: ${violation.message}`);
    this.violation ??= violation;
  }

  async run(durationMs: number, isOver: () => boolean = () => false): Promise<void> {
    await this.world.run(durationMs, () => this.violation !== undefined || isOver());
  }

  /** All managers as members with a vote. */
  async begin(): Promise<void> {
    this.managers[0]?.start([]);
    await this.run(2000);
    this.#tend();
    await this.run(60_000, () => this.isSettled);
    if (!this.isSettled)
      this.report(new Violation('everything converges', 'the cluster never reached full membership'));
  }

  /** Restarts stopped managers and replaces unrecoverable ones, as agents do. */
  #tend(): void {
    const { world } = this;
    for (const manager of this.managers) {
      if (manager.isRunning) {
        const status = manager.status();
        if (status !== undefined) this.ledger.isMember(status.raftId, manager.member);
        if (status?.refusal?.includes('lacks changes') === true)
          this.report(new Violation('committed entries are never lost', status.refusal));
        if (status?.refusal !== undefined) manager.replace();
        continue;
      }
      if ((this.#downUntilMs.get(manager) ?? 0) > world.nowMs) continue;
      manager.machine.powerOn();
      manager.start(this.managers.filter((other) => other !== manager).map((other) => other.address));
    }
    world.after(world.between(100, 600), () => this.#tend());
  }

  /** One of two voters keeps its Raft ID, because no leader can be elected to give it a new one. */
  #rejoin(manager: Manager): void {
    const other = this.managers.length === 2 ? this.managers.find((one) => one !== manager)?.status() : undefined;
    if (other === undefined) manager.replace();
    else manager.empty(other);
  }

  keepDown(manager: Manager, durationMs: number): void {
    this.#downUntilMs.set(manager, this.world.nowMs + durationMs);
  }

  leader(): Manager | undefined {
    const leading = this.managers.filter((manager) => manager.status()?.leading === true);
    return leading.toSorted((a, b) => (b.status()?.term ?? 0) - (a.status()?.term ?? 0))[0];
  }

  /** Losing two members at once can lose entries or the quorum, which voids Raft's guarantees. So does losing one of one or two. */
  get mayLoseMember(): boolean {
    const isQuiet = this.world.nowMs > this.removalAskedAtMs + removalMs;
    return this.managers.length > 2 && isQuiet && this.isSettled && this.#isVoteKnown;
  }

  /** A member that does not know of the third voter yet still needs the second for a quorum. */
  get #isVoteKnown(): boolean {
    const isComplete = ({ members }: RaftStatus): boolean =>
      members.length === this.managers.length && members.every(({ voter }) => voter);
    return this.managers.every((manager) => {
      const status = manager.status();
      return status !== undefined && isComplete(status);
    });
  }

  /** All managers are voters and have caught up with the leader. */
  get isSettled(): boolean {
    const status = this.leader()?.status();
    if (status === undefined || status.members.length !== this.managers.length) return false;
    // The simulation knows of a failure before the leader detects it.
    if (this.managers.some((manager) => manager.isCorrupt || manager.status() === undefined)) return false;
    const isGood = ({ voter, progress }: (typeof status.members)[number]): boolean =>
      voter && progress?.state === 'replicate' && progress.reachable && progress.match >= status.committed;
    const addresses = new Set(this.managers.map(({ address }) => address));
    if (status.members.some(({ address }) => !addresses.has(address))) return false;
    // This includes the leader, because followers can commit entries that are not on its disk yet.
    return status.members.every(isGood);
  }

  /** Removes all faults. The members must then converge and accept writes. */
  async heal(): Promise<void> {
    const { world, network } = this;
    world.tell('world', 'everything heals');
    Object.assign(network.unruliness, { loss: 0, duplication: 0, reordering: 0 });
    for (const line of network.lines) {
      line.isCut = false;
      Object.assign(line.delayMs, { low: 0.1, high: 1 });
    }
    this.#downUntilMs.clear();
    for (const { machine } of this.managers) {
      machine.disk.slowness = 1;
      machine.disk.isFull = false;
      machine.disk.hangsUntilMs = 0;
      machine.clockOffsetMs = 0;
    }
    this.clients.stop();
    await this.run(5000);
    await this.run(60_000, () => this.isSettled && this.#areAlike());
    if (this.violation !== undefined) return;
    if (!this.isSettled || !this.#areAlike()) {
      this.report(new Violation('everything converges', `one minute after all faults were healed: ${this.describe()}`));
    }
    await this.run(10_000, () => this.clients.findForgotten() === undefined);
    this.checkAnswers();
    this.clients.check();
  }

  /** Every request must eventually settle. */
  checkAnswers(process?: SimProcess): void {
    const forgotten = this.clients.findForgotten(process);
    if (forgotten === undefined) return;
    const { client, kind, value } = forgotten;
    this.report(new Violation('every request gets a response', `${client} got no response to ${kind} ${value}`));
  }

  #areAlike(): boolean {
    return new Set(this.managers.map(({ state }) => state?.digest)).size === 1;
  }

  describe(): string {
    const lines = this.managers.map((manager) => {
      const { machine } = manager;
      const status = manager.status();
      if (status === undefined) return `${machine.name} is down`;
      const { role, term, committed, applied, members } = status;
      return `${machine.name} (${status.raftId}) ${role} term ${term} committed ${committed} applied ${applied} members ${members.length}`;
    });
    return lines.join('; ');
  }
}

import type { Dice } from './dice.ts';
import type { Host } from './host.ts';

/** Network and disk conditions for a number of rounds. */
export interface Scene {
  /** Partitions: hosts reach only those on the same side. */
  readonly sides: readonly (readonly Host[])[];
  /** Hosts that first lose power briefly, and with it their unsynced writes. */
  readonly falls: readonly Host[];
  /** The host that campaigns at the start; any host may if absent. */
  readonly candidate?: Host;
  /** The target of a leadership transfer at the start. */
  readonly heir?: Host;
  /** An election takes four rounds, and a commit three more. */
  readonly rounds: number;
  /** Share of the messages that arrive in the round in which they are sent. */
  readonly speed: number;
  readonly loss: number;
  /** Hosts whose disk or state machine is stalled. */
  readonly slowDisks: readonly Host[];
  readonly slowAppliers: readonly Host[];
  /** Hosts whose disk and state machine responses are delayed. */
  readonly slowAnswers: readonly Host[];
  /** Hosts that can receive but not send. */
  readonly mute?: readonly Host[];
  /** Hosts that can send but not receive. */
  readonly deaf?: readonly Host[];
}

const roundsMax = [5, 15, 30] as const;

/** Chooses the next scene: usually at random, sometimes from a scripted sequence that is unlikely to occur by chance. */
export class Director {
  readonly #dice: Dice;
  readonly #hosts: readonly Host[];
  /** Leaders trust leases. */
  readonly #hasLeases: boolean;
  #plot: Scene[] = [];
  /** Changed rarely, so that the other hosts get ahead. */
  #slowDisks: readonly Host[] = [];
  #slowAppliers: readonly Host[] = [];
  #slowAnswers: readonly Host[] = [];

  constructor(dice: Dice, hosts: readonly Host[], hasLeases: boolean) {
    this.#dice = dice;
    this.#hosts = hosts;
    this.#hasLeases = hasLeases;
  }

  next(): Scene {
    const dice = this.#dice;
    if (dice.chance(0.2)) this.#slowDisks = dice.some(this.#hosts, 0.15);
    if (dice.chance(0.2)) this.#slowAppliers = dice.some(this.#hosts, 0.3);
    if (dice.chance(0.2)) this.#slowAnswers = dice.some(this.#hosts, 0.1);
    if (this.#plot.length === 0 && this.#hasLeases && dice.chance(0.7)) this.#plot = this.#planLease();
    if (this.#plot.length === 0 && dice.chance(0.1)) this.#plot = dice.pick([this.#planRivalry(), this.#planRelapse()]);
    return this.#plot.shift() ?? this.#scene(this.#findOutsiders(), dice.below(dice.pick(roundsMax)));
  }

  #scene(outsiders: readonly Host[], rounds: number): Scene {
    const sides = [outsiders, this.#hosts.filter((host) => !outsiders.includes(host))];
    const flow = { speed: this.#dice.pick([0.5, 1, 1]), loss: this.#dice.pick([0, 0, 0, 0.1]) };
    const slow = {
      slowDisks: this.#slowDisks,
      slowAppliers: this.#slowAppliers,
      slowAnswers: this.#slowAnswers,
    };
    const falls = this.#hosts.filter((host) => this.#dice.chance(this.#slowDisks.includes(host) ? 0.1 : 0.04));
    return { sides, falls, rounds, ...flow, ...slow };
  }

  /** No host, random hosts, or a leader with at most one follower. */
  #findOutsiders(): readonly Host[] {
    const dice = this.#dice;
    const leader = this.#hosts.find(({ node }) => node.role === 'leader') ?? dice.pick(this.#hosts);
    return dice.pick([[], dice.some(this.#hosts, 0.5), [leader], [leader, dice.pick(this.#hosts)]]);
  }

  /**
   * Two hosts are elected in turn, and each is then isolated with one follower while it writes. This leaves uncommitted
   * entries of several terms on several disks (figure 8 of the Raft paper), and repeatedly overwrites the follower's log.
   */
  #planRivalry(): Scene[] {
    const dice = this.#dice;
    const [one, two, friend] = this.#hosts.toSorted(() => dice.random() - 0.5) as [Host, Host, Host];
    const slow = dice.pick([{}, { slowDisks: [friend] }, { slowAnswers: [friend] }]);
    return Array.from({ length: 2 + dice.below(4) }, (_, turn) => {
      const [leader, rival] = turn % 2 === 0 ? [one, two] : [two, one];
      const outsiders = dice.chance(0.5) ? [rival] : [rival, friend];
      return [
        { ...this.#scene(outsiders, 4 + dice.below(8)), candidate: leader, ...slow },
        { ...this.#scene([leader, friend], 1 + dice.below(8)), ...slow },
      ];
    }).flat();
  }

  /** A leader is elected before its vote is durable, crashes, and campaigns again. */
  #planRelapse(): Scene[] {
    const dice = this.#dice;
    const [leader, friend] = this.#hosts.toSorted(() => dice.random() - 0.5) as [Host, Host];
    const slowDisks = [leader];
    return [
      { ...this.#scene([], 2 + dice.below(4)), falls: [], candidate: leader, slowDisks },
      { ...this.#scene([leader, friend], 2 + dice.below(6)), falls: [], slowDisks },
      { ...this.#scene([friend], 8), falls: [leader], candidate: leader, slowDisks: [] },
    ];
  }

  /**
   * Isolates a leader that holds a lease just before the others elect a new one: at expiry, or earlier if they have
   * forgotten the lease.
   */
  #planLease(): Scene[] {
    const dice = this.#dice;
    const leader = this.#hosts.find(({ node }) => node.role === 'leader') ?? dice.pick(this.#hosts);
    const others = this.#hosts.filter((host) => host !== leader);
    const { voters } = leader.node.status().confState;
    const heir = dice.pick(others.filter(({ id }) => voters.includes(id) || voters.length < 2));
    const calm = { falls: [], slowDisks: [], slowAppliers: [], slowAnswers: [], loss: 0 };
    const together = { ...this.#scene([], 5 + dice.below(10)), ...calm };
    const apart = { ...this.#scene([leader], 10 + dice.below(20)), ...calm, speed: 1 };
    return dice.pick([
      [together, { ...together, mute: [leader], speed: 0.07, rounds: 12 + dice.below(6) }, apart],
      [together, { ...together, speed: 0.3, heir }, { ...together, deaf: [leader], speed: 1 }],
      [together, { ...apart, falls: others, candidate: heir }],
    ]);
  }
}

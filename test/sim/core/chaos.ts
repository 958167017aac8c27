import { crc32 } from 'node:zlib';
import { appendThread, applyThread, leaveJoint, type Message } from '../../../manager/raft/core/index.ts';
import type { ChaosOptions, Outcome } from '../raft/chaos.ts';
import { Violation } from '../violation.ts';
import { Dice } from './dice.ts';
import { Host } from './host.ts';
import { Director, type Scene } from './scenes.ts';
import { Witness } from './witness.ts';

/** The simulated duration of a scene. */
const sceneMs = 200;
/** More than fit in one round's messages. */
const proposalsMax = 30;

/** Five Raft cores and their network, driven through a series of short fault scenes. */
class CoreWorld {
  readonly dice: Dice;
  readonly witness = new Witness();
  readonly hosts: readonly Host[];
  readonly #director: Director;
  /** With leases, the leader serves reads without a quorum round and assumes equal clock rates. */
  readonly #hasLeases: boolean;
  /** Then all members may be replaced at once. */
  readonly #hasJointChanges: boolean;
  #network: Message[] = [];
  #count = 0;
  digest = 0;

  constructor(seed: number) {
    const { witness } = this;
    this.dice = new Dice(seed);
    const voters = this.dice.pick([
      [1, 2, 3],
      [1, 2, 3, 4, 5],
    ]);
    this.#hasLeases = seed % 7 === 0;
    this.#hasJointChanges = seed % 5 === 4;
    const readOnly = this.#hasLeases ? 'leaseBased' : 'safe';
    const options = { async: seed % 2 === 0, random: this.dice.random, witness, voters, readOnly } as const;
    this.hosts = [1, 2, 3, 4, 5].map((id) => new Host(id, options));
    this.#director = new Director(this.dice, this.hosts, this.#hasLeases);
  }

  get termMax(): number {
    return Math.max(...this.hosts.map(({ node }) => node.term));
  }

  #newBytes(): Uint8Array {
    this.#count += 1;
    return Uint8Array.of(this.#count >> 8, this.#count % 256);
  }

  play(): void {
    const { dice } = this;
    const scene = this.#director.next();
    for (const host of scene.falls) this.#restart(host, scene);
    if (scene.candidate !== undefined) this.#campaign(scene.candidate, scene);
    const { heir } = scene;
    if (heir !== undefined) for (const { node } of this.hosts) if (node.role === 'leader') node.transferLeader(heir.id);
    for (let round = 0; round < scene.rounds; round += 1) {
      if (scene.candidate === undefined) for (const side of scene.sides) this.#elect(side, scene);
      if (dice.chance(this.#hasLeases ? 0.9 : 0.3)) this.#ask();
      this.#work(scene);
      this.#deliver(scene);
    }
    this.#end();
    this.digest = crc32(`${this.hosts.map(({ node }) => `${node.term} ${node.committed}`).join()}`, this.digest);
  }

  /** The host may campaign immediately. */
  #restart(host: Host, scene: Scene): void {
    host.crash();
    if (scene.candidate === undefined && this.dice.chance(0.5)) this.#campaign(host, scene);
  }

  /** Starts an election in a partition that has no leader. */
  #elect(side: readonly Host[], scene: Scene): void {
    const isLed = side.some(({ node }) => node.role === 'leader');
    if (side.length > 0 && this.dice.chance(isLed ? 0.03 : 0.3)) this.#campaign(this.dice.pick(side), scene);
  }

  /** Hosts in the candidate's partition time out on their previous leader. */
  #campaign(candidate: Host, { sides }: Scene): void {
    for (const { node } of sides.find((side) => side.includes(candidate)) ?? []) node.forgetLeader();
    candidate.node.campaign();
  }

  /** Sends writes, reads and membership changes to hosts that believe they are the leader. */
  #ask(): void {
    for (const { node } of this.hosts.filter((host) => host.node.role === 'leader')) {
      // A lease is short, so a successor can take over during one only if it has few entries to catch up on.
      const writesMax = this.#hasLeases ? 2 : proposalsMax;
      for (let count = this.dice.below(writesMax); count > 0; count -= 1) node.propose(this.#newBytes());
      if (this.dice.chance(this.#hasLeases ? 0.03 : 0.3)) this.#changeMembership(node);
      if (this.dice.chance(0.1)) node.transferLeader(this.dice.pick(this.hosts).id);
      const context = this.#newBytes();
      this.witness.askedRead(context);
      node.readIndex(context);
    }
  }

  /** Only nodes 4 and 5 are added and removed: with two voters, a removed leader can block the other (see the core's README). */
  #changeMembership(node: Host['node']): void {
    if (this.#hasJointChanges) return this.#replaceMembers(node);
    const operation = this.dice.pick(['addVoter', 'addVoter', 'addLearner', 'remove', 'remove'] as const);
    const transition = this.dice.pick(['auto', 'auto', 'jointImplicit'] as const);
    for (const id of this.dice.pick([[4], [5], [4, 5]])) {
      const steps = [{ operation, node: id }];
      node.proposeConfChange({ version: 2, transition, steps, context: new Uint8Array(0) });
    }
  }

  /** Picks three or more new voters. Whether the joint configuration is left explicitly or automatically is random. */
  #replaceMembers(node: Host['node']): void {
    const { dice, hosts } = this;
    if (node.status().confState.votersOutgoing.length > 0) {
      if (dice.chance(0.3)) node.proposeConfChange(leaveJoint);
      return;
    }
    const voters = hosts.toSorted(() => dice.random() - 0.5).slice(0, 3 + dice.below(3));
    const steps = hosts.map((host) => {
      const operation = voters.includes(host) ? 'addVoter' : dice.pick(['addLearner', 'remove'] as const);
      return { operation, node: host.id } as const;
    });
    const transition = dice.pick(['jointExplicit', 'jointImplicit'] as const);
    node.proposeConfChange({ version: 2, transition, steps, context: new Uint8Array(0) });
  }

  #work({ slowDisks, slowAppliers, slowAnswers }: Scene): void {
    const isTick = this.#hasLeases && this.dice.chance(0.3);
    for (const host of this.hosts) {
      if (this.#hasLeases ? isTick : this.dice.chance(0.3)) host.node.tick();
      this.#network.push(...host.handleReady(this.dice.chance(0.002)));
      for (let count = this.dice.below(4); count > 0; count -= 1) {
        if (!slowDisks.includes(host)) this.#network.push(...host.finishWork(appendThread));
        if (!slowAppliers.includes(host)) this.#network.push(...host.finishWork(applyThread));
      }
      if (!slowAnswers.includes(host)) host.takeAnswers();
    }
  }

  #deliver({ sides, speed, loss, mute = [], deaf = [] }: Scene): void {
    const isLost = ({ from, to }: Message): boolean =>
      mute.some(({ id }) => id === from) || deaf.some(({ id }) => id === to);
    const sideOf = new Map(sides.flatMap((side) => side.map(({ id }) => [id, side] as const)));
    for (const message of this.#network.splice(0)) {
      this.witness.sawSent(message);
      const isHeard = sideOf.get(message.from) === sideOf.get(message.to) && !isLost(message);
      if (!isHeard || !this.dice.chance(speed)) this.#network.push(message);
      else if (!this.dice.chance(loss)) {
        const result = this.hosts[message.to - 1]?.node.step(message);
        if (result === 'diverged')
          throw new Violation('committed is never lost', `node ${message.to} refuses its leader`);
      }
    }
  }

  /** Drops most messages in flight. The rest are delayed, and some duplicated. */
  #end(): void {
    const late = this.#network.filter(() => this.dice.chance(0.2));
    this.#network = [...late, ...late.filter(() => this.dice.chance(0.1))];
    for (const host of this.dice.some(this.hosts, 0.05)) host.compact();
    for (const { node } of this.hosts)
      for (const { id } of this.dice.some(this.hosts, 0.2)) node.reportSnapshot(id, 'failed');
  }

  /** Removes all faults. The cluster must then commit a new entry. */
  heal(): void {
    const calm = {
      sides: [this.hosts],
      falls: [],
      rounds: 1,
      speed: 1,
      loss: 0,
      slowDisks: [],
      slowAppliers: [],
      slowAnswers: [],
    };
    const wanted = this.witness.appliedMax + 5;
    for (let round = 0; round < 2000 && this.witness.appliedMax < wanted; round += 1) {
      for (const { node } of this.hosts) {
        if (round % 40 === 0) for (const { id } of this.hosts) node.reportSnapshot(id, 'failed');
        if (node.role === 'leader') node.propose(Uint8Array.of(255));
      }
      this.#work(calm);
      this.#deliver(calm);
    }
    if (this.witness.appliedMax < wanted) throw new Violation('everything converges', 'nothing new was committed');
  }
}

/** Tests the core alone, in any order of events that its README allows. Thousands of runs take a minute. */
export async function runCoreChaos({ seed, troubleMs = 40_000 }: ChaosOptions): Promise<Outcome> {
  const world = new CoreWorld(seed);
  let violation: Violation | undefined;
  try {
    for (let atMs = 0; atMs < troubleMs; atMs += sceneMs) world.play();
    world.heal();
  } catch (error) {
    violation = error instanceof Violation ? error : new Violation('the core does not throw', String(error));
  }
  const digest = (world.digest >>> 0).toString(16).padStart(8, '0');
  return {
    violation,
    digest,
    summary: `5 cores, ${world.witness.appliedMax} entries, ${world.termMax} terms`,
  };
}

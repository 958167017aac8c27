import {
  recoverRaft,
  type RaftNode,
  type RaftOptions,
  type RaftStart,
  type RaftStatus,
} from '../../../manager/raft/index.ts';
import { cipherOf } from '../../../proto/base/cipher.ts';
import { createLog } from '../../../proto/base/index.ts';
import { toAppError, type Implementations } from '../../../proto/rpc/index.ts';
import type { Machine } from '../machine/machine.ts';
import type { SimProcess } from '../machine/process.ts';
import { Violation } from '../violation.ts';
import type { Ledger } from './ledger.ts';
import type { Registers } from './registers.ts';
import type { HashedState, Witness } from './witnessed.ts';
import { Witnessed } from './witnessed.ts';

/** The program in a manager's process. */
export interface Program {
  readonly raft: RaftNode;
  readonly registers: Registers;
  readonly services: Implementations;
}

/** The options for `openRaft` except the state machine, plus its observer. */
export interface ProgramContext {
  readonly options: Omit<RaftOptions, 'stateMachine'>;
  /** The host's keyring, which outlasts the process; empty without encryption. */
  readonly dataKeys: string[];
  readonly watch: (state: HashedState) => Witnessed;
}

export interface ManagerOptions {
  readonly machine: Machine;
  readonly ledger: Ledger;
  readonly report: (violation: Violation) => void;
  /** Does what the agent does after a peer has proven this manager's disk outdated. */
  readonly rejoin: (manager: Manager) => void;
  readonly boot: (life: ProgramContext) => Promise<Program>;
}

/** A copy of a manager's disk. */
export interface Image {
  readonly putBack: () => void;
  readonly member: string;
  readonly dataKeys: readonly string[];
  readonly epoch: number;
  readonly wasSoleVoter: boolean;
}

/** What a restored sole voter does while it is cut off is no part of the cluster's history. */
const unwitnessed: Witness = { applied: () => 'apart', restored: () => undefined, holds: () => undefined };

/** Small limits force frequent segments and snapshots, and split replication into many messages. */
const tuning = {
  segmentBytes: 8 * 1024,
  cacheBytes: 2 * 1024,
  snapshotLogBytes: 6 * 1024,
  entriesKept: 15,
  messageBytes: 300,
};

const directory = '/raft';

/** A manager's host, across process restarts. */
export class Manager {
  readonly machine: Machine;
  process: SimProcess | undefined;
  program: Program | undefined;
  state: Witnessed | undefined;
  readonly #options: ManagerOptions;
  /** Its disk is damaged: then it should refuse to start. */
  isCorrupt = false;
  /** Recover as the only member before the next start. */
  isSurvivor = false;
  /** It runs on a restored disk, and no guarantee covers what it does before it reaches a peer. Clients avoid it. */
  isApart = false;
  /** The image that it runs on, until the cluster is whole again. */
  #image: Image | undefined;
  /** Its host has booted, and no leader has confirmed the disk since. */
  #isUnconfirmed = false;
  /** The member that a restored disk belongs to. */
  #restoredMember: string | undefined;
  readonly #dataKeys: string[] = [];
  #port = 2377;
  /** Counts its disks: each is another member. */
  #disks = 1;

  constructor(options: ManagerOptions) {
    this.#options = options;
    this.machine = options.machine;
  }

  get address(): string {
    return `${this.machine.address}:${this.#port}`;
  }

  /** Changes the address from the next start. */
  move(): void {
    this.#port += 1;
  }

  /** Distinguishes the successive members on this machine. */
  get member(): string {
    return this.#restoredMember ?? `${this.machine.name}, disk ${this.#disks}`;
  }

  get isRestored(): boolean {
    return this.#image !== undefined;
  }

  takeImage({ epoch, members, raftId }: RaftStatus): Image {
    const wasSoleVoter = members.every((member) => member.voter === (member.raftId === raftId));
    const putBack = this.machine.disk.takeImage();
    return { putBack, member: this.member, dataKeys: [...this.#dataKeys], epoch, wasSoleVoter };
  }

  reboot(): void {
    this.machine.powerOff();
    this.#isUnconfirmed = true;
  }

  restore(image: Image, { isApart }: { readonly isApart: boolean }): void {
    this.reboot();
    image.putBack();
    this.#dataKeys.splice(0, Infinity, ...image.dataKeys);
    this.#image = image;
    this.#restoredMember = image.member;
    this.isApart = isApart;
  }

  noteConfirmed(): void {
    this.#image = undefined;
    this.#isUnconfirmed = false;
  }

  get isRunning(): boolean {
    return this.process?.isAlive === true;
  }

  /** As the process itself sees it, by its own clock. */
  status(): RaftStatus | undefined {
    const { program } = this;
    return program && this.process?.run(() => program.raft.status());
  }

  /** The first manager bootstraps, new ones join, and existing members restart. */
  start(peers: readonly string[]): void {
    const { machine, boot } = this.#options;
    const process = machine.start(machine.name);
    this.process = process;
    process.onEnd.add(() => (this.program = undefined));
    if (this.isSurvivor) return this.#recover(process);
    const start: RaftStart = peers.length === 0 ? { mode: 'bootstrap' } : { mode: 'join', peers };
    process.run(() => {
      boot(this.#makeLife(process, start)).then(
        (program) => {
          this.program = program;
          // The disk was read without error, so the corruption was harmless.
          this.isCorrupt = false;
          machine.network.listen(this.address, process, program.services);
        },
        (error: unknown) => this.#noteRefusal(error),
      );
    });
  }

  /** Simulates an operator's recovery, which is repeated if interrupted. */
  #recover(process: SimProcess): void {
    const { machine } = this;
    process.run(() => {
      recoverRaft(directory, cipherOf(this.#dataKeys)).then(
        ({ epoch }) => {
          this.isSurvivor = false;
          machine.world.tell(machine.name, `is the only member now, in epoch ${epoch}`);
          machine.kill();
        },
        (error: unknown) => this.#noteRefusal(error),
      );
    });
  }

  #makeLife(process: SimProcess, start: RaftStart): ProgramContext {
    const { machine, ledger, report } = this.#options;
    return {
      options: {
        directory,
        clusterId: machine.clusterId,
        nodeId: machine.name,
        address: this.address,
        start,
        credentials: () => ({ key: '', certificate: '', root: '' }),
        log: createLog({ component: 'raft' }),
        onFailure: (error) => {
          if (!process.isAlive) return;
          // It has found the damage, and will find it again at its next start.
          if (this.isCorrupt || machine.disk.isReadOnly) machine.world.after(0, () => machine.kill());
          else report(new Violation('members keep running', `${machine.name}: ${String(error.cause)}`));
        },
        // The hosts' counters reveal only some restores. Here they reveal none.
        isDiskOutdated: this.#isUnconfirmed ? async () => false : undefined,
        onLogLost: () => {
          if (!this.isRestored) report(new Violation('only a restored member gives way', machine.name));
          machine.world.after(0, () => this.#options.rejoin(this));
        },
        tuning,
      },
      dataKeys: this.#dataKeys,
      watch: (state) => (this.state = new Witnessed(state, this.isApart ? unwitnessed : ledger.witness(machine.name))),
    };
  }

  #noteRefusal(error: unknown): void {
    const { machine, report } = this.#options;
    machine.world.tell(machine.name, `did not start: ${String(error)}`);
    if (this.isCorrupt) this.replace();
    // A failed join or a full disk is retried. Corruption that was not injected is a bug.
    else if (toAppError(error).code === 'failedPrecondition') {
      report(new Violation('members start', `${machine.name}: ${String(error)}`));
    }
    machine.kill();
  }

  /** Starts over with an empty log, under the Raft ID that `peers` have for this node. */
  empty({ clusterId, epoch, members: peers }: RaftStatus): void {
    const { disk, name: nodeId } = this.machine;
    const raftId = peers.find((peer) => peer.nodeId === nodeId)?.raftId;
    this.machine.kill();
    disk.wipe();
    disk.put(`${directory}/identity.json`, JSON.stringify({ format: 1, clusterId, nodeId, raftId, epoch, peers }));
    disk.syncNames();
    this.isApart = this.#isUnconfirmed = false;
  }

  /** A new disk, and so a new member. */
  replace(): void {
    const { machine } = this;
    machine.world.tell(machine.name, 'gets a new disk');
    machine.kill();
    machine.disk.wipe();
    this.#disks += 1;
    this.#restoredMember = undefined;
    this.isApart = false;
    this.isCorrupt = false;
    this.isSurvivor = false;
  }
}

import type { Implementations } from '../../../proto/rpc/index.ts';
import type { Machine } from './machine.ts';
import type { SimProcess } from './process.ts';
import type { World } from './world.ts';

/** What one direction between two machines does to what it carries. */
export interface Line {
  /** Nothing gets through; what is under way comes late. */
  isCut: boolean;
  /** Milliseconds; each message draws its own. */
  readonly delayMs: { low: number; high: number };
}

export interface Served {
  readonly process: SimProcess;
  readonly services: Implementations;
}

/** How often TCP tries again. */
const retryMs = { low: 150, high: 600 };

/** Faults that no TCP connection has, but that Raft must bear: its messages may get lost, come twice, or overtake each other. */
export interface MessageFaults {
  loss: number;
  duplication: number;
  reordering: number;
}

/** A web server outside the cluster. */
export type Site = (request: { method: string; url: URL; body: string }) => SiteResponse | Promise<SiteResponse>;

export interface SiteResponse {
  readonly status: number;
  readonly headers?: Record<string, string>;
  readonly body?: string;
}

/** All ways between machines, one for each direction. */
export class Network {
  readonly world: World;
  readonly unruliness: MessageFaults = { loss: 0, duplication: 0, reordering: 0 };
  readonly machines: Machine[] = [];
  /** The web servers that managers can reach, by host name. Without this, their requests are real. */
  sites: Map<string, Site> | undefined;
  /** Sees every request as it leaves, before anything can happen to it. */
  tap: (service: string, request: object) => void = () => undefined;
  /** Sees what a called method throws. */
  onThrow: (service: string, name: string, error: unknown) => void = () => undefined;
  readonly #lines = new Map<string, Line>();
  readonly #served = new Map<string, Served>();

  constructor(world: World) {
    this.world = world;
  }

  line(from: Machine, to: Machine): Line {
    const key = `${from.name}>${to.name}`;
    const known = this.#lines.get(key);
    if (known !== undefined) return known;
    const line: Line = { isCut: false, delayMs: { low: 0.1, high: 1 } };
    this.#lines.set(key, line);
    return line;
  }

  get lines(): Line[] {
    return [...this.#lines.values()];
  }

  /** Whether a question from one machine would be answered by the kernel of another. */
  isReachable(from: Machine, address: string): boolean {
    const to = this.machines.find((machine) => machine.address === address);
    return to !== undefined && to.isOn && !this.line(from, to).isCut && !this.line(to, from).isCut;
  }

  /** Answers at `host:port` for as long as the process lives. */
  listen(address: string, process: SimProcess, services: Implementations): void {
    const served = { process, services };
    this.#served.set(address, served);
    process.onEnd.add(() => {
      if (this.#served.get(address) === served) this.#served.delete(address);
    });
  }

  find(address: string): Served | undefined {
    return this.#served.get(address);
  }
}

interface Parcel {
  readonly atMs: number;
  readonly deliver: () => void;
}

/** One direction of a connection: everything arrives, in order, as soon as the line lets it through. */
export class Pipe {
  readonly #network: Network;
  readonly #from: Machine;
  readonly #to: SimProcess;
  readonly #waiting: Parcel[] = [];
  #lastMs = 0;

  constructor(network: Network, from: Machine, to: SimProcess) {
    this.#network = network;
    this.#from = from;
    this.#to = to;
  }

  get #line(): Line {
    return this.#network.line(this.#from, this.#to.machine);
  }

  get isOpen(): boolean {
    return !this.#line.isCut && this.#to.machine.isOn && this.#from.isOn;
  }

  /** `deliver` runs in the receiving process. */
  send(deliver: () => void): void {
    const { world } = this.#network;
    const { low, high } = this.#line.delayMs;
    this.#lastMs = Math.max(this.#lastMs, world.nowMs + world.between(low, high));
    this.#waiting.push({ atMs: this.#lastMs, deliver });
    if (this.#waiting.length === 1) this.#plan(this.#lastMs);
  }

  /** Outside of the order, after a time of its own; lost if the line is cut by then. */
  sendAstray(deliver: () => void): void {
    const { world } = this.#network;
    world.after(world.between(0, 1000), () => {
      if (this.isOpen) world.after(0, deliver, this.#to);
    });
  }

  #plan(atMs: number): void {
    const { world } = this.#network;
    world.after(atMs - world.nowMs, () => this.#deliver());
  }

  #deliver(): void {
    const { world } = this.#network;
    if (!this.isOpen) return this.#plan(world.nowMs + world.between(retryMs.low, retryMs.high));
    const parcel = this.#waiting.shift();
    if (parcel !== undefined) world.after(0, parcel.deliver, this.#to);
    const next = this.#waiting[0];
    if (next !== undefined) this.#plan(next.atMs);
  }
}

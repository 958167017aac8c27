import type { Duplex } from 'node:stream';
import { Disk } from './disk.ts';
import { SimProcess } from './process.ts';
import type { Network } from './network.ts';
import type { World } from './world.ts';

export interface MachineOptions {
  readonly name: string;
  /** IP address. */
  readonly address: string;
  /** What its certificate says. */
  readonly role: 'manager' | 'worker';
  readonly clusterId: string;
}

/** A host: a disk that outlives its processes, an address, and a clock of its own. */
export class Machine {
  readonly world: World;
  readonly network: Network;
  /** Also its node ID, which changes when the host rejoins. */
  name: string;
  readonly address: string;
  readonly role: 'manager' | 'worker';
  readonly clusterId: string;
  readonly disk: Disk;
  readonly processes = new Set<SimProcess>();
  /** What accepts the connections to each Unix socket that serves HTTP. */
  readonly sockets = new Map<string, (connection: Duplex) => void>();
  readonly memory = { totalBytes: 4 * 2 ** 30, usedBytes: 0 };
  /** How far the machine's idea of the date is off. */
  clockOffsetMs = 0;
  /** How fast its uptime advances. Set it before the first lease, because a change makes the uptime jump. */
  clockRate = 1;
  isOn = true;
  /** What happens when a process dies in the middle of its work: it alone, or the whole machine. */
  #fallsWhole = false;

  constructor(network: Network, { name, address, role, clusterId }: MachineOptions) {
    this.world = network.world;
    this.network = network;
    this.name = name;
    this.address = address;
    this.role = role;
    this.clusterId = clusterId;
    this.disk = new Disk(this.world);
    network.machines.push(this);
  }

  get uptimeMs(): number {
    return this.world.nowMs * this.clockRate;
  }

  start(name: string): SimProcess {
    if (!this.isOn) throw new Error(`${this.name} is powered off`);
    const process = new SimProcess(this, name);
    this.processes.add(process);
    process.onEnd.add(() => this.processes.delete(process));
    return process;
  }

  /** `kill -9`: what it wrote is in the kernel's hands. */
  kill(): void {
    for (const process of this.processes) process.end();
  }

  /** What was not synced is lost, or half of it, or none. */
  powerOff(): void {
    this.isOn = false;
    this.kill();
    this.disk.losePower();
  }

  powerOn(): void {
    this.isOn = true;
  }

  /** Dies `effects` effects from now, between two of them. */
  fallAfter(effects: number, whole: boolean): void {
    this.#fallsWhole = whole;
    for (const process of this.processes) process.dieAfter(effects);
  }

  fall(): void {
    this.world.tell(this.name, this.#fallsWhole ? 'loses power mid-operation' : 'is killed mid-operation');
    this.world.tally.add('crashes between two effects');
    if (this.#fallsWhole) this.powerOff();
    else this.kill();
  }
}

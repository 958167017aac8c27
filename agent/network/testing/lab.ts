import { createSocket, type Socket as DatagramSocket } from 'node:dgram';
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { Socket, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { decode, encode } from 'dns-packet';
import type { Flow } from '../../../proto/model/health/telemetry.ts';
import {
  Netlink,
  addAddress,
  changeLink,
  createLink,
  createNamespace,
  createPipe,
  deleteNamespace,
  getLink,
  inNamespace,
  mainTable,
  openSocket,
  parseLink,
  replaceRoute,
  spawnProcess,
  streamOf,
} from '../../host/index.ts';
import type { Child } from '../../host/index.ts';
import type { TestIngress } from '../../ingress/testing/lab-ingress.ts';
import type { HostNetwork } from '../index.ts';
import type { NetworkModel } from '../model.ts';

/**
 * Hosts for tests, each a network namespace with the real agent code in a process of its own. Every host is in a subnet of its own behind
 * one router, so that tunnels must cross it. Needs root.
 */

type Methods =
  | 'setUp'
  | 'tearDown'
  | 'connect'
  | 'disconnect'
  | 'limitBandwidth'
  | 'serve'
  | 'createNetwork'
  | 'removeNetwork'
  | 'listNetworks'
  | 'joinCluster'
  | 'applyNodes'
  | 'applyNetwork'
  | 'applyPublished'
  | 'observe'
  | 'pathHealth'
  | 'takeDenials'
  | 'publicKey'
  | 'destroy'
  | 'saveNetwork'
  | 'saveState'
  | 'setNodes'
  | 'setPublished'
  | 'warnings'
  | 'hideKind'
  | 'setIngress'
  | 'stall'
  | 'refuseAborts'
  | 'collectFlows';

/** The model's methods change the desired state, and wait for no reconciler. */
type Calls = HostNetwork &
  Omit<NetworkModel, keyof HostNetwork> & {
    warnings(): string[];
    hideKind(kind: string): void;
    stall(durationMs: number): void;
    setIngress(setup: TestIngress | null): void;
    refuseAborts(): void;
    collectFlows(): Flow[];
  };

export interface TestHost {
  readonly number: number;
  /** Its address in the underlay. */
  readonly address: string;
  /** Path of its network namespace. */
  readonly namespace: string;
  call<M extends Methods>(method: M, ...args: Parameters<Calls[M]>): Promise<Awaited<ReturnType<Calls[M]>>>;
  /** Ends the agent at once, as a crash would. */
  kill(): Promise<void>;
  /** Restarts the agent on its existing state. */
  start(): Promise<void>;
}

/** Unique on this machine, from the random part of a host's directory and its number. */
export const wireguardDeviceOf = (directory: string): string => `ts-${directory.replace('/host', '').slice(-7)}`;

export class TestLab {
  readonly directory = mkdtempSync(join(tmpdir(), 'ts-network-'));
  readonly hosts: TestHost[] = [];
  readonly #namespaces: string[] = [];
  readonly #servers: (Server | DatagramSocket)[] = [];
  readonly #connections = new Set<Socket>();

  /** Makes `count` hosts with running agents, and a router between them; number 9 is a client without an agent. */
  async start(count: number): Promise<void> {
    const router = this.namespace('router');
    inNamespace(router, () => {
      writeFileSync('/proc/sys/net/ipv4/ip_forward', '1');
      writeFileSync('/proc/sys/net/ipv6/conf/all/forwarding', '1');
    });
    for (let number = 1; number <= count; number++) {
      const host = new HostProcess(number, await this.#attach(router, number), join(this.directory, `host${number}`));
      await host.start();
      this.hosts.push(host);
    }
    await this.#attach(router, 9);
  }

  get router(): string {
    return join(this.directory, 'router');
  }

  get client(): string {
    return join(this.directory, 'net9');
  }

  namespace(name: string): string {
    const path = join(this.directory, name);
    createNamespace(path);
    this.#namespaces.push(path);
    return path;
  }

  async #attach(router: string, number: number): Promise<string> {
    const path = this.namespace(`net${number}`);
    const descriptor = openSync(path, 'r');
    using inRouter = Netlink.open(router);
    using inHost = Netlink.open(path);
    const peer = { name: 'eth0', namespace: descriptor } as const;
    await inRouter.applyAll([createLink({ name: `h${number}`, kind: { kind: 'veth', peer }, up: true })]);
    closeSync(descriptor);
    const [port, device, loopback] = [
      parseLink(await inRouter.ask(getLink(`h${number}`))),
      parseLink(await inHost.ask(getLink('eth0'))),
      parseLink(await inHost.ask(getLink('lo'))),
    ];
    const subnets = [`10.77.${number}.`, `fd77:${number}::`];
    const everywhere = ['0.0.0.0/0', '::/0'];
    const lengths = [24, 64];
    await inRouter.applyAll(
      subnets.map((net, at) => addAddress({ index: port.index, address: `${net}1/${lengths[at]}` })),
    );
    await inHost.applyAll([
      changeLink(loopback.index, { up: true }),
      changeLink(device.index, { up: true }),
      ...subnets.map((net, at) => addAddress({ index: device.index, address: `${net}2/${lengths[at]}` })),
      ...subnets.map((net, at) =>
        replaceRoute({ destination: everywhere[at] ?? '', gateway: `${net}1`, index: device.index, table: mainTable }),
      ),
    ]);
    return path;
  }

  /** Answers each connection on a port of a namespace, in both families, with a name and the client's address. */
  async serve(namespace: string, port: number, name: string, addresses = ['0.0.0.0', '::']): Promise<void> {
    for (const address of addresses) {
      const { descriptor } = openSocket({ namespace, protocol: 'tcp', address, port });
      const server = createServer((socket) => {
        this.#connections.add(socket);
        socket.on('error', () => socket.destroy()).on('close', () => this.#connections.delete(socket));
        socket.end(`${name} ${socket.remoteAddress}`);
      });
      this.#servers.push(server);
      await new Promise<void>((resolve) => server.listen({ fd: descriptor }, resolve));
    }
  }

  /** A socket for datagrams in a namespace; without a port it gets a free one. */
  async datagrams(namespace: string, port = 0, address = '0.0.0.0'): Promise<DatagramSocket> {
    const { descriptor } = openSocket({ namespace, protocol: 'udp', address, port });
    const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4').on('error', () => undefined);
    this.#servers.push(socket);
    await new Promise<void>((resolve) => socket.bind({ fd: descriptor }, resolve));
    return socket;
  }

  async stop(): Promise<void> {
    for (const server of this.#servers) server.close();
    // A connection whose peer was removed with its container never closes, and would keep this process alive.
    for (const socket of this.#connections) socket.destroy();
    for (const host of this.hosts) await host.call('destroy').catch(() => undefined);
    for (const host of this.hosts) await host.kill();
    for (const path of this.#namespaces) deleteNamespace(path);
    rmSync(this.directory, { recursive: true });
  }
}

interface Waiting {
  readonly resolve: (value: never) => void;
  readonly reject: (error: Error) => void;
}

class HostProcess implements TestHost {
  readonly number: number;
  readonly address: string;
  readonly namespace: string;
  readonly #directory: string;
  readonly #waiting = new Map<number, Waiting>();
  #child: Child | undefined;
  #input: Socket | undefined;
  #nextId = 1;

  constructor(number: number, namespace: string, directory: string) {
    this.number = number;
    this.address = `10.77.${number}.2`;
    this.namespace = namespace;
    this.#directory = directory;
  }

  async start(): Promise<void> {
    const [input, output] = [createPipe(), createPipe()];
    const script = process.env['TALLSHIP_TEST_NETWORK_HOST'] ?? join(import.meta.dirname, 'host-process.ts');
    this.#child = spawnProcess(process.execPath, [script, this.#directory], {
      networkNamespace: this.namespace,
      descriptors: { 0: input.read, 1: output.write, 2: 2 },
    });
    closeSync(input.read);
    closeSync(output.write);
    this.#input = streamOf(input.write, 'write');
    this.#input.on('error', () => undefined);
    const ready = new Promise<never>((resolve, reject) => this.#waiting.set(0, { resolve, reject }));
    createInterface({ input: streamOf(output.read, 'read') }).on('line', (line) => this.#onLine(line));
    void this.#child.exited.then(() => {
      this.#child = undefined;
      for (const { reject } of this.#waiting.values()) reject(new Error(`the agent of host ${this.number} has exited`));
      this.#waiting.clear();
    });
    await ready;
  }

  call<M extends Methods>(method: M, ...args: Parameters<Calls[M]>): Promise<Awaited<ReturnType<Calls[M]>>> {
    const id = this.#nextId++;
    if (this.#child === undefined) return Promise.reject(new Error(`the agent of host ${this.number} is not running`));
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#input?.write(`${JSON.stringify({ id, call: method, args })}\n`);
    });
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    process.kill(child.pid, 'SIGKILL');
    await child.exited;
    this.#input?.destroy();
  }

  #onLine(line: string): void {
    const { id, result, error }: { id: number; result: never; error?: string } = JSON.parse(line);
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    if (error === undefined) waiting?.resolve(result);
    else waiting?.reject(new Error(error));
  }
}

/** Connects from a namespace and returns what the other side said; rejects with the kernel's error code. */
export function ask(namespace: string, address: string, port: number, timeoutMs = 3000): Promise<string> {
  const any = address.includes(':') ? '::' : '0.0.0.0';
  const { descriptor } = openSocket({ namespace, protocol: 'tcp', address: any, port: 0 });
  const socket = new Socket({ fd: descriptor, readable: true, writable: true });
  return new Promise((resolve, reject) => {
    let text = '';
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error('ETIMEDOUT')));
    socket.on('data', (chunk) => (text += String(chunk)));
    socket.on('error', (error) => reject(new Error('code' in error ? String(error.code) : error.message)));
    socket.on('end', () => resolve(text));
    socket.connect({ host: address, port });
  });
}

/** Asks the container's name server as a program in it would, and returns the addresses in its answer. */
export function resolve(namespace: string, name: string, type: 'A' | 'AAAA' = 'A'): Promise<string[]> {
  const { descriptor } = openSocket({ namespace, protocol: 'udp', address: '0.0.0.0', port: 0 });
  const socket = createSocket('udp4');
  const answered = new Promise<string[]>((done) => {
    socket.on('message', (packet) => {
      socket.close();
      done((decode(packet).answers ?? []).flatMap((answer) => (answer.type === type ? [answer.data] : [])));
    });
  });
  const query = encode({ type: 'query', id: 1, flags: 0x100, questions: [{ type, name }] });
  socket.bind({ fd: descriptor }, () => socket.send(query, 53, '127.0.0.11'));
  return answered;
}

/** Retries until it succeeds, or throws the last error after `limitMs`. */
export async function eventually<T>(attempt: () => Promise<T>, limitMs = 30_000): Promise<T> {
  const end = performance.now() + limitMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > end) throw error;
      await sleep(50);
    }
  }
}

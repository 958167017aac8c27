import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Registry } from 'prom-client';
import { createLog } from '../../../proto/base/index.ts';
import {
  createRoot,
  createSigningRequest,
  issueCertificate,
  type KeyAndCertificate,
} from '../../../proto/rpc/tls/certificates.ts';
import {
  AppError,
  serve,
  TlsListener,
  type CallContext,
  type Credentials,
  type Implementation,
  type RpcServer,
} from '../../../proto/rpc/index.ts';
import { openRaft, type RaftNode, type RaftOptions, type RaftStart, type RaftTuning } from '../index.ts';
import { freeAddress } from './address.ts';
import { Journal } from './journal.ts';

export const clusterId = 'test';

/** Short enough for tests, long enough for a machine that is busy with others. */
const tuning: RaftTuning = { tickMs: 50, segmentBytes: 256 * 1024 };

export async function issueCredentials(
  root: KeyAndCertificate,
  nodeId: string,
  role: 'manager' | 'worker' = 'manager',
): Promise<Credentials> {
  const { key, signingRequest } = await createSigningRequest();
  const nowMs = Date.now();
  const certificate = await issueCertificate({
    root,
    signingRequest,
    nodeId,
    role,
    clusterId,
    nowMs,
    lifetimeMs: 24 * 3600_000,
  });
  return { key, certificate, root: root.certificate };
}

/** One manager of a test: its disk outlives its runs. */
export class Host {
  readonly nodeId: string;
  directory: string;
  readonly credentials: Credentials;
  /** Where it listens from its next start on. */
  address: string;
  journal = new Journal();
  readonly failures: Error[] = [];
  /** Looks at what others send before the member gets it. */
  readonly filter: Filter;
  readonly metrics = new Registry();
  /** Applies from its next start on. */
  isDiskOutdated: RaftOptions['isDiskOutdated'];
  /** The managers that `onLogLost` has named. */
  rejoinsThrough: readonly string[] | undefined;
  /** Answers as a release without `GetHistory` does. */
  isOld = false;
  #raft: RaftNode | undefined;
  #server: RpcServer | undefined;

  constructor(options: {
    nodeId: string;
    directory: string;
    credentials: Credentials;
    address: string;
    filter: Filter;
  }) {
    this.filter = options.filter;
    this.nodeId = options.nodeId;
    this.directory = options.directory;
    this.credentials = options.credentials;
    this.address = options.address;
  }

  get raft(): RaftNode {
    if (this.#raft === undefined) throw new Error(`${this.nodeId} is not running`);
    return this.#raft;
  }

  get isRunning(): boolean {
    return this.#raft !== undefined;
  }

  async start(start: RaftStart, more: RaftTuning = {}): Promise<void> {
    this.journal = new Journal();
    const raft = await openRaft({
      directory: this.directory,
      clusterId,
      nodeId: this.nodeId,
      address: this.address,
      start,
      stateMachine: this.journal,
      credentials: () => this.credentials,
      log: createLog({ component: this.nodeId, level: process.env['RAFT_LOG'] ?? 'silent' }),
      onFailure: (error) => this.failures.push(error),
      isDiskOutdated: this.isDiskOutdated,
      onLogLost: (managers) => (this.rejoinsThrough = managers),
      metrics: this.#newMetrics(),
      tuning: { ...tuning, ...more },
    });
    this.#raft = raft;
    await this.#serve(raft.service);
  }

  #newMetrics(): Registry {
    this.metrics.clear();
    return this.metrics;
  }

  async #serve(real: Implementation<'RaftTransport'>): Promise<void> {
    const service = filtered(real, this);
    const listener = new TlsListener(this.credentials);
    const onError = (_method: string, error: unknown): unknown =>
      this.failures.push(error instanceof Error ? error : new Error(String(error)));
    this.#server = await serve({ address: this.address, listener, services: { RaftTransport: service }, onError });
  }

  /** Without `handOver` it is gone as after a crash, as far as others can see. */
  async stop(options: { handOver?: boolean } = {}): Promise<void> {
    const raft = this.#raft;
    this.#raft = undefined;
    await raft?.stop(options);
    await this.#server?.stop(0);
    this.#server = undefined;
  }
}

/** What happens to a message on its way: `false` loses it without a word, a throw breaks the stream. */
export type Filter = (way: { from: string; to: string; snapshotOffset?: number }) => boolean;

/** A member's service behind a bad network. */
function filtered(real: Implementation<'RaftTransport'>, host: Host): Implementation<'RaftTransport'> {
  const { nodeId, filter } = host;
  async function* pass<T extends object>(messages: AsyncIterable<T>, { peer }: CallContext): AsyncGenerator<T> {
    const from = typeof peer === 'object' ? peer.nodeId : '';
    for await (const message of messages) {
      const offset = 'offset' in message ? Number(message.offset) : undefined;
      if (filter({ from, to: nodeId, ...(offset !== undefined && { snapshotOffset: offset }) })) yield message;
    }
  }
  return {
    Stream: (batches, context) => real.Stream(pass(batches, context), context),
    SendSnapshot: (chunks, context) => real.SendSnapshot(pass(chunks, context), context),
    Join: (request, context) => real.Join(request, context),
    async GetHistory(request, context) {
      if (host.isOld) throw new AppError('unsupported', 'unknown method');
      const from = typeof context.peer === 'object' ? context.peer.nodeId : '';
      if (!filter({ from, to: nodeId })) throw new AppError('unavailable', 'cut off');
      return real.GetHistory(request, context);
    },
  };
}

export class TestCluster {
  readonly root: KeyAndCertificate;
  readonly folder: string;
  readonly hosts: Host[] = [];
  /** Nodes that hear nobody and are heard by nobody. */
  readonly cut = new Set<string>();
  filter: Filter = () => true;

  constructor(root: KeyAndCertificate, folder: string) {
    this.root = root;
    this.folder = folder;
  }

  static async create(): Promise<TestCluster> {
    return new TestCluster(await createRoot(clusterId, Date.now()), await mkdtemp(join(tmpdir(), 'ts-raft-')));
  }

  async addHost(): Promise<Host> {
    const nodeId = `n${this.hosts.length + 1}`;
    const host = new Host({
      nodeId,
      directory: join(this.folder, nodeId),
      credentials: await issueCredentials(this.root, nodeId),
      address: await freeAddress(),
      filter: (way) => !this.cut.has(way.from) && !this.cut.has(way.to) && this.filter(way),
    });
    this.hosts.push(host);
    return host;
  }

  /** Starts a first member and lets the others join one by one. */
  async start(count: number, more: RaftTuning = {}): Promise<void> {
    const first = await this.addHost();
    await first.start({ mode: 'bootstrap' }, more);
    for (let number = 2; number <= count; number += 1) {
      const host = await this.addHost();
      await host.start({ mode: 'join', peers: [first.address] }, more);
    }
    await until(() =>
      this.hosts.every(({ raft }) => raft.status().members.filter(({ voter }) => voter).length === count),
    );
  }

  async leader(): Promise<Host> {
    let found: Host | undefined;
    await until(() => {
      found = this.hosts.find((host) => host.isRunning && !this.cut.has(host.nodeId) && host.raft.status().leading);
      return found !== undefined;
    });
    if (found === undefined) throw new Error('no leader');
    return found;
  }

  /** All that run hold the same, and `text` is the last of it. */
  async settle(text: string): Promise<void> {
    await until(() => this.hosts.every((host) => !host.isRunning || host.journal.texts.at(-1) === text));
  }

  async stop(): Promise<void> {
    for (const host of this.hosts) await host.stop({ handOver: false });
    await rm(this.folder, { recursive: true, force: true });
  }
}

const hangMs = 60_000;

/** Waits for a condition. The time limit only catches hangs. */
export async function until(condition: () => boolean): Promise<void> {
  const start = performance.now();
  while (!condition()) {
    if (performance.now() - start > hangMs) throw new Error(`timed out waiting for ${condition.toString()}`);
    await new Promise((resolve) => {
      setTimeout(resolve, 10);
    });
  }
}

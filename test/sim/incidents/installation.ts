/**
 * A simulated cluster that a test knows only from outside: through `tsctl`, its hosts, its programs and the servers around it. No test can
 * write to the store or reach the health checks, so a fault is listed only if the product finds it.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { TestContext } from 'node:test';
import { serveTunnel } from '../../../cli/testing/serve-tunnel.ts';
import { certificateLifetimeMs } from '../../../manager/ca/authority.ts';
import type { View } from '../../../manager/store/index.ts';
import { sleep } from '../../../proto/base/index.ts';
import { resendSubject } from '../../../proto/model/health/telemetry.ts';
import { decode, type Implementation, type Implementations } from '../../../proto/rpc/index.ts';
import { createRoot, createSigningRequest, issueCertificate } from '../../../proto/rpc/tls/certificates.ts';
import type { OnCall, Typed } from '../../remedies/follow-remedy.ts';
import type { Fault } from '../../truth/plan.ts';
import { SimulatedHost } from '../agent/host.ts';
import { Terminal } from '../control-plane/terminal.ts';
import { Bucket } from '../machine/bucket.ts';
import { clockOf, type SimClock } from '../machine/clock.ts';
import { Machine } from '../machine/machine.ts';
import { Network, type Site } from '../machine/network.ts';
import type { SimProcess } from '../machine/process.ts';
import { World } from '../machine/world.ts';
import type { ApplicationHosts } from '../truth/applications.ts';
import type { Violation } from '../violation.ts';
import { managerAddress, managerSocket, startManager, type ManagerOptions, type SimulatedManager } from './manager.ts';
import { Programs } from './programs.ts';
import { Server } from './server.ts';

/** How long the person on call waits for an entry or for its end, and for a command. */
const waitMsMax = 8 * 60_000;
const visitsPerSecond = 3;

export class Installation implements OnCall {
  readonly clock: SimClock;
  /** What the containers of each image do. */
  readonly programs: Programs['byImage'];
  /** The web servers outside the cluster, by host name. */
  readonly sites = new Map<string, Site>();
  /** The bucket that `backup configure` reaches under any name. */
  readonly bucket: Bucket;
  /** The domains that have visitors. */
  readonly visited = new Set<string>();
  /** Whether the request that a program is answering is a visitor's, and not a probe. */
  isVisiting = false;
  /** The variables of the terminal. */
  readonly env: Record<string, string> = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
  /** What is typed at the next prompts. Any later one is confirmed. */
  readonly answers: string[] = [];
  /** The nodes whose reports get lost on the way to the event bus. */
  readonly offBus = new Set<string>();
  readonly #world: World;
  readonly #network: Network;
  readonly #machine: Machine;
  readonly #hosts: SimulatedHost[] = [];
  readonly #servers: Server[] = [];
  readonly #programs: Programs;
  readonly #terminal: Terminal;
  readonly #violations: Violation[] = [];
  #manager: (SimulatedManager & { readonly process: SimProcess }) | undefined;

  private constructor(hostCount: number, world: World) {
    this.#world = world;
    this.#network = new Network(world);
    this.#machine = new Machine(this.#network, { name: 'node1', address: '10.0.0.1', role: 'manager', clusterId: 'c' });
    const outside = this.#machine.start('outside');
    this.clock = clockOf(outside);
    this.bucket = Bucket.of(this.#world);
    this.#network.sites = this.sites;
    const hosts: ApplicationHosts = {
      world: this.#world,
      clock: this.clock,
      agents: this.#hosts,
      fate: () => 'RUNNING',
    };
    this.#programs = new Programs(hosts);
    this.programs = this.#programs.byImage;
    for (let number = 1; number <= hostCount; number += 1) {
      const identity = { name: `node${number}`, address: `10.0.1.${number}`, role: 'worker', clusterId: 'c' } as const;
      const host = new SimulatedHost({
        machine: new Machine(this.#network, identity),
        managers: [managerAddress],
        hasPool: true,
        probePeriodMs: 1000,
        fate: (task) => hosts.fate(task),
        onBoot: (agent) => this.server(number).boot(agent),
        report: (violation) => this.#violations.push(violation),
      });
      this.#hosts.push(host);
    }
    this.#terminal = new Terminal(outside, {});
    this.#terminal.serveEngine({ connect: (socket) => this.server(1).connect(socket) });
    const { listener } = world;
    world.listener = ({ atMs, who, text }) => {
      listener({ atMs, who, text });
      if (process.env['SIM_LOG'] !== undefined) console.log((atMs / 1000).toFixed(3), who, text);
      if (/^\S+ (info|warn|error): /.test(text))
        this.#servers.find(({ host }) => host.nodeId === who)?.journal.push(text);
    };
  }

  /** Starts `node1`, which has the manager, and further hosts. The manager does not share its host's faults. */
  static async start(t: TestContext, hostCount = 2): Promise<Installation> {
    const cluster = new Installation(hostCount, new World(1));
    t.after(async () => assert.deepEqual(await cluster.close(), []));
    await cluster.#found();
    return cluster;
  }

  /** Starts a cluster that the caller closes. `equip` is called for each host before its first boot. */
  static async open(
    world: World,
    hostCount: number,
    equip: (server: Server) => void,
    formatVersion?: number,
  ): Promise<Installation> {
    const cluster = new Installation(hostCount, world);
    await cluster.#found(equip, formatVersion);
    return cluster;
  }

  /** Interrupts the commands that still run, and returns the rules that the agents have broken. */
  async close(): Promise<readonly Violation[]> {
    await this.#terminal.close();
    return this.#violations;
  }

  view(): View {
    return (this.#manager ?? assert.fail()).view();
  }

  /** The machine of the manager and the terminal. */
  get managerMachine(): Machine {
    return this.#machine;
  }

  /** The terminal's home and working directory. */
  get directory(): string {
    return this.#terminal.directory;
  }

  /** The hosts that lose packets. Their probes show that, and a program says what it means for its requests. */
  get lossyHosts(): Set<SimulatedHost> {
    return this.#programs.lossyHosts;
  }

  /** Drops the packets between two hosts, which both still reach the manager. Returns the repair. */
  breakLink(host: number, peer: number): () => void {
    const { faults } = this.#programs;
    faults.set('link-broken', { kind: 'link-broken', host: `h${host}`, peer: `h${peer}` } as Fault);
    return () => void faults.delete('link-broken');
  }

  server(number: number): Server {
    return this.#servers[number - 1] ?? assert.fail(`no node${number}`);
  }

  host(number: number): SimulatedHost {
    return this.server(number).host;
  }

  async type(command: string, stdin?: string): Promise<Typed> {
    const [, hostname, remote = ''] = /^tsctl machine ssh (\S+) (.*)/.exec(command) ?? [];
    const server = this.#servers.find(({ host }) => host.nodeId === hostname);
    if (server !== undefined) return server.ssh(remote);
    const { answers } = this;
    const interrupt = new AbortController();
    const cancel = this.clock.after(waitMsMax, () => interrupt.abort());
    const keyboard = new PassThrough();
    const options = {
      env: this.env,
      stdin: stdin ?? keyboard,
      onOutput(text: string): void {
        if (/[:\]] $/.test(text)) keyboard.write(`${answers.shift() ?? 'y'}\n`);
      },
      interactive: stdin === undefined,
      signal: interrupt.signal,
    };
    const { code, out, err } = await this.#terminal.run(command.replace(/^tsctl /, ''), options).finally(cancel);
    return { code, stdout: out, stderr: err };
  }

  /** Runs a command that must end with `code`, and returns its standard output. */
  async tsctl(line: string, { stdin, code = 0 }: { stdin?: string; code?: number } = {}): Promise<string> {
    const typed = await this.type(`tsctl ${line}`, stdin);
    assert.equal(typed.code, code, `${line}\n${typed.stdout}${typed.stderr}`);
    return typed.stdout;
  }

  /** Deploys the stack `shop` from a Compose file. */
  async deploy(file: object, { flags = '', code = 0 } = {}): Promise<void> {
    await this.tsctl(`stack deploy --no-resolve-image ${flags} -c - shop`, { stdin: JSON.stringify(file), code });
  }

  /** Changes the cluster's settings. */
  async configure(settings: Parameters<SimulatedManager['configure']>[0]): Promise<void> {
    const { process, configure } = this.#manager ?? assert.fail();
    await this.#world.runUntil(process.run(() => configure(settings)));
  }

  /** Time stands still while real work, such as the signing of a certificate, is under way. */
  wait(durationMs: number): Promise<void> {
    return this.#world.runUntil(sleep(this.clock, durationMs));
  }

  async eventually(check: () => Promise<void>): Promise<void> {
    for (let waitedMs = 0; ;) {
      try {
        return await check();
      } catch (error) {
        if (waitedMs > waitMsMax) throw error;
      }
      const pauseMs = 2000 + waitedMs / 5;
      await this.wait(pauseMs);
      waitedMs += pauseMs;
    }
  }

  /** Lets days pass, in which the manager and the agents are stopped. */
  async skipDays(days: number): Promise<void> {
    this.#manager?.process.end();
    for (const host of this.#hosts) host.restart(1000);
    for (const machine of this.#network.machines) machine.clockOffsetMs += days * 24 * 3_600_000;
    await this.#startManager(undefined);
    await this.wait(10_000);
  }

  async #found(equip?: (server: Server) => void, formatVersion?: number): Promise<void> {
    const nowMs = this.clock.now();
    const root = await createRoot('c', nowMs);
    for (const host of this.#hosts) {
      const { key, signingRequest } = await createSigningRequest();
      const { nodeId } = host;
      const role = nodeId === 'node1' ? 'manager' : 'worker';
      const certificate = await issueCertificate({
        root,
        signingRequest,
        nodeId,
        role,
        clusterId: 'c',
        nowMs,
        lifetimeMs: certificateLifetimeMs,
      });
      const server = new Server(host, {
        programs: this.#programs,
        credentials: { key, certificate, root: root.certificate },
        peers: this.#hosts,
        publish: (kind, data) => {
          if (this.offBus.has(nodeId)) return;
          this.#manager?.process.after(1, () => void this.#manager?.reports[kind].receive(nodeId, data));
        },
        trueOffsetMs: () => this.#machine.clockOffsetMs,
      });
      this.#servers.push(server);
      equip?.(server);
    }
    await this.#startManager({ root, formatVersion, workerIds: this.#hosts.slice(1).map(({ nodeId }) => nodeId) });
    for (const host of this.#hosts) host.powerOn();
    this.#step();
    await this.wait(3000);
  }

  async #startManager(init: ManagerOptions['init']): Promise<void> {
    const process = this.#machine.start('manager');
    const publish: ManagerOptions['publish'] = (subject, data) => {
      const server = this.#servers.find(({ host }) => subject === resendSubject(host.nodeId));
      if (server !== undefined && !this.offBus.has(server.host.nodeId) && decode('ResendRequest', data).flush)
        process.after(1, () => server.flush());
    };
    const options = { init, programs: this.#programs, publish };
    const manager = await this.#world.runUntil(process.run(() => startManager(options)));
    const Tunnel: Implementation<'Control'>['Tunnel'] = (stream) => {
      const up = this.#servers.filter(({ host }) => host.hasAgent && host.isReachable);
      return serveTunnel(stream, Object.fromEntries(up.map((server) => [server.host.nodeId, server])));
    };
    const Control = { ...(manager.forUsers.Control ?? assert.fail()), Tunnel };
    const services: Implementations = { ...manager.forUsers, ...manager.forNodes, Control };
    for (const address of [managerAddress, `unix:${managerSocket}`, `unix:${join(this.directory, 'manager.sock')}`])
      this.#network.listen(address, process, services);
    this.#manager = { ...manager, process };
  }

  #step(): void {
    this.clock.after(1000, () => this.#step());
    this.#programs.step();
    const proxies = this.#servers.flatMap(({ host, ingress }) => (host.isOn ? ingress.proxy : []));
    for (const proxy of proxies) proxy.check();
    this.isVisiting = true;
    for (const domain of this.visited)
      for (let count = 0; count < visitsPerSecond; count += 1) this.#world.pick(proxies)?.forward(domain, 'page');
    this.isVisiting = false;
  }
}

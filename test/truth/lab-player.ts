import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { shutdown, shutdownMsMax } from '../data-safety/lab-hosts.ts';
import { eventually, listNodes, listServices, onHost, openOwnCluster, replicasOf } from '../e2e/cluster.ts';
import { tolerateStalls, tryTsctl, tsctl, waitLimitMs, type Cluster } from '../e2e/cluster.ts';
import { setUpLogins, startSshd } from './lab-ssh.ts';
import {
  alertsPort,
  composeFile,
  databaseHost,
  imageOf,
  releases,
  type LabAttempt,
  type Release,
} from './lab-stack.ts';
import { faultKinds, hosts, services, stack, type Fault, type Host, type Subject } from './plan.ts';
import { subjectsOf, type Attempt, type Entry, type Player, type Typed } from './player.ts';

/** How long the visitor is served before the first fault, so that the services have a past to be compared with. */
const pastMs = 30_000;
/** The user interrupts a typed command after this time. */
const typedSecondsMax = 120;
/** A directory that tasks write to. A full disk is a small, full file system on it. */
const fullDirectory = '/var/lib/tallship/projects';

type Undo = () => Promise<unknown>;

/** Plants faults on three lab hosts. The visitor and the writer send real requests from the router, through the hosts' proxies. */
export class LabPlayer implements Player {
  readonly kinds = faultKinds;
  readonly #cluster: Cluster;
  readonly #work: string;
  readonly #control: string;
  readonly #subjects = new Map<string, Subject>();
  readonly #undos = new Map<Fault, Undo>();
  readonly #proxies = new Set<Host>(hosts);
  readonly #acknowledged = new Set<number>();
  /** How many lines of the file `attempts` each observer has returned. */
  readonly #read = { visitor: 0, writer: 0 };
  #visitor: Promise<unknown> | undefined;

  private constructor(cluster: Cluster, work: string) {
    this.#cluster = cluster;
    this.#work = work;
    this.#control = join(work, 'control');
  }

  /** Starts a lab that serves the stack. Without `programs`, the lab runs the sources. */
  static async start(name: string, programs: string | undefined): Promise<LabPlayer> {
    const size = { hostCount: hosts.length, managerCount: 1, ...(programs === undefined ? {} : { programs }) };
    const player = new LabPlayer(await openOwnCluster(name, size), await mkdtemp(join(tmpdir(), 'tallship-truth-')));
    try {
      await player.#setUp();
    } catch (error) {
      await player.stop();
      throw error;
    }
    return player;
  }

  async stop(): Promise<void> {
    await rm(join(this.#control, 'proxies'), { force: true });
    await lab.down(this.#cluster.lab);
    await this.#visitor;
    await rm(this.#work, { recursive: true });
  }

  saveLogs(directory: string): Promise<void> {
    return lab.saveLogs(this.#cluster.lab, directory);
  }

  now(): number {
    return performance.now();
  }

  wait(durationMs: number): Promise<void> {
    return sleep(durationMs);
  }

  async plant(fault: Fault): Promise<void> {
    this.#undos.set(fault, await this.#plant(fault));
  }

  async heal(fault: Fault): Promise<void> {
    await (this.#undos.get(fault) ?? assert.fail(`${fault.kind} was not planted`))();
    this.#undos.delete(fault);
  }

  visit(): Promise<readonly Attempt[]> {
    return this.#newAttempts('visitor');
  }

  write(): Promise<readonly Attempt[]> {
    return this.#newAttempts('writer');
  }

  async lostRows(): Promise<number> {
    const acknowledged = new Set(this.#acknowledged);
    assert.ok(acknowledged.size > 0, 'the writer has stored no row');
    const rows = await this.#tsctl('task', 'exec', `${stack}_db`, 'cat', '/data/rows');
    return acknowledged.difference(new Set(rows.split('\n').map(Number))).size;
  }

  async status(): Promise<readonly Entry[]> {
    const { code, stdout, stderr } = await tryTsctl(this.#cluster, ['status', '-o', 'json']);
    assert.ok(stdout !== '', `tsctl status exited with ${code}: ${stderr}`);
    const problems = JSON.parse(stdout) as OpenProblem[];
    assert.equal(code, problems.length === 0 ? 0 : 1, stderr);
    return problems.map((problem) => ({ ...problem, subjects: subjectsOf(problem, (id) => this.#subjects.get(id)) }));
  }

  async type(command: string): Promise<Typed> {
    const script = `timeout ${typedSecondsMax} ${command} </dev/null 2>&1`;
    const { code, stdout } = await lab.execResult(this.#cluster.lab, 'h1', ['sh', '-c', script]);
    return { code, output: stdout };
  }

  async #setUp(): Promise<void> {
    const cluster = this.#cluster;
    await mkdir(this.#control);
    await Promise.all([tolerateStalls(cluster), setUpLogins(cluster, join(this.#work, 'ssh'))]);
    // The releases share a layer, and the registry can refuse a manifest while another push stores that layer.
    for (const release of releases) await pushImage(cluster.lab, imageOf(release));
    await this.#deploy('good', { isFirst: true });
    await this.#deploy('good');
    for (const { id, description } of await listNodes(cluster))
      this.#subjects.set(id, hosts.find((host) => host === description.hostname) ?? assert.fail());
    for (const { id, spec } of await listServices(cluster))
      this.#subjects.set(id, services.find((name) => spec.name === `${stack}_${name}`) ?? assert.fail());
    // On a busy machine, the visitor would otherwise get slow responses that no fault explains.
    await lab.prioritize(cluster.lab);
    await this.#useProxy('h1', true);
    await this.#put('attempts', '');
    const visitor = [process.execPath, join(import.meta.dirname, 'lab-visitor.ts'), this.#control];
    this.#visitor = lab.execResult(cluster.lab, lab.routerName, visitor, { timeoutMs: 7 * 86_400_000 });
    const target = `http://${lab.mainAddress(lab.routerName)}:${alertsPort}/`;
    await sleep(pastMs);
    await this.#tsctl('cluster', 'notify', 'set', '--type', 'heartbeat', '--interval', '30s', 'alerts', target);
    await eventually('the stack serves without a problem', async () => {
      const observed = await Promise.all([this.visit(), this.write()]);
      assert.deepEqual(await this.status(), []);
      assert.deepEqual(
        observed.flat().filter(({ result }) => result !== 'ok'),
        [],
      );
      return observed.every(({ length }) => length > 0);
    });
  }

  async #plant({ kind, host, peer, share }: Fault): Promise<Undo> {
    const cluster = this.#cluster;
    const percent = Math.round(100 * share);
    const spare = host === databaseHost ? peer : host;
    switch (kind) {
      case 'host-dead':
        await this.#useProxy(host, false);
        await lab.powerOff(cluster.lab, host);
        return () => this.#powerOn(host);
      case 'host-cut-off':
        await this.#useProxy(host, false);
        await lab.cut(cluster.lab, host);
        return () => lab.heal(cluster.lab, host).then(() => this.#welcome(host));
      case 'agent-dead':
        await this.#useProxy(host, false);
        await this.#shell(host, 'touch /run/lab/agent.off; kill -9 $(cat /run/lab/agent.pid)');
        return () => this.#shell(host, 'rm -f /run/lab/agent.off').then(() => this.#welcome(host));
      case 'disk-full':
        await this.#shell(host, `mkdir -p ${fullDirectory}; mount -t tmpfs -o size=1m small ${fullDirectory}`);
        await this.#shell(host, `head -c 1000000 /dev/zero >${fullDirectory}/fill`);
        return () => this.#shell(host, `umount ${fullDirectory}`);
      case 'link-broken':
        await lab.cut(cluster.lab, host, peer);
        return () => lab.heal(cluster.lab, host, peer);
      case 'crash-loop':
        return this.#put('web-crash');
      case 'out-of-memory': {
        const undo = await this.#put('web-memory');
        return () => undo().then(() => this.#deploy('good', { isDetached: true }));
      }
      case 'all-replicas-fail':
        return this.#put('fail');
      case 'two-replicas-fail':
        return this.#putForReplicas('fail', host, 2);
      case 'one-replica-fails':
        return this.#putForReplicas('fail', host, 1);
      case 'some-requests-fail':
        return this.#put('fail', percent);
      case 'slow':
        return this.#put('slow', percent);
      case 'replica-hangs':
        return this.#putForReplicas('hang', host, 1);
      case 'unhealthy':
        return this.#put('unhealthy');
      case 'unpullable-image':
        return this.#release('missing');
      case 'crashing-release':
        return this.#release('crashing');
      case 'failing-release':
        await this.#put('release', percent);
        return this.#release('failing');
      case 'database-down':
        return this.#put('db-crash');
      case 'database-stopped':
        await this.#scale('db', 0);
        return () => this.#scale('db', 1);
      case 'database-read-only':
        return this.#put('read-only');
      case 'job-fails':
        return this.#put('job-fails');
      case 'job-hangs':
        return this.#put('job-hangs', Math.floor(Date.now() / 1000));
      case 'backups-fail':
        return this.#breakBackups();
      case 'alerts-fail':
        return this.#put('alerts-fail');
      case 'good-deploy':
        return this.#release('next');
      case 'scale':
        await this.#scale('web', 5);
        return () => this.#scale('web', 3);
      case 'reboot':
        await this.#useProxy(spare, false);
        await onHost(cluster, spare, ['sh', '-ec', shutdown], { timeoutMs: shutdownMsMax });
        await lab.powerOff(cluster.lab, spare);
        await this.#powerOn(spare);
        return async () => undefined;
      case 'drain':
        await this.#tsctl('node', 'update', '--availability', 'drain', spare);
        return () => this.#tsctl('node', 'update', '--availability', 'active', spare);
      case 'scanner':
        return this.#put('scanner');
    }
  }

  /** Creates a control file in one step, so that no reader sees it empty. */
  async #put(name: string, content: string | number = 100): Promise<Undo> {
    const path = join(this.#control, name);
    await writeFile(`${path}.new`, content === '' ? '' : `${content}\n`);
    await rename(`${path}.new`, path);
    return () => rm(path);
  }

  async #putForReplicas(prefix: string, preferred: Host, count: number): Promise<Undo> {
    const replicas = await replicasOf(this.#cluster, `${stack}_web`);
    replicas.sort((a, b) => Number(b.host === preferred) - Number(a.host === preferred));
    const undos = await Promise.all(replicas.slice(0, count).map(({ task }) => this.#put(`${prefix}-${task.id}`)));
    return () => Promise.all(undos.map((undo) => undo()));
  }

  async #release(release: Release | 'missing'): Promise<Undo> {
    await this.#deploy(release, { isDetached: true });
    return () => this.#deploy('good', { isDetached: true });
  }

  async #deploy(release: Release | 'missing', { isFirst = false, isDetached = false } = {}): Promise<void> {
    const reference = (tag: string): string => `${lab.registryAddress}/test/truth:${tag}`;
    const path = join(this.#work, 'compose.yaml');
    const images = { image: reference('good'), webImage: reference(release) };
    await writeFile(path, composeFile({ ...images, controlDirectory: this.#control, isFirst }));
    const args = ['stack', 'deploy', '-c', path, ...(isDetached ? ['--detach'] : []), stack];
    // A deploy may be refused at once for an image that does not exist.
    await (release === 'missing' ? tryTsctl : tsctl)(this.#cluster, args);
  }

  /** The repository is a directory of the first host, which turns read-only. */
  async #breakBackups(): Promise<Undo> {
    const path = join(this.#work, 'backups');
    if ((await mkdir(path, { recursive: true })) !== undefined) await this.#tsctl('backup', 'configure', path);
    await this.#shell('h1', `mount --bind -o ro ${path} ${path}`);
    await this.#tsctl('backup', 'run', '--detach');
    return async () => {
      await this.#shell('h1', `umount --lazy ${path}`);
      await this.#tsctl('backup', 'run', '--detach');
    };
  }

  async #powerOn(host: Host): Promise<void> {
    await lab.powerOn(this.#cluster.lab, host, 'agent');
    await startSshd(this.#cluster, host, join(this.#work, 'ssh'));
    await this.#welcome(host);
  }

  /** Sends visitors to a host again once its node is ready, as its owner would. */
  async #welcome(host: Host): Promise<void> {
    const isReady = async (): Promise<true | undefined> =>
      (await listNodes(this.#cluster)).some(
        ({ description, status }) => description.hostname === host && status.state === 'READY' && !status.shutdown,
      ) || undefined;
    await lab.until(`${host} is ready`, isReady, { timeoutMs: waitLimitMs, pauseMs: 1000 });
    await this.#useProxy(host, true);
  }

  async #useProxy(host: Host, isUsed: boolean): Promise<void> {
    if (isUsed) this.#proxies.add(host);
    else this.#proxies.delete(host);
    await this.#put('proxies', JSON.stringify([...this.#proxies]));
  }

  async #newAttempts(observer: 'visitor' | 'writer'): Promise<Attempt[]> {
    const lines = (await readFile(join(this.#control, 'attempts'), 'utf8')).split('\n').slice(this.#read[observer], -1);
    this.#read[observer] += lines.length;
    const attempts = lines
      .map((line) => JSON.parse(line) as LabAttempt)
      .filter(({ row }) => (row === undefined) === (observer === 'visitor'));
    for (const { row, result } of attempts) if (row !== undefined && result !== 'failed') this.#acknowledged.add(row);
    return attempts;
  }

  #scale(service: string, replicas: number): Promise<string> {
    return this.#tsctl('service', 'scale', '--detach', `${stack}_${service}=${replicas}`);
  }

  #shell(host: Host, script: string): Promise<string> {
    return onHost(this.#cluster, host, ['sh', '-ec', script]);
  }

  #tsctl(...args: string[]): Promise<string> {
    return tsctl(this.#cluster, args);
  }
}

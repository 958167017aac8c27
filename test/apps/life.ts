/** A month in the life of an application. README.md lists the steps. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { nodeProblem } from '../../cli/machine/health.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { eventually, type Node } from '../e2e/cluster.ts';
import { startRegistry, useRegistry } from '../e2e/reboots/external-services.ts';
import { skipSystemdHosts, SystemdHosts } from '../e2e/systemd-hosts.ts';
import type { Example } from './example.ts';
import { Project } from './project.ts';
import { buildLayers, publish, releaseFile } from './stand-ins.ts';

const waitLimitMs = 300_000;
const writePauseMs = 1000;
const up = 'tsctl compose up -d';

const randomText = (): string => randomBytes(8).toString('hex');
const waitUntil = (what: string, holds: () => Promise<boolean>): Promise<void> => eventually(what, holds, waitLimitMs);
/** Repeats an action until it no longer throws. */
const retry = (what: string, action: () => Promise<unknown>): Promise<void> =>
  waitUntil(what, () => action().then(() => true));

class Life {
  readonly #example: Example;
  readonly #hosts: SystemdHosts;
  readonly #project: Project;
  #requestCount = 0;

  constructor(example: Example, hosts: SystemdHosts) {
    this.#example = example;
    this.#hosts = hosts;
    this.#project = new Project(hosts, example);
  }

  async deploy(): Promise<void> {
    const project = this.#project;
    const [first, ...others] = this.#example.passwords;
    // Hosts that an earlier run has kept may still have the stack.
    await this.#hosts.tryClient(`tsctl stack rm --volumes --force ${this.#example.stack}`);
    project.create();
    project.password = randomText();
    const variables = [`${first}=${project.password}`, ...others.map((name) => `${name}=${randomText()}`)];
    await this.#publish('1');
    await project.shell(`tsctl stack env set ${variables.join(' ')}; ${up}`);
    await this.#example.setUp(project);
  }

  async scale(): Promise<void> {
    const { replicas, scale } = this.#example;
    const [service, count] = scale;
    await this.#whileWriting(async () => {
      await this.#project.shell(`${up} --scale ${service}=${count}`);
      await this.#waitForReplicas({ ...replicas, [service]: count });
      await this.#expectData();
      await this.#project.shell(up);
    });
  }

  async edit(): Promise<void> {
    const { from, to, restarts } = this.#example.edit;
    const file = this.#project.composeFile;
    writeFileSync(file, readFileSync(file, 'utf8').replace(from, to));
    await this.#expectRestarts(restarts, up);
    await retry('the edit has its effect', () => this.#example.expectEdit(this.#project));
  }

  /** Once the server has the new password, the application only works if the deploy delivers it. */
  async changeSecret(): Promise<void> {
    const { passwords, passwordUsers, stack } = this.#example;
    const password = randomText();
    await this.#example.changePassword(this.#project, password);
    this.#project.password = password;
    await this.#expectRestarts(passwordUsers, `tsctl stack env set ${passwords[0]}=${password}; ${up}`);
    const specs = await this.#project.shell(
      `tsctl service inspect ${passwordUsers.map((service) => `${stack}_${service}`).join(' ')} -o json`,
    );
    assert.ok(!specs.includes(password), 'service inspect shows the password');
  }

  /** The second checkout has another path, owner and modification times, and its user does not know the passwords. */
  async deployFromSecondCheckout(): Promise<void> {
    const checkOut = 'clone=$(mktemp -dp ~)/clone; cp -r . $clone; chown -R 1234:1234 $clone; cd $clone';
    await this.#expectRestarts([], `${checkOut}; ${up}; tsctl stack deploy`);
  }

  async upgrade(): Promise<void> {
    const { databaseServer, replicas } = this.#example;
    const releaseOf = (service: string, index = 1): Promise<string> =>
      this.#project.shell(`tsctl compose exec -T --index ${index} ${service} cat ${releaseFile}`);
    await this.#publish('2');
    await this.#whileWriting(async () => {
      if (databaseServer !== undefined) {
        await this.#project.shell(up);
        assert.equal(await releaseOf(databaseServer), '1\n');
      }
      await this.#project.shell(`tsctl compose pull --ignore-buildable; tsctl compose build --pull; ${up}`);
    });
    await this.#waitForReplicas();
    for (const [service, tasks] of await this.#project.tasks())
      if (service in replicas)
        for (const { slot } of tasks) assert.equal(await releaseOf(service, slot), '2\n', service);
  }

  async restart(): Promise<void> {
    await this.#whileWriting(() => this.#project.shell('tsctl compose restart'));
  }

  async downAndUp(): Promise<void> {
    await this.#whileWriting(async () => {
      await this.#project.shell('tsctl compose down');
      assert.deepEqual(await this.#project.tasks(), new Map());
      await this.#project.shell(up);
    });
  }

  async drain(): Promise<void> {
    const host = await this.#example.primaryHost(this.#project);
    await this.#whileWriting(async () => {
      await this.#project.shell(`tsctl node update --availability drain ${host}`);
      await this.#expectFailover(host);
      await this.#project.shell(`tsctl node update --availability active ${host}`);
    });
  }

  /** Every host has a member of an application that replicates itself. Otherwise, only the host with the data is of interest. */
  async reboot(): Promise<void> {
    const example = this.#example;
    const hosts = example.replicatesItself ? this.#hosts.names : [await example.primaryHost(this.#project)];
    const bootIds = (): Promise<string[]> =>
      Promise.all(hosts.map((host) => this.#hosts.on(host, 'cat /proc/sys/kernel/random/boot_id')));
    const earlier = new Set(await bootIds());
    await this.#whileWriting(() => this.#project.shell(`tsctl machine reboot --monitor 2s ${hosts.join(' ')}`));
    assert.ok(earlier.isDisjointFrom(new Set(await bootIds())), 'a host has not rebooted');
  }

  /** The failover of a volume loses the writes since its last copy, so those examples get none until the host is dead. */
  async loseHost(): Promise<void> {
    const { replicatesItself } = this.#example;
    const host = await this.#example.primaryHost(this.#project);
    if (!replicatesItself) {
      await this.#waitForStandbys();
      await this.#hosts.cutPower(host);
    }
    await this.#whileWriting(async () => {
      if (replicatesItself) await this.#isolateAndCut(host);
      await this.#expectFailover(host);
      await this.#hosts.powerOn(host);
      await this.#waitForNodes();
    });
  }

  async backUpAndRestore(): Promise<void> {
    const project = this.#project;
    const { restore, stack } = this.#example;
    await this.#hosts.on('vm1', 'mkdir -p /srv/backups');
    await project.shell('tsctl backup configure --on vm1 /srv/backups; tsctl backup run');
    const late = randomText();
    await this.#example.write(project, late, 'vm1');
    await project.shell(restore ?? `tsctl compose down -v; tsctl backup restore --force --stack ${stack}`);
    await this.#waitForReplicas();
    assert.ok(!(await this.#expectData()).includes(late), 'a record from after the backup is there');
    await this.#expectRestarts([], up);
  }

  /** Ends every step. Returns the number of records that were checked. */
  async expectHealthy(): Promise<number> {
    await this.#waitForReplicas();
    await this.#expectData();
    return this.#project.acknowledged.length;
  }

  /** Expects that the application takes a new record and still has all earlier ones. Returns what it has. */
  async #expectData(): Promise<string[]> {
    let stored: string[] = [];
    await retry('the application takes a write', () => this.#write());
    const acknowledged = this.#project.acknowledged;
    // An application with a queue shows a record only once its worker has processed it.
    await retry('the application has every acknowledged record', async () => {
      stored = await this.#example.read(this.#project, this.#nextHost());
      assert.deepEqual(new Set(acknowledged).difference(new Set(stored)), new Set());
    });
    return stored;
  }

  async #write(): Promise<void> {
    const record = randomText();
    await this.#example.write(this.#project, record, this.#nextHost());
    this.#project.acknowledge(record);
  }

  #nextHost(): string {
    const { names } = this.#hosts;
    return names[(this.#requestCount += 1) % names.length] ?? assert.fail('there are no hosts');
  }

  /** Writes may fail during the action. Those that are acknowledged must last. */
  async #whileWriting(action: () => Promise<unknown>): Promise<void> {
    const done = new AbortController();
    const writing = (async (): Promise<void> => {
      while (!done.signal.aborted) await Promise.allSettled([this.#write(), setTimeout(writePauseMs)]);
    })();
    try {
      await action();
    } finally {
      done.abort();
      await writing;
    }
  }

  /** Expects that the script replaces every task of these services, and no other task. */
  async #expectRestarts(services: readonly string[], script: string): Promise<void> {
    const earlier = await this.#project.tasks();
    await this.#whileWriting(() => this.#project.shell(script));
    await this.#waitForReplicas();
    const later = await this.#project.tasks();
    for (const [service, count] of Object.entries(this.#example.replicas)) {
      const kept = later.get(service)?.filter((task) => earlier.get(service)?.some(({ id }) => id === task.id));
      assert.equal(kept?.length, services.includes(service) ? 0 : count, `tasks of ${service} that kept running`);
    }
  }

  /** The client still reaches the host in its last seconds, but its peers do not. Asynchronous replication would lose those writes. */
  async #isolateAndCut(host: string): Promise<void> {
    const count = this.#project.acknowledged.length;
    await waitUntil('the client is writing', async () => this.#project.acknowledged.length > count);
    const peers = this.#hosts.names.filter((name) => name !== host).join(' ');
    await this.#hosts.on(
      host,
      `getent hosts ${peers} | while read -r address _; do ip route add blackhole $address; done`,
    );
    await setTimeout(4 * writePauseMs);
    await this.#hosts.cutPower(host);
  }

  async #expectFailover(host: string): Promise<void> {
    const example = this.#example;
    await waitUntil(`another host replaces ${host}`, async () => (await example.primaryHost(this.#project)) !== host);
    await this.#expectData();
  }

  async #waitForReplicas(expected = this.#example.replicas): Promise<void> {
    await retry('all tasks serve', async () => {
      const tasks = await this.#project.tasks();
      const counts = Object.keys(expected).map((service) => [service, tasks.get(service)?.length]);
      assert.deepEqual(Object.fromEntries(counts), expected);
    });
  }

  async #waitForNodes(): Promise<void> {
    await waitUntil('all nodes are healthy', async () =>
      (await this.#project.list<Node>('node ls')).every((node) => nodeProblem(node) === undefined),
    );
  }

  /** Waits until each volume has a standby copy that was taken after this call. */
  async #waitForStandbys(): Promise<void> {
    const nowMs = Date.now();
    await waitUntil('the standby copies have every record', async () =>
      (await this.#project.list<VolumeCopy>('volume ls --cluster'))
        .filter(({ source, status }) => source.startsWith(`${this.#example.stack}_`) && status === 'active')
        .every(({ protection }) => protection?.standbys.some(({ takenAtMs }) => (takenAtMs ?? 0) > nowMs)),
    );
  }

  async #publish(release: string): Promise<void> {
    for (const image of this.#example.images) await publish(this.#hosts, image, release);
  }
}

const steps: Readonly<Record<string, (life: Life) => Promise<void>>> = {
  deploy: (life) => life.deploy(),
  scale: (life) => life.scale(),
  edit: (life) => life.edit(),
  'change a secret': (life) => life.changeSecret(),
  'second checkout': (life) => life.deployFromSecondCheckout(),
  upgrade: (life) => life.upgrade(),
  restart: (life) => life.restart(),
  'down and up': (life) => life.downAndUp(),
  drain: (life) => life.drain(),
  reboot: (life) => life.reboot(),
  'lose a host': (life) => life.loseHost(),
  'back up and restore': (life) => life.backUpAndRestore(),
};

async function startHosts(hosts: SystemdHosts): Promise<void> {
  if (process.env['TALLSHIP_TEST_KEEP'] !== undefined && existsSync(hosts.home)) return;
  await hosts.up();
  await Promise.all([hosts.formCluster(), startRegistry(hosts, [])]);
  // The steps assert that no other task is replaced.
  await hosts.client('tsctl cluster update --rebalance-delay 0');
  await Promise.all(hosts.names.map((host) => useRegistry(hosts, host)));
}

/** Declares one test for each step. The test runner prints their durations. */
export function describeLife(example: Example): void {
  const hosts = new SystemdHosts('apps', 3);
  const life = new Life(example, hosts);
  const skip = skipSystemdHosts || skipUnless(findProgram('mmdebstrap'), 'mmdebstrap is not installed');
  let failedStep: string | undefined;

  void describe(`a month in the life of ${example.directory}`, { skip }, () => {
    before(() => Promise.all([startHosts(hosts), ...example.images.map(buildLayers)]));
    after(() => hosts.down());

    for (const [name, step] of Object.entries(steps))
      void it(name, async (context) => {
        if (failedStep !== undefined) return context.skip(`the step "${failedStep}" has failed`);
        failedStep = name;
        await step(life);
        context.diagnostic(`all ${await life.expectHealthy()} acknowledged records are there`);
        failedStep = undefined;
      });
  });
}

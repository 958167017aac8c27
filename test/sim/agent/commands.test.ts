import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { describe, it, type TestContext } from 'node:test';
import type { Container } from '../../../agent/runtime/index.ts';
import { isCrashing } from '../../../manager/health/checks/services.ts';
import { formatCapabilities, formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { isFinal, type Task } from '../../../proto/model/index.ts';
import { attachCli, startCliCluster, type CliCluster } from '../control-plane/cli-cluster.ts';
import { SimulatedCluster } from '../control-plane/cluster.ts';
import { containerCommands, type ContainerCommand } from './commands.ts';
import type { SimulatedHost } from './host.ts';
import { runWithList } from '../control-plane/run-with-list.ts';

const hold = { labels: { 'tallship.on-stop': 'hold' } };
const checked = { healthcheck: { test: ['CMD', 'true'] } };
const database = {
  image: 'db',
  volumes: ['data:/data'],
  labels: { 'tallship.access': 'single-writer', ...hold.labels },
};
const probePeriodMs = 2000;

/** A stack named `s`. `open` gives it one host. */
class Site {
  readonly cluster: SimulatedCluster;
  readonly host: SimulatedHost;
  readonly cli: CliCluster;

  constructor(cli: CliCluster) {
    this.cli = cli;
    this.cluster = cli.cluster;
    this.host = cli.cluster.agents[0] ?? assert.fail();
  }

  static async open(t: TestContext, services?: object, version = formatVersion): Promise<Site> {
    const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1, pollMs: probePeriodMs });
    await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: version }));
    const site = new Site(await attachCli(cluster));
    t.after(() => site.cli.stop().then(() => cluster.stop()));
    if (services !== undefined) assert.equal(await site.deploy(services), '');
    return site;
  }

  /** Returns the output of a deploy that fails. */
  async deploy(services: object, flags = ''): Promise<string> {
    const line = `stack deploy --resolve-image never ${flags}-c - s`;
    const { code, err } = await this.cli.tsctl(line, { services, volumes: { data: {} } });
    return code === 0 ? '' : err;
  }

  tasks(service: string): Task[] {
    const id = this.cluster.store.view().byName('SERVICE', `s_${service}`)?.id ?? '';
    return this.cluster.tasks(id).toSorted((a, b) => a.createdAtMs - b.createdAtMs);
  }

  /** The service's newest task. */
  task(service: string): Task {
    return this.tasks(service).at(-1) ?? assert.fail(service);
  }

  container(service: string): Container | undefined {
    return this.host.containers.find(this.task(service).status.containerId);
  }

  /** Returns the command's error. */
  async docker(command: ContainerCommand, { nodeId, status }: Task): Promise<string> {
    const host = this.cluster.agents.find((one) => one.nodeId === nodeId) ?? assert.fail(nodeId);
    let error: string | undefined;
    void host.command(command, status.containerId).then((result) => (error = result));
    await this.cluster.world.run(120_000, () => error !== undefined);
    return error ?? assert.fail(`${command} does not return`);
  }

  async settle(ms = 15_000): Promise<void> {
    await this.cluster.clock.advance(ms);
  }
}

describe("the manual's table of commands", () => {
  const page = readFileSync(new URL('../../../deploy/docs/reference/docker-api.md', import.meta.url), 'utf8');
  const columns = [[], ['stop'], ['kill']] as const;
  const outcomes: readonly (readonly [RegExp, string])[] = [
    [/^Refused|if it is paused/, 'refused'],
    [/^No change/, 'no change'],
    [/^It (re)?starts/, 'running'],
    [/^It is paused/, 'paused'],
    [/^It is removed/, 'removed'],
    [/container is held/, 'exited'],
    [/task ends/, 'replaced'],
  ];
  for (const command of containerCommands)
    it(`is true for ${command}`, async (t) => {
      const cells = new RegExp(`^\\| \`${command}\` \\| (.*) \\|$`, 'm').exec(page)?.[1]?.split(' | ') ?? [];
      const site = await Site.open(
        t,
        Object.fromEntries(columns.map((_, at) => [`c${at}`, { image: 'app', ...hold }])),
      );
      const seen: string[] = [];
      for (const [at, preparation] of columns.entries()) {
        const task = site.task(`c${at}`);
        const find = (): Container | undefined => site.host.containers.find(task.status.containerId);
        for (const earlier of preparation) assert.equal(await site.docker(earlier, task), '');
        await site.settle(8000);
        const [before, newest] = [find(), site.task(`c${at}`).id];
        const error = await site.docker(command, task);
        await site.settle(8000);
        if (site.task(`c${at}`).id !== newest) seen.push(site.task(`c${at}`).status.healthy ? 'replaced' : 'down');
        else if (find() === before) seen.push(error === '' ? 'no change' : 'refused');
        else seen.push(error || (find()?.status ?? 'removed'));
      }
      assert.deepEqual(
        seen,
        cells.map((cell) => outcomes.find(([pattern]) => pattern.test(cell))?.[1]),
      );
    });
});

describe('restart', () => {
  it('keeps the task, which is unhealthy until its check passes, and runs the hooks', async (t) => {
    const hooks = { post_start: [{ command: ['post_start'] }], pre_stop: [{ command: ['pre_stop'] }] };
    const site = await Site.open(t, { web: { image: 'app', ...checked, ...hooks, restart: 'no' } });
    const task = site.task('web');
    assert.equal(await site.docker('restart', task), '');
    await site.settle(probePeriodMs / 4);
    const { state, healthy, error } = site.task('web').status;
    assert.deepEqual([state, healthy, error], ['RUNNING', false, 'its container is restarting']);
    await site.settle();
    assert.deepEqual(
      site.tasks('web').map(({ id, status, endpointIds }) => [id, status.healthy, status.pid, endpointIds]),
      [[task.id, true, site.container('web')?.pid, task.endpointIds]],
    );
    const history = site.host.containers.history.get(task.id)?.join(', ');
    assert.equal(history, 'create, start, post_start, pre_stop, signal, exit 143, start, post_start');
  });

  it('does not run `pre_start` again', async (t) => {
    const site = await Site.open(t, { web: { image: 'app', pre_start: [{ command: ['pre_start'] }] } });
    const task = site.task('web');
    assert.equal(await site.docker('restart', task), '');
    await site.settle();
    const counts = ['start', 'hook start'].map((action) => site.host.containers.count(task.id, action));
    assert.deepEqual([site.tasks('web').length, counts], [1, [2, 1]]);
  });

  it("keeps the container's DNS names", async (t) => {
    const site = await Site.open(t, { web: { image: 'app', ...checked } });
    const records = (): string[] =>
      [...site.host.networks.values()]
        .flatMap(({ endpoints }) => endpoints.filter(({ ready }) => ready))
        .flatMap(({ names, aliases, ipv4 }) => [...names, ...aliases].map((name) => `${name} ${ipv4}`));
    await site.settle();
    const before = records();
    assert.match(before.join('\n'), /^s_web\.1\b/m);
    assert.equal(await site.docker('restart', site.task('web')), '');
    await site.settle();
    assert.deepEqual(records(), before);
  });

  it('is refused for a command of `stack run`, which keeps running', async (t) => {
    const site = await Site.open(t);
    await writeFile(`${site.cli.directory}/compose.yaml`, JSON.stringify({ services: { web: { image: 'app' } } }));
    const { code, err } = await site.cli.tsctl('stack run --detach --pull missing -p s web ./migrate');
    assert.equal(code, 0, err);
    await site.settle();
    const task = site.cluster.store.view().list('TASK')[0] ?? assert.fail();
    assert.match(await site.docker('restart', task), /`tsctl stack run` runs only once/);
    await site.settle();
    assert.deepEqual(site.host.containers.history.get(task.id), ['create', 'start']);
  });

  it('fails, and the task is replaced, if the container cannot start again', async (t) => {
    const site = await Site.open(t, { web: { image: 'app' } });
    const task = site.task('web');
    site.cluster.fate = ({ id }) => (id === task.id ? 'FAILED' : 'RUNNING');
    assert.match(await site.docker('restart', task), /does not run: cannot start the process/);
    await site.settle();
    assert.deepEqual(
      site.tasks('web').map(({ status }) => status.state),
      ['FAILED', 'RUNNING'],
    );
  });

  for (const event of ['nothing else', 'a reboot'])
    it(`never counts the interrupted run of a job as its completion, with ${event} in between`, async (t) => {
      const site = await Site.open(t);
      const job = { image: 'job', ...hold, deploy: { mode: 'replicated-job' } };
      assert.equal(await site.deploy({ job }, '--detach '), '');
      await site.settle();
      const task = site.task('job');
      site.host.containers.stopExitCode = 0;
      assert.equal(await site.docker(event === 'a reboot' ? 'stop' : 'restart', task), '');
      if (event === 'a reboot') site.host.powerOff(1000);
      await site.settle(30_000);
      assert.equal(site.tasks('job')[0]?.status.state, event === 'a reboot' ? 'FAILED' : 'RUNNING');
    });

  it('is refused for a container whose task has ended, with the ways that work', async (t) => {
    const site = await Site.open(t, { web: { image: 'app' } });
    const task = site.task('web');
    assert.equal(await site.docker('stop', task), '');
    for (const command of ['start', 'restart'] as const)
      assert.match(await site.docker(command, task), /task has ended.*service update --force.*tallship.on-stop=hold/);
    await site.settle();
    assert.deepEqual(
      site.tasks('web').map(({ status }) => status.state),
      ['FAILED', 'RUNNING'],
    );
  });
});

describe('a held container', () => {
  it('keeps its lease and stays stopped while the agent restarts, and is reported as paused', async (t) => {
    const labels = { ...database.labels, 'tallship.outage-policy': 'fence' };
    const site = await Site.open(t, { db: { ...database, labels } });
    const task = site.task('db');
    assert.equal(await site.docker('stop', task), '');
    site.host.restart(500);
    await site.settle(120_000);
    const { id, status } = site.task('db');
    assert.deepEqual([id, status.obstacle, site.container('db')?.status], [task.id, 'OBSTACLE_PAUSED', 'exited']);
    assert.equal(status.fault?.kind, 'held');
    assert.equal(await site.docker('start', task), '');
    await site.settle();
    assert.deepEqual([site.task('db').id, site.task('db').status.healthy], [task.id, true]);
    assert.equal(site.task('db').status.fault, undefined);
  });

  // An earlier release stores a label that it does not know.
  it('is stored as a paused one until an upgrade is finished, and the advice for that starts it', async (t) => {
    const site = await Site.open(t, { db: database });
    await site.cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
    const task = site.task('db');
    assert.equal(await site.docker('stop', task), '');
    await site.settle();
    assert.deepEqual([site.task('db').status.healthy, site.task('db').status.obstacle], [false, 'OBSTACLE_PAUSED']);
    assert.equal(await site.docker('unpause', task), '');
    await site.settle();
    assert.deepEqual([site.task('db').id, site.task('db').status.healthy], [task.id, true]);
  });

  it('keeps its task if `rm` is refused while it is still stopping', async (t) => {
    const site = await Site.open(t, { db: database });
    const task = site.task('db');
    const stopped = site.host.command('stop', task.status.containerId);
    assert.match(await site.docker('rm', task), /is being stopped/);
    await site.settle();
    assert.deepEqual([await stopped, site.task('db').id, site.host.running()], ['', task.id, []]);
  });

  it('waits behind another writer of its data, and its start says so', async (t) => {
    const site = await Site.open(t, { db: database });
    const task = site.task('db');
    assert.equal(await site.docker('stop', task), '');
    const mounts = [{ type: 'volume', source: 's_data', target: '/data' }] as const;
    site.host.inAgent(async ({ runtime }) => {
      const config = { name: 'by-hand', image: 'db', mounts, mountAccess: { '/data': 'single-writer' } } as const;
      await runtime.start((await runtime.create(config)).id);
    });
    await site.settle();
    assert.match(await site.docker('start', task), /does not run: .*by-hand.*starts as soon as it can/);
    assert.equal(site.container('db')?.status, 'exited');
    site.host.containers.exit(site.host.containers.find('by-hand')?.id ?? '', 0);
    await site.settle();
    assert.deepEqual([site.task('db').id, site.task('db').status.healthy], [task.id, true]);
  });

  // On a manager, docker-volume-backup ends a stop with a forced update of the service instead of a start.
  it('is replaced by a forced update, and needs the label to be deployed first', async (t) => {
    const site = await Site.open(t, { db: { ...database, labels: {} } });
    assert.equal(await site.deploy({ db: database }), '');
    const task = site.task('db');
    assert.equal(await site.docker('stop', task), '');
    await site.settle();
    assert.deepEqual([site.task('db').id, site.host.running()], [task.id, []]);
    assert.equal((await site.cli.tsctl('service update --force s_db')).code, 0);
    assert.deepEqual([site.task('db').id === task.id, site.host.running().length], [false, 1]);
  });

  /** Holds the container of `db` after three crashes, and returns the command that starts it. */
  async function holdAfterCrashes(site: Site): Promise<string> {
    for (let kills = 0; kills < 3; kills += 1) {
      const killed = site.task('db');
      assert.equal(await site.docker('kill', killed), '');
      await site.cluster.world.run(60_000, () => site.task('db').id !== killed.id && site.task('db').status.healthy);
    }
    const { nodeId, status } = site.task('db');
    assert.equal(await site.docker('stop', site.task('db')), '');
    await site.settle();
    return `tsctl --node ${nodeId} start ${status.containerId.slice(0, 12)}`;
  }

  it('is named with its command, instead of earlier crashes, and no deploy starts it', async (t) => {
    const site = await Site.open(t, { db: database });
    const command = await holdAfterCrashes(site);
    const held = site.task('db').id;
    const cause = `is not ready: its container is stopped; to resume it, run \`${command}\``;
    const scale = await site.cli.tsctl('service scale s_db=1 --timeout 8s');
    assert.equal(scale.code, 1);
    const web = { image: 'app', depends_on: { db: { condition: 'service_healthy' } } };
    const deploy = await site.deploy({ db: database, web }, '--timeout 12s ');
    for (const text of [scale.err, deploy]) {
      assert.ok(text.split('tsctl: ')[1]?.includes(cause), text);
      assert.doesNotMatch(text, /137|health check/);
    }
    assert.ok((await runWithList(site.cluster, 'stack status s')).out.includes(command));
    const view = site.cluster.store.view();
    assert.equal(isCrashing(view, view.byName('SERVICE', 's_db') ?? assert.fail()), false);
    assert.deepEqual([site.task('db').id, site.host.running()], [held, []]);
  });

  for (const verb of ['start', 'restart'])
    it(`runs again after \`stack ${verb}\`, with the container in its namespace`, async (t) => {
      const site = await Site.open(t, { db: database, agent: { image: 'app', network_mode: 'service:db' } });
      assert.equal(await site.docker('stop', site.task('db')), '');
      await site.settle();
      const { code, err } = await site.cli.tsctl(`stack ${verb} -p s --timeout 60s`);
      assert.equal(code, 0, err);
      assert.match(err, /warning: s_db had a stopped container, and gets a new one/);
      assert.equal(site.host.running().length, 2);
    });

  it('differs from a paused one, which `stack start` leaves paused', async (t) => {
    const site = await Site.open(t, { db: database });
    assert.equal(await site.docker('pause', site.task('db')), '');
    await site.settle();
    const { code, err } = await site.cli.tsctl('stack start -p s --timeout 12s');
    assert.deepEqual([code, site.container('db')?.status], [5, 'paused']);
    assert.match(err, /tsctl: .*its container is paused; to resume it, run `tsctl --node node1 unpause /);
    assert.doesNotMatch(err, /health check/);
  });

  it('is replaced on another node by a drain', async (t) => {
    const site = new Site(await startCliCluster(formatVersion));
    t.after(site.cli.stop);
    assert.equal(await site.deploy({ web: { image: 'app', ...hold } }), '');
    const task = site.task('web');
    assert.equal(await site.docker('stop', task), '');
    await site.settle();
    assert.deepEqual([site.task('web').id, site.task('web').status.healthy], [task.id, false]);
    const { code, err } = await site.cli.tsctl(`node update --availability drain ${task.nodeId}`);
    assert.equal(code, 0, err);
    await site.settle();
    const running = site.cluster.agents.flatMap((host) => host.running());
    assert.deepEqual(
      running.map(({ nodeId }) => nodeId === task.nodeId),
      [false],
    );
    assert.match(await site.docker('start', task), /task has ended/);
  });

  it('is refused until an upgrade is finished', async (t) => {
    const site = await Site.open(t, undefined, 5);
    assert.match(await site.deploy({ db: database }), /tallship.on-stop.*finish the upgrade first/);
  });

  it('is kept off a node of a release without that label', async (t) => {
    const site = await Site.open(t);
    const newer = formatCapabilities.slice(formatCapabilities.indexOf('format-6'));
    site.host.capabilities = site.host.capabilities.filter((name) => !newer.includes(name));
    site.host.restart(500);
    await site.settle();
    await site.deploy({ web: { image: 'app', ...hold } }, '--detach ');
    await site.settle();
    assert.match(site.task('web').status.message, /tallship.on-stop/);
  });
});

describe("a container in another's namespace", () => {
  const vpn = { image: 'vpn', ...checked, ...hold };
  const dependent = { image: 'app', depends_on: { vpn: { condition: 'service_healthy' } } };
  const app = { ...dependent, network_mode: 'service:vpn' };
  const ownerOf = (container: Container | undefined, key: 'network_mode' | 'pid' | 'ipc'): string | undefined =>
    key === 'network_mode'
      ? container?.config.network?.joins
      : container?.config.namespaces?.[key]?.replace('container:', '');
  const crash = (site: Site, service: string): void => site.host.containers.exit(site.container(service)?.id ?? '', 1);
  const events: Record<string, (site: Site) => unknown> = {
    'a crash of the owner': (site) => crash(site, 'vpn'),
    'a reboot': (site) => site.host.powerOff(1000),
    'an update of the owner': (site) => site.cli.tsctl('service update --force s_vpn'),
    'a restart of the owner': (site) => site.docker('restart', site.task('vpn')),
    'a restart of both': (site) => {
      void site.host.command('restart', site.task('app').status.containerId);
      return site.docker('restart', site.task('vpn'));
    },
    'a restart of the owner that a restart of the agent interrupts': (site) => {
      site.host.onEffect = (phase, effect) => {
        if (phase !== 'after' || !effect.startsWith('stop s_app')) return;
        site.host.onEffect = undefined;
        site.host.restart(300);
      };
      return site.docker('restart', site.task('vpn'));
    },
    'a hold of the owner': async (site) => {
      await site.docker('stop', site.task('vpn'));
      assert.deepEqual(site.host.running(), []);
      await site.settle();
      await site.docker('start', site.task('vpn'));
    },
    'a restart of the owner while its replacement is prepared': async (site) => {
      crash(site, 'app');
      await site.cluster.world.run(10_000, () => site.task('app').status.state === 'TASK_READY');
      await site.settle(Math.max(0, site.task('app').notBeforeMs - site.cluster.clock.now() - probePeriodMs / 2));
      await site.docker('restart', site.task('vpn'));
    },
  };
  const cases = (['network_mode', 'pid', 'ipc'] as const).flatMap((key) =>
    Object.entries(events)
      .filter(([name]) => key === 'network_mode' || /^a (crash|restart|hold) of the owner$/.test(name))
      .map(([name, event]) => ({ key, name, event })),
  );
  for (const { key, name, event } of cases)
    it(`starts only when the owner of its ${key} is healthy after ${name}`, async (t) => {
      const restart_policy = { delay: '5s' };
      const site = await Site.open(t, { vpn, app: { ...dependent, [key]: 'service:vpn', deploy: { restart_policy } } });
      const ownerAtStart: unknown[] = [];
      site.cluster.fate = ({ serviceName, status }) => {
        const owner = site.host.containers.find(ownerOf(site.host.containers.find(status.containerId), key) ?? '');
        const isStart = status.state === 'STARTING' && serviceName === 's_app';
        if (isStart) ownerAtStart.push([owner?.status, owner?.health?.status]);
        return 'RUNNING';
      };
      await event(site);
      await site.settle(40_000);
      assert.deepEqual(ownerAtStart, [['running', 'healthy']]);
      assert.equal(ownerOf(site.container('app'), key), site.container('vpn')?.id);
      assert.deepEqual([site.task('app').status.healthy, site.host.running().length], [true, 2]);
      const keepsTask = /^a (restart|hold)/.test(name) && !name.includes('replacement');
      assert.equal(
        site.tasks('app').some(({ status }) => isFinal(status.state)),
        !keepsTask,
      );
    });

  for (const [condition, health] of [
    ['service_healthy', 'healthy'],
    ['service_started', 'starting'],
  ])
    it(`follows ${condition} before an upgrade is finished`, async (t) => {
      const services = {
        vpn: { image: 'vpn', ...checked, deploy: { restart_policy: { delay: '3s' } } },
        app: { ...app, depends_on: { vpn: { condition } }, deploy: { restart_policy: { delay: '1s' } } },
      };
      const site = await Site.open(t, services, 5);
      crash(site, 'vpn');
      await site.cluster.world.run(
        40_000,
        () => site.tasks('app').length > 1 && site.container('app')?.status === 'running',
      );
      assert.equal(site.container('vpn')?.health?.status, health);
    });

  it("never makes the count in its owner's progress fall", async (t) => {
    const site = await Site.open(t);
    // `db` keeps the wait open in which the owner only has to start.
    const plain = { image: 'app', network_mode: 'service:vpn', depends_on: { db: { condition: 'service_healthy' } } };
    const services = { vpn, db: { image: 'app', ...checked }, plain };
    const { code, err } = await site.cli.tsctl('stack deploy --resolve-image never -c - s', { services });
    assert.equal(code, 0, err);
    assert.deepEqual(err.match(/^s_vpn: .*/gm), ['s_vpn: 0/1 running', 's_vpn: 1/1 running']);
  });

  it('is replaced if the task of a held owner ends', async (t) => {
    const site = await Site.open(t, { vpn, app });
    await site.docker('stop', site.task('vpn'));
    await site.docker('rm', site.task('vpn'));
    await site.settle(40_000);
    assert.match(site.tasks('app')[0]?.status.error ?? '', /whose namespace this task shares, has stopped/);
    assert.equal(site.host.running().length, 2);
  });
});

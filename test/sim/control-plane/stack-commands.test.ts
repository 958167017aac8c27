import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import { describe, it, type TestContext } from 'node:test';
import type { ServiceStatus } from '../../../cli/commands/stack/status/service-status.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { isFinal, type Task } from '../../../proto/model/index.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { startCliCluster, type CliCluster } from './cli-cluster.ts';
import { runWithList } from './run-with-list.ts';

const db = { image: 'db', volumes: ['/data'] };
const migrate = { image: 'once', restart: 'no', depends_on: ['db'] };
const web = {
  image: 'web:1',
  ports: ['8080:80'],
  deploy: { replicas: 2 },
  depends_on: { migrate: { condition: 'service_completed_successfully' } },
};
const agent = {
  image: 'agent',
  deploy: { mode: 'global' },
  depends_on: { db: { condition: 'service_started', restart: true } },
};
const job = { image: 'once', deploy: { mode: 'replicated-job' } };
const services = { db, migrate, web, agent, job };
const deploy = 'stack deploy --no-resolve-image';

/** The project `shop` in the working directory. The image `once` completes, and `bad` fails. */
class Shop {
  readonly cli: CliCluster;

  constructor(cli: CliCluster) {
    this.cli = cli;
  }

  static async deploy(t: TestContext, initial: object = services): Promise<Shop> {
    const shop = new Shop(await startCliCluster(3));
    t.after(() => shop.cli.stop());
    shop.cli.cluster.fate = ({ spec }) =>
      ({ once: 'COMPLETE', bad: 'FAILED' } as const)[spec.container.image] ?? 'RUNNING';
    await shop.write(initial);
    await shop.run(deploy);
    return shop;
  }

  write(all: object): Promise<void> {
    return writeFile(`${this.cli.directory}/compose.yaml`, JSON.stringify({ name: 'shop', services: all }));
  }

  async run(line: string, expected = 0): Promise<string> {
    const { code, out, err } = await this.cli.tsctl(line);
    assert.equal(code, expected, `${line}: ${err}`);
    return out + err;
  }

  tasks(name?: string): Task[] {
    const all = this.cli.cluster.store.view().list('TASK');
    return all.filter(({ serviceName }) => name === undefined || serviceName === `shop_${name}`);
  }

  /** The services whose containers the hosts run, with their images. */
  running(): string {
    const tasks = this.cli.cluster.agents.flatMap((host) => host.running());
    return tasks
      .map(({ spec }) => spec.container.image)
      .toSorted()
      .join(' ');
  }

  /** The services that got new tasks from a command. */
  async replacedBy(line: string): Promise<string> {
    const before = new Set(this.tasks().map(({ id }) => id));
    await this.run(line);
    const names = this.tasks().flatMap(({ id, serviceName }) =>
      before.has(id) ? [] : serviceName.slice('shop_'.length),
    );
    return names.toSorted().join(' ');
  }

  history(): Promise<string> {
    return this.run("stack history --format '{{.Status}}'");
  }

  async status(name: string): Promise<ServiceStatus | undefined> {
    const rows: ServiceStatus[] = JSON.parse((await this.cli.tsctl('stack status -o json')).out);
    return rows.find((row) => row.name === name);
  }

  /** Like `status`, but with the leader's list. */
  async listedStatus(name: string): Promise<ServiceStatus | undefined> {
    const rows: ServiceStatus[] = JSON.parse((await runWithList(this.cli.cluster, 'stack status -o json shop')).out);
    return rows.find((row) => row.name === name);
  }
}

describe('everyday stack commands', { concurrency: 3 }, () => {
  it('stops and starts in dependency order, and keeps counts, ports and history', async (t) => {
    const shop = await Shop.deploy(t);
    await shop.run('service scale web=3');
    const specs = (): unknown =>
      shop.cli.cluster.store
        .view()
        .list('SERVICE')
        .map(({ spec, previousSpec, ports }) => [spec, previousSpec, ports]);
    const before = specs();
    await shop.run('stack stop');
    assert.equal(shop.running(), '');
    const [stoppedDb] = shop.tasks('db');
    for (const task of [...shop.tasks('web'), ...shop.tasks('agent')])
      assert.ok(task.version < Number(stoppedDb?.version));
    assert.equal((await shop.status('web'))?.next, 'tsctl stack start web');

    assert.equal(await shop.replacedBy('stack start'), 'agent agent db web web web');
    const startedDb = shop.tasks('db').find(isServing);
    for (const task of shop.tasks('agent').filter(isServing))
      assert.ok(task.createdAtMs >= Number(startedDb?.status.goodSinceMs));
    assert.deepEqual(specs(), before);
    assert.equal(await shop.history(), 'healthy\n');
    assert.equal(await shop.replacedBy('stack start'), '');
  });

  it('stops only named services, and starts them with their dependencies', async (t) => {
    const shop = await Shop.deploy(t);
    await shop.run('stack stop db web');
    assert.equal(shop.running(), 'agent agent');
    assert.equal(await shop.replacedBy('stack start --no-deps web'), 'web web');
    assert.equal(await shop.replacedBy('stack start web'), 'db');
    assert.match(await shop.run('stack stop wbe', 3), /no such service: wbe; stack shop has agent, db/);
    await shop.run('stack stop shop');
    assert.equal(shop.running(), '');
    await rm(`${shop.cli.directory}/compose.yaml`);
    assert.equal(await shop.replacedBy('stack start shop db'), 'db');
    assert.match(await shop.run('stack stop db', 2), /no compose.yaml/);
  });

  it('finishes a stop under a new leader, and stays stopped until a deploy', async (t) => {
    const shop = await Shop.deploy(t);
    await shop.run('stack stop -d');
    await shop.cli.cluster.abdicate();
    shop.cli.cluster.lead();
    await shop.run('stack wait');
    assert.equal(shop.running(), '');
    assert.match(await shop.run('service scale web=1'), /shop_web stays stopped/);
    assert.match(
      await shop.run('stack diff --no-resolve-image --exit-code', 8),
      /shop_db: update\n +state: stopped -> running/,
    );
    assert.equal(await shop.replacedBy(deploy), 'agent agent db web web');
  });

  it('stops the rest of a stack while a node is down, and its task when it returns', async (t) => {
    const shop = await Shop.deploy(t, { db, agent });
    const host = shop.cli.cluster.agents.find((one) => one.nodeId !== shop.tasks('db')[0]?.nodeId);
    assert.ok(host);
    host.cut(true);
    assert.match(await shop.run('stack stop'), /shop_agent: a task is on node .*, which is down/);
    assert.equal(shop.running(), 'agent');
    host.cut(false);
    while (shop.running() !== '') await shop.cli.cluster.clock.advance(200);
  });

  it('restarts one replica at a time, and reruns only what is named', async (t) => {
    const shop = await Shop.deploy(t);
    assert.equal(await shop.replacedBy('stack restart'), 'agent agent db web web');
    const [first, second] = shop
      .tasks('web')
      .filter(isServing)
      .toSorted((a, b) => a.createdAtMs - b.createdAtMs);
    assert.ok(Number(first?.status.goodSinceMs) <= Number(second?.createdAtMs));
    assert.equal(await shop.replacedBy('stack restart db'), 'agent agent db');
    assert.equal(await shop.replacedBy('stack restart --no-deps db'), 'db');
    assert.equal(await shop.replacedBy('stack restart migrate job'), 'job migrate');
    assert.ok([...shop.tasks('job'), ...shop.tasks('migrate')].every(({ status }) => isFinal(status.state)));
    assert.equal(await shop.history(), 'healthy\n');
  });

  it('rolls back the last deploy, whatever was stopped or restarted since', async (t) => {
    const shop = await Shop.deploy(t, { db, web: { image: 'web:1' } });
    await shop.write({ db, web: { image: 'web:2' } });
    await shop.run(deploy);
    for (const line of ['stack restart', 'stack stop', 'stack start web']) await shop.run(line);
    assert.match(await shop.run('stack rollback'), /shop_db stays stopped/);
    assert.equal(shop.running(), 'web:1');
    await shop.run('stack rollback 2');
    assert.equal(shop.running(), 'web:2');
  });

  it('reports a failed restart without recording a revision, and retries a task that was given up', async (t) => {
    const shop = await Shop.deploy(t, { db: { image: 'db', restart: 'no' } });
    shop.cli.cluster.fate = () => 'FAILED';
    await shop.run('stack restart', 1);
    assert.partialDeepStrictEqual(await shop.listedStatus('db'), {
      health: 'failed',
      next: 'tsctl service logs --tail 50 shop_db',
    });
    shop.cli.cluster.fate = () => 'RUNNING';
    assert.equal(await shop.replacedBy('stack start'), 'db');
    assert.equal(await shop.history(), 'healthy\n');
  });

  it('does not restart during a deploy, but a stop ends the deploy', async (t) => {
    const shop = await Shop.deploy(t, { db });
    await shop.write({
      db,
      web: { image: 'web:1', depends_on: { db: { condition: 'service_completed_successfully' } } },
    });
    await shop.run(`${deploy} -d --timeout 1000h`);
    assert.match(await shop.run('stack restart', 1), /is being deployed/);
    await shop.run('stack stop');
    assert.equal(shop.running(), '');
  });

  it('deploys named services, and leaves the others as they are', async (t) => {
    const shop = await Shop.deploy(t);
    const debug = { image: 'debug', profiles: ['tools'] };
    await shop.write({
      ...services,
      db: { ...db, image: 'db:2' },
      web: { ...web, image: 'web:2' },
      agent: { ...agent, image: 'agent:2' },
      debug,
    });
    assert.equal(await shop.replacedBy(`${deploy} --prune --no-deps -s web`), 'web web');
    assert.equal(await shop.replacedBy(`${deploy} -s web`), 'db');
    assert.equal(await shop.replacedBy(`${deploy} -s debug --scale debug=2`), 'debug debug');
    assert.equal(await shop.replacedBy(`${deploy} -s web --force-recreate`), 'web web');
    assert.equal(shop.running(), 'agent agent db:2 debug debug web:2 web:2');
    assert.match(await shop.run('stack history'), /only debug/);
    await shop.run('stack stop');
    assert.equal(await shop.replacedBy('stack start web agent'), 'agent agent db web web');
  });

  it('does not call a revision healthy while a service that was left out is broken', async (t) => {
    const shop = await Shop.deploy(t, { db, web: { image: 'web:1' } });
    await shop.write({ db, web: { image: 'bad' } });
    await shop.run(deploy, 1);
    while (!shop.tasks('web').some(isServing)) await shop.cli.cluster.clock.advance(200);
    assert.partialDeepStrictEqual(await shop.listedStatus('web'), {
      health: 'degraded',
      images: ['web:1'],
      next: 'tsctl stack rollback shop 1',
    });
    await shop.write({ db: { ...db, image: 'db:2' }, web: { image: 'bad' } });
    await shop.run(`${deploy} -s db`);
    assert.equal(await shop.history(), 'healthy\nfailed\nunverified\n');
    const { health, problems = [], next } = (await shop.listedStatus('web')) ?? assert.fail();
    assert.deepEqual([health, next], ['degraded', 'tsctl service rollback shop_web']);
    assert.ok(problems.some(({ kind }) => kind === 'update-failed'));
  });

  it('plans the retry of a paused update as a change', async (t) => {
    const shop = await Shop.deploy(t, { web: { image: 'web:1' } });
    await shop.write({ web: { image: 'bad' } });
    await shop.run(deploy, 1);
    const diff = 'stack diff --no-resolve-image --exit-code';
    assert.match(await shop.run(diff, 8), /shop_web: update\n +update: paused -> tried again/);
    while (!shop.tasks('web').some(isServing)) await shop.cli.cluster.clock.advance(200);
    shop.cli.cluster.fate = () => 'RUNNING';
    await shop.run(deploy);
    assert.equal(shop.running(), 'bad');
    assert.match(await shop.run(diff), /shop_web: unchanged/);
  });

  it('leaves a scheduled job that failed to its next run', async (t) => {
    const labels = { 'tallship.schedule': '* * * * *' };
    const report = { image: 'bad', restart: 'no', deploy: { mode: 'replicated-job', labels } };
    const shop = await Shop.deploy(t, { report });
    while (!shop.tasks('report').some(({ status }) => status.state === 'FAILED'))
      await shop.cli.cluster.clock.advance(200);
    assert.match(await shop.run('stack diff --no-resolve-image --exit-code'), /shop_report: unchanged/);
    await shop.run(deploy);
    assert.equal(await shop.history(), 'healthy\n');
    assert.match(
      await shop.run('stack wait'),
      /revision 1 has already ended; for the present state, run: tsctl stack status shop/,
    );
  });

  it('restarts a stack whose scheduled job runs meanwhile', async (t) => {
    const labels = { 'tallship.schedule': '*/5 * * * * *' };
    const report = { image: 'once', deploy: { mode: 'replicated-job', labels } };
    const shop = await Shop.deploy(t, { report, web: { image: 'web:1', deploy: { replicas: 4 } } });
    assert.match(await shop.replacedBy('stack restart'), /web/);
  });

  it('does not show a service as running while it waits for its restart after exit code 0', async (t) => {
    const restart_policy = { condition: 'any', delay: '1000h' };
    const shop = await Shop.deploy(t, { once: { image: 'once', deploy: { restart_policy } } });
    const status = await shop.status('once');
    assert.partialDeepStrictEqual(status, { running: 0, health: 'starting', next: 'tsctl stack logs once' });
    assert.match(status?.cause ?? '', /exited with code 0 and will be restarted/);
  });

  it('starts and restarts the version that ran, after a failed update', async (t) => {
    const shop = await Shop.deploy(t, { web: { image: 'web:1', deploy: { replicas: 2 } } });
    await shop.write({ web: { image: 'bad', deploy: { replicas: 2 } } });
    await shop.run(deploy, 1);
    for (const lines of [['stack stop', 'stack start'], ['stack restart']]) {
      let output = '';
      for (const line of lines) output = await shop.run(line);
      assert.equal(shop.running(), 'web:1 web:1');
      assert.match(output, /shop_web: 2\/2 running/);
      assert.match(output, /warning: shop_web keeps the versions that it ran, because its last update failed/);
    }
  });

  it('fails a restart after a failed update if the version that ran does not come back', async (t) => {
    const shop = await Shop.deploy(t, { web: { image: 'web:1', deploy: { replicas: 2 } } });
    await shop.write({ web: { image: 'bad', deploy: { replicas: 2 } } });
    await shop.run(deploy, 1);
    await shop.run('stack restart');
    const running = new Set(
      shop
        .tasks()
        .filter(isServing)
        .map(({ id }) => id),
    );
    shop.cli.cluster.fate = ({ id }) => (running.has(id) ? 'RUNNING' : 'FAILED');
    assert.match(await shop.run('stack restart', 1), /shop_web has 1 of 2 tasks running/);
    assert.equal(shop.running(), 'web:1');
  });

  it('warns of a rollback that replaces a locked value', async (t) => {
    const shop = await Shop.deploy(t, { db: { image: 'db', environment: { PAY: '${PAY:-sandbox}' } } });
    await shop.cli.cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
    for (const line of ['stack env set PAY=live', deploy, 'stack env lock PAY']) await shop.run(line);
    const warning = /warning: PAY of service shop_db loses the stored value of the locked variable PAY/;
    assert.match(await shop.run('stack rollback 1'), warning);
    assert.doesNotMatch(await shop.run('stack rollback 2'), /locked/);
    assert.match(await shop.run('service rollback shop_db'), warning);
  });

  it('says that the stack was removed when it reports the last deploy', async (t) => {
    const shop = await Shop.deploy(t, { db });
    await shop.run('stack rm shop');
    assert.match(await shop.run('stack wait shop'), /warning: stack shop has been removed since its last deploy/);
  });

  it('compose up runs an exited service again, without a revision', async (t) => {
    const shop = await Shop.deploy(t);
    assert.equal(await shop.replacedBy(deploy), '');
    assert.equal(await shop.replacedBy('compose up -d --pull missing'), 'migrate');
    await shop.run('compose stop');
    assert.equal(await shop.replacedBy('compose up -d --pull missing'), 'agent agent db migrate web web');
    assert.equal(await shop.history(), 'healthy\n');
  });

  it('compose up ends with the exit code of a test, each time, and stops the rest', async (t) => {
    const shop = await Shop.deploy(t, { db });
    const test = { image: 'test', restart: 'no', depends_on: web.depends_on };
    await shop.write({ db, migrate, test });
    for (const [flag, code] of [
      ['--exit-code-from test', 7],
      ['--exit-code-from test', 0],
      ['--abort-on-container-exit', 9],
      ['--abort-on-container-failure', 5],
    ] as const) {
      const ended = shop.run(`compose up --pull missing ${flag}`, code);
      while (!shop.tasks('test').some(isServing)) await Promise.race([ended, shop.cli.cluster.clock.advance(200)]);
      const { nodeId, status } = shop.tasks('test').find(isServing) ?? assert.fail();
      shop.cli.cluster.agents.find((one) => one.nodeId === nodeId)?.containers.exit(status.containerId, code);
      assert.match(await ended, new RegExp(`migrate exited with code 0\n.*test exited with code ${code}\n`, 's'));
      assert.equal(shop.running(), '');
    }
  });

  it('compose up fails if the service that decides its exit code never runs', async (t) => {
    const shop = await Shop.deploy(t, { db });
    await shop.write({ db, migrate: { ...migrate, image: 'bad' }, web });
    await shop.run('compose up --pull missing --exit-code-from wbe', 3);
    await shop.run('compose up -d --exit-code-from web', 2);
    await shop.run('compose stop -t soon', 2);
    assert.match(await shop.run('compose run -v ./out:/out db', 2), /this machine is not a node/);
    assert.equal(shop.running(), 'db');
    await shop.run('compose up --pull missing --exit-code-from web', 1);
    assert.equal(shop.running(), '');
  });

  it('gives a next command when the first deploy crashes, and none of stack wait after a kill', async (t) => {
    const shop = new Shop(await startCliCluster(3));
    t.after(() => shop.cli.stop());
    shop.cli.cluster.fate = () => 'FAILED';
    await shop.write({ db: { image: 'bad', restart: 'no' } });
    assert.match(await shop.run(deploy, 1), /the next step, run: tsctl stack status shop\n/);
    assert.equal(await shop.run('compose kill'), 'using stack shop\n');
  });

  it('says what a detached deploy has yet to start, and the next deploy starts it', async (t) => {
    const shop = new Shop(await startCliCluster(formatVersion));
    t.after(() => shop.cli.stop());
    shop.cli.cluster.fate = ({ spec }) => (spec.container.image === 'once' ? 'COMPLETE' : 'RUNNING');
    const verdict = async (): Promise<unknown> => {
      const { health, cause, next } = (await shop.status('web')) ?? assert.fail();
      return [health, cause, next];
    };
    await shop.write({ db, migrate: { ...migrate, image: 'endless' }, web });
    // The second deploy supersedes the first.
    for (let attempt = 0; attempt < 2; attempt += 1) {
      await shop.run(`${deploy} -d --timeout 24h`);
      while ((await shop.status('web'))?.cause !== 'it waits for migrate') await shop.cli.cluster.clock.advance(200);
      assert.deepEqual(await verdict(), ['pending', 'it waits for migrate', 'tsctl stack wait']);
    }
    await shop.run(`${deploy} --timeout 5s`, 5);
    assert.deepEqual(await verdict(), ['stopped', 'its deploy ended before starting it', 'tsctl stack deploy']);
    await shop.run('stack stop migrate');
    await shop.write({ db, migrate, web });
    const output = await shop.run(deploy);
    assert.equal(shop.running(), 'db web:1 web:1');
    assert.equal(output.match(/^shop_migrate: 1\/1 completed$/gm)?.length, 1, output);
    await shop.run('stack stop');
    assert.deepEqual(await verdict(), ['stopped', 'it was stopped', 'tsctl stack start web']);
  });

  it('shows each service and why it waits within 80 columns', async (t) => {
    const shop = await Shop.deploy(t);
    await shop.run("service update -d --constraint-add 'node.labels.disk==none' --replicas 3 web");
    while ((await shop.status('web'))?.cause === '') await shop.cli.cluster.clock.advance(200);
    const { out: text } = await shop.cli.tsctl('stack status');
    assert.match(text, /^agent +2\/2 +running +agent\n.*\njob +0\/1 +completed +once\nmigrate +0\/1 +completed/m);
    assert.match(
      text,
      /^web +\d\/3 +degraded +web:1 +192\.168\.0\.\d:8080\n +no suitable node.*\n +run: tsctl service ps --no-trunc shop_web/m,
    );
    for (const line of text.split('\n')) assert.ok(line.length <= 80, line);
  });
});

describe('the messages of a deploy', { concurrency: 3 }, () => {
  it('count a migration once after a rollback has run it again', async (t) => {
    const shop = await Shop.deploy(t, { db, migrate });
    await shop.write({ db, migrate: { ...migrate, image: 'bad' } });
    const counts = (await shop.run(`${deploy} --rollback-on-failure`, 6)).match(/\d\/1 completed/g);
    assert.deepEqual(counts, ['1/1 completed']);
  });

  it('list a service that the failed deploy never created', async (t) => {
    const shop = await Shop.deploy(t, { db });
    await shop.write({ db, migrate: { ...migrate, image: 'bad' }, web });
    await shop.run(deploy, 1);
    assert.match(String((await shop.status('web'))?.cause), /it does not exist/);
    assert.match(await shop.run('stack wait nosuch', 3), /no such stack: nosuch/);
  });

  it('give the last failure as the cause of a timeout during the restart delay', async (t) => {
    const shop = await Shop.deploy(t, { db });
    await shop.write({ db, app: { image: 'bad', deploy: { restart_policy: { delay: '1h' } } } });
    assert.match(await shop.run(`${deploy} --timeout 20s`, 5), /not converged: .*restarting after task .* failed: /);
  });

  it('show the whole plan, without internal fields, before any warning', async (t) => {
    const data = { image: 'db', volumes: ['/srv/db:/data'], labels: { 'tallship.host': 'nowhere' } };
    const shop = await Shop.deploy(t, { db });
    await shop.write({ db, data });
    // With JSON output, the plan shares standard error with the warnings, as on a terminal.
    const { err } = await shop.cli.tsctl(`${deploy} --dry-run --force-recreate -o json`);
    assert.match(err, /tasks: replaced[^]*used by shop_data\n[^]*warning: .*no such node/);
  });
});

/** Tables and stacks show their own share of the list of problems. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { listData } from '../../../manager/protection/data-status.ts';
import { backupItem } from '../../../proto/model/backups/backups.ts';
import type { RouteStatus } from '../../../proto/gen/tallship/v1/RouteStatus.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { decode, encode, type Implementations } from '../../../proto/rpc/index.ts';
import { attachCli } from './cli-cluster.ts';
import { RestoreCluster } from './restore-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

test('each stack sees only its own backup failures, and missing data hides no other cause', async (t) => {
  const restores = await RestoreCluster.start(t);
  const { data } = restores;
  const { store, clock } = data.sim;
  await data.deploy('db', ['data'], { on: 1 });
  await data.setDisk(1, 'data', 'STORAGE_USED');
  data.agent(1).disk.rows.set('data', ['a']);
  await restores.backUp();
  const notified = await Notified.start(t, store, clock, data.sim);
  await data.setDisk(1, 'data', 'STORAGE_ABSENT');
  const { id } = await restores.backUp();
  const lost =
    store
      .view()
      .get('BACKUP_RUN', id)
      ?.items.find(({ error }) => error !== '') ?? assert.fail();
  const dump = backupItem({
    kind: 'BACKUP_DUMP',
    name: 'dump of crm_db',
    error: 'exit 1',
    services: ['crm_db'],
    stacks: ['crm'],
  });
  const items = [{ ...lost, stacks: ['gone'] }, dump];
  await store.update((tx) =>
    tx.patch('BACKUP_RUN', id, { state: 'BACKUP_PARTIAL', manifestId: 'm', error: '', items }),
  );
  await clock.advance(90_000);
  const entryOf = (stack: string): unknown => {
    const entry = notified.problems(stack).find(({ kind }) => kind === 'backup-failed');
    return entry && [entry.cause.replace('the last backup is incomplete: ', ''), entry.command, entry.causedBy];
  };
  const show = `tsctl backup ls ${id}`;
  assert.deepEqual(entryOf(''), [`dump of crm_db: exit 1; data: ${lost.error}`, show, undefined]);
  assert.deepEqual(entryOf('crm'), ['dump of crm_db: exit 1', show, undefined]);
  const warning = 'the command loses the writes that its copy lacks';
  assert.deepEqual(entryOf('gone'), [`data: ${lost.error}; ${warning}`, 'tsctl backup restore data', undefined]);
  assert.equal(entryOf('shop'), undefined);
  const whole = notified.problems().find(({ kind }) => kind === 'backup-failed') ?? assert.fail();
  assert.deepEqual(whole.affected?.volumes, ['data']);
  const db = store.view().byName('SERVICE', 'db')?.id ?? assert.fail();
  assert.deepEqual([whole.serviceIds, whole.affected.serviceIds], [[], [db]]);
  assert.equal(notified.payloads().find(({ kind }) => kind === 'backup-failed')?.command, show);
  const Backups = { GetBackups: async () => ({ runs: store.view().list('BACKUP_RUN') }) };
  const cli = await attachCli(data.sim, { Backups } as unknown as Implementations);
  const { out } = await cli.tsctl(show.replace('tsctl ', ''));
  await cli.stop();
  assert.match(out, /dump of crm_db .*failed: exit 1/);

  await store.update((tx) => tx.patch('BACKUP_RUN', id, { state: 'BACKUP_FAILED', error: 'no bucket' }));
  await clock.advance(1000);
  assert.deepEqual(entryOf(''), ['the last backup failed: no bucket', show, undefined]);
});

test('the row of a volume says that its dump failed, until a backup saves it', async (t) => {
  const restores = await RestoreCluster.start(t);
  const { data } = restores;
  const { store } = data.sim;
  await data.deploy('db', ['data'], { on: 1 });
  await data.setDisk(1, 'data', 'STORAGE_USED');
  data.agent(1).disk.rows.set('data', ['a']);
  const { id } = await restores.backUp();
  const notes = (): unknown => listData(store.view(), [], 0).map(({ problems }) => problems);
  assert.deepEqual(notes(), [[]]);
  const { items } = store.view().get('BACKUP_RUN', id) ?? assert.fail();
  const { nodeId, sources } = items.find(({ kind }) => kind === 'BACKUP_DATA') ?? assert.fail();
  const dump = backupItem({ kind: 'BACKUP_DUMP', name: 'dump of db', error: 'exit 1', nodeId, sources });
  await store.update((tx) => tx.patch('BACKUP_RUN', id, { state: 'BACKUP_PARTIAL', items: [...items, dump] }));
  assert.deepEqual(notes(), [['the last backup failed to save its dump']]);
  await data.sim.clock.advance(1000);
  await restores.backUp();
  assert.deepEqual(notes(), [[]]);
});

test('no table seems healthy while the list has a problem for it', async (t) => {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  const kinds = {
    'node ls': 'disk-low',
    'volume ls --cluster': 'data-missing',
    'backup ls': 'backup-failed',
    'cluster notify ls': 'notify-failing',
    'ingress nodes': 'proxy-failed',
    'ingress cert ls': 'certificate-expiring',
  };
  const scopes: Record<string, object> = {
    'disk-low': { nodeIds: ['n'] },
    'proxy-failed': { command: 'tsctl node ls', remedy: { kind: 'node ls' } },
    'certificate-expiring': { serviceIds: ['a'], severity: 'critical' },
  };
  const problems = Object.values(kinds).map((kind) => ({ id: kind, kind, title: `title of ${kind}`, ...scopes[kind] }));
  const routes = [
    { host: 'expired.test', serviceId: 'a', certificate: { state: 'expired' } },
    { host: 'valid.test', serviceId: 'a', certificate: { state: 'valid' } },
    { host: 'restarts.test', serviceId: 'b' },
    { host: 'other.test', serviceId: 'c' },
  ].map((route) => decode('RouteStatus', encode('RouteStatus', { ...route, service: 'web', health: 'healthy' })));
  const restarting = { id: 'r', kind: 'restarting', title: 'it restarts', serviceIds: ['b'] };
  const services = {
    Notifications: {
      ListProblems: async () => ({ problems: [...problems, restarting] }),
      GetNotifications: async () => ({}),
    },
    Ingress: { GetIngress: async () => ({ routes }) },
    Certificates: { ListCertificates: async () => ({}) },
    Backups: { GetBackups: async () => ({ repository: '/backups' }) },
  };
  const cli = await attachCli(cluster, services as unknown as Implementations);
  t.after(() => cli.stop().then(() => cluster.stop()));
  for (const [command, kind] of Object.entries(kinds)) {
    const { code, err } = await cli.tsctl(command);
    const titles = [kind, ...(command === 'node ls' ? ['proxy-failed'] : [])].map((one) => `title of ${one}`);
    assert.deepEqual([code, err.match(/title of \S+/g)], [0, titles], `${command}: ${err}`);
  }
  assert.match((await cli.tsctl('ingress nodes')).err, /run: tsctl node ls/);
  assert.doesNotMatch((await cli.tsctl('node ls')).err, /run: tsctl/);
  assert.equal((await cli.tsctl('node ls -q')).err, '');
  const { out } = await cli.tsctl('ingress ls');
  assert.match(out, /^expired.test +web +down .*title of certificate-expiring/m);
  assert.match(out, /^restarts.test +web +degraded .*it restarts/m);
  assert.match(out, /^valid.test +web +healthy/m);
  assert.match(out, /^other.test +web +healthy/m);
  const listed: RouteStatus[] = JSON.parse((await cli.tsctl('ingress ls -o json')).out);
  assert.deepEqual(
    listed.map(({ health, verdict }) => `${health}:${verdict?.health}`),
    ['healthy:down', 'healthy:healthy', 'healthy:degraded', 'healthy:healthy'],
  );
});

test('stack status shows a frozen store once another service fails for it', async (t) => {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  const { store, clock } = cluster;
  await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  const notified = await Notified.start(t, store, clock);
  const { tsctl, stop } = await attachCli(cluster, {
    Notifications: notificationsService(store, () => notified.detector),
  });
  t.after(() => stop().then(() => cluster.stop()));
  await tsctl('stack deploy --no-resolve-image -c - shop', {
    services: { web: { image: 'web' }, db: { image: 'db' } },
  });
  const report = async (seconds: number, cpuCores: number): Promise<void> => {
    for (let at = 0; at < seconds; at += 5) {
      const task = store
        .view()
        .list('TASK')
        .find((one) => one.serviceName === 'shop_db' && isServing(one));
      const { id: taskId, nodeId } = task ?? assert.fail();
      const destination = { kind: 'container', name: `shop_db.1.${taskId}`, service: 'shop_db', nodeId };
      const flow = {
        source: { service: 'shop_web' },
        destination,
        protocol: 'tcp',
        connections: 5,
        bytesReceived: 800,
      };
      const input = { nodeId, containers: [{ taskId, cpuCores }], flows: [flow] };
      for (const kind of ['stats', 'reports'] as const)
        notified[kind].notify(decode('NodeReport', encode('NodeReport', input)));
      await clock.advance(5000);
    }
  };
  const rowOfStore = async (): Promise<Record<string, string>> =>
    JSON.parse((await tsctl('stack status -o json shop')).out).find(({ name }: { name: string }) => name === 'db');
  await report(15, 0.001);
  await report(45, 0);
  assert.deepEqual([notified.problems(), (await rowOfStore())['health']], [[], 'running']);
  assert.ok(notified.risks().some(({ title }) => title === 'service shop_db has a frozen task'));
  cluster.fate = ({ serviceName }) => (serviceName === 'shop_web' ? 'FAILED' : 'RUNNING');
  await tsctl('service update --detach --force shop_web');
  await report(45, 0);
  const { health, cause = '', next = '' } = await rowOfStore();
  assert.deepEqual([health, next], ['degraded', 'tsctl service update --force shop_db']);
  assert.match(cause, /has a frozen task/);
  assert.equal((await tsctl(next.replace('tsctl ', ''))).code, 0);
  await report(5, 0.001);
  assert.equal((await rowOfStore())['health'], 'running');
});

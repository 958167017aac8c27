/** A schema migration on a clone of PostgreSQL under pgbench, from the first deploy of the preview to its expiry under another leader. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import {
  eventually,
  listNodes,
  onHost,
  openOwnCluster,
  tolerateStalls,
  tsctl,
  withFile,
  type Cluster,
} from './cluster.ts';
import { pgbenchImage } from './pgbench-image.ts';

const preview = 'bank-pr-42';
const url = 'https://bank-pr-42.example.org';
const addCertificate = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=wildcard \
  -addext 'subjectAltName=DNS:*.example.org' -addext basicConstraints=CA:FALSE -keyout - | tsctl ingress cert add -`;
const load = 'until pgbench -iq; do sleep 0.2; done; exec pgbench -n -c 2 -R 50 -T 9999';
const migration =
  "until psql -c 'alter table pgbench_accounts add if not exists note text'; do sleep 0.2; done; exec httpd -f -p 8000";
const hasMigrated = "select count(*) from information_schema.columns where column_name = 'note'";
const isBalanced = 'select (select sum(abalance) from pgbench_accounts) = (select sum(delta) from pgbench_history)';
const transactions = 'select count(*) from pgbench_history';
let cluster: Cluster;

/** `app` is the application: pgbench in the original, and the migration in the checkout. */
function deployBank(script: string, ...flags: string[]): Promise<string> {
  const image = `${lab.registryAddress}/${pgbenchImage().name}`;
  const common = { image, deploy: { update_config: { monitor: '200ms' } }, stop_grace_period: '1s' };
  const db = {
    ...common,
    environment: { POSTGRES_PASSWORD: 'example' },
    stop_signal: 'SIGINT',
    ports: ['5432:5432'],
    volumes: ['data:/var/lib/postgresql/data'],
  };
  const app = {
    ...common,
    init: true,
    command: ['sh', '-c', script],
    environment: { PGHOST: 'db', PGUSER: 'postgres', PGPASSWORD: 'example' },
    volumes: ['/srv/uploads:/uploads', '/cache'],
    labels: script === load ? {} : { 'tallship.domain': 'bank.example.org', 'tallship.domain.port': '8000' },
  };
  const volumes = { data: { name: 'ledger', labels: { 'tallship.copies': '2' } } };
  return withFile('compose.yaml', JSON.stringify({ services: { db, app }, volumes }), (path) =>
    tsctl(cluster, ['stack', 'deploy', '-c', path, 'bank', ...flags]),
  );
}

const shell = (host: string, script: string): Promise<string> => onHost(cluster, host, ['sh', '-ec', script]);
const inApp = (stack: string, ...command: string[]): Promise<string> =>
  tsctl(cluster, ['task', 'exec', `${stack}_app`, ...command]);

async function query(stack: string, ...statements: string[]): Promise<string[]> {
  return (await inApp(stack, 'psql', '-qAt', ...statements.flatMap((one) => ['-c', one]))).trim().split('\n');
}

async function leader(on = 'h1'): Promise<string> {
  return (await listNodes(cluster, { on })).find(({ manager }) => manager?.leader)?.description.hostname ?? '';
}

describe('a preview of a database', () => {
  let original: string;

  before(async () => {
    cluster = await openOwnCluster('previews', { hostCount: 3, managerCount: 3 });
    await Promise.all([pushImage(cluster.lab, pgbenchImage()), tolerateStalls(cluster), shell('h1', addCertificate)]);
    await deployBank(load);
    await eventually('pgbench runs', async () => Number(await query('bank', transactions)) > 0);
    await inApp('bank', 'sh', '-c', 'echo original >/uploads/file');
    original = await tsctl(cluster, ['stack', 'ps', '-q', 'bank']);
  });
  after(() => lab.down(cluster.lab));

  it('migrates a consistent clone, behind a password and without outbound traffic', async () => {
    const report = JSON.parse(await deployBank(migration, '--preview', 'pr-42', '--data-from', 'bank', '-o', 'json'));
    assert.deepEqual(report.urls, [url]);
    assert.deepEqual(await query(preview, hasMigrated, isBalanced), ['1', 't']);
    assert.equal(
      await inApp(preview, 'sh', '-c', 'cat /uploads/file; echo preview | tee /uploads/file >/cache/file'),
      'original\n',
    );

    const visit = (user: string): Promise<string> =>
      shell(lab.routerName, `curl -sk -o /dev/null -w '%{http_code}' --connect-to ::h1: ${user} ${url}/uploads/file`);
    await eventually(
      'the preview answers',
      async () => (await visit(`-u preview:${report.preview.password}`)) === '200',
    );
    assert.equal(await visit(''), '401');

    // The original's published port is outside the preview.
    const probe = `pg_isready -t 1 -h ${lab.mainAddress('h1')} || true`;
    assert.match(await inApp('bank', 'sh', '-c', probe), /accepting connections/);
    assert.match(await inApp(preview, 'sh', '-c', probe), /no response/);
  });

  it('keeps its data when it is deployed again, and leaves nothing behind when it expires under another leader', async () => {
    await query(preview, 'create table kept ()');
    await deployBank(migration, '--preview', 'pr-42', '--data-from', 'bank');
    assert.deepEqual(await query(preview, 'select count(*) from kept'), ['0']);
    const first = await leader();
    await deployBank(migration, '--preview', 'pr-42', '--ttl', '10s', '--detach');
    await lab.cut(cluster.lab, first);
    await eventually(
      'another manager leads',
      async () => ![first, ''].includes(await leader(first === 'h1' ? 'h2' : 'h1')),
    );
    await lab.heal(cluster.lab);
    await eventually('the preview is gone', async () => !(await tsctl(cluster, ['stack', 'ls'])).includes(preview));
    assert.match(await tsctl(cluster, ['audit', '--filter', `stack=${preview}`]), /preview expiry +remove stack/);
    for (const list of [
      'service ls',
      'network ls',
      'secret ls',
      'volume ls --cluster',
      'ingress ls',
      'ingress cert ls',
    ])
      assert.doesNotMatch(await tsctl(cluster, list.split(' ')), /pr-42/);
    for (const host of cluster.hosts)
      assert.equal(
        await onHost(cluster, host, ['find', '/var/lib/tallship', '-maxdepth', '3', '-name', '*pr-42*']),
        '',
      );
  });

  it('has neither changed nor interrupted the original', async () => {
    assert.deepEqual(await query('bank', hasMigrated, isBalanced), ['0', 't']);
    assert.equal(await inApp('bank', 'cat', '/uploads/file'), 'original\n');
    assert.equal(await tsctl(cluster, ['stack', 'ps', '-q', 'bank']), original);
  });
});

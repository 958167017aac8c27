/** A service with a replicated volume and a writable project directory and file, through rollbacks and two power failures. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { converged, eventually, onHost, openOwnCluster, tolerateStalls, tsctl, type Cluster } from './cluster.ts';

const labels = { 'tallship.copies': '2', 'tallship.failover': 'fast' };
/** Each host has its own state directory, which survives a power failure. */
const project = '/var/lib/tallship/shop';
const conf = `${project}/conf`;

let cluster: Cluster;
let on = 'h1';
let nextImage: string;

const sh = (host: string, text: string): Promise<string> => onHost(cluster, host, ['bash', '--norc', '-ec', text]);
const run = (...args: string[]): Promise<string> => tsctl(cluster, args, { on });
const inApp = async (text: string): Promise<string> => (await run('task', 'exec', 'shop_app', 'sh', '-c', text)).trim();
const appHost = async (): Promise<string> => (await converged(cluster, 'shop_app', 1, { on }))[0]?.host ?? '';
const copies = async (): Promise<VolumeCopy[]> => JSON.parse(await run('volume', 'ls', '--cluster', '-o', 'json'));
const isBlocked = async (): Promise<boolean> => /cannot fail over/.test(await sh(on, 'tsctl status 2>&1 || true'));

function deploy(image = cluster.image): Promise<string> {
  const command = ['sh', '-c', 'chown -R 5:5 /etc/app && touch /etc/app/app.conf /etc/single.conf && exec sleep 9999'];
  const volumes = ['data:/data', './conf:/etc/app', './single.conf:/etc/single.conf'];
  const app = { image, init: true, command, volumes };
  const compose = JSON.stringify({ services: { app }, volumes: { data: { labels } } });
  return sh(
    'h1',
    `cd ${project}; cat >compose.yaml <<'END'\n${compose}\nEND\ntsctl stack deploy -c compose.yaml shop 2>&1`,
  );
}

async function freshStandby(isWanted: (host: string) => boolean = () => true): Promise<void> {
  const sinceMs = Date.now();
  await eventually('a standby copy is up to date', async () => {
    const { protection } = (await copies()).find((copy) => copy.source === 'shop_data' && copy.protection) ?? {};
    return (
      protection?.standbys.some(({ hostname, takenAtMs = 0 }) => takenAtMs > sinceMs && isWanted(hostname)) === true
    );
  });
}

async function failOver(): Promise<void> {
  const lost = await appHost();
  on = cluster.hosts.find((host) => host !== lost) ?? '';
  await lab.powerOff(cluster.lab, lost);
  await eventually('the service runs on another host', async () => (await appHost()) !== lost);
}

describe('a project directory beside a replicated volume', () => {
  before(async () => {
    cluster = await openOwnCluster('project', { hostCount: 3, managerCount: 3 });
    [nextImage] = await Promise.all([
      pushImage(cluster.lab, { name: 'test/box:2', programs: [], command: ['true'] }),
      pushImage(cluster.lab, { name: 'test/box:1', programs: [], command: [] }),
      tolerateStalls(cluster),
    ]);
    await sh('h1', `mkdir -p ${conf}; echo first >${conf}/app.conf; echo single >${project}/single.conf`);
  });
  after(() => lab.down(cluster.lab));

  it('prevents no failover after a deploy, nor after one with edited files', async () => {
    assert.doesNotMatch(await deploy(), /cannot fail over/);
    await freshStandby();
    await sh('h1', `echo second >${conf}/app.conf`);
    await eventually('the edit is noticed', isBlocked);
    assert.doesNotMatch(await deploy(), /cannot fail over/);
    await eventually('the edit is deployed', async () => !(await isBlocked()));
  });

  it('prevents none after a rollback with data either', async () => {
    await inApp('echo row >/data/row');
    await deploy(nextImage);
    await inApp('echo migrated >/data/row; echo migrated >/etc/app/app.conf');
    await run('stack', 'rollback', '--with-data', '--force', 'shop');
    assert.equal(await inApp('cat /data/row /etc/app/app.conf'), 'row\nsecond');
    await eventually('the restored files count as unchanged', async () => !(await isBlocked()));
  });

  it('is filled again after a power failure, and does not keep the volume from its checkpoint', async () => {
    await sh('h1', `echo edited >${conf}/app.conf`);
    await deploy(nextImage);
    await inApp('echo migrated >/data/row; sync');
    await freshStandby();
    await freshStandby();
    assert.equal(await appHost(), 'h1');
    await failOver();
    assert.equal(await inApp('cat /data/row /etc/app/app.conf /etc/single.conf'), 'migrated\nedited\nsingle');
    assert.doesNotMatch(await sh(on, 'tsctl stack rollback --with-data --force shop 2>&1'), /stays as it is/);
    assert.equal(await inApp('cat /data/row /etc/app/app.conf /etc/single.conf'), 'row\nsecond\nsingle');
  });

  it('leaves a stale copy on the old host', async () => {
    await lab.powerOn(cluster.lab, 'h1', 'agent');
    await eventually('the old copy is listed', async () =>
      (await copies()).some((one) => one.source === conf && one.hostname === 'h1' && one.leftover?.kind === 'stale'),
    );
  });

  it('fails over again, back to the old host, from which an edit was deployed', async () => {
    await eventually('the manager on h1 answers', () => tsctl(cluster, ['node', 'ls']).then(() => true));
    await sh('h1', `echo third >${conf}/app.conf`);
    await deploy();
    assert.equal(await inApp('cat /etc/app/app.conf'), 'third');
    const lost = await appHost();
    await run('node', 'update', '--availability', 'drain', lost === 'h2' ? 'h3' : 'h2');
    await freshStandby((host) => host === 'h1');
    await failOver();
    assert.equal(await appHost(), 'h1');
    assert.equal(await inApp('cat /data/row /etc/app/* /etc/single.conf'), 'row\nthird\nsingle');
    await lab.powerOn(cluster.lab, lost, 'agent');
  });

  it('prevents the failover once a container has written to it', async () => {
    assert.equal(await isBlocked(), false);
    await inApp('echo upload >/etc/app/upload');
    await eventually('the status says so', isBlocked);
  });

  it('has no effect on another stack, which gets the labels and updates its reader start-first', async () => {
    const release = (volumeLabels: object, version: string): Promise<string> => {
      const common = { image: cluster.image, init: true };
      const app = {
        ...common,
        command: ['sh', '-c', 'echo picture >/media/file; exec sleep 9999'],
        volumes: ['media:/media'],
      };
      const front = {
        ...common,
        command: ['sleep', '9999'],
        environment: { VERSION: version },
        volumes: ['media:/media:ro'],
        depends_on: ['app'],
        deploy: { update_config: { order: 'start-first', monitor: '100ms' } },
      };
      const compose = JSON.stringify({ services: { app, front }, volumes: { media: { labels: volumeLabels } } });
      return sh('h1', `cd /tmp; tsctl stack deploy -c - site 2>&1 <<'END'\n${compose}\nEND`);
    };
    const auto = { ...labels, 'tallship.failover': 'auto' };
    await release({}, '1');
    await release(auto, '1');
    await release(auto, '2');
    await converged(cluster, 'site_front', 1, { on });
    const seen = await run('task', 'exec', 'site_front', 'sh', '-c', 'echo $VERSION; cat /media/file');
    assert.equal(seen.trim(), '2\npicture');
  });
});

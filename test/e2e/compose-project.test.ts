import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import {
  converged,
  eventually,
  fetchOn,
  killAgent,
  listTasks,
  onHost,
  openOwnCluster,
  tolerateStalls,
  replicasOf,
  tsctl,
} from './cluster.ts';
import type { Cluster } from './cluster.ts';
import { officialImages } from './compose-project/images.ts';

const traefik = findProgram('traefik');
const skip = skipUnless(traefik, 'traefik is not installed; run test/install-programs');

/** Lab hosts share most of their file system, but not this directory, which also survives a power cycle. */
const project = '/etc/tallship/guestbook';
const rows: string[] = [];
let cluster: Cluster;

const inProject = (script: string): Promise<string> =>
  onHost(cluster, 'h1', ['env', '-C', project, 'sh', '-ec', script], { timeoutMs: 240_000 });

async function expectPage(path: string, expected: string, host = 'h1'): Promise<void> {
  await eventually(`Traefik serves ${path} on ${host}`, async () => {
    assert.equal((await fetchOn(cluster, host, `http://${host}:8080${path}`)).trim(), expected);
    return true;
  });
}

async function writeAndReadRows(step: string): Promise<void> {
  for (const host of cluster.hosts) {
    await expectPage(`/api/entries?${step}-${host}`, 'stored', host);
    rows.push(`${step}-${host}`);
    await expectPage('/api/entries', rows.join('\n'), host);
  }
}

async function hostOf(service: string): Promise<string> {
  const [replica] = await converged(cluster, service, 1);
  assert.ok(replica);
  return replica.host;
}

async function runningContainers(): Promise<string[]> {
  const running = (await listTasks(cluster)).filter(({ status }) => status.state === 'RUNNING');
  return running.map(({ status }) => status.containerId).sort();
}

let unfinishedStep: string | undefined;

/** Each step builds on those before it, so after a failure the rest fail at once instead of timing out. */
function step(name: string, run: () => Promise<void>): void {
  it(name, async () => {
    assert.equal(unfinishedStep, undefined, 'an earlier step failed');
    unfinishedStep = name;
    await run();
    unfinishedStep = undefined;
  });
}

describe('a single-host Compose project on three hosts', { skip }, () => {
  before(async () => {
    cluster = await openOwnCluster('project', { hostCount: 3, managerCount: 3 });
    await tolerateStalls(cluster);
    await Promise.all(officialImages(traefik ?? '').map((image) => pushImage(cluster.lab, image)));
    await onHost(cluster, 'h1', ['cp', '-r', join(import.meta.dirname, 'compose-project/project'), project]);
  });
  after(async () => {
    if (process.env['TALLSHIP_TEST_KEEP'] === undefined) await lab.down(cluster.lab);
  });

  step('deploys unchanged and runs the migration once', async () => {
    await inProject('tsctl stack deploy');
    await expectPage('/index.txt', 'page v1');
    await writeAndReadRows('deployed');
    const migrations = (await listTasks(cluster)).filter(({ serviceName }) => serviceName === 'guestbook_migrate');
    assert.deepEqual(
      migrations.map(({ status }) => status.state),
      ['COMPLETE'],
    );
  });

  step('replaces no container when nothing has changed', async () => {
    const containers = await runningContainers();
    await inProject('tsctl stack deploy');
    assert.deepEqual(await runningContainers(), containers);
  });

  step('scales the built image and the project files to every host', async () => {
    await tsctl(cluster, ['service', 'scale', 'guestbook_app=3', 'guestbook_web=3']);
    for (const service of ['guestbook_app', 'guestbook_web']) {
      const replicas = await converged(cluster, service, 3);
      assert.deepEqual(replicas.map(({ host }) => host).sort(), cluster.hosts);
    }
    await writeAndReadRows('scaled');
  });

  step('serves while the agents restart', async () => {
    for (const host of cluster.hosts) {
      await killAgent(cluster, host);
      await writeAndReadRows(`restarted-${host}`);
    }
  });

  step('updates code, files and the database, and Traefik finds the new tasks', async () => {
    const [database] = await converged(cluster, 'guestbook_db', 1);
    await inProject('sed -i s/v1/v2/ nginx.conf html/index.txt app/version; RELEASE=2 tsctl stack deploy');
    await expectPage('/config', 'config v2');
    await expectPage('/index.txt', 'page v2');
    await expectPage('/api/version', 'app v2');
    const [updated] = await converged(cluster, 'guestbook_db', 1);
    assert.notEqual(updated?.task.id, database?.task.id);
    assert.equal(updated?.host, database?.host);
    await writeAndReadRows('updated');
  });

  step('routes to a task on another host than Traefik', async () => {
    const elsewhere = `node.hostname!=${await hostOf('guestbook_proxy')}`;
    await tsctl(cluster, ['service', 'update', '--replicas', '1', '--constraint-add', elsewhere, 'guestbook_web']);
    await writeAndReadRows('moved');
  });

  step("waits for the database's host while it is off, and then has every row", async () => {
    const host = await hostOf('guestbook_db');
    const on = host === 'h1' ? 'h2' : 'h1';
    await lab.powerOff(cluster.lab, host);
    await eventually('service ps names the volume and its node', async () => {
      const tasks = await tsctl(cluster, ['service', 'ps', '--no-trunc', 'guestbook_db'], { on });
      assert.match(tasks, new RegExp(`guestbook_pgdata.*${host}|${host}.*guestbook_pgdata`));
      return true;
    });
    assert.deepEqual(await replicasOf(cluster, 'guestbook_db', { on }), []);
    await expectPage('/api/version', 'app v2', on);
    await lab.powerOn(cluster.lab, host, 'agent');
    assert.equal(await hostOf('guestbook_db'), host);
    await writeAndReadRows('rebooted');
  });
});

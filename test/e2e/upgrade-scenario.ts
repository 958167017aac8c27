import assert from 'node:assert/strict';
import { createReadStream } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { after, before, describe } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { runResult } from '../../deploy/lab/run.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { formatVersion, versionOf } from '../../proto/model/cluster/format-version.ts';
import { isFinal, type StoredObject } from '../../proto/model/index.ts';
import { readSnapshot } from '../../proto/rpc/objects/snapshot.ts';
import type { Release } from '../../proto/testing/releases.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { currentPrograms, releasePrograms } from './bundles.ts';
import { eventually, listNodes, listTasks, managers, onHost, openOwnCluster, type Cluster } from './cluster.ts';
import { registryLogin, secretData } from './find-secrets.ts';

// What the upgrade tests share: three managers and a worker that run a released commit, with data and open connections.

const project = resolve(import.meta.dirname, '../..');

/** First on each host's PATH. A link there upgrades that one host. */
const installed = '/etc/tallship/bin';
export const image = 'registry:5000/box:1';
export const on = (host: string) => ({ placement: { constraints: [`node.hostname==${host}`] } });
/** Holds one connection open and never reconnects, so the file stops growing if it breaks. */
const traffic = (target: string, file: string): string =>
  `while sleep 0.2; do echo tick; done | busybox nc ${target} >${file}`;

const compose = {
  services: {
    echo: { image, init: true, command: 'nc -ll -p 7000 -e cat', ports: ['7000:7000'], deploy: on('h3') },
    client: {
      image,
      init: true,
      command: ['sh', '-c', traffic('echo 7000', '/tmp/ticks')],
      depends_on: ['echo'],
      deploy: on('h4'),
    },
    db: { image, init: true, volumes: ['data:/data', '/anonymous'], secrets: ['password'], configs: ['site'] },
    everywhere: { image, init: true, deploy: { mode: 'global' } },
    job: { image, command: 'echo job-ran', deploy: { mode: 'replicated-job' } },
  },
  volumes: { data: {} },
  secrets: { password: { file: 'password' } },
  configs: { site: { content: 'site\n' } },
};

export let cluster: Cluster;
let work: string;
let released: string;
let current: string;
let containersBefore: string[];
let jobLogBefore: string[];

/** Runs a script on a host, where `$old` and `$new` are the two versions of tsctl. */
export async function shell(host: string, script: string): Promise<string> {
  const env = ['env', '-C', work, `old=${released}/tsctl`, `new=${current}/tsctl`];
  return (await onHost(cluster, host, [...env, 'sh', '-ec', script], { timeoutMs: 240_000 })).trim();
}

export function writeCompose(file: string, content: object): Promise<void> {
  return writeFile(join(work, file), JSON.stringify(content));
}

/** A backup as it is stored, without the conversions of a manager that reads it. */
export async function readBackup(file: string): Promise<{ version: number; objects: StoredObject[] }> {
  const records = await Array.fromAsync(readSnapshot(createReadStream(join(work, file))));
  return { version: records[0]?.formatVersion ?? 0, objects: records.flatMap(({ objects }) => objects) };
}

/** Those of the `app` stack and the standalone one. Tests may replace the tasks of their own stacks. */
function runningContainers(): Promise<string[]> {
  const format = '{{.Name}} {{.Id}} {{.State.Pid}} {{.State.StartedAt}}';
  const list = `$old container inspect --format '${format}' $($old ps -q) | grep -E '^/(app_|plain)' | sort`;
  return Promise.all(cluster.hosts.map((host) => shell(host, list)));
}

/** Each line names its task and host. */
async function jobLog(): Promise<string[]> {
  return (await shell('h1', '$old service logs app_job')).split('\n').toSorted();
}

/**
 * The log of the job once its tasks have ended. The job may have run more than once: on a busy machine, the release can take a node for
 * down before that node has reported the run, and then starts another task. The upgrade must neither add a run nor lose one.
 */
async function finalJobLog(): Promise<string[]> {
  let lines: string[] = [];
  await eventually('the job has ended, and has a log', async () => {
    const states = (await listTasks(cluster)).flatMap((task) =>
      task.serviceName === 'app_job' ? task.status.state : [],
    );
    if (!states.includes('COMPLETE') || !states.every(isFinal)) return false;
    lines = await jobLog();
    return lines.every((line) => line.endsWith('job-ran'));
  });
  return lines;
}

export async function expectTraffic(): Promise<void> {
  for (const count of ['$old task exec app_client wc -l /tmp/ticks', 'wc -l ticks']) {
    const counts = new Set<string>();
    await eventually(`the connection is alive: ${count}`, async () => counts.add(await shell('h1', count)).size > 1);
  }
}

export async function expectSameContainers(): Promise<void> {
  assert.ok(containersBefore.every((list) => list.includes('app_everywhere')));
  await eventually('the same containers run', async () => {
    assert.deepEqual(await runningContainers(), containersBefore);
    return true;
  });
}

export async function healthy(): Promise<void> {
  await eventually('all nodes are ready', async () =>
    (await listNodes(cluster)).every(
      ({ status, manager }) => status.state === 'READY' && manager?.reachability !== 'UNREACHABLE',
    ),
  );
}

export async function upgrade(host: string): Promise<void> {
  await shell(host, `ln -s ${current} ${installed}; kill $(cat /run/lab/agent.pid)`);
  await eventually(`${host} is back`, async () =>
    (await listNodes(cluster)).some((node) => node.description.hostname === host && versionOf(node) === formatVersion),
  );
  await healthy();
  await expectTraffic();
}

/** A leader that stops hands over to the most up-to-date follower, so the other one is paused meanwhile. An election may still differ. */
export async function makeLeader(host: string): Promise<void> {
  const leader = async (): Promise<string | undefined> =>
    (await listNodes(cluster, { on: host })).find(({ manager }) => manager?.leader)?.description.hostname;
  await eventually(`${host} leads`, async () => {
    const previous = await leader();
    if (previous === host || previous === undefined) return previous === host;
    const other = managers.find((name) => name !== host && name !== previous) ?? assert.fail();
    const pid = await shell(other, 'pgrep -x -P $(cat /run/lab/agent.pid) tsmanager');
    await shell(other, `kill -STOP ${pid}`);
    try {
      await shell(
        previous,
        `$old node update --label-add handover=$$ ${previous}
        agent=$(cat /run/lab/agent.pid); kill $agent; while [ -e /proc/$agent ]; do sleep 0.1; done`,
      );
    } finally {
      await shell(other, `kill -CONT ${pid}`);
    }
    await lab.waitForAgent(cluster.lab, previous);
    await healthy();
    return false;
  });
}

/** Call this once the managers are upgraded, and h4 is not. */
export async function expectRaisedVersion(): Promise<void> {
  const info = "$new cluster info --format '{{.FormatVersion}}'";
  await eventually('the cluster version is raised', async () => (await shell('h1', info)) === `${formatVersion}`);
  await shell('h1', '$new cluster snapshot new.snapshot');
  assert.equal((await readBackup('new.snapshot')).version, formatVersion);
  await assert.rejects(
    shell('h1', '$old node promote h4'),
    new RegExp(`has format version ${formatVersion}, but h4 .* upgrade it first`),
  );
}

export async function expectData(): Promise<void> {
  await shell('h1', '$old service update --update-monitor 100ms --env-add A=1 app_db');
  const files = await shell('h1', '$old task exec app_db cat /data/row /anonymous/row /run/secrets/password /site');
  assert.equal(files, `named\nanonymous\n${secretData}\nsite`);
  await eventually('the volume is listed', async () =>
    (await shell('h1', '$new volume ls --cluster')).includes('app_data'),
  );
  await eventually('the job has its log, and has not run again', async () => {
    assert.deepEqual(await jobLog(), jobLogBefore);
    return true;
  });
  assert.match(await shell('h1', '$old node inspect h4'), /"zone": "a"/);
  assert.equal(await shell('h4', '$old start -a stopped'), 'run\nrun\nrun\nrun');
  assert.equal(await shell('h4', '$old run --rm --network local mine:1 echo kept'), 'kept');
}

/** Writes a row to the volume `shop_rows`, waits until the standby copy has it, and returns the standby's host. */
export async function replicate(row: string): Promise<string> {
  await shell('h1', `$old task exec shop_db sh -c 'echo ${row} >>/rows/table'`);
  const sinceMs = Date.now();
  let host = '';
  await eventually('the standby copy is up to date', async () => {
    const copies: VolumeCopy[] = JSON.parse(await shell('h1', '$old volume ls --cluster -o json'));
    const [standby] = copies.find(({ source }) => source === 'shop_rows')?.protection?.standbys ?? [];
    host = standby?.hostname ?? '';
    return (standby?.takenAtMs ?? 0) > sinceMs;
  });
  return host;
}

/** Backs up the cluster, checks that `shop_rows` was saved, and returns the ID of the backup. */
export async function backUp(cli: '$old' | '$new'): Promise<string> {
  const output = await shell('h1', `${cli} backup run 2>&1`);
  assert.match(output, /^shop_rows .* saved$/m);
  return /Backup (\w+) is complete/.exec(output)?.[1] ?? assert.fail(output);
}

/** Makes h4 the only node of a new cluster. The managers must be off. */
export async function restore(file: string): Promise<void> {
  await shell('h4', `$new cluster leave --force; $new cluster restore ${file}`);
  const objects = await shell('h4', 'for kind in service secret config network; do $new $kind ls; done');
  for (const name of [...Object.keys(compose.services), 'password', 'site', 'default'])
    assert.match(objects, new RegExp(`app_${name}`));
}

async function start(release: Release): Promise<void> {
  work = await mkdtemp(join(tmpdir(), 'tallship-upgrade-'));
  released = await releasePrograms(release);
  current = await currentPrograms();
  cluster = await openOwnCluster('upgrade', {
    hostCount: 4,
    managerCount: 3,
    programs: `${installed}:${released}`,
  });
  await pushImage(cluster.lab, { name: 'box:1', programs: [], command: ['sleep', '3600'] });
  await writeCompose('compose.yaml', compose);
  await shell(
    'h1',
    `echo ${secretData} >password; ${registryLogin}
      $old stack deploy --with-registry-auth app
      $old cluster token --rotate
      $old node update --label-add zone=a h4
      $old task exec app_db sh -c 'echo named >/data/row; echo anonymous >/anonymous/row'`,
  );
  await shell(
    'h4',
    `$old tag $($old images -q | head -n 1) mine:1
      $old network create -d bridge local
      $old run -d --init --name plain --network local mine:1
      $old run --name stopped -v own:/own mine:1 sh -c 'echo run >>/layer; echo run >>/own/row; cat /layer /own/row'`,
  );
  await shell(
    lab.routerName,
    `setsid -f sh -c '${traffic(`${lab.mainAddress('h2')} 7000`, 'ticks')}' </dev/null >/dev/null 2>&1`,
  );
  await expectTraffic();
  jobLogBefore = await finalJobLog();
  containersBefore = await runningContainers();
}

/** Why an upgrade from the release cannot be tested, if it cannot. `programs` are those that the tests need beyond a lab's. */
export async function skipUpgrade(release: Release, programs: readonly string[]): Promise<string | false> {
  const hasRelease = (await runResult('git', ['-C', project, 'cat-file', '-e', release])).code === 0;
  return (
    skipUnless(hasRelease, `commit ${release} is not in this clone; fetch the full history`) ||
    skipUnless(
      programs.every((name) => findProgram(name)),
      `one of ${programs.join(', ')} is not installed`,
    )
  );
}

export async function describeUpgrade(
  release: Release,
  programs: readonly string[],
  defineTests: () => void,
): Promise<void> {
  const skip = await skipUpgrade(release, programs);
  describe(`an upgrade from ${release} under traffic`, { skip }, () => {
    before(() => start(release));
    after(async () => {
      if (process.env['TALLSHIP_TEST_KEEP'] !== undefined) return;
      await lab.down(cluster.lab);
      await rm(work, { recursive: true });
    });
    defineTests();
  });
}

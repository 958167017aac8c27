import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { run, runResult } from '../../deploy/lab/run.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { needsUpgrade } from '../../proto/model/format.ts';
import { skipUnless } from '../../proto/testing/requirements.ts';
import { converged, eventually, listNodes, onHost, openOwnCluster, type Cluster } from './cluster.ts';
import { expectNoSecrets, findSecrets, registryLogin, secretData, secretsOf } from './find-secrets.ts';

const release = 'c87447e';
const project = resolve(import.meta.dirname, '../..');
const hasRelease = (await runResult('git', ['-C', project, 'cat-file', '-e', release])).code === 0;
const skip = skipUnless(hasRelease, `commit ${release} is not in this clone; fetch the full history`);

/** First on each host's PATH. A link there upgrades that one host. */
const installed = '/etc/tallship/bin';
const image = 'registry:5000/box:1';
const on = (host: string) => ({ placement: { constraints: [`node.hostname==${host}`] } });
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

let cluster: Cluster;
let work: string;
let current: string;
let containersBefore: string[];

/** Runs a script on a host, where `$old` and `$new` are the two versions of tsctl. */
async function shell(host: string, script: string): Promise<string> {
  const env = ['env', '-C', work, `old=${work}/dist/tallship/bin/tsctl`, `new=${current}/tsctl`];
  return (await onHost(cluster, host, [...env, 'sh', '-ec', script], { timeoutMs: 240_000 })).trim();
}

function runningContainers(): Promise<string[]> {
  const list = "$old container inspect --format '{{.Id}} {{.State.Pid}} {{.State.StartedAt}}' $($old ps -q) | sort";
  return Promise.all(cluster.hosts.map((host) => shell(host, list)));
}

async function expectTraffic(): Promise<void> {
  for (const count of ['$old task exec app_client wc -l /tmp/ticks', 'wc -l ticks']) {
    const counts = new Set<string>();
    await eventually(`the connection is alive: ${count}`, async () => counts.add(await shell('h1', count)).size > 1);
  }
}

async function upgrade(host: string): Promise<void> {
  await shell(host, `ln -s ${current} ${installed}; kill $(cat /run/lab/agent.pid)`);
  await eventually(`${host} is back`, async () => {
    const nodes = await listNodes(cluster);
    const isHealthy = nodes.every(
      ({ status, manager }) => status.state === 'READY' && manager?.reachability !== 'UNREACHABLE',
    );
    return isHealthy && nodes.some((node) => node.description.hostname === host && !needsUpgrade(node));
  });
  await expectTraffic();
}

describe(`an upgrade from ${release} under traffic`, { skip }, () => {
  before(async () => {
    work = await mkdtemp(join(tmpdir(), 'tallship-upgrade-'));
    const build =
      'git -C "$1" archive "$2" | tar -x; ln -s "$1/node_modules" .; node_modules/.bin/node deploy/bundle.ts';
    await run('env', ['-C', work, 'sh', '-ec', build, 'sh', project, release]);
    current = process.env['TALLSHIP_TEST_BUNDLE'] ?? join(project, 'dist/tallship/bin');
    if (process.env['TALLSHIP_TEST_BUNDLE'] === undefined)
      await run(process.execPath, [join(project, 'deploy/bundle.ts')]);
    cluster = await openOwnCluster('upgrade', {
      hostCount: 4,
      managerCount: 3,
      programs: `${installed}:${work}/dist/tallship/bin`,
    });
    await pushImage(cluster.lab, { name: 'box:1', programs: [], command: ['sleep', '3600'] });
    await writeFile(join(work, 'compose.yaml'), JSON.stringify(compose));
    await shell(
      'h1',
      `echo ${secretData} >password; ${registryLogin}
      $old stack deploy --with-registry-auth app
      $old cluster token --rotate
      $old node update --label-add zone=a h4
      $old task exec app_db sh -c 'echo named >/data/row; echo anonymous >/anonymous/row'
      $old cluster snapshot old.snapshot`,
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
    containersBefore = await runningContainers();
  });
  after(async () => {
    if (process.env['TALLSHIP_TEST_KEEP'] !== undefined) return;
    await lab.down(cluster.lab);
    await rm(work, { recursive: true });
  });

  it('starts from unencrypted state', async () => {
    const secrets = await secretsOf(cluster);
    const expected = [/raft\/log.*: secretData/, /raft\/snapshot.*: caKey/, /h4.*task: registryPassword/];
    await eventually('the secrets are found', async () => {
      const found = (await findSecrets(cluster, secrets)).join('\n');
      return expected.every((pattern) => pattern.test(found));
    });
  });

  it('holds new settings back until the nodes know them, and keeps connections open', async () => {
    const modern = { image, init: true, domainname: 'example.test', deploy: on('h4') };
    await writeFile(join(work, 'modern.yaml'), JSON.stringify({ services: { modern } }));
    const deploy = '$new stack deploy --detach -c modern.yaml next';
    await upgrade('h2');
    await assert.rejects(shell('h1', deploy), /domainname.*upgrade h1, h3 first/);
    await shell('h1', `sed -i '1s/{/{ "snapshots": { "intervalHours": 0.001 },/' /etc/tallship/agent.yaml`);
    await upgrade('h1');
    await upgrade('h3');
    await shell('h1', deploy);
    await eventually('the task waits', async () =>
      /needs an upgrade/.test(await shell('h1', '$new service ps next_modern')),
    );
    await upgrade('h4');
    await converged(cluster, 'next_modern', 1);
    await shell('h1', '$new stack rm next');
  });

  it('has restarted no container', async () => {
    await eventually('the same containers run', async () => {
      assert.deepEqual(await runningContainers(), containersBefore);
      return true;
    });
  });

  it("leaves no secret in any node's data directory", async () => {
    await expectNoSecrets(cluster, await secretsOf(cluster));
  });

  it('keeps all data, and the old CLI still works', async () => {
    await shell('h1', '$old service update --update-monitor 100ms --env-add A=1 app_db');
    const files = await shell('h1', '$old task exec app_db cat /data/row /anonymous/row /run/secrets/password /site');
    assert.equal(files, `named\nanonymous\n${secretData}\nsite`);
    await eventually('the volume is listed', async () =>
      (await shell('h1', '$new volume ls --cluster')).includes('app_data'),
    );
    await eventually('the job has its log', async () => {
      assert.match(await shell('h1', '$old service logs app_job'), /^.*job-ran$/);
      return true;
    });
    assert.match(await shell('h1', '$old node inspect h4'), /"zone": "a"/);
    assert.equal(await shell('h4', '$old start -a stopped'), 'run\nrun\nrun\nrun');
    assert.equal(await shell('h4', '$old run --rm --network local mine:1 echo kept'), 'kept');
  });

  it("keeps a container's writable layer when its records are damaged", async () => {
    await shell(
      'h4',
      `id=$($new container inspect --format '{{.Id}}' stopped)
      : >/var/lib/tallship/images/containers/$id/root.json; kill -9 $(cat /run/lab/agent.pid)`,
    );
    await lab.waitForAgent(cluster.lab, 'h4');
    assert.equal((await shell('h4', '$new start -a stopped')).split('\n').length, 6);
  });

  it('restores the old backup and a scheduled snapshot', async () => {
    await shell('h1', 'cp $(ls /var/lib/tallship/snapshots/*/*.snapshot | tail -n 1) scheduled.snapshot');
    await shell('h1', 'cp /var/lib/tallship/snapshots/*/snapshot.key .');
    for (const host of ['h1', 'h2', 'h3']) await lab.powerOff(cluster.lab, host);
    for (const file of ['old.snapshot', 'scheduled.snapshot']) {
      await shell('h4', `$new cluster leave --force; $new cluster restore ${file}`);
      const objects = await shell('h4', 'for kind in service secret config network; do $new $kind ls; done');
      for (const name of [...Object.keys(compose.services), 'password', 'site', 'default'])
        assert.match(objects, new RegExp(`app_${name}`));
    }
  });
});

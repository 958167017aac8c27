import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import {
  converged,
  eventually,
  killAgent,
  listNodes,
  onHost,
  openOwnCluster,
  tolerateStalls,
  waitLimitMs,
  type Cluster,
} from './cluster.ts';
import { expectNoSecrets, keyLine, registryLogin, secretData, secretsOf } from './find-secrets.ts';

const docker = findProgram('docker');
const skip = skipUnless(docker, 'the docker CLI is not installed; run test/install-programs');
const managers = ['h1', 'h2', 'h3'];

let cluster: Cluster;
let unlockKey: string;

async function shell(host: string, script: string): Promise<string> {
  const command = ['env', '-C', '/var/lib/tallship', 'sh', '-ec', script];
  return (await onHost(cluster, host, command, { timeoutMs: waitLimitMs })).trim();
}

async function boot(host: string): Promise<void> {
  await lab.powerOn(cluster.lab, host, 'agent');
  await lab.waitForAgent(cluster.lab, host);
}

/** Earlier unlock keys are listed until a rotation is finished. */
function hasRotated(host: string): Promise<void> {
  return eventually(
    `${host} has the new key`,
    async () => (await shell(host, 'cat /run/tallship/unlock-keys')) === unlockKey,
  );
}

describe('encryption at rest', () => {
  before(async () => {
    cluster = await openOwnCluster('rest', { hostCount: 4, managerCount: 3 });
    await tolerateStalls(cluster);
    await pushImage(cluster.lab, { name: 'idle:1', programs: [], command: ['sleep', '3600'] });
    await shell(
      'h1',
      `${registryLogin}; printf ${secretData} | tsctl secret create password -
      tsctl cluster token --rotate
      tsctl service create -d --name app --mode global --init --secret password --with-registry-auth ${lab.registryAddress}/idle:1`,
    );
    await converged(cluster, 'app', 4);
  });
  after(async () => {
    if (process.env['TALLSHIP_TEST_KEEP'] === undefined) await lab.down(cluster.lab);
  });

  it("leaves no secret in any node's data directory", async () => {
    await expectNoSecrets(cluster, await secretsOf(cluster));
  });

  it("replaces every manager's data key", async () => {
    const dataKeys = async (): Promise<string[]> => {
      const keyrings = await Promise.all(managers.map((host) => shell(host, 'cat agent/keyring.json')));
      return keyrings.flatMap((text): string[] => JSON.parse(text).dataKeys);
    };
    const old = await dataKeys();
    await shell('h2', 'tsctl cluster rotate-data-key');
    await eventually('no earlier key is left', async () => (await dataKeys()).every((key) => !old.includes(key)));
  });

  it("leaves no key on a manager's disk with autolock", async () => {
    const tlsKey = keyLine(await shell('h3', 'cat agent/node.key'));
    unlockKey = /SWMKEY-1-\S+/.exec(await shell('h2', 'tsctl cluster update --autolock'))?.[0] ?? assert.fail('no key');
    await expectNoSecrets(cluster, { ...(await secretsOf(cluster)), unlockKey, tlsKey, keyring: '"dataKeys"' });
  });

  it('rotates the unlock key through the Docker API', { skip }, async () => {
    const earlier = unlockKey;
    unlockKey = await shell('h1', `${docker} -H unix:///run/tallship/agent.sock swarm unlock-key --rotate -q`);
    assert.notEqual(unlockKey, earlier);
    await Promise.all(managers.map(hasRotated));
  });

  it('unlocks a manager that was off during a rotation with the earlier key', async () => {
    const earlier = unlockKey;
    await lab.powerOff(cluster.lab, 'h3');
    await eventually(
      'the others have a leader',
      async () => (await listNodes(cluster))[2]?.manager?.reachability === 'UNREACHABLE',
    );
    unlockKey = await shell('h2', 'tsctl cluster unlock-key --rotate -q');
    await boot('h3');
    for (const command of ['node ls', 'cluster init'])
      await assert.rejects(shell('h3', `tsctl ${command}`), /needs to be unlocked/);
    await assert.rejects(shell('h3', `echo ${unlockKey} | tsctl cluster unlock`), /invalid key/);
    await shell('h3', `echo ${earlier} | tsctl cluster unlock`);
    await hasRotated('h3');
  });

  it('stays unlocked when the agent restarts, as in an upgrade', async () => {
    await shell('h3', `sed -i '1s/{/{ "snapshots": { "intervalHours": 0.002 },/' /etc/tallship/agent.yaml`);
    await killAgent(cluster, 'h3');
    await eventually('h3 takes a snapshot', async () => (await shell('h3', 'ls snapshots/*/*.snapshot')) !== '');
  });

  it('takes the lock off a demoted manager', async () => {
    await eventually('h2 is demoted', () => shell('h1', 'tsctl node demote h2').then(() => true));
    const check = 'test ! -e agent/keyring.json; test ! -L agent/node.key; grep -c PRIVATE agent/credentials.json';
    await eventually('h2 has no keyring', async () => (await shell('h2', check)) === '1');
  });

  it('restores encrypted backups of a volume and of the cluster', async () => {
    await shell('h1', 'echo open sesame | tsctl cluster snapshot --passphrase own.snapshot');
    await expectNoSecrets(cluster, await secretsOf(cluster));
    const volume = `echo open sesame >/run/key; mkdir /run/from; echo row >/run/from/file
      tsctl volume backup --key-file /run/key -o data.tgz /run/from; head -c 8 data.tgz
      tsctl volume restore --key-file /run/key /run/to <data.tgz >&2; cat /run/to/file`;
    assert.equal(await shell('h4', volume), 'TsCrypt1row');
    for (const host of ['h2', 'h3', 'h4']) await lab.powerOff(cluster.lab, host);
    await shell('h1', 'tsctl cluster leave --force');
    const restore = 'tsctl cluster restore --passphrase own.snapshot 2>&1';
    assert.match(await shell('h1', `! echo wrong | ${restore}`), /wrong passphrase/);
    assert.ok((await shell('h1', `printf 'open sesame' | ${restore}`)).includes(unlockKey));
  });

  it('lets a locked manager leave, and restores its scheduled snapshot with the unlock key', async () => {
    await boot('h3');
    assert.equal(await shell('h3', 'tsctl cluster leave --force >&2; tsctl ps -aq; find agent -name "*.task"'), '');
    await shell(
      'h3',
      `echo ${unlockKey} | tsctl cluster restore --passphrase $(ls snapshots/*/*.snapshot | tail -n 1)`,
    );
    assert.match(await shell('h3', 'tsctl secret ls'), /password/);
    assert.match(await shell('h3', 'tsctl cluster update --autolock=false; cat agent/keyring.json'), /dataKeys/);
  });
});

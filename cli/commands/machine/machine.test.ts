import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { parse } from 'yaml';
import { ContextStore } from '../../client/context-store.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

// The client also runs on Node 20.16, which lacks this.
Reflect.deleteProperty(URL, 'parse');

const manager = await FakeManager.start();
after(() => manager.stop());
const cwd = manager.directory;
/** Nothing is on this PATH, so no test can start ssh or QEMU. */
const env = { ...manager.env, TALLSHIP_CLIENT_CONFIG: cwd, PATH: cwd };
const machine = (line: string): Promise<Outcome> => runTsctl(`machine ${line}`, { env, cwd });

manager.put('CLUSTER', { workerToken: 'TSTKN-worker', managerToken: 'TSTKN-manager' });
manager.put('NODE', {
  description: { hostname: 'm1' },
  status: { state: 'READY' },
  manager: { address: '192.0.2.1:2377' },
});
new ContextStore(env).save({ name: 'production', endpoints: ['ssh://other'] });
writeFileSync(join(cwd, 'file'), 'content');

for (const [line, code, reason] of [
  ['init vm1', 1, /ssh is not installed/],
  ['init "vm1; true"', 2, /invalid endpoint/],
  ['init --name production vm1', 1, /already exists with other endpoints/],
  ['init --mesh-subnet 10.1.0.0 vm1', 2, /--mesh-subnet: .* is not a subnet/],
  ['init --cert-expiry soon vm1', 2, /--cert-expiry/],
  ['add --skip-check clok vm2', 2, /unknown check "clok"/],
  ['add --archive missing vm2', 2, /--archive: missing is not a file/],
  ['upgrade --snapshot file', 1, /file already exists/],
  ['create --image file ../up', 2, /invalid VM name/],
  ['create --image file --memory 2048 vm1', 2, /at least 256m/],
  ['create --image file -p 80 vm1', 2, /LOCAL:GUEST/],
  ['start nothing', 3, /no local VM/],
  ['cloud-init --url tallship.tar.gz', 2, /http or https/],
  ['cloud-init --arch arm64', 2, /require --url/],
] as const) {
  test(`rejects machine ${line}`, async () => {
    const outcome = await machine(line);
    assert.match(outcome.err, reason);
    assert.equal(outcome.code, code);
  });
}

test('machine ssh names the command to run on the host if it cannot log in', async () => {
  const line = 'machine ssh m1 sudo systemctl restart tsagent';
  const advice = /^if you cannot log in to m1 from here, run this on that host: sudo systemctl restart tsagent$/m;
  const missing = await runTsctl(line, { env, cwd });
  assert.match(missing.err, advice);
  assert.equal(missing.code, 1);
  for (const status of [255, 7]) {
    const directory = join(cwd, `exits-${status}`);
    mkdirSync(directory);
    writeFileSync(join(directory, 'ssh'), `#!/bin/sh\nexit ${status}\n`, { mode: 0o755 });
    const { code, err } = await runTsctl(line, { env: { ...env, PATH: directory }, cwd });
    assert.deepEqual([code, advice.test(err)], [status, status === 255]);
  }
});

test('removes an unreachable machine only by force', async () => {
  const { id } = manager.put('NODE', { description: { hostname: 'lost' }, status: { state: 'DOWN' } });
  assert.match((await machine('rm lost')).err, /no SSH login.*--force/s);
  assert.ok(manager.objects.has(id));
  assert.match((await machine('rm --force lost')).err, /anonymous volumes cannot be listed/);
  assert.ok(!manager.objects.has(id));
});

test("neither overwrites nor deletes a VM's disk without confirmation", async () => {
  const directory = join(cwd, 'vms/old');
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'vm.json'), '{"number":11}');
  assert.match((await machine('create --image file old')).err, /already exists/);
  assert.match((await machine('destroy old')).err, /--delete-data/);
  assert.match((await machine('ls')).out, /^old .* stopped/m);
  assert.equal((await machine('destroy --delete-data old')).code, 0);
  assert.ok(!existsSync(directory));
});

test('prints user data with a quoted URL, the checksum and the token for the role', async () => {
  const { out } = await machine(`cloud-init --role manager --archive file --url "https://example.org/it's?a=1&b=(2"`);
  assert.match(out, /^#cloud-config\n/);
  const [{ content, permissions }] = parse(out).write_files;
  assert.equal(permissions, '0600');
  execFileSync('bash', ['-n'], { input: content });
  assert.ok(content.includes(hash('sha256', 'content')));
  assert.match(content, /printf %s TSTKN-manager \| tsctl cluster join --token - 192\.0\.2\.1:2377/);
});

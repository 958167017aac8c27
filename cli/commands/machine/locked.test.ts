import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { LoginStore } from '../../machine/logins.ts';
import { quietIo } from '../../machine/testing/quiet-io.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';

const manager = await FakeManager.start();
after(() => manager.stop());
const cwd = manager.directory;
const env = { ...manager.env, TALLSHIP_CLIENT_CONFIG: cwd, PATH: cwd };

const Swarm = { NodeID: '', ControlAvailable: false, LocalNodeState: 'locked', Error: 'the manager is locked' };
/** A locked manager. It answers the scripts that read its state, and records that it was sent any other. */
const ssh = `#!/bin/bash
IFS= read -rd '' script || exit 0
echo '--- tallship ---'
case $script in
  *'id -un'*) printf 'root\\nroot\\n' ;;
  *'date +%s'*) printf '%(%s)T' ;;
  *uname*) printf '%s\\n' 'uname Linux vm1 6.12 x86_64' 'systemd yes' 'certificate yes' 'info ${JSON.stringify({ Swarm })}' ;;
  *gc_thresh3* | *'flock -n'*) ;;
  *) : >${cwd}/changed ;;
esac`;
writeFileSync(join(cwd, 'ssh'), ssh, { mode: 0o755 });
writeFileSync(join(cwd, 'archive'), 'another build');

manager.put('CLUSTER', { workerToken: 'TSTKN-worker' });
const node = manager.put('NODE', { description: { hostname: 'vm1' }, status: { state: 'DOWN' } });
new LoginStore(quietIo(env)).save({
  endpoint: { kind: 'ssh', host: 'vm1' },
  sshOptions: [],
  nodeId: node.id,
  hostname: 'vm1',
  context: 'default',
});

for (const line of [
  'machine init --timeout 1s --archive archive vm1',
  'machine add --timeout 1s --archive archive vm1',
  'machine upgrade --archive archive vm1',
  'machine upgrade --rollback vm1',
  'machine reboot vm1',
  'machine rm vm1',
  'doctor vm1',
]) {
  test(`${line} reports a locked manager and leaves it alone`, async () => {
    const { code, out, err } = await runTsctl(line, { env, cwd });
    assert.match(out + err, /vm1.*the manager is locked/);
    assert.equal(code, 1);
    assert.ok(!existsSync(join(cwd, 'changed')));
    assert.ok(manager.objects.has(node.id));
  });
}

test('machine rm --force says that a locked manager has yet to leave', async () => {
  assert.match((await runTsctl('machine rm --force vm1', { env, cwd })).err, /is locked\n.*cluster leave --force/);
  assert.ok(!manager.objects.has(node.id));
});

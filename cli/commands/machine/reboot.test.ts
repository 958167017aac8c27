import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { oneOffLabel } from '../../../proto/model/services/service-options.ts';
import { LoginStore } from '../../machine/logins.ts';
import { quietIo } from '../../machine/testing/quiet-io.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';

const volumes = {
  copies: [
    { source: 'rows', nodeId: 'vm1', services: ['db', 'mixed'], protection: { standbys: [{ nodeId: 'vm2' }] } },
    { source: '/srv/files', nodeId: 'vm1', services: ['mixed'] },
    { source: '/srv/conf', nodeId: 'vm1', services: ['db', 'proxy'], isRefillable: true },
  ],
  anonymous: ['cache', 'db'].map((serviceId) => ({ serviceId, nodeId: 'vm1' })),
};
const departure = {
  unpinned: ['cache', 'db'].map((service) => ({ source: `of-${service}`, mount: { service }, isCurrent: true })),
  checkpointWarnings: Object.fromEntries(
    ['rows', '/srv/files', 'of-cache', 'of-db'].map((source) => [source, `${source} leaves its checkpoint`]),
  ),
};
const manager = await FakeManager.start({
  methods: { ListVolumes: async () => volumes },
  departures: { PlanDeparture: async () => departure },
});
after(() => manager.stop());
const cwd = manager.directory;
const env = { ...manager.env, TALLSHIP_CLIENT_CONFIG: cwd, PATH: cwd };

/** Every login leads to vm1. It answers the scripts that read its state, and records that it was sent any other. */
const ssh = `#!/bin/bash
IFS= read -rd '' script || exit 0
echo '--- tallship ---'
case $script in
  *'id -un'*) printf 'root\\nroot\\n' ;;
  *'date +%s'* | *boot_id) echo 1 ;;
  *uname*) printf '%s\\n' 'systemd yes' 'info {"Swarm":{"NodeID":"vm1"}}' ;;
  *) : >${cwd}/changed ;;
esac`;
writeFileSync(join(cwd, 'ssh'), ssh, { mode: 0o755 });

for (const id of ['vm1', 'vm2', 'old']) {
  const description = { hostname: id, capabilities: [id === 'old' ? 'format-3' : 'format-4'] };
  manager.put('NODE', {
    id,
    description,
    status: { state: 'READY' },
    ...(id === 'vm1' && { manager: { voter: true } }),
  });
  const login = { endpoint: { kind: 'ssh', host: id }, sshOptions: [] } as const;
  new LoginStore(quietIo(env)).save({ ...login, nodeId: id, hostname: id, context: 'default' });
}

function run(name: string, given: ServiceSpecInput = {}, nodeIds = ['vm1']): void {
  const { spec } = manager.put('SERVICE', { id: name, spec: { name, ...given } });
  const task = { serviceId: name, spec: spec.task, labels: spec.labels, desiredState: 'RUNNING' };
  for (const nodeId of nodeIds) manager.put('TASK', { ...task, nodeId, status: { state: 'RUNNING', healthy: true } });
}

for (const name of ['web', 'db', 'mixed', 'cache', 'proxy']) run(name);
run('exporter', { mode: 'GLOBAL' }, ['vm1', 'vm2']);
run('fenced', { labels: { 'tallship.outage-policy': 'fence' } }, ['vm2']);
run('migrate', { labels: { [oneOffLabel]: 'true' } });
run('patient', { labels: { 'tallship.outage-policy': 'wait' } });
run('pinned', { task: { placement: { constraints: ['node.hostname==vm1'] } } });

test('a dry run lists the services that pause, and the checkpoints that stay behind', async () => {
  const { out, err } = await runTsctl('machine reboot --dry-run --update-command true vm1', { env, cwd });
  assert.deepEqual((err + out).trim().split('\n'), [
    'warning: rows leaves its checkpoint',
    'warning: of-db leaves its checkpoint',
    'vm1: cache stops until the host is back: it has anonymous volumes',
    'vm1: db pauses briefly to move rows to a standby',
    'vm1: exporter (1 of 2 tasks) stops until the host is back: it is a global service',
    'vm1: fenced stops until the host is back: its fence needs a quorum',
    'vm1: migrate is cancelled: it is a one-off command',
    'vm1: mixed stops until the host is back: /srv/files has no standby copy',
    'vm1: patient stops until the host is back: its outage policy is wait',
    'vm1: pinned stops until the host is back: no other node can run it',
    'vm1: proxy stops until the host is back: /srv/conf has no standby copy',
    'vm1: the managers have no quorum until the host is back',
  ]);
  assert.ok(!existsSync(join(cwd, 'changed')));
});

for (const [words, reason] of [
  ['', /either name the machines/],
  ['--all vm1', /either name the machines/],
  ['vm1 vm9', /no node vm9/],
  ['vm1 vm2', /vm2 is no longer that node/],
  ['--all', /old is too old/],
  ['vm1', /db pauses.*Continue\?/s],
] as const) {
  test(`changes nothing: machine reboot ${words}`, async () => {
    const { code, err } = await runTsctl(`machine reboot ${words}`, { env, cwd, interactive: true, stdin: 'n\n' });
    assert.match(err, reason);
    assert.notEqual(code, 0);
    assert.ok(!existsSync(join(cwd, 'changed')));
  });
}

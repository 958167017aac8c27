import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { parseDocument } from 'yaml';
import { nodeProblem } from '../../cli/machine/health.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { isServing } from '../../proto/model/services/task-status.ts';
import { projectDirectory } from '../tidy/sources.ts';
import { eventually, type Node, type Task } from './cluster.ts';
import { domain, startAuthority, startBalancer, startRegistry, useRegistry } from './reboots/external-services.ts';
import { Traffic } from './reboots/traffic.ts';
import { skipSystemdHosts, SystemdHosts } from './systemd-hosts.ts';
import { readSteps } from './guides/page.ts';

const hosts = new SystemdHosts('reboots', 3);
const traffic = new Traffic(hosts.home);

const read = (path: string): string => readFileSync(join(projectDirectory, path), 'utf8');
const shell = (script: string): Promise<string> => hosts.client(`mkdir -p app; cd app; exec 2>&1; ${script}`);
const list = async <T>(command: string): Promise<T[]> => JSON.parse(await hosts.client(`tsctl ${command} -o json`));
const databaseTasks = (): Promise<Task[]> => list<Task>('service ps shop_db');
const bootIdOf = (host: string): Promise<string> => hosts.on(host, 'cat /proc/sys/kernel/random/boot_id');
const bootCounts = (): Promise<number[]> =>
  Promise.all(hosts.names.map(async (host) => Number(await hosts.on(host, 'journalctl -q --list-boots | wc -l'))));

function fromReadme(start: string): string {
  const lines = read('README.md').split('\n');
  return lines.find((line) => line.startsWith(start)) ?? assert.fail(`the README has no command "${start}"`);
}

/** The tutorial's files, with a domain and a replicated volume. */
function writeApp(): void {
  for (const step of readSteps(read('deploy/docs/getting-started.md')))
    if (step.kind === 'write') writeFileSync(join(hosts.home, 'app', step.file), step.text);
  const file = join(hosts.home, 'app/compose.yaml');
  const compose = parseDocument(readFileSync(file, 'utf8'));
  compose.setIn(['services', 'web', 'deploy', 'labels'], { 'tallship.domain': domain });
  compose.setIn(['volumes', 'data'], { labels: { 'tallship.copies': '2', 'tallship.failover': 'auto' } });
  writeFileSync(file, compose.toString());
}

async function volume(): Promise<VolumeCopy> {
  const copies = await list<VolumeCopy>('volume ls --cluster');
  return (
    copies.find(({ source, status }) => source === 'shop_data' && status === 'active') ??
    assert.fail(JSON.stringify(copies))
  );
}

async function waitUntilHealthy(): Promise<void> {
  await eventually('three managers vote', async () => {
    const nodes = await list<Node>('node ls');
    return nodes.length === 3 && nodes.every((node) => node.manager !== undefined && nodeProblem(node) === undefined);
  });
  await eventually('all tasks serve', async () => (await list<Task>('node ps')).filter(isServing).length === 7);
  await eventually('the standby has a copy', async () =>
    ((await volume()).protection?.standbys ?? []).some(({ ageMs, error }) => ageMs !== undefined && error === ''),
  );
  await eventually('the app takes writes', () => traffic.write());
}

async function expectAllRows(): Promise<void> {
  const rows = await hosts.client(`tsctl task exec shop_db psql -U postgres -Atc 'SELECT path FROM visits'`);
  assert.deepEqual(new Set(traffic.acknowledged).difference(new Set(rows.split('\n'))), new Set());
}

/** `action` must reboot every host once. The database must be handed over, and so wait neither for a boot nor for a failover. */
async function expectLosslessReboots(context: TestContext, action: () => Promise<void>): Promise<void> {
  const expected = (await bootCounts()).map((count) => count + 1);
  const { nodeId: owner } = await volume();
  const earlierTasks = new Set((await databaseTasks()).map(({ id }) => id));
  const { pages, failures, pausesMs } = await traffic.during(action);
  context.diagnostic(
    `${pages} pages, ${traffic.acknowledged.length} rows; database pauses in ms: ${pausesMs.join(', ')}`,
  );
  await expectAllRows();
  assert.deepEqual(await bootCounts(), expected);
  assert.deepEqual(failures, []);
  const successors = (await databaseTasks()).filter(({ id, nodeId }) => !earlierTasks.has(id) && nodeId !== owner);
  assert.ok(
    successors.some(({ status }) => status.containerId !== ''),
    'the database waited for its host',
  );
  const { protection = assert.fail('the volume is not replicated') } = await volume();
  assert.equal(protection.lastFailover, undefined);
}

async function uninstall(host: string): Promise<void> {
  assert.doesNotMatch(await hosts.on(host, '/usr/lib/tallship/install --remove 2>&1'), /warning/);
  const leftovers = `ps -eo cgroup:200,args | grep -E '^[^ ]*(tsagent|tallship)'; grep tallship /proc/mounts; ss -Hlntu | grep -v ':22 '
    ip -br link | grep -vE '^(lo|eth0)'; iptables-save | grep TS-; nft list tables | grep tallship`;
  assert.equal(await hosts.on(host, `set +e; ${leftovers}; true`), '');
}

async function expectServing(host: string): Promise<void> {
  await waitUntilHealthy();
  const visit = `curl -sS -m 5 http://${host}:8080/health --connect-to :443:${host}: https://${domain}/health`;
  await eventually(`${host} serves the app`, async () => (await shell(visit)) === 'ok\nok\n');
  await expectAllRows();
}

describe('three hosts with systemd', { skip: skipSystemdHosts }, () => {
  before(async () => {
    await hosts.up(fromReadme('npm pack'));
    await Promise.all([shell(fromReadme('tsctl machine init')), startRegistry(hosts)]);
    await shell(fromReadme('tsctl machine add'));
    await Promise.all(hosts.names.map((host) => useRegistry(hosts, host)));
    await startAuthority(hosts);
    writeApp();
    await shell(fromReadme('tsctl stack deploy'));
    await shell(fromReadme('tsctl service scale'));
    await startBalancer(hosts);
    await waitUntilHealthy();
  });
  after(() => hosts.down());

  it("show the tutorial's app in the topology", async (context) => {
    const topology = await shell(fromReadme('tsctl network topology'));
    context.diagnostic(topology);
    for (const name of [...hosts.names, 'shop_web', 'shop_db']) assert.ok(topology.includes(name), name);
  });

  it('lose no row and no request to a plain reboot', (context) =>
    expectLosslessReboots(context, async () => {
      for (const host of hosts.names) {
        const bootId = await bootIdOf(host);
        await hosts.on(host, 'reboot');
        await eventually(`${host} has booted`, async () => (await bootIdOf(host)) !== bootId);
        await waitUntilHealthy();
        assert.notEqual((await volume()).hostname, host);
      }
    }));

  it('hand the database over when its agent is stopped, but not when it is restarted', async () => {
    const { hostname } = await volume();
    const taskIds = async (): Promise<string[]> => (await databaseTasks()).filter(isServing).map(({ id }) => id);
    const earlier = await taskIds();
    assert.match(await hosts.on(hostname, 'systemctl restart tsagent; ss -Hltn sport = :2377'), /LISTEN/);
    const notifiers = `grep -lz ^NOTIFY_SOCKET= $(pgrep -x 'tsmanager|conmon|haproxy|postgres' | sed 's|.*|/proc/&/environ|') </dev/null`;
    assert.equal(await hosts.on(hostname, `${notifiers} || true`), '');
    await waitUntilHealthy();
    assert.deepEqual(await taskIds(), earlier);
    await hosts.on(hostname, 'until tsctl node ls; do sleep 1; done; systemctl stop tsagent; systemctl start tsagent');
    await waitUntilHealthy();
    const moved = await volume();
    assert.deepEqual([moved.hostname === hostname, moved.protection?.lastFailover], [false, undefined]);
    await expectAllRows();
  });

  it('are not rebooted without need, or after a failed update', async () => {
    const counts = await bootCounts();
    await hosts.on('vm2', 'touch /boot/vmlinuz-new');
    const plan = await hosts.client('tsctl machine reboot --all --if-required --dry-run');
    assert.match(plan, /^(vm2: .*\n)+$/);
    const failed = await hosts.tryClient(`tsctl machine reboot vm2 --update-command 'echo "$(id -un) failed"; exit 7'`);
    assert.match(failed.stderr, /exit code 7.*\nroot failed\n/);
    assert.equal(failed.code, 1);
    assert.deepEqual(await bootCounts(), counts);
  });

  it('lose no row and no request to machine reboot, with autolock and an interruption', async (context) => {
    await shell('tsctl cluster update --autolock');
    context.after(() => shell('tsctl cluster update --autolock=false'));
    const command = `tsctl machine reboot --all --monitor 2s --if-required --update-command 'touch /run/reboot-required'`;
    const { hostname } = await volume();
    await expectLosslessReboots(context, async () => {
      const interrupted = await shell(`${command} &>../reboot.log &
        until grep -qs ': rebooting' ../reboot.log || ! kill -0 $!; do sleep 0.2; done
        sleep 1; cat ../reboot.log; kill -INT $!; ! wait $!`);
      assert.ok(interrupted.includes(`${hostname}: shop_db pauses briefly`), interrupted);
      assert.doesNotMatch(interrupted, /shop_web/);
      const resumed = await shell(command);
      context.diagnostic(resumed);
      assert.equal(resumed.match(/: unlocking$/gm)?.length, 3, resumed);
    });
  });

  it('keep every row when all shut down at once', async (context) => {
    await traffic.during(async () => {
      const startMs = performance.now();
      await Promise.all(hosts.names.map((host) => hosts.shutDown(host)));
      context.diagnostic(`all hosts were off after ${Math.round(performance.now() - startMs)} ms`);
      await Promise.all(hosts.names.map((host) => hosts.powerOn(host)));
    });
    await waitUntilHealthy();
    await expectAllRows();
  });

  it('take back a host that was uninstalled, and then removed by force', async () => {
    const { hostname: host } = await volume();
    await hosts.on(
      host,
      `mkdir /srv/share; echo kept >/srv/share/file; tsctl network create --local scratch
      tsctl volume create --opt type=none --opt o=bind --opt device=/srv/share share
      tsctl run -d --init --name own --network scratch -v share:/share -v own:/own postgres:17 sleep 1000
      tsctl exec own cp /share/file /own`,
    );
    await traffic.during(() => uninstall(host));
    await shell(`tsctl machine rm --force --leave-data ${host}; tsctl machine add --role manager admin@${host}`);
    assert.equal(
      await hosts.on(host, 'tsctl start own; tsctl exec own cat /share/file /own/file'),
      'own\nkept\nkept\n',
    );
    await expectServing(host);
  });

  it('take back a host that was removed, with or without its state', async () => {
    const { hostname } = await volume();
    const host = hostname === 'vm3' ? 'vm2' : 'vm3';
    const remove = `tsctl machine rm --leave-data ${host}`;
    await hosts.on(host, 'mkdir /srv/backups');
    await shell(`tsctl backup configure --on ${host} /srv/backups`);
    assert.match(await shell(`! tsctl machine rm ${host}`), /\/srv\/backups \(the backup directory\)/);
    await shell(`${remove}; tsctl machine add admin@${host}; tsctl backup run; ${remove}`);
    await uninstall(host);
    await hosts.on(host, 'rm -r /var/lib/tallship');
    await shell(`tsctl machine add --role manager admin@${host}`);
    await expectServing(host);
  });
});

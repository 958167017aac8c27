import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { freezeGroup, groupDirectories, makeGroup } from './cgroups.ts';
import { hostGroup } from './host.ts';
import {
  cut,
  describeLab,
  destroy,
  down,
  exec,
  execResult,
  findLeftovers,
  heal,
  initOf,
  powerOff,
  powerOn,
  up,
} from './index.ts';
import { run, until } from './run.ts';

// Needs root: boots two bare hosts and a router made of namespaces.
const lab = describeLab({ name: `unit-${process.pid}`, hostCount: 2, managerCount: 0 }, undefined);

before(() => up(lab, 'bare'));
after(() => down(lab));

async function reaches(host: string, target: string): Promise<boolean> {
  return (await execResult(lab, host, ['busybox', 'ping', '-c1', '-W1', target])).code === 0;
}

test('hosts on different subnets reach each other by name until they are cut', async () => {
  assert.equal(await reaches('h1', 'h2'), true);
  await cut(lab, 'h1', 'h2');
  assert.equal(await reaches('h1', 'h2'), false);
  assert.equal(await reaches('h2', 'router'), true);
  await heal(lab);
  assert.equal(await reaches('h1', 'h2'), true);
});

test("a gateway's MAC address stays the same while hosts are powered off and on", async () => {
  const address = (): Promise<string> =>
    exec(lab, 'router', ['sh', '-c', "ip -o link show net1 | grep -o 'link/ether [^ ]*'"]);
  const first = await address();
  await powerOff(lab, 'h1');
  const whileOff = await address();
  await powerOn(lab, 'h1', 'bare');
  assert.deepEqual([whileOff, await address()], [first, first]);
});

test('a power cut ends every process and keeps only the disk', async () => {
  const group = (
    await exec(lab, 'h1', ['sh', '-c', 'ls -d /sys/fs/cgroup/host /sys/fs/cgroup/*/host 2>/dev/null | head -n 1'])
  ).trim();
  const container = group.replace(/host$/, 'container');
  await exec(lab, 'h1', ['sh', '-ec', `echo kept >/var/lib/tallship/file; touch /run/gone; mkdir ${container}`]);
  await exec(lab, 'h1', ['sh', '-ec', 'ip link add lost type bridge; setsid sleep 1000 </dev/null >/dev/null 2>&1 &']);
  await powerOff(lab, 'h1');
  assert.equal(await initOf(lab, 'h1'), undefined);
  await powerOn(lab, 'h1', 'bare');
  assert.equal(await exec(lab, 'h1', ['cat', '/var/lib/tallship/file']), 'kept\n');
  const lost = ['/run/gone', container, '/sys/class/net/lost'];
  assert.equal((await execResult(lab, 'h1', ['ls', '-d', ...lost])).stdout, '');
  assert.equal((await execResult(lab, 'h1', ['pgrep', '-f', 'sleep 1000'])).stdout, '');
});

test('a power cut closes no connection', async () => {
  const inBackground = (host: string, command: string): Promise<string> =>
    exec(lab, host, ['sh', '-c', `setsid sh -c '${command}' </dev/null >/dev/null 2>&1 &`]);
  const established = (): Promise<string> =>
    exec(lab, 'h2', ['ss', '-Htn', 'state', 'established', 'dport', '=', ':7000']);
  await inBackground('h1', 'busybox nc -l -p 7000 -e sleep 2000');
  await inBackground('h2', 'until busybox nc h1 7000 -e sleep 2000; do sleep 0.1; done');
  const open = await until('h2 has connected', async () => (await established()) || undefined);
  await powerOff(lab, 'h1');
  assert.equal(await established(), open);
  await powerOn(lab, 'h1', 'bare');
});

test("a power cut releases the host's loop devices and no others, and its btrfs mounts again", async () => {
  const shell = (host: string, script: string): Promise<string> =>
    exec(lab, host, ['sh', '-ec', script], { cwd: '/var/lib/tallship' });
  const attached = (host: string, file: string): Promise<string> =>
    run('losetup', ['--associated', `${lab.root}/${host}/lib/${file}`]);
  for (const host of ['h1', 'h2']) await shell(host, 'truncate -s 1M raw; losetup --find raw');
  await shell('h1', 'truncate -s 128M pool; mkfs.btrfs -q pool; mkdir in; mount -o loop pool in; echo kept >in/file');
  assert.notEqual(await attached('h1', 'pool'), '');
  await powerOff(lab, 'h1');
  assert.deepEqual([await attached('h1', 'raw'), await attached('h1', 'pool')], ['', '']);
  assert.notEqual(await attached('h2', 'raw'), '');
  await powerOn(lab, 'h1', 'bare');
  assert.equal(await shell('h1', 'mount -o loop pool in; cat in/file'), 'kept\n');
});

test('a power cut ends the processes of a frozen cgroup inside the host', async () => {
  const group = `${hostGroup(lab, 'h1')}/frozen`;
  await makeGroup(group);
  const init = await initOf(lab, 'h1');
  for (const folder of await groupDirectories(group)) writeFileSync(`${folder}/cgroup.procs`, String(init));
  await freezeGroup(group, true);
  await powerOff(lab, 'h1');
  assert.equal(await initOf(lab, 'h1'), undefined);
  await powerOn(lab, 'h1', 'bare');
});

test('a destroyed host comes back with an empty disk', async () => {
  await exec(lab, 'h2', ['touch', '/var/lib/tallship/file', '/etc/tallship/file']);
  await destroy(lab, 'h2');
  await powerOn(lab, 'h2', 'bare');
  assert.equal(await exec(lab, 'h2', ['find', '/var/lib/tallship', '/etc/tallship', '-name', 'file']), '');
  assert.equal(await reaches('h1', 'h2'), true);
});

test('a lab that is down has left nothing', async () => {
  const other = describeLab({ name: `unit-${process.pid}-b`, hostCount: 1, managerCount: 0 }, undefined);
  await up(other, 'bare');
  assert.notDeepEqual(await findLeftovers(other), []);
  await down(other);
  assert.deepEqual(await findLeftovers(other), []);
});

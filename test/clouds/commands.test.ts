import './no-route.ts';
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { cloudDriverNames } from '../../cli/machine/drivers/index.ts';
import { run } from '../../deploy/lab/run.ts';
import type { StartMockCloud } from './mock-cloud.ts';
import { loadMocks } from './mocks.ts';
import { skipSleeps, Trial } from './trial.ts';

const stranger = '198.51.100.7';
const office = '203.0.113.9';
const clusterPorts = ['2377/tcp', '4222/tcp', '6222/tcp', '4789/udp'];
const publicPorts = ['22/tcp', '80/tcp', '443/tcp'];

skipSleeps();

async function list(trial: Trial, flags = ''): Promise<string[]> {
  const rows: Record<string, string>[] = JSON.parse((await trial.run(`ls -o json ${flags}`)).out);
  return rows.map((row) => ['name', 'group', 'vm', 'publicAddress', 'address'].map((key) => row[key]).join(' '));
}

function expectedRows({ machines }: Trial, group: string): string[] {
  return machines.map((one) => `${one.name} ${group} running ${one.publicAddress} ${one.privateAddress}`).sort();
}

/** Those of `ports` that the provider's firewall admits. */
async function admitted({ cloud }: Trial, vm: string, from: string, ports: readonly string[]): Promise<string[]> {
  const open: string[] = [];
  for (const text of ports) {
    const protocol = text.endsWith('/udp') ? 'udp' : 'tcp';
    if (await cloud.admits(vm, { protocol, port: Number.parseInt(text), from })) open.push(text);
  }
  return open;
}

function testPlans(start: StartMockCloud, driver: string): void {
  it('prints the plan, and creates nothing for --dry-run or a declined question', async () => {
    await using trial = await Trial.start(start);
    const { out } = await trial.run(`create ${trial.place} --dry-run --cpus 2 --memory 4g vm1 vm2 vm3`);
    assert.match(out, new RegExp(`^Plan for group ${trial.defaultGroup} .*\\n.*firewall.* 22, 80, 443`));
    assert.equal(out.match(/^ {2}create vm\d: \S+, 2 CPUs, 4\s?GiB memory, .*debian.*$/gim)?.length, 3, out);
    const [, total, each] = /cost ([\d.]+) [A-Z]{3} a month \(3 at ([\d.]+) /.exec(out) ?? [];
    if (['aws', 'azure'].includes(driver)) assert.match(out, /has no prices/);
    else assert.ok(Number(each) > 0 && Math.abs(Number(total) - 3 * Number(each)) < 0.02, out);
    assert.equal(existsSync(trial.clientDirectory), false);
    const declined = await trial.try(`create ${trial.place} vm1`, { interactive: true, stdin: 'n\n' });
    assert.match(declined.err, /nothing was created/);
    assert.notEqual(declined.code, 0);
    assert.equal(trial.writeCount, 0);
  });

  it('names an unknown size, image or region before it creates anything', async () => {
    await using trial = await Trial.start(start);
    for (const flag of ['--size', '--image', '--region']) {
      const { code, err } = await trial.try(`create ${trial.place} ${flag} no-such-1 vm1`);
      assert.notEqual(code, 0, flag);
      // AWS has a host name for each region, and no list of them. Its mock knows only one.
      assert.match(err, driver === 'aws' && flag === '--region' ? /AuthFailure/ : /no-such-1/);
    }
    assert.equal(trial.writeCount, 0);
  });

  it('reports wrong credentials without printing them', async () => {
    await using trial = await Trial.start(start);
    const variables = Object.entries(trial.cloud.env(trial.server.url));
    const env = Object.fromEntries(
      variables.map(([name, text]) => [name, text.replace(trial.cloud.secret, 'wrong-secret')]),
    );
    const { code, err } = await trial.try(`create ${trial.place} vm1`, { env });
    assert.equal(code, 1);
    assert.match(err, /the credentials are from [A-Z]+_[A-Z]+/);
    assert.doesNotMatch(err, /wrong-secret/);
    assert.deepEqual(await trial.cloud.resources(), []);
  });
}

function testLifecycle(start: StartMockCloud): void {
  it('creates each VM once, adds VMs later, and finds all of them on every page', async () => {
    await using trial = await Trial.start(start);
    const group = trial.defaultGroup;
    const { out } = await trial.run(`create ${trial.place} vm1 vm2 vm3`);
    for (const { name, publicAddress } of trial.machines) assert.ok(out.includes(`\n${name} ${publicAddress}\n`), out);
    const resources = await trial.cloud.resources();
    assert.match((await trial.run(`create ${trial.place} vm1 vm2 vm3`)).out, /keep vm3/);
    assert.deepEqual(await trial.cloud.resources(), resources);
    assert.match((await trial.run(`create ${trial.place} vm3 vm4 vm5`)).out, /keep vm3.*\n {2}create vm4/);
    const names = ['vm1', 'vm2', 'vm3', 'vm4', 'vm5'];
    assert.deepEqual(
      await trial.vms(),
      names.map((name) => `${group}-${name}`),
    );
    assert.deepEqual(
      trial.states(),
      names.map((name) => `${name} running`),
    );
    assert.deepEqual(await list(trial), expectedRows(trial, group));

    assert.match((await trial.try('destroy vm4 vm5')).err, /--delete-data/);
    await trial.run('destroy --delete-data vm4 vm5');
    assert.deepEqual(await trial.cloud.resources(), resources);
    assert.match((await trial.try(`destroy --group ${group}`)).err, /--delete-data/);
    await trial.run(`destroy --group ${group} --delete-data`);
    assert.deepEqual(await trial.cloud.resources(), []);
    assert.deepEqual(
      trial.states(),
      names.map((name) => `${name} deleted`),
    );
    assert.deepEqual(await list(trial), []);
  });

  it("gives a VM its hostname and the group's key, and tells ssh its public address", async () => {
    await using trial = await Trial.start(start);
    await trial.run(`create ${trial.place} --group shop web`);
    const { userData, publicAddress } = trial.machines[0] ?? assert.fail('no VM booted');
    const directory = join(trial.clientDirectory, 'groups/shop');
    const { hostname, users } = JSON.parse(userData.replace(/^#cloud-config\n/, ''));
    assert.equal(hostname, 'web');
    assert.deepEqual(users[0].ssh_authorized_keys, [readFileSync(join(directory, 'id.pub'), 'utf8').trim()]);
    const settings = await run('ssh', ['-G', '-F', join(directory, 'ssh_config'), 'web.shop']);
    assert.ok(settings.includes(`user admin\nhostname ${publicAddress}\n`), settings);
  });

  it('stops and starts VMs, and a repeated create starts them too', async () => {
    await using trial = await Trial.start(start);
    await trial.run(`create ${trial.place} vm1 vm2 vm3`);
    await trial.run('stop vm1');
    await trial.run('stop --force vm1 vm2');
    assert.deepEqual(trial.states(), ['vm1 stopped', 'vm2 stopped', 'vm3 running']);
    assert.deepEqual(
      (await list(trial)).map((row) => row.split(' ')[2]),
      ['stopped', 'stopped', 'running'],
    );
    await trial.run('start vm1 vm3');
    assert.deepEqual(trial.states(), ['vm1 running', 'vm2 stopped', 'vm3 running']);
    assert.match((await trial.run(`create ${trial.place} vm1 vm2`)).out, /start vm2/);
    assert.deepEqual(trial.states(), ['vm1 running', 'vm2 running', 'vm3 running']);
    await trial.run('stop vm2');
    await trial.run('destroy --delete-data vm1 vm2 vm3');
    assert.deepEqual(await trial.cloud.resources(), []);
  });

  it('lists, extends and destroys a group from another computer', async () => {
    await using trial = await Trial.start(start);
    await trial.run(`create ${trial.place} --group shop vm1`);
    trial.forgetEverything();
    assert.deepEqual(await list(trial), []);
    assert.deepEqual(await list(trial, trial.place), expectedRows(trial, 'shop'));
    trial.forgetEverything();
    await trial.run(`create ${trial.place} --group shop vm1 vm2`);
    assert.deepEqual(trial.states(), ['vm1 running', 'vm2 running']);
    trial.forgetEverything();
    await trial.run(`destroy ${trial.place} --group shop --delete-data`);
    assert.deepEqual(await trial.cloud.resources(), []);
  });

  it('destroys neither foreign resources nor a group with a similar name', async () => {
    await using trial = await Trial.start(start);
    await trial.run(`create ${trial.place} --group a-b d`);
    await trial.cloud.addForeignResources('a-b');
    await trial.cloud.addForeignResources('c');
    const before = await trial.cloud.resources();
    await trial.run(`create ${trial.place} --group a b-c`);
    await trial.run('firewall open --group a 8080');
    assert.deepEqual(await admitted(trial, 'a-b-d', stranger, ['22/tcp', '8080/tcp']), ['22/tcp']);
    await trial.run('destroy --group a --delete-data');
    assert.deepEqual(await trial.cloud.resources(), before);
    assert.equal((await trial.try(`destroy ${trial.place} --group c --delete-data --force`)).code, 3);
    assert.equal((await trial.try(`destroy ${trial.place} --delete-data --force foreign`)).code, 3);
    await trial.run('destroy --group a-b --delete-data');

    await using untouched = await Trial.start(start);
    await untouched.cloud.addForeignResources('a-b');
    await untouched.cloud.addForeignResources('c');
    assert.deepEqual(await trial.cloud.resources(), await untouched.cloud.resources());
  });
}

function testFirewall(start: StartMockCloud): void {
  it("opens only SSH, HTTP and HTTPS to the internet, and the cluster's ports to the group", async () => {
    await using trial = await Trial.start(start);
    await trial.run(`create ${trial.place} --group shop vm1`);
    const ports = [...publicPorts, ...clusterPorts, '8080/tcp'];
    assert.deepEqual(await admitted(trial, 'shop-vm1', stranger, ports), publicPorts);
    assert.deepEqual(await admitted(trial, 'shop-vm1', 'peer', ports), ports);
  });

  it('opens and closes ports for all VMs, and keeps both changes when a VM is added', async () => {
    await using trial = await Trial.start(start);
    await trial.run(`create ${trial.place} --group shop vm1`);
    await trial.run('firewall open 8080 9000-9002/udp');
    await trial.run('firewall open 8080');
    await trial.run('firewall open 5432 --from 203.0.113.0/24');
    await trial.run('firewall close 80');
    await trial.run(`create ${trial.place} --group shop vm1 vm2`);
    const ports = ['22/tcp', '80/tcp', '2377/tcp', '5432/tcp', '8080/tcp', '8080/udp', '9002/udp', '9003/udp'];
    for (const vm of await trial.vms())
      assert.deepEqual(await admitted(trial, vm, stranger, ports), ['22/tcp', '8080/tcp', '9002/udp']);
    assert.deepEqual(await admitted(trial, 'shop-vm2', office, ['5432/tcp']), ['5432/tcp']);
    const rows = (await trial.run('firewall ls')).out.trim().split('\n').slice(1);
    assert.deepEqual(
      rows.map((row) => row.replace(/ +/, ' ')),
      [
        '22/tcp 0.0.0.0/0',
        '443/tcp 0.0.0.0/0',
        '5432/tcp 203.0.113.0/24',
        '8080/tcp 0.0.0.0/0',
        '9000-9002/udp 0.0.0.0/0',
      ],
    );
    await trial.run('firewall close 5432 8080 9000-9002/udp');
    assert.deepEqual(await admitted(trial, 'shop-vm1', office, ports), ['22/tcp']);
    assert.deepEqual(await admitted(trial, 'shop-vm1', 'peer', clusterPorts), clusterPorts);
  });
}

for (const { driver, start, skip = false } of await loadMocks(cloudDriverNames)) {
  describe(`tsctl machine with ${driver}`, { skip }, () => {
    testPlans(start, driver);
    testLifecycle(start);
    testFirewall(start);
  });
}

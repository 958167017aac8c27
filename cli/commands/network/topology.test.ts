import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { FakeEngine } from '../../testing/fake-engine.ts';
import { startFakeNetwork, type FakeNetwork } from '../../testing/fake-network.ts';
import { runTsctl, type TsctlOptions } from '../../testing/run-tsctl.ts';

const small = await startFakeNetwork({ hosts: 2 });
const large = await startFakeNetwork({ hosts: 20, cut: 7, down: 15 });
after(() => Promise.all([small.stop(), large.stop()]));

/** The exit code and the output on a terminal of 80 columns, with runs of spaces reduced to one. */
async function show({ manager }: FakeNetwork, args: string, options: TsctlOptions = {}): Promise<string> {
  const all = { env: { ...manager.env, NO_COLOR: '1' }, terminal: true, columns: 80, ...options };
  const { code, out, err } = await runTsctl(`network topology ${args}`, all);
  if (all.terminal) assert.doesNotMatch(out, /.{81}/);
  return `${code} ${out}${err}`.replaceAll(/ +/g, ' ');
}

const piped = { terminal: false };

test('a service has its tasks, addresses, tunnels and traffic, and nothing else', async () => {
  assert.equal(
    await show(small, 'shop_db'),
    `0 service shop_db 1 task on h2
 shop_back overlay VNI 4097 encrypted 10.0.0.0/24
 layout swarm

shop_db virtual IP 10.0.0.4
 TASK HOST shop_back
 shop_db.1 h2 10.0.0.13

tunnels
 HOSTS WireGuard (4790/udp)
 h2 ↔ h1 up, 0.3 ms, MTU 1420

traffic in the last 5 minutes
 SOURCE DESTINATION PORT VIA CONNECTIONS SENT RECEIVED FAILURES
 shop_api shop_db 5000/tcp vip 2 1.8kB 14kB

no network problems found for service shop_db
`,
  );
});

test('a host and a network have only their own tasks and flows', async () => {
  const host = await show(small, 'h1');
  assert.match(host, /^0 host h1 192.168.91.1 in 192.168.91.0\/24 4 tasks ports 8080\/tcp\n/);
  assert.match(host, /shop_api.1 shop_back, shop_front 10.0.0.14, 10.0.1.14\n[^]*\n h2 192.168.91.2 up/);
  assert.match(host, /shop_api shop_db 5000\/tcp vip 1 /);
  const network = await show(small, 'shop_front');
  assert.match(network, /shop_api.1 h1 10.0.1.14\n[^]* shop_web shop_api /);
  assert.doesNotMatch(network, /shop_db|blog|10\.0\.0\.|WireGuard/);
});

test('the summary groups hosts by subnet, names their services, and says how to narrow down', async () => {
  const text = await show(large, '');
  assert.match(text, /subnet 192.168.91.0\/24 12 hosts, .*\n h1 192.168.91.1 17 of 18 blog: db; shop: api×2 web×7\n/);
  assert.match(text, /subnet 192.168.92.0\/24 8 hosts, .*\n h13 .*\n.*\n✗ h15 192.168.92.15 unreachable shop/);
  assert.match(text, /\n tsctl network topology h7\n tsctl network topology shop_web\n/);
});

test('a few hosts with many tasks are summarized too, and a pipe gets every name in order', async (t) => {
  const dense = await startFakeNetwork({ hosts: 3, prefix: 'a-very-long-name-of-a-host-' });
  t.after(() => dense.stop());
  assert.match(await show(dense, ''), /host-1 192.168.91.1 2 of 2\n blog: db; shop: api×15 db web×50\n/);
  assert.match(await show(dense, '', piped), /├ shop_web.8 .*\n.*├ shop_web.11 [^]*shop_web.149, shop_web.150\n/);
  assert.match(await show(dense, '-o wide', piped), /→ 150 tasks on/);
});

test('many tasks are set side by side and many tunnels summarized, except in a pipe', async () => {
  const text = await show(large, 'shop_web');
  assert.match(text, /^1 service shop_web 150 tasks on 20 hosts[^]*\n 1 h11 10.0.1.60 │ 51 h1 10.0.1.110 │ 101 /);
  assert.match(text, /h15 is unreachable: shop_web.5, shop_web.25/);
  assert.match(text, /VXLAN 153 of 190 up.*\n ✗ h7 ↔ h1, h2, h3 and 16 more\n ✗ h15 ↔ /);
  const wide = await show(large, 'shop_web', piped);
  assert.deepEqual(
    wide.match(/(?<=^ shop_web\.)\d+/gm)?.map(Number),
    Array.from({ length: 150 }, (_, at) => at + 1),
  );
  assert.equal(wide.match(/↔/g)?.length, 190);
});

test('only the faults of the part fail the command', async () => {
  assert.match(await show(large, 'blog'), /^0 stack blog[^]*\nthe rest of the cluster has problems; .*\n$/);
  assert.match(await show(large, 'shop_db'), /^1 [^]*h4: no reply from h7 over WireGuard[^]*h15: the node is down/);
  assert.match(await show(large, 'h15'), /^1 host h15 .* unreachable\n[^]*all 10 tasks[^]*\n h1 192.168.91.1 ✗ down/);
});

test('a pending task and a service without tasks are shown', async () => {
  const { id } = small.manager.put('SERVICE', { spec: { name: 'idle' } });
  assert.match(await show(small, id.slice(0, 12)), /^0 service idle no tasks/);
  const task = small.manager.put('TASK', { serviceId: id, serviceName: 'idle', slot: 1, status: { state: 'PENDING' } });
  assert.match(await show(small, 'idle'), /\n idle.1 -\n pending: idle.1\n/);
  const placed = small.manager.put('TASK', { serviceId: id, serviceName: 'idle', slot: 2, nodeId: 'n1' });
  assert.match(await show(small, 'idle'), /^0 service idle 1 task on h1, 1 without a host\n/);
  for (const one of [id, task.id, placed.id]) small.manager.remove(one);
});

test('a wrong name gets a suggestion', async () => {
  for (const [name, expected] of Object.entries({
    shop_wbe: /^3 .*did you mean "shop_web"\?/,
    'shop_web.1': /^3 .*did you mean "shop_web"\?/,
    web: /^3 .*did you mean "blog_web" or "shop_web"\?/,
    'service/shop': /^3 .*no service "shop" was found; did you mean "stack\/shop"\?/,
    'host/zzz': /^3 .*see `tsctl node ls`/,
    'volume/data': /^2 .*expected NAME, host\/NAME/,
    '""': /^2 .*expected NAME/,
  }))
    assert.match(await show(small, name), expected);
});

test('a name of two kinds needs its kind, which the shell completes', async (t) => {
  const { id } = small.manager.put('NETWORK', { spec: { name: 'shop' } });
  t.after(() => small.manager.remove(id));
  assert.match(await show(small, 'shop'), /^2 .*\n tsctl network topology stack\/shop\n.* network\/shop\n$/);
  assert.match(await show(small, 'shop --at 1m'), /^2 [^]* topology --at \S+ stack\/shop\n/);
  assert.match(await show(small, 'network/shop'), /^0 network shop no tasks/);
  assert.match(await show(small, 'node/h1'), /^0 host h1/);
  const complete = async (word: string): Promise<string> =>
    (await runTsctl(`complete -- network topology ${word}`, { env: small.manager.env })).out;
  assert.equal(await complete('blog_d'), 'blog_db\tservice\nblog_default\tnetwork\n');
  assert.equal(await complete('st'), 'stack/shop\tstack\n');
  assert.equal(await complete('host/'), 'host/h1\thost\nhost/h2\thost\n');
});

test("a project's short names work in its directory, unless an object has that full name", async (t) => {
  const cwd = join(small.manager.directory, 'blog');
  await mkdir(cwd);
  await writeFile(join(cwd, 'compose.yaml'), 'services: { web: { image: web } }');
  assert.match(await show(small, 'web', { cwd }), /^0 service blog_web/);
  assert.match(await show(small, 'default', { cwd }), /^0 network blog_default/);
  const { id } = small.manager.put('NETWORK', { spec: { name: 'web' } });
  t.after(() => small.manager.remove(id));
  assert.match(await show(small, 'web', { cwd }), /^0 network web/);
  assert.match(await show(small, 'service/web', { cwd }), /^0 service blog_web/);
});

test('every format is narrowed, and the JSON of the whole topology has no new key', async () => {
  for (const format of ['wide', 'json', 'yaml', 'dot']) {
    const text = await show(small, `blog -o ${format}`, piped);
    assert.match(text, format === 'dot' ? /^0 [^]*blog_default[^]*>web</ : /^0 [^]*blog_web\.2/);
    assert.doesNotMatch(text, /shop_(web|api|db|front)|8080\/tcp/);
  }
  const json = async (name: string): Promise<Record<string, unknown[]>> =>
    JSON.parse((await show(small, `${name} -o json`, piped)).slice(2));
  const whole = await json('');
  assert.deepEqual(Object.keys(whole), ['hosts', 'services', 'traffic', 'problems']);
  assert.deepEqual(Object.keys(whole['hosts']?.[0] ?? {}), ['name', 'address', 'seen', 'nodeId']);
  assert.partialDeepStrictEqual(await json('shop_db'), {
    subject: { kind: 'service', name: 'shop_db', id: 'shop_db' },
    tasks: [{ service: 'shop_db', host: 'h2', addresses: { shop_back: ['10.0.0.13'] } }],
    tunnels: [{ from: 'h2', to: 'h1', encrypted: true, state: 'up', loss: 0, rttMs: 0.3, mtu: 1420 }],
    faults: [],
  });
});

test('a name works for a past time, and on a worker', async () => {
  assert.match(await show(small, 'h1 --at 1m'), /shop_web.1 shop_front 10.0.1.16\n\ntraffic [^]*shop_web: 5 requests/);
  assert.match(await show(small, 'shop --at 1m'), /shop_web: 10 requests\n\nno outage of a network path .* stack shop/);
  assert.doesNotMatch(await show(small, 'blog --at 1m'), /requests/);
  const worker = { ...piped, env: small.workerEnv };
  assert.match(await show(small, 'shop_web', worker), /^0 service shop_web 1 task on this host[^]*↔ 192.168.91.2 up/);
  assert.match(await show(small, 'h2', worker), /^3 .*without a manager/);
});

test("the failure of a worker's agent is not reported as an unknown name", async (t) => {
  const engine = await FakeEngine.start({});
  t.after(() => engine.stop());
  assert.doesNotMatch(await show(small, 'shop_web', { env: engine.env }), /^[03] |was found/);
});

test('a network is shown as encrypted also without tasks, and for a past time', async (t) => {
  const own = await startFakeNetwork({ hosts: 2 });
  t.after(() => own.stop());
  own.manager.put('NETWORK', { id: 'quiet', spec: { name: 'quiet', driver: 'overlay' }, vni: 5000 });
  own.manager.put('SERVICE', { spec: { name: 'stopped', task: { networks: [{ network: 'quiet' }] } } });
  assert.deepEqual((await show(own, '--at 1m')).match(/\w+(?= overlay VNI \d+ encrypted)/g), ['shop_back']);
  assert.doesNotMatch(await show(own, 'stopped'), /encrypted/);
  own.manager.put('CLUSTER', { spec: { dataPathEncryption: true } });
  for (const args of ['stopped', 'quiet', 'stopped --at 1m', 'blog --at 1m', '--at 1m'])
    assert.match(await show(own, args), /(quiet|blog_default) overlay VNI \d+ encrypted/, args);
  // The hosts have not applied the setting.
  assert.doesNotMatch(await show(own, 'blog'), /encrypted/);
});

test('a stack has the tasks, addresses, tunnels and traffic of its services', async () => {
  const text = await show(small, 'shop');
  assert.match(
    text,
    /^0 stack shop .*shop_api.1 h1 10.*shop_db.1 h2 10.*shop_web.1 .*\ntunnels\n.* shop_api shop_db /s,
  );
  assert.doesNotMatch(text, /blog/);
});

test('the verdict names the services that cannot answer, and the hosts that measured nothing', async (t) => {
  const own = await startFakeNetwork({ hosts: 2 });
  t.after(() => own.stop());
  const labels = { 'com.docker.stack.namespace': 'notes' };
  const web = { id: 'web', spec: { name: 'notes_web', mode: 'REPLICATED', replicas: 1, labels } } as const;
  const task = { id: 'task', serviceId: 'web', serviceName: 'notes_web', slot: 1, desiredState: 'RUNNING' } as const;
  own.manager.put('SERVICE', web);
  own.manager.put('TASK', { ...task, status: { state: 'PENDING' } });
  assert.match(await show(own, 'notes'), /^0 .*service notes_web has no running task\n/s);
  own.manager.put('TASK', { ...task, status: { state: 'RUNNING' } });
  assert.match(await show(own, 'notes'), /service notes_web has no healthy task\n/);
  own.manager.put('TASK', { ...task, status: { state: 'SHUTDOWN' } });
  own.manager.put('SERVICE', { ...web, stopped: true });
  assert.match(await show(own, 'notes'), /^0 .*stack notes is stopped; `tsctl stack start notes` starts it\n/s);
  assert.match(await show(own, 'notes --at 1m'), /^0 .*stack notes was stopped\n/s);
  own.manager.put('SERVICE', { spec: { ...web.spec, name: 'notes_db', replicas: 0 } });
  for (const line of [/service notes_web is stopped\n/, /service notes_db is scaled to 0\n/])
    assert.match(await show(own, 'notes'), line);

  own.manager.put('SERVICE', web);
  own.manager.put('TASK', { ...task, status: { state: 'PENDING' } });
  own.manager.put('NODE', { description: { hostname: 'vm2' }, status: { state: 'READY' } });
  for (const name of ['notes_web', 'notes', '']) {
    const text = (await show(own, `${name} --at 1m`)).replaceAll(/\s+/g, ' ');
    assert.match(
      text,
      /^0 .*notes_web had no running task .*no outage of a network path .*\(no measurements from [^)]*vm2\)/,
    );
  }
});

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { down, mainAddress } from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import {
  converged,
  deploy,
  eventually,
  listServices,
  onHost,
  openOwnCluster,
  replicasOf,
  tolerateStalls,
  tryTsctl,
  tsctl,
} from './cluster.ts';
import type { Cluster } from './cluster.ts';
import { faults, rule } from './diagnosis-faults.ts';
import type { Fault } from './diagnosis-faults.ts';

/** The faults change firewalls, sysctls and addresses, so they get a cluster of their own. */
let cluster: Cluster;
let variables: string[] = [];

const on = (host: string): object => ({ placement: { constraints: [`node.hostname == ${host}`] } });
const enter = (namespace = ''): string => `nsenter --net=/run/tallship/network/namespaces/${namespace}`;
const shell = (host: string, script: string): Promise<string> =>
  onHost(cluster, host, ['env', ...variables, 'sh', '-ec', script]);

before(async () => {
  cluster = await openOwnCluster('diagnosis', { hostCount: 2, managerCount: 1 });
  await tolerateStalls(cluster);
  const command = ['busybox', 'httpd', '-f', '-p', '80', '-h', '/bin'];
  await pushImage(cluster.lab, { name: 'test/box:1', programs: [], command, exposedPorts: [] });
  const box = { image: cluster.image, init: true };
  await deploy(cluster, 'd', {
    networks: { inner: { internal: true } },
    services: {
      client: { ...box, command: ['busybox', 'sleep', '3600'], deploy: on('h1') },
      server: {
        ...box,
        command: ['sh', '-c', `busybox httpd -p 127.0.0.1:81; exec ${command.join(' ')}`],
        ports: ['8107:80'],
        deploy: on('h2'),
      },
      apart: { ...box, networks: ['inner'], deploy: on('h1') },
      idle: { ...box, deploy: { replicas: 0 } },
    },
  });
  const [client, server] = await Promise.all(
    ['d_client', 'd_server'].map(async (name) => (await replicasOf(cluster, name))[0]?.task.status.containerId),
  );
  const vip = (await listServices(cluster)).find(({ spec }) => spec.name === 'd_server')?.virtualAddresses[0];
  const address = /inet ([\d.]+)/.exec(await shell('h2', `${enter(server)} ip addr show eth0`))?.[1];
  variables = [
    `IN_CLIENT=${enter(client)}`,
    `IN_SERVER=${enter(server)}`,
    `IN_OVERLAY=${enter(`overlay-${vip?.networkId}`)}`,
    `VIP=${vip?.ipv4}`,
    `SERVER=${address}`,
  ];
  await eventually('the server answers through its virtual IP and the mesh', async () => {
    await shell('h1', `$IN_CLIENT curl -sm 3 $VIP; curl -sm 3 ${mainAddress('h1')}:8107`);
    return true;
  });
});
after(() => down(cluster.lab));

async function ask(command: string): Promise<string> {
  const { code, stdout, stderr } = await tryTsctl(cluster, ['network', ...command.split(' ')]);
  return `${code}: ${stdout}${stderr}`;
}

function expectEventually(command: string, expected: RegExp): Promise<void> {
  return eventually(`network ${command} matches`, async () => {
    assert.match(await ask(command), expected);
    return true;
  });
}

async function during({ on: host = '', inject, undo }: Partial<Fault>, body: () => Promise<unknown>): Promise<void> {
  if (inject !== undefined) await shell(host, inject);
  try {
    await body();
  } finally {
    if (undo !== undefined) await shell(host, undo);
  }
}

function expectAll(expect: Fault['expect']): Promise<unknown> {
  return Promise.all(
    Object.entries(expect).map(async ([command, expected]) => assert.match(await ask(command), expected)),
  );
}

function publishIdle(): Promise<string> {
  return tsctl(cluster, ['service', 'update', '--replicas', '3', '--publish-add', '8109:80', 'd_idle']);
}

test('a healthy cluster raises no alarm, even if a host drops all ICMP', () =>
  during(rule('h2', 'INPUT -p icmp -j DROP'), () =>
    expectAll({
      check:
        /^0: all answer.*2 of 2 up.*2 of 2 work, 2 tested with full-size.*2 of 2 accept connections, 2 pass full-size.*containers on \d of \d nodes reach another node/s,
      topology: /^0: .*\n {2}layout compose, gateway 10\.213\.\d\.1 on each host\nd_inner .*\n {2}layout compose\n/s,
      'inspect d_default': /"layout": "compose"/,
      'trace d_client.1 server': /^0: .*replied.*h1 +tunnel to h2 +→ +←\n +h2 +tunnel from h1 +→ +←/s,
      'trace d_client server:80':
        /^0: .*d_client\.1 to d_server\.1 \S+ port 80: replied.*100 of 100 probes answered, round trip \S+ ms, packets up to 1450 bytes pass/s,
    }),
  ));

// This test comes before the faults, because the leader can list a fault after it has ended, and the topology then fails.
test('a rollout raises no alarm', async (t) => {
  t.after(() => tsctl(cluster, ['service', 'update', '--replicas', '0', '--publish-rm', '80', 'd_idle']));
  const outputs: string[] = [];
  await publishIdle();
  await tsctl(cluster, ['service', 'update', '--detach', '--force', '--update-monitor', '1s', 'd_idle']);
  await eventually('the rollout has ended', async () => {
    outputs.push(...(await Promise.all(['check', 'topology', 'trace d_idle idle'].map(ask))));
    return (await listServices(cluster)).some(
      ({ spec, update }) => spec.name === 'd_idle' && update.state === 'UPDATE_COMPLETED',
    );
  });
  for (const output of outputs) assert.match(output, /^0: /);
});

for (const fault of faults) {
  test(`${fault.repaired ? 'repairs' : 'names'} ${fault.name}`, () =>
    during(fault, async () => {
      if (!fault.repaired) await expectAll(fault.expect);
      else for (const [command, expected] of Object.entries(fault.expect)) await expectEventually(command, expected);
    }));
}

test('traces leave no nftables table behind', async () => {
  assert.doesNotMatch(await shell('h1', 'nft list tables; $IN_CLIENT nft list tables'), /tallship-trace/);
});

test('topology shows the traffic of applications, and not that of probes', async () => {
  await shell('h1', '$IN_CLIENT curl -sm 10 $VIP');
  await expectEventually('topology', /traffic in the last 5 minutes\n.*\n +d_client +d_server +80\/tcp +vip /s);
  assert.doesNotMatch(await ask('topology'), /^ +d_\w+ .* (icmp|2377\/tcp|82\/tcp) /m);
});

test('a denial is explained, and is no fault', async (t) => {
  const label = (...change: string[]): Promise<unknown> =>
    tsctl(cluster, ['service', 'update', '--detach', ...change, 'd_server']);
  t.after(() => label('--label-rm', 'tallship.allow-from'));
  await label('--label-add', 'tallship.allow-from=external:80');
  await expectEventually(
    'trace d_client server:80',
    /^1: .*✗ denied by policy: allow-from of d_server\n.*add "client:80" to the label tallship.allow-from of d_server/s,
  );
  await expectAll({
    check: /^0: .*policies +1 of 1 forbidden probes denied.*denied by policy: ping from d_client.1 to d_server.1/s,
  });
});

test('a trace to a published port reaches every backend, and finds the one that fails', async (t) => {
  t.after(() => tsctl(cluster, ['service', 'rm', 'd_idle']));
  await publishIdle();
  const byHost = Map.groupBy(await converged(cluster, 'd_idle', 3), ({ host }) => host);
  const [host, replicas] = [...byHost].find(([, { length }]) => length > 1) ?? assert.fail();
  const command = `trace ${host === 'h1' ? 'h2' : 'h1'} ${host}:8109`;
  const reached = replicas.map(({ task }) => `(?=.*container d_idle.${task.slot} +→ +←)`).join('');
  await expectEventually(command, new RegExp(`^0: (?!.*not tested:)${reached}`, 's'));
  const { task } = replicas[0] ?? assert.fail();
  await shell(host, `${enter(task.status.containerId)} iptables -A INPUT -p tcp -j REJECT`);
  await expectAll({ [command]: new RegExp(`^1: .*the firewall in d_idle.${task.slot} drops the packets`, 's') });
});

test("a gateway's address leads to the host's published ports", async () => {
  const gateway = /via (\S+)/.exec(await shell('h2', '$IN_SERVER ip route show default'))?.[1];
  const hops = [
    'container d_server.1',
    'gateway of d_default',
    'published port',
    'gateway of d_default',
    'container d_server.1',
  ];
  const rows = hops.map((hop) => ` +h2 +${hop} +→ +←\\n`).join('');
  await expectAll({ [`trace d_server ${gateway}:8107`]: new RegExp(`^0: .*${rows}`, 's') });
});

const serve = (port: number): string[] => ['busybox', 'httpd', '-f', '-p', String(port), '-h', '/bin'];

test('the commands find an app that uses the network of another service', async (t) => {
  t.after(() => tsctl(cluster, ['stack', 'rm', 'media']));
  const box = { image: cluster.image, init: true };
  await deploy(cluster, 'media', {
    services: {
      vpn: { ...box, command: ['busybox', 'sleep', '3600'], deploy: on('h1') },
      app: { ...box, command: serve(8000), network_mode: 'service:vpn' },
      db: { ...box, deploy: on('h2') },
    },
  });
  await expectEventually(
    'trace media_app db:80',
    /^0: .*to media_db.1 .*replied.*media_app.1 uses the network of media_vpn.1\n/s,
  );
  await expectEventually(
    'trace media_db app:8000',
    /^1: .*to media_vpn.1 .*replied.*✗ .*programs must connect to media_vpn\n/s,
  );
  await expectAll({
    'trace media_db media_app.1:8001': /^1: .*nothing listens on port 8001 in media_vpn.1; listening ports: 8000\n/s,
    'trace media_app localhost:8000': /^0: .*replied/s,
  });
  assert.match(await ask('topology'), /└ media_vpn.1 .*\n.* \+ media_app.1 /);
  assert.match(
    await ask('topology media_app'),
    /media_app.1 +h1 +10\.\S+\n +uses the network of media_vpn.*media_vpn +virtual IP/s,
  );
  const [app] = await replicasOf(cluster, 'media_app');
  await tsctl(cluster, [
    'exec',
    app?.task.status.containerId ?? '',
    'busybox',
    'wget',
    '-qO/dev/null',
    'http://db/busybox',
  ]);
  await expectEventually(
    'flows --filter source=media_app',
    /^0: .*\nmedia_vpn +media_db +80\/tcp .*showing source=media_vpn/s,
  );
});

test('ports that are opened on demand fail the check only if packets do not reach them, and lost listeners do', async (t) => {
  t.after(() => tsctl(cluster, ['stack', 'rm', 'files']));
  const box = { image: cluster.image, init: true, deploy: on('h2') };
  const ftp = { ...box, command: serve(21), ports: ['20-21:20-21', '30000-30099:30000-30099'] };
  const script = `busybox httpd -f -p 8081 & echo $$! >/pid; busybox httpd -p 8082; exec ${serve(8080).join(' ')}`;
  const app = { ...box, command: ['sh', '-c', script], ports: ['8080-8082:8080-8082'] };
  const small = { ...ftp, ports: ['2020:20', '2121:21', '31000-31001:31000-31001'] };
  await deploy(cluster, 'files', { services: { ftp, app, small } });
  const idle = /^0: .*not tested: .* opened on demand: ((20|2020|30000-30099|31000-31001)\/tcp(, |\n)){4}/s;
  await expectEventually('check', idle);
  await during(rule('h2', 'FORWARD -p tcp --dport 30000:30099 -j DROP'), () =>
    expectEventually('check', /^1: .*✗ port 30000 on h2: the firewall on h2 drops the packets/s),
  );
  const id = (await replicasOf(cluster, 'files_app'))[0]?.task.status.containerId ?? '';
  await tsctl(cluster, ['exec', id, 'sh', '-c', 'read pid </pid; kill $pid']);
  await expectEventually('check', /^1: .*✗ port 8081 on h2: nothing listens/s);
});

test('an agent tells which listeners of a container have lasted', async () => {
  const id = (await replicasOf(cluster, 'd_server'))[0]?.task.status.containerId;
  const request = `curl -sf --unix-socket /run/tallship/agent.sock 'localhost/tallship/network/listeners/${id}?history=1'`;
  await eventually('two audits have passed', async () => (await shell('h2', request)).includes('"lastingPorts":[80]'));
});

test('a published port of a service with only internal networks is explained', async (t) => {
  t.after(() => tsctl(cluster, ['stack', 'rm', 'shut']));
  await deploy(cluster, 'shut', {
    networks: { default: { internal: true } },
    services: { web: { image: cluster.image, init: true, ports: ['8111:80'], deploy: on('h1') } },
  });
  const cause = /^1: .*service shut_web: its networks \(shut_default\) are all internal/s;
  for (const command of ['trace h1 h2:8111', 'check']) await expectEventually(command, cause);
});

test('a macvlan container and its host are not blamed on the LAN', async (t) => {
  const subnet = ['--subnet', '192.168.91.0/24', '--ip-range', '192.168.91.128/28', '-o', 'parent=eth0'];
  await tsctl(cluster, ['network', 'create', '--local', '-d', 'macvlan', ...subnet, 'lan']);
  await tsctl(cluster, ['run', '-d', '--name', 'hub', '--network', 'lan', '--ip', '192.168.91.130', cluster.image]);
  t.after(() => shell('h1', 'tsctl rm -f hub; tsctl network rm --local lan'));
  const cause = /^1: .*Linux passes no packets between h1 and its own containers on the macvlan network lan/s;
  await expectAll({ 'trace hub h1:2377': cause, 'trace h1 192.168.91.130:80': cause });
});

test("a network with Swarm's layout has no gateway on its paths", async (t) => {
  t.after(() => tsctl(cluster, ['stack', 'rm', 'old']));
  await deploy(cluster, 'old', {
    networks: { default: { driver_opts: { layout: 'swarm' } } },
    services: { web: { image: cluster.image, init: true, ports: ['8110:80'], deploy: on('h2') } },
  });
  await expectEventually(
    'trace old_web h2:8110',
    /^0: .*container old_web.1 +→ +←\n +h2 +published port +→ +←\n +h2 +container old_web.1 +→ +←/s,
  );
  await expectAll({ 'topology old_default': /\n +layout swarm\n/, 'inspect old_default': /"layout": "swarm"/ });
});

test('an MTU black hole is repaired without a command, and then reported', () =>
  during(rule('router', 'FORWARD ! -p tcp -m length --length 1401: -j DROP'), async () => {
    // With segmentation offload, the router would see packets far above any MTU.
    for (const host of cluster.hosts) await shell(host, 'ip link set eth0 gso_max_segs 1');
    await eventually(
      'a large download succeeds',
      async () => (await shell('h1', '$IN_CLIENT curl -fsm 3 -o /dev/null $VIP/busybox')) === '',
    );
    await expectAll({ topology: /^0: .*h2 to h1: 1400 bytes \(MTU black hole, repaired\)/s });
  }));

test('names a failed WireGuard handshake, and shows encryption once it works', async () => {
  await during(rule('router', 'FORWARD -p udp --dport 4790 -j DROP'), async () => {
    await tsctl(cluster, ['cluster', 'update', '--data-path-encryption', 'on']);
    await expectEventually(
      'trace d_client server:80',
      /^1: .*WireGuard handshake with h2 at \S+ failed: WireGuard \(4790\/udp\).*answers other traffic/s,
    );
    await expectEventually('topology', /^1: .*VNI \d+ {2}encrypted.*h1: the WireGuard handshake with h2/s);
  });
  await expectEventually('trace d_client server:80', /^0: .*h1 +encrypted tunnel to h2 +→ +←/s);
  await expectEventually('check', /^0: .*2 of 2 up, 2 with WireGuard/s);
});

import assert from 'node:assert/strict';
import { after, afterEach, before, test } from 'node:test';
import { powerOff, powerOn } from '../../deploy/lab/index.ts';
import {
  killAgent,
  allReady,
  closeCluster,
  converged,
  deploy,
  eventually,
  inTask,
  listNodes,
  listServices,
  listTasks,
  managers,
  onHost,
  openCluster,
  replicasOf,
  tsctl,
} from './cluster.ts';
import type { Cluster, Replica } from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));
afterEach(async () => {
  const ids = (await listServices(cluster)).map(({ id }) => id);
  if (ids.length > 0) await tsctl(cluster, ['service', 'rm', ...ids]);
});

async function leader(on = 'h1'): Promise<string> {
  let found: string | undefined;
  await eventually('there is a leader', async () => {
    const nodes = await listNodes(cluster, { on });
    found = nodes.find((node) => node.manager?.leader === true && node.manager.reachability !== 'UNREACHABLE')
      ?.description.hostname;
    return found !== undefined;
  });
  return found ?? '';
}

/** A container that sends a request to a service every 20 ms and records every failure. */
async function startTraffic(stack: string, clientHost: string, serverHosts: readonly string[]): Promise<Replica> {
  const { image } = cluster;
  const ask = 'if timeout 10 wget -q -O /dev/null http://server/; then echo ok; else echo failed; fi >>/tmp/results';
  // One answer does not show that both servers listen, and a server without a health check gets requests as soon as it has started.
  const allAnswer = Array.from({ length: 20 }, () => 'timeout 10 wget -q -O /dev/null http://server/').join(' && ');
  const constraints = cluster.hosts
    .filter((host) => !serverHosts.includes(host))
    .map((host) => `node.hostname != ${host}`);
  await deploy(cluster, stack, {
    services: {
      server: { image, init: true, deploy: { replicas: 2, placement: { constraints } } },
      client: {
        image,
        init: true,
        command: [
          'sh',
          '-c',
          `until timeout 1 wget -q -O /dev/null http://server/ && ${allAnswer}; do sleep 0.2; done; while :; do ${ask}; usleep 20000; done`,
        ],
        deploy: { placement: { constraints: [`node.hostname == ${clientHost}`] } },
      },
    },
  });
  const [client] = await converged(cluster, `${stack}_client`, 1);
  assert.ok(client);
  await moreTraffic(client);
  return client;
}

/** Waits until more requests have been answered. */
async function moreTraffic(client: Replica): Promise<void> {
  let first: number | undefined;
  await eventually('requests are answered', async () => {
    const answered = await countResults(client, 'ok');
    first ??= answered;
    return answered > first + 20;
  });
}

async function countResults({ host, task }: Replica, result: 'ok' | 'failed'): Promise<number> {
  const results = await onHost(cluster, host, ['cat', `/proc/${task.status.pid}/root/tmp/results`]);
  return results.split('\n').filter((line) => line === result).length;
}

test('no request fails while agents are killed and come back', async () => {
  const client = await startTraffic('agent', 'h4', ['h5']);
  for (const host of ['h4', 'h5']) {
    await killAgent(cluster, host);
    await allReady(cluster);
    await moreTraffic(client);
  }
  assert.equal(await countResults(client, 'failed'), 0);
  const [same] = await replicasOf(cluster, 'agent_client');
  assert.equal(same?.task.id, client.task.id);
});

test('a flushed firewall, a deleted tunnel entry, a bridge that is down and a dead bus are repaired', async () => {
  const client = await startTraffic('repair', 'h4', ['h5']);
  const inSandboxes = (command: string): readonly string[] => [
    'sh',
    '-c',
    `for file in $(find /run -type f -path '*net*' 2>/dev/null); do nsenter --net="$file" sh -c '${command}' 2>/dev/null; done; ${command}; true`,
  ];
  const damages: Readonly<Record<string, readonly string[]>> = {
    'iptables flushed': ['sh', '-c', 'iptables -F; iptables -t nat -F; iptables -t mangle -F'],
    'tunnel entries deleted': inSandboxes(
      'bridge fdb show | grep " dst " | while read mac dev name rest; do bridge fdb del "$mac" dev "$name" dst "${rest#*dst }"; done',
    ),
    'bridges set down': inSandboxes(
      'ip -o link show type bridge | cut -d: -f2 | while read name; do ip link set "$name" down; done',
    ),
    'bus killed': ['sh', '-c', 'pkill -9 nats-server; true'],
  };
  for (const [name, command] of Object.entries(damages)) {
    for (const host of ['h4', 'h5', ...(name === 'bus killed' ? managers : [])]) await onHost(cluster, host, command);
    await eventually(`traffic flows again after: ${name}`, async () => {
      const script = 'for _ in 1 2 3; do timeout 5 wget -qO- http://server/; done';
      return (await inTask(cluster, client, ['sh', '-ec', script])).match(/ to /g)?.length === 3;
    });
  }
});

test('the leader is killed while a service is scaled: the command succeeds and nothing is lost or doubled', async () => {
  await deploy(cluster, 'leader', { services: { web: { image: cluster.image, init: true } } });
  const old = await leader();
  const other = managers.find((host) => host !== old) ?? '';
  const scaling = tsctl(cluster, ['service', 'scale', 'leader_web=12'], { on: other });
  await powerOff(cluster.lab, old);
  await scaling;
  await converged(cluster, 'leader_web', 12, { on: other });
  assert.notEqual(await leader(other), old);
  await powerOn(cluster.lab, old, 'agent');
  await allReady(cluster);
  const replicas = await converged(cluster, 'leader_web', 12);
  assert.deepEqual(
    replicas.map(({ task }) => task.slot).toSorted((a, b) => a - b),
    Array.from({ length: 12 }, (_, index) => index + 1),
  );
});

test('tasks of a dead host run elsewhere; when it is back its old containers are gone, and it gets its share when asked', async () => {
  await deploy(cluster, 'power', { services: { web: { image: cluster.image, init: true, deploy: { replicas: 10 } } } });
  await converged(cluster, 'power_web', 10);
  await powerOff(cluster.lab, 'h5');
  await eventually('all tasks run on the other hosts', async () => {
    const replicas = await replicasOf(cluster, 'power_web');
    return replicas.length === 10 && replicas.every((replica) => replica.host !== 'h5');
  });
  await powerOn(cluster.lab, 'h5', 'agent');
  await allReady(cluster);
  await eventually('h5 runs only what the cluster wants there', async () => {
    const nodes = await listNodes(cluster);
    const id = nodes.find((node) => node.description.hostname === 'h5')?.id;
    const wanted = (await listTasks(cluster)).filter((task) => task.nodeId === id && task.desiredState === 'RUNNING');
    return Number(await onHost(cluster, 'h5', ['sh', '-c', 'pgrep -xc conmon || true'])) === wanted.length;
  });
  await tsctl(cluster, ['service', 'rebalance', 'power_web']);
  const onH5 = (await converged(cluster, 'power_web', 10)).filter(({ host }) => host === 'h5');
  assert.equal(onH5.length, 2);
});

test('a client with default sockets that waits for an answer from a dead host reaches the replacement', async () => {
  const common = { image: cluster.image, init: true };
  const on = (...constraints: string[]): object => ({ placement: { constraints } });
  // The server greets each client, and then never answers. The client sends nothing, and reconnects when its connection ends.
  const serve = ['busybox', 'nc', '-ll', '-p', '5432', '-e', 'sh', '-c', 'echo ok; exec sleep 3600'];
  const wait = 'while sleep 0.2; do busybox nc db 5432 -e sh -c "cat >>/tmp/results"; done';
  const db = { ...common, command: serve, deploy: on('node.hostname != h1', 'node.hostname != h4') };
  const app = { ...common, command: ['sh', '-c', wait], deploy: on('node.hostname == h4') };
  await deploy(cluster, 'silent', { services: { db, app } });
  const [client = assert.fail()] = await converged(cluster, 'silent_app', 1);
  const [{ host } = assert.fail()] = await converged(cluster, 'silent_db', 1);
  await eventually('the client has connected', async () => (await countResults(client, 'ok')) === 1);
  await powerOff(cluster.lab, host);
  await eventually('the client has reconnected', async () => (await countResults(client, 'ok')) === 2);
  await powerOn(cluster.lab, host, 'agent');
  await allReady(cluster);
  assert.equal(await countResults(client, 'ok'), 2);
});

test('containers and their network go on while all managers are gone', async () => {
  const client = await startTraffic('alone', 'h4', ['h5']);
  for (const host of managers) await powerOff(cluster.lab, host);
  await moreTraffic(client);
  assert.equal(await countResults(client, 'failed'), 0);
  for (const host of managers) await powerOn(cluster.lab, host, 'agent');
  await allReady(cluster);
  const tasks = (await listTasks(cluster)).filter((task) => task.id === client.task.id);
  assert.equal(tasks[0]?.status.state, 'RUNNING');
});

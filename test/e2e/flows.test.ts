import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { FlowRow } from '../../cli/commands/network/flow-rows.ts';
import { cut, execResult, heal, initOf, mainAddress } from '../../deploy/lab/index.ts';
import type { NetworkOutage, NodeReport } from '../../proto/model/health/telemetry.ts';
import { connect, type Client } from '../../proto/rpc/index.ts';
import {
  closeCluster,
  converged,
  deploy,
  eventually,
  fetchOn,
  inTask,
  openCluster,
  tryTsctl,
  tsctl,
} from './cluster.ts';
import type { Cluster, Replica } from './cluster.ts';
import { withoutDetours } from './without-detours.ts';

let cluster: Cluster;
let telemetry: Client<'Telemetry'>;
let client: Replica;
let sinceMs: number;

const url = (host: string): string => `http://${mainAddress(host)}:8471/`;

before(async () => {
  cluster = await openCluster();
  sinceMs = Date.now();
  telemetry = connect('Telemetry', {
    address: `unix:/proc/${await initOf(cluster.lab, 'h1')}/root/run/tallship/manager.sock`,
  });
  const on = (host: string, replicas: number = 1): object => ({
    image: cluster.image,
    init: true,
    deploy: { replicas, placement: { constraints: [`node.hostname == ${host}`] } },
  });
  await deploy(cluster, 'flows', {
    services: { client: on('h4'), server: { ...on('h5'), ports: ['8471:80'] }, idle: on('h5', 0) },
  });
  client = (await converged(cluster, 'flows_client', 1))[0] ?? assert.fail();
  await eventually('the mesh reaches the server', async () => (await fetchOn(cluster, 'h2', url('h4'))) !== '');
  await eventually('the virtual IP has a task', async () =>
    (await inTask(cluster, client, ['nslookup', '-type=a', 'tasks.flows_server.'])).includes('Name:'),
  );
});

after(async () => {
  telemetry?.close();
  if (cluster !== undefined) await heal(cluster.lab);
  await closeCluster(cluster);
});

/** Polls the manager directly, which is much cheaper than starting `tsctl`. */
function reported(
  what: string,
  method: 'readFlows' | 'readStats',
  isFound: (report: NodeReport) => boolean,
): Promise<void> {
  return eventually(what, async () => {
    for await (const { reports } of telemetry[method]({ sinceMs })) if (reports.some(isFound)) return true;
    return false;
  });
}

test('flows show connections through virtual IPs and the mesh, refusals and failed lookups', async () => {
  const requests =
    'for i in $(seq 25); do wget -qO /dev/null server; done; wget server:81; wget idle; nslookup -type=a typo.';
  await inTask(cluster, client, ['sh', '-c', `${requests}; true`]);
  const doneMs = Date.now();
  for (const host of ['h4', 'h5'])
    await reported(`${host} reports`, 'readFlows', ({ hostname, endMs }) => hostname === host && endMs > doneMs);
  const rows: FlowRow[] = JSON.parse(
    await tsctl(cluster, ['network', 'flows', `--since=${sinceMs / 1000}`, '-o', 'json']),
  );
  const own = rows.filter(({ source }) => source.service === 'flows_client');
  assert.deepEqual(
    own
      .filter(({ protocol }) => protocol === 'tcp')
      .map((row) => [row.destination.name, row.port, row.via, row.connections, row.refused]),
    [
      ['flows_idle', 80, 'vip', 1, 1],
      ['flows_server', 80, 'vip', 25, 0],
      ['flows_server', 81, 'vip', 1, 1],
    ],
  );
  assert.ok(own.some(({ destination, dnsError }) => destination.name === 'typo' && dnsError !== undefined));
  const published = rows.find(({ source, destination }) => source.name === 'h2' && destination.name === 'flows_server');
  assert.ok(published?.via === 'published' && published.connections > 0 && published.bytesReceived > 0);
});

test('nodes publish the memory usage of their tasks', async () => {
  await reported('the client has statistics', 'readStats', ({ stats, containers }) =>
    containers.some(
      ({ taskId, memoryBytes }) =>
        taskId === client.task.id && memoryBytes > 0 && memoryBytes < (stats?.memoryBytes ?? 0),
    ),
  );
});

test('after a cut has healed, the history shows its time, its hosts and the services that suffered', async (t) => {
  await withoutDetours(t, cluster);
  const cutMs = Date.now();
  const isOurs = ({ state, impacts }: NetworkOutage): boolean =>
    state === 'down' &&
    ['flows_client', 'h2'].every((name) =>
      impacts.some(({ source, destination }) => source === name && destination === 'flows_server'),
    );
  const find = async (): Promise<NetworkOutage | undefined> =>
    (await telemetry.listOutages({ sinceMs: cutMs })).outages.find(isOurs);
  await cut(cluster.lab, 'h4', 'h5');
  await inTask(cluster, client, ['sh', '-c', '(while sleep 1; do timeout 1 wget -qO- server; done) >/dev/null 2>&1 &']);
  await execResult(cluster.lab, 'h2', ['curl', '--max-time', '1', url('h4')]);
  await eventually('the outage is listed', async () => (await find())?.endMs === 0);
  const duringMs = Date.now();
  await heal(cluster.lab);
  await eventually('the outage has ended', async () => ((await find())?.endMs ?? 0) > cutMs);
  await tsctl(cluster, ['stack', 'rm', 'flows']);

  assert.match(
    await tsctl(cluster, ['network', 'outages', `--since=${cutMs / 1000}`]),
    /\ds +down +h[45] <-> .*h[45] .*flows_client -> flows_server/,
  );
  const past = await tryTsctl(cluster, ['network', 'topology', `--at=${(duringMs - 2000) / 1000}`]);
  assert.match(past.stdout, /flows_server \S+ → flows_server\.1/);
  assert.match(past.stdout, /h4: the path to .*h5 was down from/);
  assert.equal(past.code, 1);
});

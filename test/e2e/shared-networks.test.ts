import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import {
  closeCluster,
  converged,
  deploy,
  eventually,
  fetchIn,
  killAgent,
  openCluster,
  tsctl,
  withFile,
} from './cluster.ts';
import type { Cluster } from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

const run = (on: string, line: string): Promise<string> => tsctl(cluster, line.split(' '), { on });
const fetchFrom = (on: string, container: string, host: string): Promise<string> =>
  run(on, `exec ${container} timeout 20 wget -q -O - http://${host}/`);

/** Those that `inspect` shows on a host, or on a manager for an overlay. */
async function addressesIn(on: string, command: string): Promise<string[]> {
  const found = (await run(on, command)).match(/(?<="(IPAddress|GlobalIPv6Address|ipv4)": ")[^"]+/g);
  return found?.toSorted() ?? assert.fail(`${command} shows no address`);
}

function project(service: string, host: string, network: object): object {
  const placement = { constraints: [`node.hostname == ${host}`] };
  return { services: { [service]: { image: cluster.image, deploy: { placement } } }, networks: { default: network } };
}

async function fetchFromService(service: string, host: string): Promise<string> {
  const [replica] = await converged(cluster, service, 1);
  assert.ok(replica);
  return fetchIn(cluster, replica, `http://${host}/`);
}

it("a worker's containers join a project's network, keep it across restarts, and hold it after the project has gone", async () => {
  const config = [{ subnet: '10.67.0.0/24' }, { subnet: 'fd67::/64' }];
  await deploy(cluster, 'open', project('web', 'h5', { enable_ipv6: true, ipam: { config } }));
  await run(
    'h1',
    `--node h4 run -d --name fixed --network open_default --network-alias known --ip 10.67.0.99 --ip6 fd67::99 ${cluster.image}`,
  );
  await run('h4', `run -d --name late ${cluster.image}`);
  await run('h4', 'network connect open_default late');
  const before = await addressesIn('h4', 'container inspect late');
  await run('h4', 'stop -t 0 late');
  await killAgent(cluster, 'h4');
  await run('h4', 'restart -t 0 fixed late');
  assert.deepEqual(await addressesIn('h4', 'container inspect late'), before);
  assert.match(await fetchFrom('h4', 'fixed', 'web'), /10\.67\.0\.99|fd67::99/);
  assert.match(await fetchFrom('h4', 'late', 'web'), /10\.67\.0\.|fd67::/);
  for (const host of ['known', '[fd67::99]', 'late'])
    assert.notEqual(await fetchFromService('open_web', host), '', host);

  await run('h4', 'network disconnect open_default late');
  assert.match(await run('h1', 'stack rm open'), /kept network open_default: disconnect fixed on h4, then/);
  assert.match(await run('h1', 'network inspect open_default'), /"containerName": "fixed"/);
  await assert.rejects(run('h1', 'network rm open_default'), /active endpoints: disconnect fixed on h4/);
  await run('h4', 'rm -f fixed late');
  await run('h1', 'network rm open_default');
});

it('projects share a network by name, and the last one removes it', async () => {
  await deploy(cluster, 'first', project('front', 'h4', { name: 'common', enable_ipv6: true }));
  await deploy(cluster, 'second', project('site', 'h5', { name: 'common' }));
  assert.notEqual(await fetchFromService('first_front', 'site'), '');
  await withFile('compose.yaml', JSON.stringify(project('front', 'h4', {})), (path) =>
    run('h1', `stack deploy --prune -c ${path} first`),
  );
  assert.match(await deploy(cluster, 'second', project('site', 'h5', { name: 'common' })), /network common: unchanged/);
  await run(
    'h1',
    'service create --detach --replicas 0 --name third_app --label com.docker.stack.namespace=third --network common none',
  );
  assert.match(await run('h1', 'stack rm second'), /kept network common: stack third uses it/);
  assert.match(await run('h1', 'stack rm third first'), /removed network common/);
});

it('a proxy starts on a new network before its sites, which keep their virtual IPs when they are deployed again', async () => {
  await run('h1', 'network create --attachable edge');
  await run('h4', `run -d --name edge --network edge ${cluster.image}`);
  const deploySite = async (): Promise<string[]> => {
    await deploy(cluster, 'site', project('web', 'h5', { external: true, name: 'edge' }));
    assert.notEqual(await fetchFrom('h4', 'edge', 'web'), '');
    const addresses = await addressesIn('h1', 'service inspect site_web');
    await run('h1', 'stack rm site');
    return addresses;
  };
  assert.deepEqual(await deploySite(), await deploySite());
  await run('h4', 'rm -f edge');
  await run('h1', 'network rm edge');
});

it("a host's bridge reaches the services of a project that uses it as external", async () => {
  await run('h1', 'network create --local gate');
  await run('h1', `run -d --name proxy --network gate ${cluster.image}`);
  await deploy(cluster, 'behind', project('web', 'h5', { external: true, name: 'gate' }));
  await eventually('the service reaches the proxy', async () => (await fetchFromService('behind_web', 'proxy')) !== '');
  const before = await addressesIn('h1', 'network inspect gate');
  await run('h1', 'restart -t 0 proxy');
  assert.deepEqual(await addressesIn('h1', 'network inspect gate'), before);
  assert.notEqual(await fetchFrom('h1', 'proxy', 'web'), '');
  assert.equal(
    await run('h1', 'network ls --local --filter name=gate --format {{.Driver}}/{{.Scope}}'),
    'bridge/local\n',
  );
  await run('h1', 'rm -f proxy');
  await assert.rejects(run('h1', 'network rm gate'), /gate is used by behind_web/);
  await run('h1', 'stack rm behind');
  await run('h1', 'network rm gate');
  assert.equal(await run('h1', 'network ls -q --filter name=gate'), '');
});

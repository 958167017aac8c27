import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { parse } from 'yaml';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { findProgram } from '../../proto/testing/requirements.ts';
import { converged, eventually, fetchIn, fetchOn, inTask, killAgent, listTasks, onHost } from './cluster.ts';
import { openOwnCluster, tolerateStalls, tryTsctl, tsctl, type Cluster } from './cluster.ts';

/**
 * The tests build on each other. A request to `web` goes on to `api`, from there to `db` and to a server outside the cluster. Only a hook
 * of `api` uses `idle`.
 */
const services = { web: 'h1', api: 'h2', db: 'h1', idle: 'h2' };
const domain = findProgram('haproxy') ? 'shop.test' : undefined;
const published = (host: string): string => `${lab.mainAddress(host)}:8472`;
/** The registry of the lab. */
const outside = `${lab.mainAddress(lab.routerName)}:5000`;
const page = 'web\napi\ndb\noutside\n';
/** Every service listens on two ports, so only a policy refuses a connection. */
const targets = [...Object.keys(services).flatMap((name) => [`${name}:80`, `${name}:81`]), outside, published('h1')];
let cluster: Cluster;
let directory: string;
let image: string;

function composeFile(): string {
  const next: Record<string, string> = {
    web: 'wget -qO- api',
    api: `wget -qO- db; wget -qO /dev/null ${outside}/v2/ && echo outside`,
  };
  const entries = Object.entries(services).map(([name, host]) => {
    const cgi = `#!/bin/sh\necho Content-Type: text/plain; echo; echo ${name}; ${next[name] ?? ''}`;
    const start =
      'mkdir -p /www/cgi-bin; cd /www; echo "$$CGI" >cgi-bin/index.cgi; chmod +x cgi-bin/*; busybox httpd -p 81; exec busybox httpd -f -p 80';
    const labels = name === 'web' && domain ? { 'tallship.domain': domain, 'tallship.domain.https': 'off' } : {};
    const service = {
      image,
      init: true,
      command: ['sh', '-c', start],
      environment: { CGI: cgi },
      pre_start: name === 'api' ? [{ command: ['sh', '-c', 'until wget -qO- idle:81; do sleep 1; done'] }] : [],
      healthcheck: { test: 'nc 127.0.0.1 81 </dev/null', interval: '10s', start_interval: '200ms', start_period: '1m' },
      ports: name === 'web' ? ['8472:80'] : [],
      deploy: { labels, placement: { constraints: [`node.hostname == ${host}`] }, update_config: { monitor: '1s' } },
    };
    return [name, service] as const;
  });
  return JSON.stringify({
    name: 'shop',
    services: Object.fromEntries(entries),
    networks: { default: { enable_ipv6: true } },
  });
}

const files = (...names: string[]): string[] => names.flatMap((name) => ['-c', join(directory, name)]);
const deploy = (...names: string[]): Promise<string> => tsctl(cluster, ['stack', 'deploy', ...files(...names)]);
const flows = (status: string): Promise<string> =>
  tsctl(cluster, [
    'network',
    'flows',
    '--since=1h',
    `--filter=status=${status}`,
    '--format={{.Source}} {{.Destination}} {{.Port}}: {{.Failures}}',
  ]);

/** The plan of a deploy with one more override file. */
function preview(override: object, name: string): Promise<string> {
  writeFileSync(join(directory, 'override.yaml'), JSON.stringify(override));
  return tsctl(cluster, ['stack', 'deploy', '--dry-run', ...files(name, 'override.yaml')]);
}

async function pages(): Promise<string[]> {
  const answers = ['h1', 'h2'].map((host) => fetchOn(cluster, lab.routerName, published(host)));
  const site = ['curl', '-sm5', '-H', `Host: ${domain}`, lab.mainAddress('h1')];
  return Promise.all([...answers, ...(domain ? [onHost(cluster, lab.routerName, site)] : [])]);
}

const works = async (): Promise<boolean> => (await pages()).every((text) => text === page);

/** Tries every connection, to a service at its IPv4 and its IPv6 address. Returns those that were not refused. */
async function openConnections(): Promise<string[]> {
  const script = `for target; do host=\${target%:*}; addresses=$host
    case $host in [a-z]*) addresses=$(nslookup shop_$host. | awk '/^Address: /{print $2}');; esac
    for address in $addresses; do case $address in *:*) family=6 address=[$address];; *) family=4;; esac
      timeout 20 wget -qO /dev/null http://$address:\${target##*:}/none 2>&1 | grep -q 'Connection refused' || echo $target/$family
    done
  done`;
  const lists = Object.keys(services).map(async (name) => {
    const [replica = assert.fail()] = await converged(cluster, `shop_${name}`, 1);
    const others = targets.filter((target) => !target.startsWith(`${name}:`));
    const open = await inTask(cluster, replica, ['sh', '-c', script, 'sh', ...others]);
    return open.split('\n').flatMap((target) => (target === '' ? [] : `${name} ${target}`));
  });
  return (await Promise.all(lists)).flat().toSorted();
}

const needed = ['web api:80', 'api db:80', 'api idle:81']
  .flatMap((one) => [`${one}/4`, `${one}/6`])
  .concat(`api ${outside}/4`)
  .toSorted();

describe('a policy from recorded traffic', () => {
  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'tallship-policy-'));
    cluster = await openOwnCluster('policy', { hostCount: 2, managerCount: 1 });
    const box = { name: 'test/policy:1', programs: [], command: ['sh'] };
    [image] = await Promise.all([pushImage(cluster.lab, box), tolerateStalls(cluster)]);
    writeFileSync(join(directory, 'compose.yaml'), composeFile());
    await deploy('compose.yaml');
  });

  after(async () => {
    if (cluster !== undefined) await lab.down(cluster.lab);
    rmSync(directory, { recursive: true });
  });

  it('is suggested, and applies without restarting a task', async () => {
    await eventually('the app works', works);
    const rules = (from: string, to: string): object => ({
      deploy: { labels: { 'tallship.allow-from': from, 'tallship.allow-to': to } },
    });
    await eventually('the flows are recorded', async () => {
      const override = await tsctl(cluster, ['network', 'policy', 'suggest', 'shop']);
      assert.deepEqual(parse(override).services, {
        api: rules('web:80', `db:80, idle:81, ${outside}`),
        db: rules('api:80', 'none'),
        idle: rules('api:81', 'none'),
        web: rules('external:80', 'api:80'),
      });
      writeFileSync(join(directory, 'policy.yaml'), override);
      return true;
    });
    const closed = { services: { idle: rules('none', 'none') } };
    assert.match(
      await preview(closed, 'compose.yaml'),
      /! shop_api -> shop_idle:81\/tcp: blocked by allow-from of shop_idle/,
    );
    const ids = async (): Promise<string[]> => (await listTasks(cluster)).map(({ id }) => id);
    const earlier = await ids();
    assert.match(await deploy('compose.yaml', 'policy.yaml'), /the new rules block no traffic recorded since/);
    assert.deepEqual(await ids(), earlier);
  });

  it('keeps the app working, and refuses every other connection', async () => {
    await eventually('the rules are in force', async () => {
      assert.deepEqual(await openConnections(), needed);
      return true;
    });
    await eventually('the app works', works);
  });

  it('is named by flows and trace, and is no fault for check', async () => {
    await eventually('the denials are reported', async () => {
      const denied = await flows('denied');
      assert.match(denied, /^shop_web shop_db 80\/tcp: \d+ denied by allow-to of shop_web/m);
      assert.match(denied, /^shop_api shop_db 81\/tcp: \d+ denied by allow-to of shop_api/m);
      assert.match(denied, /^shop_db [\d.]+ \d+\/tcp: \d+ denied by allow-to of shop_db/m);
      return true;
    });
    await eventually('trace names the rules', async () => {
      const trace = await tryTsctl(cluster, ['network', 'trace', 'shop_web', 'db:80']);
      assert.match(trace.stdout, /denied by policy: allow-to of shop_web and allow-from of shop_db/);
      return true;
    });
    await eventually('check finds no fault', async () => (await tsctl(cluster, ['network', 'check'])) !== '');
  });

  it('holds from the first packet of a new task', async () => {
    const run = ['stack', 'run', ...files('compose.yaml', 'policy.yaml'), '--no-deps', '-T', 'api'];
    const out = await tsctl(cluster, [...run, 'sh', '-c', 'wget -qO- db; wget -qO- db:81 2>&1; true']);
    assert.match(out, /^db\n.*Connection refused\n$/);
    await tsctl(cluster, ['service', 'update', '--force', 'shop_web']);
    await eventually('the new task serves', works);
  });

  it('holds after the agents have restarted', async () => {
    await Promise.all(cluster.hosts.map((host) => killAgent(cluster, host)));
    await eventually('the app works', works);
    assert.deepEqual(
      (await openConnections()).filter((one) => !needed.includes(one)),
      [],
    );
  });

  it('only reports in audit mode, and the other end still has its say', async () => {
    const audit = { deploy: { labels: { 'tallship.policy': 'audit' } } };
    writeFileSync(join(directory, 'audit.yaml'), JSON.stringify({ services: { web: audit, idle: audit } }));
    await deploy('compose.yaml', 'policy.yaml', 'audit.yaml');
    const [web = assert.fail()] = await converged(cluster, 'shop_web', 1);
    await eventually('both are reported', async () => {
      assert.equal(await inTask(cluster, web, ['sh', '-c', 'wget -qO- db; wget -qO- idle']), 'idle\n');
      assert.match(
        await flows('audited'),
        /^shop_web shop_idle 80\/tcp: \d+ would be denied by allow-from of shop_idle/m,
      );
      assert.match(await flows('denied'), /^shop_web shop_db 80\/tcp: \d+ denied by allow-from of shop_db/m);
      return true;
    });
  });

  it('is previewed for a new or joining service, whose policy stops a router on its network', async () => {
    const behind = '10.88.0.1';
    const serve = `busybox ip address add ${behind}/32 dev lo; echo routed >/tmp/index.html; exec busybox httpd -f -h /tmp`;
    const box = { image, init: true, cap_add: ['NET_ADMIN'], deploy: { update_config: { monitor: '1s' } } };
    const vpn = { gateway: { ...box, command: ['sh', '-c', serve] }, road: { ...box, command: ['sleep', '3600'] } };
    writeFileSync(join(directory, 'vpn.yaml'), JSON.stringify({ name: 'vpn', services: vpn }));
    await deploy('vpn.yaml');
    const [road = assert.fail()] = await converged(cluster, 'vpn_road', 1);
    const gateway = "$(nslookup tasks.vpn_gateway. | awk '/^Address: /{print $2}')";
    await inTask(cluster, road, ['sh', '-c', `busybox ip route add ${behind} via ${gateway}`]);
    const isRouted = async (): Promise<boolean> => (await fetchIn(cluster, road, behind)) === 'routed\n';
    await eventually('the gateway routes', isRouted);

    const blocked = /! vpn_road -> vpn_gateway:80\/tcp: blocked by any policy on network vpn_default/;
    const added = { image, labels: { 'tallship.allow-from': 'none' } };
    await eventually('the plan lists the routed connection', async () => {
      assert.ok(await isRouted());
      assert.match(await preview({ services: { added } }, 'vpn.yaml'), blocked);
      return true;
    });

    const solo = ['--name=solo', '--label=tallship.allow-from=none', '--network=shop_default', '--init', image];
    await tsctl(cluster, ['service', 'create', '--detach', ...solo, 'sleep', '3600']);
    const joined = await tryTsctl(cluster, ['service', 'update', '--detach', '--network-add=vpn_default', 'solo']);
    assert.equal(joined.code, 0, joined.stderr);
    assert.match(joined.stderr, blocked);
    await eventually('the policy stops the router', async () => !(await isRouted()));
    assert.equal(await fetchIn(cluster, road, 'gateway'), 'routed\n');
  });
});

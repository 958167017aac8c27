import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { converged, deploy, eventually, inTask, killAgent, onHost, openOwnCluster } from './cluster.ts';
import { tolerateStalls, tsctl, type Cluster } from './cluster.ts';

/** The tests build on each other. h1 is the only manager, and h2 runs the tasks, but for one on h3. */
let cluster: Cluster;
before(async () => {
  cluster = await openOwnCluster('ingress', { hostCount: 3, managerCount: 1 });
  const command = ['sh', '-c', 'trap exit TERM; busybox httpd -f -p 80 -h /www & wait $!'];
  const box = { name: 'test/box:1', programs: [], overlay: join(import.meta.dirname, 'box'), command };
  await Promise.all([pushImage(cluster.lab, box), tolerateStalls(cluster)]);
});
after(() => lab.down(cluster.lab));

const proxyNamespace = '/run/tallship/network/namespaces/ingress-proxy';
const savedPath = '/var/lib/tallship/agent/ingress';
const shell = (host: string, script: string): Promise<string> => onHost(cluster, host, ['sh', '-c', script]);
const listeners = (host: string): Promise<string> =>
  shell(host, 'ss -Hltn sport = :80 or sport = :443; pgrep haproxy; :');

function deploySite(name: string, placement: object, network: object = {}): Promise<string> {
  const labels = { 'tallship.domain': `${name}.test`, 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
  const web = { image: cluster.image, hostname: name, deploy: { labels, ...placement } };
  return deploy(cluster, name, { services: { web }, networks: { default: network } });
}

/** The hostname of the task that answers a client outside of the cluster, or else the status. */
async function ask(host: string, site: string, ...flags: string[]): Promise<string> {
  const options = ['-s', '--max-time', '5', '-w', '%{http_code}', '-H', `Host: ${site}.test`, ...flags];
  const { stdout } = await lab.execResult(cluster.lab, 'router', [
    'curl',
    ...options,
    `http://${lab.mainAddress(host)}/cgi-bin/index.cgi`,
  ]);
  return /^(\w+) to .*\n200$/.exec(stdout)?.[1] ?? stdout.slice(-3);
}

const answers = (host: string, site: string): Promise<void> =>
  eventually(`${host} serves ${site}`, async () => (await ask(host, site)) === site);

it('runs nothing until a service has a domain, and then routes from every node', async () => {
  assert.equal(await listeners('h3'), '');
  await Promise.all([
    deploySite('shop', { replicas: 2, placement: { constraints: ['node.role == worker'] } }),
    deploySite(
      'blog',
      { placement: { constraints: ['node.hostname == h2'] } },
      { internal: true, driver_opts: { encrypted: '' } },
    ),
  ]);
  for (const host of cluster.hosts) for (const site of ['shop', 'blog']) await answers(host, site);
  assert.equal(await shell('h3', `stat -c '%U %a' ${savedPath}`), 'root 600\n');
  assert.doesNotMatch(await tsctl(cluster, ['network', 'check']), /ingress-proxy/);
});

it('asks for a password, follows its rotation, redirects, and shows a maintenance page', async () => {
  const labels = ['tallship.domain.password=/cgi-bin=staff', 'tallship.domain.redirect=www.blog.test'];
  await shell('h1', 'echo ada:first | tsctl secret create staff -');
  await tsctl(cluster, ['service', 'update', ...labels.flatMap((one) => ['--label-add', one]), 'blog_web']);
  await eventually('h3 asks for the password', async () => (await ask('h3', 'blog')) === '401');
  assert.deepEqual([await ask('h3', 'blog', '-u', 'ada:first'), await ask('h3', 'www.blog')], ['blog', '308']);
  await shell('h1', 'echo ada:second | tsctl secret rotate staff');
  await eventually('h3 takes the new password', async () => (await ask('h3', 'blog', '-u', 'ada:second')) === 'blog');
  assert.equal(await ask('h3', 'blog', '-u', 'ada:first'), '401');
  await tsctl(cluster, ['ingress', 'maintenance', 'on', 'shop.test']);
  assert.equal(await ask('h3', 'shop'), '503');
  await tsctl(cluster, ['ingress', 'maintenance', 'off', 'shop.test']);
  await tsctl(cluster, [
    'service',
    'update',
    ...labels.flatMap((one) => ['--label-rm', one.replace(/=.*/, '')]),
    'blog_web',
  ]);
  for (const host of cluster.hosts) for (const site of ['shop', 'blog']) await answers(host, site);
});

it('joins no stacks together', async () => {
  const [blog] = await converged(cluster, 'blog_web', 1);
  const shop = (await converged(cluster, 'shop_web', 2)).find(({ host }) => host === 'h2');
  assert.ok(blog && shop);
  const addressIn = async (replica: typeof blog): Promise<string> =>
    (await inTask(cluster, replica, ['hostname', '-i'])).trim();
  const [target, source] = await Promise.all([addressIn(blog), addressIn(shop)]);
  const inProxy = (script: string): Promise<string> => shell('h2', `nsenter --net=${proxyNamespace} sh -c '${script}'`);
  const proxy = /src (\S+)/.exec(await inProxy(`ip route get ${source}`))?.[1] ?? '';
  const pid = (
    await tsctl(cluster, ['inspect', '-f', '{{.State.Pid}}', shop.task.status.containerId], { on: 'h2' })
  ).trim();
  const inShop = (script: string): Promise<string> => shell('h2', `nsenter -t ${pid} -n sh -c '${script}'`);
  assert.equal(await inShop(`curl -s -m 2 -H "Host: blog.test" http://${proxy}/; echo $?`), '7\n');
  // Even a task that may change its routes finds no way through the proxy's namespace.
  assert.equal(await inShop(`ip route add ${target} via ${proxy} && curl -s -m 1 http://${target}/; echo $?`), '28\n');
  assert.equal(await inProxy('cat /proc/sys/net/ipv4/ip_forward; ip route show default'), '0\n');
});

it('keeps the same proxy serving through a restart of the agent', async () => {
  const running = await listeners('h3');
  let isRestarted = false;
  const restart = killAgent(cluster, 'h3').finally(() => (isRestarted = true));
  do assert.equal(await ask('h3', 'blog'), 'blog');
  while (!isRestarted);
  await restart;
  await tsctl(cluster, ['service', 'update', '--force', 'blog_web']);
  assert.equal(await ask('h3', 'blog'), 'blog');
  assert.equal(await listeners('h3'), running);
});

it('removes a stack and its network while the proxies are attached', async () => {
  await tsctl(cluster, ['stack', 'rm', 'blog']);
  await eventually(
    'the network is gone',
    async () => !(await tsctl(cluster, ['network', 'ls'], { on: 'h1' })).includes('blog'),
  );
  await eventually(
    'the proxy has one interface left',
    async () => (await shell('h3', `nsenter --net=${proxyNamespace} ip -o link | grep -c eth`)) === '1\n',
  );
  assert.deepEqual([await ask('h3', 'blog'), await ask('h3', 'shop')], ['404', 'shop']);
});

it('serves without a quorum, and after a reboot without managers', async () => {
  await lab.powerOff(cluster.lab, 'h1');
  for (const host of ['h2', 'h3']) assert.equal(await ask(host, 'shop'), 'shop');
  await lab.powerOff(cluster.lab, 'h3');
  await lab.powerOn(cluster.lab, 'h3', 'agent');
  await answers('h3', 'shop');
  for (let request = 0; request < 4; request++) assert.equal(await ask('h3', 'shop'), 'shop');
  await lab.powerOn(cluster.lab, 'h1', 'agent');
  await answers('h1', 'shop');
});

it("sends the visitors of a host whose agent is stopped to other hosts' replicas, and fails its health check", async () => {
  const labels = { 'tallship.domain': 'where.test', 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
  const onWorkers = { mode: 'global', labels, placement: { constraints: ['node.role == worker'] } };
  const web = { image: cluster.image, hostname: '{{.Node.Hostname}}', ports: ['8088:80'], deploy: onWorkers };
  await deploy(cluster, 'where', { services: { web } });
  const answering = async (host: string, port: number): Promise<string> => {
    const hosts = new Set<string>();
    for (let request = 0; request < 6; request++) hosts.add(await ask(host, 'where', '--connect-to', `:::${port}`));
    return [...hosts].toSorted().join();
  };
  /** The status of the health check, and the hosts that answer through the proxy and through the published port. */
  const expect = (host: string, expected: string): Promise<void> =>
    eventually(`${host} answers "${expected}"`, async () => {
      const status = await ask(host, 'where', '--request-target', '/.well-known/tallship/health');
      assert.equal(`${status} ${await answering(host, 80)} ${await answering(host, 8088)}`, expected);
      return true;
    });
  await expect('h3', '200 h2,h3 h3');
  await shell('h3', 'touch /run/lab/agent.off; kill -9 $(cat /run/lab/agent.pid)');
  await expect('h3', '503 h2 h2');
  await expect('h1', '200 h2 h2');
  await shell('h3', 'rm /run/lab/agent.off');
  await expect('h3', '200 h2,h3 h3');
  // A running agent keeps renewing its entry in the kernel, so its host keeps using its own replica.
  const entry = (): Promise<string> => shell('h3', 'cat /proc/net/xt_recent/tallship-agent4');
  const earlier = await entry();
  await eventually('the agent renews its entry', async () => (await entry()) !== earlier);
  await tsctl(cluster, ['stack', 'rm', 'where']);
});

it('fails the health check of a host that is cut off from the tasks, and of no other', async () => {
  const status = "curl -s -m 5 -o /dev/null -w '%{http_code}' http://127.0.0.1/.well-known/tallship/health; :";
  const expect = (expected: string): Promise<void> =>
    eventually(`the checks answer ${expected}`, async () => {
      assert.equal((await Promise.all(['h1', 'h2', 'h3'].map((host) => shell(host, status)))).join(' '), expected);
      return true;
    });
  await expect('200 200 200');
  for (const peer of ['h2', 'h3']) await lab.cut(cluster.lab, 'h1', peer);
  try {
    await expect('503 200 200');
  } finally {
    await lab.heal(cluster.lab);
  }
  await expect('200 200 200');
  await converged(cluster, 'shop_web', 2);
  await answers('h1', 'shop');
});

it('leaves nothing on a node that leaves, or on any node once the last domain is gone', async () => {
  const isClean = async (host: string): Promise<boolean> =>
    (await listeners(host)) + (await shell(host, `ls -d ${savedPath} ${proxyNamespace} /run/tallship/ingress; :`)) ===
    '';
  await tsctl(cluster, ['cluster', 'leave'], { on: 'h3' });
  assert.ok(await isClean('h3'));
  await eventually('the stack is removed', async () => Boolean(await tsctl(cluster, ['stack', 'rm', 'shop'])));
  for (const host of ['h1', 'h2']) await eventually(`${host} is clean`, () => isClean(host));
});

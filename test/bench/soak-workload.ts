import { certificateOf } from '../../agent/ingress/proxy/testing/configs.ts';
import { execResult, mainAddress, routerName } from '../../deploy/lab/index.ts';
import { deploy, tsctl, withFile, type Cluster } from '../e2e/cluster.ts';

/** What a busy team does to a cluster. Each round leaves it with the same services and the same number of tasks. */

const domain = 'soak.example.test';
const port = 8080;
const requestsPerSecond = 4;

const untilStopped = (script: string): string[] => ['sh', '-c', `trap exit TERM; { ${script}; } & wait`];
const webServer = untilStopped('mkdir -p /www; hostname >/www/index.html; exec busybox httpd -f -p 80 -h /www');

/** A site with a domain, a published port, a health check and a policy, and a client on every host that logs each answer. */
function site(image: string, release: number): object {
  const web = {
    image,
    command: webServer,
    environment: { RELEASE: String(release) },
    ports: [`${port}:80`],
    healthcheck: { test: ['CMD', 'test', '-e', '/www/index.html'], interval: '5s' },
    deploy: { replicas: 3, labels: { 'tallship.domain': domain } },
  };
  const store = {
    image,
    command: webServer,
    volumes: ['data:/www'],
    deploy: { labels: { 'tallship.allow-from': 'client:80' } },
  };
  const client = {
    image,
    command: untilStopped('while sleep 1; do timeout 2 wget -qO- http://web/ http://store/; done'),
    deploy: { mode: 'global' },
  };
  return { services: { web, store, client }, volumes: { data: {} } };
}

/** A stack whose names never return, which shows what is kept for each name. Its config fills a segment of the Raft log in a few rounds. */
function preview(image: string): object {
  const app = { image, command: webServer, volumes: ['files:/www'], configs: ['settings'] };
  const worker = { image, command: untilStopped('while sleep 1; do timeout 2 wget -qO- http://app/; done'), scale: 4 };
  return {
    services: { app, worker },
    volumes: { files: {} },
    configs: { settings: { content: 'debug\n'.repeat(150_000) } },
  };
}

export async function deploySite(cluster: Cluster): Promise<void> {
  const { chain, key } = certificateOf(domain, [domain]);
  // Nothing listens here, so no certificate authority is reached.
  await tsctl(cluster, ['ingress', 'configure', '--acme-directory', 'https://127.0.0.1:1/directory']);
  await withFile('site.pem', chain + key, (path) => tsctl(cluster, ['ingress', 'cert', 'add', path]));
  await deploy(cluster, 'site', site(cluster.image, 0));
}

export async function operate(cluster: Cluster, round: number): Promise<void> {
  const manager = { on: `h${(round % 3) + 1}` };
  const run = (...args: string[]): Promise<string> => tsctl(cluster, args, manager);
  await deploy(cluster, `preview${round}`, preview(cluster.image), manager);
  await deploy(cluster, 'site', site(cluster.image, round), manager);
  await run('service', 'scale', 'site_web=15');
  await run('service', 'logs', '--tail', '20', 'site_client');
  await run('network', 'flows');
  await run('service', 'scale', 'site_web=3');
  await run('stack', 'rm', '--volumes', `preview${round}`);
  await tsctl(cluster, ['run', '--rm', cluster.image, 'true'], { on: `h${(round % cluster.hosts.length) + 1}` });
}

/** Visits the domain and the published port on every host, from outside the cluster. Returns each URL with its HTTP status. */
export async function visit(cluster: Cluster, seconds: number): Promise<string[]> {
  const curl = ['curl', '-sk', '-m10', '-o/dev/null', `--rate`, `${requestsPerSecond}/s`];
  const path = `/?[1-${seconds * requestsPerSecond}]`;
  const targets = cluster.hosts.map(mainAddress).flatMap((address) => [
    ['-w', 'domain %{http_code}\n', '--resolve', `${domain}:443:${address}`, `https://${domain}${path}`],
    ['-w', 'published port %{http_code}\n', `http://${address}:${port}${path}`],
  ]);
  const results = await Promise.all(
    targets.map((target) => execResult(cluster.lab, routerName, [...curl, ...target], { timeoutMs: seconds * 10_000 })),
  );
  return results.flatMap(({ stdout }) => stdout.trim().split('\n'));
}

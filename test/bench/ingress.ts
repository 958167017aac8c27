import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { certificateOf } from '../../agent/ingress/proxy/testing/configs.ts';
import { outerAddresses } from '../../cli/topology/model.ts';
import { down, exec, mainAddress, routerName } from '../../deploy/lab/index.ts';
import { stacksDirectory } from '../../deploy/location.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { Observation } from '../../proto/model/index.ts';
import { findProgram } from '../../proto/testing/requirements.ts';
import { converged, eventually, onHost, openOwnCluster, tsctl, waitLimitMs, type Cluster } from '../e2e/cluster.ts';
import { officialImages } from '../e2e/compose-project/images.ts';
import { bundleDirectory } from './bench-hosts.ts';
import { countOption, interleaved, Results } from './comparison.ts';
import { installPrograms } from './peer-programs.ts';

/** HTTPS requests per second through three proxies on one host, to the same nginx container. The lab's router runs wrk. */

/** The part `newer` runs both Tallship's proxy and the plain one on Debian 13's HAProxy instead of this machine's. */
export const parts = ['newer'];
export const options = ['rounds', 'seconds'];

const newerHaproxy = '/var/cache/tallship-test/haproxy-trixie/bin';
const domain = 'bench.example.test';
/** Nothing listens here, so neither Tallship nor Traefik reaches a certificate authority. */
const noAuthority = 'https://127.0.0.1:1/directory';
const own = { name: 'Tallship', port: 443 };
const manual = { name: 'HAProxy', port: 9443 };
const traefik = { name: 'Traefik stack', port: 8443 };
const responseSizes = { '1 kB': 1000, '100 kB': 100_000 };

const nginxConfig = `daemon off; events { worker_connections 4096; }
  http { access_log off; keepalive_requests 1000000; open_file_cache max=8; 
    server { listen 80; root /data; location /orders { return 204; } } }`;
const postScript = `wrk.method = "POST"\nwrk.body = string.rep("a", 1000)\n`;

/** The Traefik stack as shipped, but on another port, and with its app also routed by Tallship. */
function stackOverride(image: string): string {
  const files = Object.values(responseSizes).map((size) => `head -c ${size} /dev/zero >/data/${size}`);
  const start = [
    ...files,
    'mkdir -p /var/lib/nginx',
    `echo '${nginxConfig}' >/n.conf`,
    'exec nginx -c /n.conf -g "user root;"',
  ];
  const app = {
    image,
    command: ['sh', '-ec', start.join(';')],
    deploy: { replicas: 1, labels: { 'tallship.domain': domain, 'tallship.domain.port': '80' } },
  };
  return `services:\n  proxy: { ports: !override ['${traefik.port}:443'] }\n  app: ${JSON.stringify(app)}\n`;
}

/** What one would write for this site. It reaches the container directly, at the address by which the host knows it. */
function manualConfig(certificate: string, address: string): string {
  return `defaults
    mode http
    option forwardfor
    timeout connect 5s
    timeout client 1m
    timeout server 1m
  frontend https
    bind :${manual.port} ssl crt ${certificate} alpn h2,http/1.1
    http-request set-header x-forwarded-proto https
    use_backend app if { req.hdr(host),field(1,:) -i ${domain} }
  backend app
    server app ${address}:80 check\n`;
}

async function startProxies(cluster: Cluster, directory: string, traefikProgram: string): Promise<void> {
  const write = (name: string, content: string): string => {
    writeFileSync(join(directory, name), content);
    return join(directory, name);
  };
  const images = officialImages(traefikProgram).filter(({ name }) => /nginx|traefik/.test(name));
  const [nginx = ''] = await Promise.all(images.map((image) => pushImage(cluster.lab, image)));
  const { chain, key } = certificateOf(domain, [domain]);
  const certificate = write('site.pem', chain + key);
  await tsctl(cluster, ['ingress', 'configure', '--acme-directory', noAuthority]);
  await tsctl(cluster, ['ingress', 'cert', 'add', certificate]);
  const variables = [`DOMAIN=${domain}`, 'ACME_EMAIL=admin@example.test', `ACME_SERVER=${noAuthority}`];
  const files = ['-c', join(stacksDirectory, 'https/compose.yaml'), '-c', write('bench.yaml', stackOverride(nginx))];
  await onHost(cluster, 'h1', ['env', ...variables, 'tsctl', 'stack', 'deploy', ...files, 'https'], {
    timeoutMs: waitLimitMs,
  });
  for (const app of await converged(cluster, 'https_app', 1)) {
    const request = ['curl', '-fsS', '--unix-socket', '/run/tallship/agent.sock', 'http://localhost/tallship/network'];
    const seen: Observation = JSON.parse(await onHost(cluster, 'h1', request));
    const container = seen.containers.find(({ id }) => id === app.task.status.containerId);
    const address = container && outerAddresses(seen, container).find((one) => !one.includes(':'));
    if (address === undefined) throw new Error('the host has no address for the app');
    const config = write('haproxy.cfg', manualConfig(certificate, address));
    await exec(cluster.lab, 'h1', ['haproxy', '-D', '-f', config]);
  }
  await onHost(cluster, routerName, ['sh', '-c', `echo ${mainAddress('h1')} ${domain} >>/etc/hosts`]);
  for (const { name, port } of [own, manual, traefik]) {
    const fetch = ['curl', '-fksS', `https://${domain}:${port}/1000`];
    await eventually(`${name} answers`, async () => (await onHost(cluster, routerName, fetch)).length === 1000);
  }
}

interface Load {
  readonly row: string;
  readonly path: string;
  /** For wrk. */
  readonly args: readonly string[];
}

async function requestsPerSecond(
  cluster: Cluster,
  port: number,
  { path, args }: Load,
  seconds: number,
): Promise<number> {
  const wrk = ['wrk', '-t1', '-c64', `-d${seconds}`, '--timeout', '10', ...args, `https://${domain}:${port}/${path}`];
  const output = await exec(cluster.lab, routerName, wrk, { timeoutMs: seconds * 1000 + waitLimitMs });
  if (/Non-2xx|Socket errors/.test(output)) throw new Error(`requests to port ${port} failed:\n${output}`);
  return Number(/Requests\/sec:\s*(\S+)/.exec(output)?.[1]);
}

export async function run(chosen: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const [rounds, seconds] = [countOption(given, 'rounds', 9), countOption(given, 'seconds', 4)];
  const traefikProgram = findProgram('traefik');
  if (traefikProgram === undefined) throw new Error('this needs traefik, which test/install-programs installs');
  installPrograms(['wrk']);
  const directory = mkdtempSync(join(tmpdir(), 'tallship-bench-'));
  const programs = [bundleDirectory(), ...(chosen.includes('newer') ? [newerHaproxy] : [])].join(':');
  const cluster = await openOwnCluster('ingress', { hostCount: 1, managerCount: 1, programs });
  try {
    console.log((await exec(cluster.lab, 'h1', ['haproxy', '-v'])).split(' - ')[0]);
    await startProxies(cluster, directory, traefikProgram);
    const tables = [new Results([own, manual]), new Results([own, traefik])];
    const script = join(directory, 'post.lua');
    writeFileSync(script, postScript);
    const loads: Load[] = [
      ...Object.entries(responseSizes).map(([row, size]) => ({ row, path: String(size), args: [] })),
      { row: 'POST of 1 kB', path: 'orders', args: ['-s', script] },
    ];
    for (const load of loads) {
      for (const side of interleaved([manual, own, traefik], rounds)) {
        const rate = await requestsPerSecond(cluster, side.port, load, seconds);
        for (const table of tables) table.add(side, `requests/s, ${load.row}`, rate);
      }
    }
    for (const table of tables) table.print();
  } finally {
    await down(cluster.lab);
    rmSync(directory, { recursive: true });
  }
}

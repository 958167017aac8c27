import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { mainAddress, routerName } from '../../deploy/lab/index.ts';
import { stacksDirectory } from '../../deploy/location.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import {
  closeCluster,
  converged,
  eventually,
  onHost,
  openCluster,
  waitLimitMs,
  tryTsctl,
  tsctl,
  type Cluster,
} from './cluster.ts';
import { officialImages } from './compose-project/images.ts';

const traefik = findProgram('traefik');
const skip = skipUnless(traefik && findProgram('pebble'), 'traefik or pebble is not installed; use test/run');
const authority = mainAddress(routerName);
let cluster: Cluster;
let directory: string;

/** The lab's router plays the Internet: the certificate authority and the visitors. */
const shell = (script: string, host = routerName): Promise<string> =>
  onHost(cluster, host, ['env', '-C', directory, 'sh', '-ec', script], { timeoutMs: waitLimitMs });
const write = (name: string, value: object): void => writeFileSync(join(directory, name), JSON.stringify(value));

async function startPebble(): Promise<void> {
  const addresses = { listenAddress: `${authority}:14000`, managementListenAddress: `${authority}:15000` };
  write('pebble.json', {
    pebble: { ...addresses, certificate: 'api.pem', privateKey: 'api.key', httpPort: 80, tlsPort: 443 },
  });
  // The domains point at a worker, so challenges cross the routing mesh.
  await shell(`
    echo ${mainAddress('h5')} app.example.test blog.example.test >>/etc/hosts
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble \
      -addext subjectAltName=IP:${authority} -keyout api.key -out api.pem
    PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 pebble -config pebble.json >pebble.log 2>&1 &
    echo $! >pebble.pid`);
  await eventually(
    'Pebble answers',
    async () => (await shell(`curl -fsS --cacert api.pem -o root.pem https://${authority}:15000/roots/0`)) === '',
  );
}

async function deployProxy(): Promise<void> {
  write('trust.yaml', {
    services: { proxy: { environment: { LEGO_CA_CERTIFICATES: '/pebble' }, configs: ['pebble'] } },
    configs: { pebble: { file: join(directory, 'api.pem') } },
  });
  await shell(
    `export DOMAIN=app.example.test ACME_EMAIL=admin@example.test ACME_SERVER=https://${authority}:14000/dir APP_IMAGE=${cluster.image}
    tsctl stack deploy -c '${stacksDirectory}/https/compose.yaml' -c trust.yaml https`,
    'h1',
  );
}

/** Waits until the app answers with a certificate that Pebble issued for the domain, and returns that certificate. */
async function visit(domain: string, host = 'h5'): Promise<string> {
  let answer = '';
  await eventually(`${host} serves https://${domain}`, async () => {
    answer = await shell(`curl -fsS -m 5 --cacert root.pem --connect-to ::${host}: -w '%{certs}' https://${domain}/`);
    return true;
  });
  assert.match(answer, /^\S+ to \S+/);
  return /-BEGIN CERTIFICATE-+[^-]+/.exec(answer)?.[0] ?? assert.fail(answer);
}

describe('the HTTPS stack', { skip }, () => {
  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'tallship-https-'));
    cluster = await openCluster();
    const image = officialImages(traefik ?? '').find(({ name }) => name.includes('traefik'));
    assert.ok(image);
    await Promise.all([pushImage(cluster.lab, image), startPebble()]);
    await deployProxy();
    const page = readFileSync(join(stacksDirectory, '../docs/reference/traefik.md'), 'utf8');
    const example = /```yaml\n(.*?)```/s.exec(page)?.[1] ?? '';
    writeFileSync(
      join(directory, 'blog.yaml'),
      example.replace('nginx', `${cluster.image}\n    init: true`).replace('.org', '.test'),
    );
    await shell('tsctl stack deploy -c blog.yaml blog', 'h1');
  });

  after(async () => {
    await shell('kill "$(cat pebble.pid)"');
    const [proxy] = await converged(cluster, 'https_proxy', 1);
    for (const stack of ['blog', 'https']) await tryTsctl(cluster, ['stack', 'rm', stack]);
    await eventually(
      'the volume is removed',
      async () => (await tsctl(cluster, ['volume', 'rm', 'https_certificates'], { on: proxy?.host ?? '' })) !== '',
    );
    rmSync(directory, { recursive: true });
    await closeCluster(cluster);
  });

  it('serves the app on every host with a trusted certificate, and redirects HTTP', async () => {
    for (const host of cluster.hosts) await visit('app.example.test', host);
    assert.equal(
      await shell("curl -s -o /dev/null -w '%{redirect_url}' http://app.example.test/a"),
      'https://app.example.test/a',
    );
  });

  it("obtains another certificate for the manual's second stack", async () => {
    assert.notEqual(await visit('blog.example.test'), await visit('app.example.test'));
  });

  it('keeps the certificate when the proxy is updated', async () => {
    const certificate = await visit('app.example.test');
    const [old] = await converged(cluster, 'https_proxy', 1);
    await tsctl(cluster, ['service', 'update', '--force', '--update-monitor=100ms', 'https_proxy']);
    const [updated] = await converged(cluster, 'https_proxy', 1);
    assert.notEqual(updated?.task.id, old?.task.id);
    assert.equal(await visit('app.example.test'), certificate);
  });
});

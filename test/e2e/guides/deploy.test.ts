import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import * as lab from '../../../deploy/lab/index.ts';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { postgresImage } from '../compose-project/images.ts';
import { eventually, killAgent, listTasks, onHost, tolerateStalls, type Cluster } from '../cluster.ts';
import { asUser } from '../ssh-access.ts';
import { startAuthority } from '../tutorial/authority.ts';
import { asReader, closeReaderHosts, followPage, openReaderHosts, shellBlock, type FollowOptions } from './reader.ts';

const skip =
  skipUnless(
    ['sshd', 'sudo', 'pebble', 'haproxy'].every(findProgram),
    'sshd, sudo, pebble or haproxy is not installed',
  ) || skipUnless(globSync('/usr/lib/postgresql/*').length > 0, 'PostgreSQL is not installed');

/** Creates the reader's app, which the guides describe but do not print. */
const createApp = String.raw`mkdir -p app/admin
  printf '%s\n' 'FROM busybox' 'COPY app /app' 'WORKDIR /app' 'CMD ["./start"]' >Dockerfile
  cd app
  echo 'Shop, release 1' >index.html; echo 'Staff only' >admin/index.html; echo ok >health
  script() { printf '#!/bin/sh\n%s\n' "$2" >$1; chmod +x $1; }
  script start 'exec httpd -f -p 8000'
  script migrate 'echo Applied 2 migrations'
  script make-report 'echo Sent the sales report'`;

const login = {
  user: 'deploy',
  password: 'secret',
  bcrypt: '$2b$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a',
};
const domains = ['shop', 'www.shop', 'shop-pr-42', 'staging'].map((name) => `${name}.example.org`);

let cluster: Cluster;
let authority: Promise<void> | undefined;

/** The authority's DNS server answers for every name, so it must not run before networking.md has shown a name that does not resolve. */
function needAuthority(): Promise<void> {
  return (authority ??= startAuthority(cluster, domains.join(' '), 'h1'));
}

/** Makes the domains resolve to a host on the reader's computer. */
function pointDomainsAt(host: string): Promise<string> {
  const edit = `s/^[0-9.]* ${domains[0]}/${lab.mainAddress(host)} ${domains[0]}/`;
  return onHost(cluster, lab.routerName, ['sed', '-i', edit, '/etc/hosts']);
}

/** Runs a script in the reader's project directory, and returns its output. */
function inProject(script: string): Promise<string> {
  return asReader(cluster, `exec 2>&1; ${script}`, 'project');
}

async function follow(page: string, options?: FollowOptions): Promise<void> {
  await inProject(createApp);
  await followPage(cluster, page, options);
}

function pushPostgres(release: string): Promise<string> {
  const image = postgresImage();
  const environment = [...(image.environment ?? []), 'PGHOST=/tmp', `RELEASE=${release}`];
  return pushImage(cluster.lab, { ...image, name: 'library/postgres:17', environment });
}

/** Serves the lab registry's images a second time, as registry.example.org and only with a login. */
async function startPrivateRegistry(): Promise<void> {
  const script = `cd /run/remote; echo '${login.user}:${login.bcrypt}' >htpasswd
    REGISTRY_HTTP_ADDR=:5001 REGISTRY_AUTH='{htpasswd: {realm: shop, path: /run/remote/htpasswd}}' \\
      docker-registry serve /etc/tallship/registry.yml >registry.log 2>&1 </dev/null &`;
  await onHost(cluster, lab.routerName, ['sh', '-ec', script]);
  const registry = '"registry.example.org": { "url": "http://registry:5001", "insecure": true },';
  const edit = `1s|{|{ "socketGroup": "users",|; s|"registries": *{|& ${registry}|`;
  for (const host of cluster.hosts) {
    await onHost(cluster, host, ['sed', '-i', edit, '/etc/tallship/agent.yaml']);
    await killAgent(cluster, host);
  }
}

const runningTaskIds = async (): Promise<string[]> =>
  (await listTasks(cluster)).flatMap(({ id, status }) => (status.state === 'RUNNING' ? [id] : [])).toSorted();

describe('the guides to deploying work as written', { skip }, () => {
  before(async () => {
    cluster = await openReaderHosts('deploy', 2);
    await Promise.all([
      pushImage(cluster.lab, { name: 'library/busybox:latest', programs: [], command: ['sh'] }),
      pushImage(cluster.lab, { name: 'shop/web:1', programs: [], command: ['httpd', '-f', '-p', '8000'] }),
      pushPostgres('1'),
      startPrivateRegistry(),
    ]);
    await inProject('tsctl machine init admin@vm1');
    await tolerateStalls(cluster);
    await inProject('tsctl machine add admin@vm2');
  });
  after(() => closeReaderHosts(cluster));
  afterEach(async () => {
    await asUser(
      cluster,
      'rm -rf project; for stack in $(tsctl stack ls -q); do tsctl stack rm --volumes $stack; done',
    );
  });

  test('compose.md', () => follow('compose.md'));

  test('deploying.md', async () => {
    const visit = 'until [ -e ~/stop ]; do curl -sS -m 20 http://vm1:8080 || true; sleep 0.2; done';
    let visits: Promise<string> | undefined;
    await follow('deploying.md', {
      beforeSection: {
        'Update without downtime': async () => {
          visits = inProject(visit);
          await inProject("echo 'Shop, release 2' >app/index.html");
        },
        'When a release fails': () =>
          inProject(
            "sed -i '1a echo Cannot read prices.csv; exit 1' app/start; echo 'Shop, release 3' >app/index.html",
          ),
        'Roll back': async () => {
          await inProject('touch ~/stop; sed -i 2d app/start');
          const answers = new Set((await visits)?.trim().split('\n'));
          assert.deepEqual(answers, new Set(['Shop, release 1', 'Shop, release 2']), 'no visit fails during updates');
        },
      },
      afterCommand: {
        'tsctl service scale': () => eventually('three tasks run', async () => (await runningTaskIds()).length === 3),
        'tsctl stack stop': async () => assert.deepEqual(await runningTaskIds(), []),
        'tsctl stack start': async () => assert.match(await inProject('curl -sS http://vm2:8080'), /release 3/),
      },
      repeated: /^tsctl (stack logs|service ps)/,
    });
  });

  test('images.md', async () => {
    let deployed: string[] = [];
    await follow('images.md', {
      beforeSection: {
        'Use a private registry': () => inProject(`echo ${login.password} >token.txt`),
      },
      afterCommand: {
        'tsctl stack deploy': async () => {
          const running = await runningTaskIds();
          if (deployed.length === 2) return assert.deepEqual(running, deployed, 'the moved tag restarts nothing');
          deployed = running;
          if (running.length === 2) await pushPostgres('2');
        },
      },
    });
    assert.equal(deployed.length, 2);
  });

  test('secrets-and-configs.md', () => follow('secrets-and-configs.md'));

  test('networking.md', async (t) => {
    t.after(() => asUser(cluster, 'tsctl cluster update --network-layout compose'));
    const query = (sql: string): Promise<string> =>
      inProject(`tsctl stack exec db psql -U postgres -c "${sql}" </dev/null`);
    const canConnect = async (): Promise<boolean> =>
      (await asUser(cluster, 'curl -4 -sS -m 2 http://vm1:8080')).code === 0;
    await follow('networking.md', {
      beforeSection: {
        'Published ports': async () => {
          const isReady = `${globSync('/usr/lib/postgresql/*/bin/pg_isready')[0]} -h 127.0.0.1 -p 15432 -U postgres`;
          await inProject(`${shellBlock('networking.md', 'tsctl task port-forward')} & trap "kill $!" EXIT
            timeout 60 sh -c 'until ${isReady}; do sleep 0.5; done'`);
        },
        'Look at the network across hosts': async () => {
          const rule = shellBlock('networking.md', 'iptables');
          await onHost(cluster, 'h1', ['sh', '-ec', rule]);
          assert.equal(await canConnect(), false, 'the rule in TS-USER blocks the published port');
          await onHost(cluster, 'h1', ['sh', '-ec', rule.replace('-I', '-D')]);
          assert.equal(await canConnect(), true);
          await inProject('tsctl stack exec web nc db 5432 </dev/null');
        },
        "Change a network's layout": async () => {
          await inProject(
            `tsctl stack rm --volumes shop; tsctl cluster update --network-layout swarm; tsctl stack deploy`,
          );
          assert.match(await inProject('tsctl network topology shop_backend'), /layout swarm/);
          await query("create table orders as select 'order 1' as name");
        },
      },
      afterCommand: {
        'tsctl network topology shop_backend2': async () => {
          assert.match(await query('select name from orders'), /order 1/);
          await inProject('tsctl network trace shop_web db:5432');
        },
      },
      repeated: /^tsctl network topology/,
      mayFail: /^tsctl network trace shop_worker/,
    });
  });

  test('continuous-deployment.md', () =>
    follow('continuous-deployment.md', {
      beforeSection: {
        'Create a credential': async () => {
          await needAuthority();
          await inProject("tsctl stack deploy; echo 'Shop, release 2' >app/index.html");
        },
      },
      afterCommand: {
        'tsctl stack history': async () =>
          assert.match(await inProject('curl -sS https://shop.example.org'), /release 2/),
        'tsctl stack deploy --preview': async () =>
          assert.match(await inProject('curl -sSi https://shop-pr-42.example.org'), /^HTTP\S+ 401/),
        'tsctl stack deploy -p shop-staging': () => inProject('curl -fsS https://staging.example.org'),
      },
    }));

  test('https.md', () =>
    follow('https.md', {
      beforeSection: {
        'Serve an app': needAuthority,
        'If no certificate arrives': () => pointDomainsAt(lab.routerName),
        'Redirect www, and protect a path': () => pointDomainsAt('h1'),
        'Use your own certificate': () =>
          inProject(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj /CN=shop \\
            -addext subjectAltName=DNS:shop.example.org -keyout privkey.pem -out fullchain.pem`),
      },
      afterCommand: {
        'tsctl ingress cert ls': () => inProject('curl -fsS --cacert fullchain.pem https://shop.example.org'),
      },
      repeated: /^curl/,
      mayFail: /^tsctl network trace/,
    }));
});

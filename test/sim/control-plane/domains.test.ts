import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { planChanges } from '../../../manager/api/objects/change.ts';
import { parseChange } from '../../../manager/api/objects/object-change.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { activeRoutes } from '../../../proto/model/routes/routes.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { startDomainCluster } from './domain-cluster.ts';

/** No authority is asked for a name in `.test`, so no deploy waits for a certificate. */
const site = (domain: string, more: object = {}, deploy: object = {}): object => ({
  image: 'web',
  deploy: { labels: { 'tallship.domain': domain }, ...deploy },
  ...more,
});
const traefik = { image: 'traefik', ports: ['80:80', '443:443'] };

describe('domains', { concurrency: 4 }, () => {
  it('one label is enough, and changing it restarts nothing', async (t) => {
    const { deploy, run, service, cluster, errors } = await startDomainCluster(t);
    const out = await deploy('shop', { web: site('Shop.test') });
    assert.match(out, /^0 .*not a public domain.*\nhttp:\/\/shop.test -> shop_web \(no certificate\)\n$/s);
    const { id, spec } = service('shop_web');
    assert.deepEqual([spec.labels['tallship.domain.port'], spec.update.order], ['8000', 'START_FIRST']);
    const tasks = cluster.tasks(id).map((task) => task.id);
    const labels = { 'tallship.domain': 'a.test, a.test/api', 'tallship.domain.https': 'off' };
    assert.match(await deploy('-o json shop', { web: { image: 'web', labels } }), /"urls": \[\s+"http:\/\/a.test",/);
    assert.deepEqual(
      cluster.tasks(id).map((task) => task.id),
      tasks,
    );
    assert.match(await run('ingress ls'), /^a.test\/api +shop_web +healthy +1\/1 +off/m);
    assert.match(await run('stack status shop'), /http:\/\/a.test/);
    assert.match(await run('ingress inspect -f {{.path}} https://A.test/api/x?y'), /^0 \/api\n$/);
    assert.match(await run('ingress inspect b.test'), /^[1-9].*no service has the domain b.test/);
    errors.set(cluster.store.view().list('NODE')[0]?.id ?? '', 'haproxy is not installed');
    assert.match(await run('ingress ls'), /degraded .*: haproxy is not installed/);
    assert.match(await run('ingress nodes'), /failed +haproxy is not installed/);
    await run('stack stop shop');
    assert.match(await run('ingress ls'), /down +0\/0 .*the service is stopped/);
    assert.match(await deploy('other', { web: site('a.test/x') }), /domain a.test belongs to stack shop/);
  });

  it('do not hold up a one-off command, before or after the first deploy', async (t) => {
    const { deploy, run } = await startDomainCluster(t);
    const directory = await mkdtemp(join(tmpdir(), 'tallship-domains-'));
    t.after(() => rm(directory, { recursive: true }));
    const labels = { 'tallship.domain': 'a.test', 'tallship.domain.allow-from': '192.0.2.0/24' };
    const services = {
      web: { image: 'web', labels, volumes: ['/data'] },
      api: site('a.test/api', { ports: ['8080:81'], volumes: ['/data'] }),
    };
    const file = join(directory, 'compose.yaml');
    await writeFile(file, JSON.stringify({ services }));
    const runBoth = async (): Promise<void> => {
      for (const name of Object.keys(services))
        assert.match(await run(`stack run -d --pull missing -p shop -c ${file} ${name} true`), /^0 /);
    };
    await runBoth();
    assert.match(await deploy('shop', services), /^0 /);
    await runBoth();
  });

  it('takes the only port, and starts first only without data', async (t) => {
    const { deploy, service, cluster } = await startDomainCluster(t);
    const services = {
      published: site('a.test', { ports: ['8080:81'] }),
      exposed: site('b.test', { expose: [82], volumes: ['/etc/ssl:/ssl:ro'] }),
      volume: site('c.test', { volumes: ['/data'] }),
      declared: site('d.test', { image: 'blog' }),
      chosen: site('e.test', {}, { update_config: { order: 'stop-first' } }),
      host: site('f.test', { ports: [{ target: 83, published: 83, mode: 'host' }] }),
      unread: site('g.test', { image: 'other', expose: [84] }),
    };
    assert.match(await deploy('s', services), /^0 .*warning: service s_unread: .*registry is not to be asked/s);
    const seen = Object.keys(services).map((name) => {
      const { id, spec } = service(`s_${name}`);
      return `${cluster.tasks(id)[0]?.options?.domain?.port} ${spec.update.order.slice(0, -6)}`;
    });
    assert.equal(seen.join(), '81 START,82 START,8000 STOP,2368 STOP,8000 STOP,83 STOP,84 STOP');
    for (const [web, error] of [
      [site('x.test', { image: 'two' }), /its image exposes the ports 80, 443; set the label tallship.domain.port/],
      [site('x.test', { expose: [1, 2] }), /declares the ports 1, 2; set the label/],
      [site('x.test', { image: 'other' }), /its image cannot be read/],
      [site('x.test', { network_mode: 'service:other' }), /put the label tallship.domain on that service/],
      [site('x.test', {}, { mode: 'replicated-job' }), /a job cannot have/],
      [site('x.test:80'), /:1:\d+: services.web.deploy.labels: .*remove the port/],
      [site('x.test', { labels: { 'tallship.domain': 'y.test' } }), /another value in deploy.labels/],
    ] as const)
      assert.match(await deploy('t', { web, other: { image: 'web' } }), error);
  });

  it('keeps the deployed port and orders if the new image cannot be read', async (t) => {
    const { deploy, service } = await startDomainCluster(t);
    const file = (tag: string, other: string): object => ({
      tagged: site('a.test', { image: `web${tag}` }),
      exposed: site('b.test', { image: other, expose: [82] }),
      data: site('c.test', { image: `blog${tag}` }),
    });
    const settings = (): unknown[] =>
      ['s_tagged', 's_exposed', 's_data'].map((name) => {
        const { labels, update, rollback } = service(name).spec;
        return [update.order, rollback?.order, labels['tallship.domain.port']];
      });
    assert.match(await deploy('-d s', file('', 'web')), /^0 /);
    const before = settings();
    assert.match(before.join(), /^START_FIRST,.*8000,START_FIRST,.*STOP_FIRST,.*2368$/);
    assert.match(await deploy('-d s', file(':2', 'other')), /^0 /);
    assert.deepEqual(settings(), before);
    assert.match(await deploy('-d s', { tagged: site('a.test', { image: 'other' }) }), /its image cannot be read/);
  });

  it('the plan shows domains and ports, and warns of labels that would not do what was meant', async (t) => {
    const { deploy, run } = await startDomainCluster(t);
    const web = site('A.test,b.test/api');
    const served = '      serves a.test, b.test/api from container port 8000\n';
    assert.ok((await deploy('shop', { web })).includes(`shop_web: create\n${served}`));
    assert.ok((await deploy('--dry-run shop', { web })).includes(`shop_web: unchanged\n${served}`));
    const plan = (keys: string): Promise<string> =>
      run('stack deploy --no-resolve-image --dry-run -c - s', `services:\n  web: { image: web, ${keys} }`);
    const labelled = 'labels: { tallship.domain: c.test, tallship.domain.port: 8080 }';
    for (const [keys, expected] of Object.entries({
      [`ports: ['8080:80'], ${labelled}`]: /^0 .*is the published port 8080; the container's is 80/s,
      'deploy: { labels: { tallship.domain: c.test, d.test } }': /^0 .*YAML reads d.test as a label/s,
      'labels: [tallship.domain=c.test, d.test/api]': /^0 .*YAML reads d.test\/api as a label/s,
      'environment: [tallship.domain=c.test]': /^0 .*web.environment: tallship.domain has no effect here/s,
      'annotations: { tallship.domain: c.test }': /^0 .*web.annotations: tallship.domain has no effect here/s,
      'build: { labels: { tallship.domain: c.test } }': /web.build.labels: tallship.domain has no effect here/,
      'labels: { tallship.domain: [c.test, d.test] }': /^[1-9].*separate several domains with commas/s,
    }))
      assert.match(await plan(keys), expected);
    assert.doesNotMatch(await plan(`ports: ['8080:8080'], ${labelled}`), /warning/);
    assert.match(await plan('deploy: { labels: { tallship.host: node2 } }'), /^0 /);
  });

  it('a host has one owner, also for simultaneous writes and rollbacks', async (t) => {
    const { deploy, run, service, cluster } = await startDomainCluster(t);
    await deploy('shop', { web: site('a.test') });
    const { spec } = service('shop_web');
    const claim = (name: string): Promise<number> => {
      const labels = { ...spec.labels, [stackLabel]: name, 'tallship.domain': 'race.test' };
      const change = encode('Change', { action: 'CREATE', object: { service: { spec: { ...spec, name, labels } } } });
      return cluster.store.update((tx) => planChanges(tx, [parseChange(decode('Change', change))], {} as RaftStatus));
    };
    const [first, second] = await Promise.allSettled([claim('one'), claim('two')]);
    assert.equal(first.status, 'fulfilled');
    assert.match(second.status === 'rejected' ? String(second.reason) : '', /race.test belongs to stack one/);
    assert.match(await deploy('shop', { web: site('a.test'), api: site('a.test') }), /also routed to service shop_web/);
    await deploy('shop', { web: site('b.test') });
    assert.match(await deploy('blog', { web: site('a.test') }), /^0 /);
    for (const line of ['stack rollback shop', 'service rollback shop_web'])
      assert.match(await run(line), /^[1-9].*a.test belongs to stack blog/s);
    const failing = site('c.test', { image: 'bad' }, { update_config: { failure_action: 'rollback', delay: '1h' } });
    cluster.fate = ({ spec: own }) => (own.container.image === 'bad' ? 'STARTING' : 'RUNNING');
    await deploy('-d shop', { web: failing });
    assert.match(await deploy('third', { web: site('b.test') }), /^0 /);
    cluster.fate = ({ spec: own }) => (own.container.image === 'bad' ? 'FAILED' : 'RUNNING');
    assert.match(
      await deploy('--force-recreate shop', { web: failing }),
      /cannot be rolled back.*b.test belongs to stack third/,
    );
  });

  it('a renamed service takes over its route without a gap', async (t) => {
    const { deploy, cluster } = await startDomainCluster(t);
    await deploy('shop', { web: site('a.test') });
    assert.match(await deploy('shop', { app: site('a.test') }), /deploy with --prune/);
    const ended = new AbortController();
    const seen = new Set<string>();
    const watching = (async () => {
      for await (const _ of cluster.store.watch({ signal: ended.signal })) {
        const view = cluster.store.view();
        const [route] = activeRoutes(view.routedServices());
        seen.add(`${route?.service.spec.name} ${view.tasksOfService(route?.service.id ?? '').some(isServing)}`);
      }
    })();
    assert.match(await deploy('--prune shop', { app: site('a.test') }), /^0 /);
    ended.abort();
    await watching.catch(() => undefined);
    assert.deepEqual([...seen], ['shop_web true', 'shop_app true']);
  });

  it('ports 80 and 443 have one user', async (t) => {
    const { deploy, run, listeners, cluster } = await startDomainCluster(t);
    const [one = '', two = ''] = cluster.store
      .view()
      .list('NODE')
      .map(({ id }) => id);
    assert.match(await deploy('shop', { proxy: traefik }), /^0 /);
    assert.match(
      await deploy('blog', { web: site('b.test') }),
      /needs port 80\/tcp, which service shop_proxy publishes/,
    );
    assert.match(await deploy('--prune shop', { web: site('a.test') }), /^0 /);
    assert.match(await deploy('https', { proxy: traefik }), /port 80\/tcp serves domains such as a.test/);
    assert.match(await deploy('shop', { web: site('a.test', { ports: ['443:8000'] }) }), /which it also publishes/);
    const deployment = { placement: { constraints: [`node.id==${two}`] } };
    const proxy = { image: 'traefik', ports: [{ target: 80, published: 80, mode: 'host' }], deploy: deployment };
    assert.match(await deploy('https', { proxy }), /port 80\/tcp on \S+ serves domains/);
    assert.match(
      await run(`ingress configure --constraint node.id==${one}`),
      /^0 warning: domains are no longer served on node\d \(192.168.0.\d\); .*\nNodes: +node.id==/,
    );
    assert.match(await deploy('https', { proxy }), /^0 /);
    assert.match(await run("ingress configure --constraint ''"), /which service https_proxy publishes/);
    await run('stack rm https');
    listeners.set(two, [{ protocol: 'tcp', address: '0.0.0.0', port: 443, owner: 'nginx' }]);
    assert.match(await run("ingress configure --constraint ''"), /nginx on \S+ has port 443/);
    await run('stack rm shop');
    assert.match(await run("ingress configure --constraint ''"), /^0 Nodes: +all/);
    assert.match(await deploy('shop', { web: site('a.test') }), /nginx on \S+ has port 443/);
  });

  it('labels that an earlier release stored block nothing', async (t) => {
    const { deploy, run, service, cluster } = await startDomainCluster(t);
    await deploy('shop', { web: site('a.test') });
    await deploy('old', { web: { image: 'web', expose: [80] } });
    const { id, spec } = service('old_web');
    const labels = { ...spec.labels, 'tallship.domain': 'a.test, not:valid' };
    await cluster.store.update((tx) => tx.patch('SERVICE', id, { spec: { ...spec, labels } }));
    assert.match(await run('service scale old_web=2'), /^0 /);
    assert.match(await deploy('shop', { web: site('a.test', { environment: ['A=1'] }) }), /^0 /);
    assert.match(await run('ingress ls'), /old_web +inactive .*belongs to stack shop/);
  });

  it('a task that waits for the wrong port is replaced when the label is corrected', async (t) => {
    const { deploy, run, cluster, service } = await startDomainCluster(t);
    cluster.fate = ({ options }) => (options?.domain?.port === 80 ? 'RUNNING' : 'STARTING');
    assert.match(await deploy('--timeout 20s shop', { web: site('a.test') }), /^[1-9]/);
    const { id, status } = cluster.tasks(service('shop_web').id)[0] ?? assert.fail();
    const report = (fields: object): Promise<number> =>
      cluster.store.update((tx) => tx.patch('TASK', id, { status: { ...status, pid: 1, ...fields } }));
    const reason = 'waiting for it to listen on port 8000; it listens on 80, so check tallship.domain.port';
    await report({ message: reason });
    assert.match(await run('service ps shop_web'), new RegExp(reason));
    await report({ error: reason });
    assert.ok((await deploy('--timeout 20s shop', { web: site('a.test') })).includes(`warning: shop_web: ${reason}`));
    await report({ state: 'RUNNING', error: reason, checkFailure: 'CHECK_FAILS' });
    // This leader has no list of problems, so the row repeats the task's message. `on-call.test.ts` tests the leader's remedy.
    assert.match(await run('stack status shop'), /it listens on 80, .*run: tsctl service ps --no-trunc shop_web$/ms);
    const late = await deploy('--timeout 20s shop', { web: site('a.test') });
    assert.match(late, /shop_web does not listen on port 8000 or fails its health check/);
    assert.doesNotMatch(late, /left running/);
    assert.match(await run('service update --label-add tallship.domain.port=80 shop_web'), /^0 .*1\/1 running/s);
  });

  it('configure changes only what it names, and checks it', async (t) => {
    const { run } = await startDomainCluster(t);
    const configure = (flags: string, stdin = ''): Promise<string> => run(`ingress configure ${flags}`, stdin);
    assert.match(await configure('--trusted-proxy 10.0.0.0/24,fd00::1 --proxy-protocol'), /10.0.0.0\/24, fd00::1\/128/);
    assert.match(await configure('--trusted-proxy 192.168.0.0/24'), /^0 warning: .* include node node\d and 1 more/);
    assert.doesNotMatch(await configure('--trusted-proxy 10.0.0.0/24'), /warning/);
    const bound = await configure(
      '--acme-email me@a.org --acme-eab-id kid --acme-eab-key-file - -o json',
      'c2VjcmV0\n',
    );
    assert.match(bound, /"acmeEabId": "kid".*"proxyProtocol": true/s);
    assert.doesNotMatch(bound, /c2VjcmV0/);
    const staging = await configure('--acme-directory staging --proxy-protocol=false --skip-dns-check');
    assert.match(staging, /acme-staging.*me@a.org\nDNS check: +off/s);
    assert.doesNotMatch(staging, /kid|PROXY/);
    for (const [flags, error] of Object.entries({
      '--acme-directory http://ca.test': /must be an https:/,
      '--acme-email me': /not an e-mail address/,
      '--acme-eab-id kid': /needs both/,
      '--acme-ca-file -': /certificates in PEM/,
      '--trusted-proxy 10.0.0.1/24': /must be an IP address, or a subnet/,
      "--trusted-proxy '' --proxy-protocol": /only from trusted proxies.*--proxy-protocol=false/,
      '--constraint zone': /invalid constraint/,
      '--constraint node.labels.a==b': /no node meets/,
    }))
      assert.match(await configure(flags, 'text'), error);
  });

  it('configure takes a DNS hook and its zones once all managers know them', async (t) => {
    const { run, cluster } = await startDomainCluster(t);
    const configure = (flags: string): Promise<string> => run(`ingress configure ${flags}`);
    assert.match(await configure('--acme-dns-hook dns'), /too old for a DNS hook/);
    await cluster.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 4 }));
    assert.match(await configure('--acme-dns-zone a.org'), /needs a hook/);
    assert.match(await configure('--acme-dns-hook ./dns.sh'), /give the name of a program in \/etc\/tallship\/hooks/);
    assert.match(await configure('--acme-dns-hook dns --acme-dns-zone *.a.org'), /without a wildcard/);
    const set = await configure('--acme-dns-hook dns --acme-dns-zone A.org.,b.org --acme-dns-zone a.org');
    assert.match(set, /DNS hook: +dns\nDNS zones: +a.org, b.org\n/);
    assert.doesNotMatch(await configure("--acme-dns-hook ''"), /DNS/);
  });
});

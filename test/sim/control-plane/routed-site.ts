/** A simulated cluster whose proxies report on the routes of one site. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { createIngress } from '../../../manager/api/routes/ingress.ts';
import { ProxyFeed } from '../../../manager/dispatcher/routes/proxy-feed.ts';
import { formatCapabilities, formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { ingressCapability, type IngressNodeState } from '../../../proto/model/routes/ingress-nodes.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

export function site(image: string, labels: object = {}, more: object = {}): object {
  const domain = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
  return { image, labels: { ...domain, ...labels }, ...more };
}

/**
 * The stack `shop`, whose images listen on port 80. `errors` always answers 500, `overdue` too and the proxies notice that after 30 seconds,
 * and `slow` for its first 60 seconds, as does the first task of `slow-once`. `bad` crashes.
 * All images answer 500 on the path `/broken`.
 */
export async function start(t: TestContext, { hasProxy = true, version = formatVersion } = {}) {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  const { store, clock } = cluster;
  cluster.fate = ({ spec }) => (spec.container.image === 'bad' ? 'FAILED' : 'RUNNING');
  await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: version }));
  await clock.advance(5000);
  await store.update((tx) => {
    for (const { id, description } of tx.view.list('NODE')) {
      const more = ['vxlan', ...formatCapabilities, ...(hasProxy ? [ingressCapability] : [])];
      tx.patch('NODE', id, { description: { ...description, capabilities: [...description.capabilities, ...more] } });
    }
  });
  /** `isMigrated` repairs the image `errors`. A proxy that `isOld` is that of version 0.3.0, which reports no answers. */
  const proxy = { error: '', isMigrated: false, isOld: false, stalePolls: 0 };
  /** The proxy gets each configuration a second late, and until then reports on the one before. */
  let { feed } = ProxyFeed.build(store.view());
  const reconfigure = (): void => {
    if (feed.version !== store.view().version) ({ feed } = ProxyFeed.build(store.view()));
    clock.after(1000, reconfigure);
  };
  reconfigure();
  let slowId: string | undefined;
  const proxies = (): IngressNodeState[] => {
    const servers = [...feed.list('ingressServers'), ...feed.list('serversWithOptions')];
    const probes = servers.flatMap(({ id, serviceId, port }) => {
      const task = store.view().get('TASK', id);
      if (task === undefined) return [];
      const backend = feed.list('ingressServices').find((one) => one.id === serviceId);
      const [{ image }, ageMs] = [task.spec.container, clock.now() - task.status.goodSinceMs];
      if (image === 'slow-once') slowId ??= id;
      const isSlow = image === 'slow' || id === slowId;
      const isUnreachable = port !== 80;
      return {
        taskId: id,
        routes: backend?.routes.map(formatRoute) ?? [],
        fails: isUnreachable || (/^(errors|overdue)/.test(image) && !proxy.isMigrated) || (isSlow && ageMs < 60_000),
        reason: isUnreachable ? 'connection refused' : 'HTTP 500',
        isUnreachable,
        isOverdue: image.startsWith('overdue') && ageMs >= 30_000,
      };
    });
    const faults = probes.filter(({ fails }) => fails);
    const bad = probes.flatMap(({ taskId, routes }) =>
      routes
        .filter((one) => one.endsWith('/broken'))
        .map((route) => ({ taskId, route, status: 500, reason: 'HTTP 500' })),
    );
    const tasks = {
      faults,
      flaws: faults.filter(({ isUnreachable }) => !isUnreachable),
      probeRequestIds: feed.list('ingressServices').flatMap(({ probeRequestId }) => probeRequestId ?? []),
      ...(!proxy.isOld && { answers: { bad } }),
    };
    const status = decode('ProxyStatus', encode('ProxyStatus', proxy.error ? proxy : { serving: true, tasks }));
    return hasProxy ? cluster.agents.map(({ nodeId }) => ({ nodeId, connected: true, current: true, status })) : [];
  };
  cluster.proxies = proxies;
  const unused = (): never => assert.fail('the tests make no certificate');
  /** The next `stalePolls` requests of a client find the proxies on an earlier configuration. */
  const polled = (): IngressNodeState[] => {
    const current = proxy.stalePolls === 0;
    if (!current) proxy.stalePolls -= 1;
    return proxies().map((one) => ({ ...one, current }));
  };
  const Ingress = createIngress({
    store,
    proxies: polled,
    proxyChanges: () => cluster.proxyReports,
    openTunnel: unused,
    dnsHook: { check: unused },
  });
  const cli = await attachCli(cluster, { Ingress });
  t.after(() => cli.stop().then(() => cluster.stop()));
  const run = async (line: string, status: number, file?: object) => {
    const startMs = clock.now();
    const { code, out, err } = await cli.tsctl(line, file);
    assert.equal(code, status, `${line}: ${out}${err}`);
    return { out, err, last: err.trimEnd().split('\n').at(-1), seconds: (clock.now() - startMs) / 1000 };
  };
  const deploy = async (services: object, flags = '', status = 0) => {
    const result = await run(`stack deploy --no-resolve-image -o json${flags} -c - shop`, status, { services });
    return { ...result, report: JSON.parse(result.out) };
  };
  const web = () => store.view().byName('SERVICE', 'shop_web') ?? assert.fail();
  const image = (): string => web().spec.task.container.image;
  return { cluster, proxy, run, deploy, web, image };
}

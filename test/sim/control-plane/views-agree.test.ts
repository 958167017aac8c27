/** For every kind of problem, exactly the views of the affected objects show it, in `tsctl` and on the dashboard. */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import type { Problem } from '../../../cli/dashboard/api.ts';
import { ClusterSource } from '../../../cli/dashboard/source/cluster-source.ts';
import { describeObjects } from '../../../cli/dashboard/source/objects.ts';
import { sampleCluster } from '../../../cli/dashboard/testing/sample-cluster.ts';
import { cardOf } from '../../../cli/dashboard/view/cards.ts';
import { stacksOf } from '../../../cli/dashboard/view/groups.ts';
import { isFaulty } from '../../../cli/dashboard/view/health.ts';
import { modelOf } from '../../../cli/dashboard/view/model.ts';
import { domainHealth, volumeRow } from '../../../cli/dashboard/view/rows.ts';
import { serviceGraph } from '../../../cli/dashboard/view/service-graph.ts';
import type { Control } from '../../../cli/client/control.ts';
import type { Context } from '../../../cli/context.ts';
import type { Check, Description } from '../../../manager/health/check.ts';
import { createChecks } from '../../../manager/health/checks/index.ts';
import { bindDisk, nodeDisk, poolDisk, type Disk } from '../../../manager/health/disks.ts';
import { emptyFacts } from '../../../manager/health/testing/facts.ts';
import { ProblemList, type Listed } from '../../../manager/health/problem-list.ts';
import { suggest } from '../../../proto/model/health/remedy.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { decode, encode, type Implementations } from '../../../proto/rpc/index.ts';
import { attachCli, type CliCluster } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

/**
 * Stack `shop` runs on host `a`. Its service `shop_web` has a domain, a replicated volume, a bind directory, and a plain volume that has
 * the service's name. Stack `blog` runs on host `b`, and no fault affects it.
 */
const sources = ['copied', '/srv/files', 'shop_web'];
const ofNode = { object: 'a', nodeIds: ['a'] };
const ofService = { object: 'shop_web', serviceIds: ['shop_web'] };
const ofDisk = (disk: Disk): Partial<Description> => ({ ...ofNode, disk: { ...disk, isFull: true } });

/** Each object that can be marked, with the commands that print the entry for it. */
const commands = {
  'stack shop': ['stack status shop', 'stack ls --filter name=shop'],
  'stack blog': ['stack status blog', 'stack ls --filter name=blog'],
  'tasks of shop': [
    'service ls --filter name=shop',
    'service ps shop_web',
    'service inspect --pretty shop_web',
    'stack services shop',
    'stack ps shop',
  ],
  'tasks of blog': ['service ls --filter name=blog', 'stack ps blog'],
  'node a': ['node ls', 'machine ls', 'node inspect --pretty a'],
  'node b': ['node inspect --pretty b'],
  ...Object.fromEntries(sources.map((name) => [`volume ${name}`, [`volume ls --cluster --filter name=${name}`]])),
  certificates: ['ingress cert ls'],
  'floating IPs': ['ingress ip ls'],
};
const stack = ['stack shop', 'tasks of shop'];
const host = [...stack, 'node a', 'host a'];
const service = [...stack, 'service shop_web', 'domain'];

/** Kinds, the objects that their entries name, and what is marked. Only the dashboard has a host, a service and a domain. */
const cases: [kinds: string, scope: Partial<Description>, marked: string[]][] = [
  ['node-down', ofNode, [...host, 'domain']],
  ['state-outdated host-sick manager-unreachable manager-not-voting kernel-table-full network-fault', ofNode, host],
  ['link-down link-degraded', { object: 'a and c', nodeIds: ['a', 'c'] }, [...stack, 'node a']],
  ['disk-low', ofDisk(nodeDisk), [...host, 'volume shop_web']],
  ['pool-low', ofDisk(poolDisk), [...host, 'volume copied']],
  ['bind-filling', ofDisk(bindDisk(['/srv/files'])), [...host, 'volume /srv/files']],
  ['proxy-failed proxy-blocked port-blocked dns-server-down', { ...ofService, ...ofNode }, [...host, ...service]],
  ['crash-loop restarting tasks-failing job-late update-failed deploy-stuck port-closed', ofService, service],
  [
    'connections-failing lookups-failing release-worse requests-failing requests-slow import-unfinished',
    ofService,
    service,
  ],
  ['domain-failing', { ...ofService, nodeIds: ['a'] }, service],
  ['certificate-failed certificate-expiring', { ...ofService, object: 'shop.test' }, [...service, 'certificates']],
  [
    'volume-unavailable data-missing failover copy-late',
    { ...ofService, object: 'copied' },
    [...service, 'volume copied'],
  ],
  [
    'move-failed restore-failed',
    { ...ofService, object: 'stack shop', volumes: ['copied'] },
    [...service, 'volume copied'],
  ],
  ['deploy-failed', { object: 'shop', stack: 'shop' }, ['stack shop']],
  [
    'backup-failed docker-copy-running',
    { forStack: (_, name) => (name === 'shop' ? describe({ stack: name }) : undefined) },
    ['stack shop'],
  ],
  ['floating-ip-down', { object: '192.0.2.9' }, ['floating IPs']],
  // `table-problems.test.ts` and `listed-rows.test.ts` have the views of the backups and of the notification targets.
  ['backup-paused backup-unreachable rehearsal-failed notify-failing reports-missing', {}, []],
];
/** The kinds that are never a problem, and so change no colour. */
const risks =
  `host-unfit lost-writes separate-volume disk-filling pool-filling memory-low memory-limit clock-skew ca-expiring
  node-certificate-expiring credential-expiring no-backup backup-unprotected backup-on-same-host failover-unready members-share-host single-host
  data-left-behind service-stopped domain-removed node-drained upgrade-unfinished versions-mixed network-unencrypted`.split(
    /\s+/,
  );

function describe(scope: Partial<Description>): Description {
  return { object: 'cluster', title: 'planted', cause: 'a test', remedy: suggest('status'), ...scope };
}

let cluster: SimulatedCluster;
let cli: CliCluster;
let planted: Check | undefined;

function listOf(stackName: string): Listed {
  const [view, list, checks] = [cluster.store.view(), new ProblemList(), planted ? [planted] : []];
  for (const check of checks)
    list.record(view, { id: check.kind, check, verdict: check.judge(view, '', { nowMs: 0, isOpen: false }) }, 0);
  return list.list(view, checks, { stack: stackName, nowMs: 0 });
}

function realChecks(): Check[] {
  return createChecks(emptyFacts());
}

function plant(name: string, scope: Partial<Description>): void {
  const { kind } = realChecks().find((check) => check.kind === name) ?? assert.fail(`no check has the kind ${name}`);
  const verdict = { state: 'failing', description: describe(scope) } as const;
  planted = { kind, subjects: () => [], affected: () => [], judge: () => verdict };
}

const volumeList = {
  copies: sources.map((source) => ({ source, nodeId: 'a', hostname: 'a', status: 'active', services: ['shop_web'] })),
};
const services = {
  Notifications: { ListProblems: async (request: { stack: string }) => listOf(request.stack) },
  Certificates: { ListCertificates: async () => ({}) },
  FloatingIps: { ListFloatingIps: async () => ({}) },
} as unknown as Implementations;
const methods = { ListVolumes: async () => volumeList };

async function start(): Promise<void> {
  cluster = await SimulatedCluster.start({ seed: 1, nodes: 0 });
  await cluster.abdicate();
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  await cluster.store.update((tx) => {
    for (const id of ['a', 'b', 'c'])
      tx.create('NODE', { id, description: { hostname: id }, status: { state: 'READY' } });
    for (const id of sources) tx.create('VOLUME', { id, copies: [{ nodeId: 'a', state: 'COPY_PRESENT' }] });
    tx.create('REPLICATION', { id: 'copied' });
    for (const [name, nodeId] of Object.entries({ shop: 'a', blog: 'b' })) {
      const id = `${name}_web`;
      const mounts = (name === 'shop' ? sources : []).map(
        (source, index) => ({ type: source.startsWith('/') ? 'BIND' : 'VOLUME', source, target: `/${index}` }) as const,
      );
      const task = { container: { image: 'web', mounts } };
      tx.create('SERVICE', { id, spec: { name: id, labels: { [stackLabel]: name }, replicas: 1, task } });
      const status = { state: 'RUNNING', healthy: true } as const;
      tx.create('TASK', {
        id,
        serviceId: id,
        serviceName: id,
        slot: 1,
        nodeId,
        spec: task,
        desiredState: 'RUNNING',
        status,
      });
    }
  });
  cli = await attachCli(cluster, services, undefined, methods);
}

async function markedByCommands(): Promise<string[]> {
  const marked: string[] = [];
  for (const [object, lines] of Object.entries(commands)) {
    const outcomes = await Promise.all(lines.map((line) => cli.tsctl(line)));
    for (const { code, err } of outcomes) assert.equal(code, 0, err);
    const showing = lines.filter((_, index) => /planted/.test(`${outcomes[index]?.out}${outcomes[index]?.err}`));
    if (showing.length === 0) continue;
    assert.deepEqual(showing, lines, `the commands disagree about ${object}`);
    marked.push(object);
  }
  return marked;
}

/** What is red or amber. The domain's requests fail all the time, which must colour nothing by itself. */
async function markedOnDashboard(): Promise<string[]> {
  const route = {
    host: 'shop.test',
    serviceId: 'shop_web',
    health: planted?.kind === 'node-down' ? 'degraded' : 'healthy',
  };
  const api = {
    getIngress: async () => ({ routes: [decode('RouteStatus', encode('RouteStatus', route))] }),
    listProblems: async () => listOf(''),
    listVolumes: async () => decode('VolumeList', encode('VolumeList', volumeList)),
    listData: async () => undefined,
    getBackups: async () => undefined,
  };
  const source = new ClusterSource({} as Context, { api, service: () => api } as unknown as Control);
  const [list, domains, { volumes }] = await Promise.all([source.problems(), source.domains(), source.volumes()]);
  const problems: readonly Problem[] = list.problems;
  const view = cluster.store.view();
  const stored = { nodes: view.list('NODE'), services: view.list('SERVICE'), tasks: view.list('TASK') };
  const objects = describeObjects({ ...stored, networks: [], endpoints: [] }, 0);
  const site = { domains: ['shop.test'], requests: { perSecond: 1, count: 100, errors: 5, latencyP95Ms: 1 } };
  const shown = objects.services.map((one) => (one.stack === 'shop' ? { ...one, ...site } : one));
  const empty = sampleCluster({ hosts: 0, stacks: 0, replicas: 0 });
  const model = modelOf({ ...empty, ...objects, services: shown }, problems, domains);
  const { frames, nodes, edges } = serviceGraph(model, {
    stack: undefined,
    path: [],
    area: { width: 858, height: 524 },
  });
  const isDomainMarked = domains.some((domain) => isFaulty({ health: domainHealth(domain, problems) }));
  assert.equal(nodes.filter(({ kind }) => kind === 'domain').some(isFaulty), isDomainMarked, "the domain's box");
  assert.equal(edges.some(isFaulty), isDomainMarked, "the domain's line");
  const cards = stacksOf(model.services).map((group) => cardOf(model, group, new Set()));
  const marked = frames.filter(
    (frame) => frame.problems.length > 0 || nodes.some((node) => node.zone === frame.id && isFaulty(node)),
  );
  assert.deepEqual(
    cards.filter(isFaulty).map(({ name }) => name),
    marked.map(({ name }) => name),
    'cards and frames',
  );
  const rows = volumes.map((volume) => volumeRow(volume, list, model.services));
  return [
    ...marked.map(({ name }) => `stack ${name}`),
    ...model.hosts.filter(isFaulty).map(({ name }) => `host ${name}`),
    ...model.services.filter(isFaulty).map(({ name }) => `service ${name}`),
    ...rows.filter(isFaulty).map(({ name }) => `volume ${name}`),
    ...(isDomainMarked ? ['domain'] : []),
  ];
}

suite('views', () => {
  before(start);
  after(() => cli.stop().then(() => cluster.stop()));

  test('the table has every kind of problem', () => {
    const kinds = realChecks().map(({ kind }) => kind);
    assert.deepEqual([...cases.flatMap(([names]) => names.split(' ')), ...risks].toSorted(), kinds.toSorted());
  });

  for (const [kinds, scope, marked] of cases)
    for (const kind of kinds.split(' '))
      test(`the views agree about ${kind}`, async () => {
        plant(kind, scope);
        assert.deepEqual(new Set(await markedByCommands()), new Set(marked.filter((one) => one in commands)));
        const drawn = marked.filter((one) => /^(stack|host|service|volume|domain)\b/.test(one));
        assert.deepEqual(new Set(await markedOnDashboard()), new Set(drawn));
      });

  test('nothing is marked without a problem, and a risk changes no colour', async () => {
    planted = undefined;
    assert.deepEqual([await markedByCommands(), await markedOnDashboard()], [[], []]);
    for (const kind of risks) {
      plant(kind, { ...ofDisk(nodeDisk), isRisk: true });
      assert.deepEqual(await markedOnDashboard(), [], kind);
    }
  });

  test('a table of services counts the ready tasks of a service that has a problem', async (t) => {
    const { status } = cluster.store.view().get('TASK', 'shop_web') ?? assert.fail();
    const setHealthy = (healthy: boolean): Promise<unknown> =>
      cluster.store.update((tx) => tx.patch('TASK', 'shop_web', { status: { ...status, healthy } }));
    await setHealthy(false);
    t.after(() => setHealthy(true));
    plant('tasks-failing', ofService);
    for (const line of ['service ls', 'stack services shop'])
      assert.match((await cli.tsctl(line)).out, /shop_web .* 1\/1 \(0 ready\)/);
    assert.equal((await cli.tsctl('stack services shop --format {{.Replicas}}')).out, '1/1\n');
  });

  test('a credential that is limited to stacks does not learn what an entry affects in other stacks', async (t) => {
    const credential = { name: 'ci', role: 'deployer', scope: { stacks: ['blog'] } };
    const scoped = await attachCli(cluster, services, undefined, methods, credential);
    t.after(() => scoped.stop());
    plant('disk-low', { ...ofDisk(nodeDisk), nodeIds: ['a', 'b'] });
    const { out } = await scoped.tsctl('status -o json');
    assert.match(out, /"blog_web"/);
    assert.doesNotMatch(out, /shop|hidden/);
  });
});

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { newId } from '../../../proto/base/index.ts';
import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { ContainerSpecInput } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { MountInput } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { ProjectSourceInput } from '../../../proto/gen/tallship/v1/ProjectSource.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { SubmitDeploymentRequestInput } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { problemsOfScope } from '../../../proto/model/rights/validate-scope.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { asHolder } from '../../testing/guarded.ts';
import { projectsDirectory, refusalsOf, startLeader, type Caller, type Leader } from '../../testing/deployer.ts';
import { createIngress } from '../routes/ingress.ts';
import { recordRevision } from '../stacks/stack-history.ts';

const [shop, blog] = [{ [stackLabel]: 'shop' }, { [stackLabel]: 'blog' }];
const data = Buffer.from('user:password\n');
const digest = `sha256:${'1'.repeat(64)}`;
let leader: Leader;
let ci: Caller;

function service(container: ContainerSpecInput = {}, spec: ServiceSpecInput = {}): ServiceSpecInput {
  const task = { ...spec.task, container: { image: 'web', ...container } };
  return { name: 'shop_web', replicas: 1, ...spec, labels: { ...shop, ...spec.labels }, task };
}

const create = (spec: ServiceSpecInput): ChangeInput => ({ action: 'CREATE', object: { service: { spec } } });
const update = (spec: ServiceSpecInput, id = 'shop_web'): ChangeInput => ({
  action: 'UPDATE',
  object: { service: { id, spec } },
});
const mounting = (mount: MountInput, spec?: ServiceSpecInput): ServiceSpecInput =>
  service({ mounts: [{ target: '/data', ...mount }] }, spec);
const volume = (source: string, spec?: ServiceSpecInput): ServiceSpecInput =>
  mounting({ source, volumeLabels: shop }, spec);
const project = (path: string, source: ProjectSourceInput): ServiceSpecInput =>
  mounting({ type: 'BIND', source: `${projectsDirectory}/${path}`, project: { key: 'shop/data', digest, ...source } });
const idOf = (kind: 'SERVICE' | 'SECRET', name: string): string => leader.store.view().byName(kind, name)?.id ?? '';

function submit(request: SubmitDeploymentRequestInput): Promise<unknown> {
  const whole = encode('SubmitDeploymentRequest', { stack: 'shop', requestId: newId(), ...request });
  return ci.control.SubmitDeployment(decode('SubmitDeploymentRequest', whole), ci.context);
}

function plan({ control, context }: Caller, ...services: ServiceSpecInput[]): Promise<unknown> {
  const request = encode('PlanDeploymentRequest', { stack: 'shop', desired: { services } });
  return control.PlanDeployment(decode('PlanDeploymentRequest', request), context);
}

async function assertRefused(call: () => Promise<unknown>, expected: RegExp): Promise<void> {
  const before = leader.store.view();
  assert.match((await refusalsOf(call())).join('\n'), expected);
  assert.equal(leader.store.view(), before);
}

beforeEach(async () => {
  leader = await startLeader();
  const built = { image: 'journal', imageContent: `journal@${digest}` };
  const mounts = [{ source: 'blog_data', target: '/data', volumeLabels: blog }];
  await leader.root.change(
    { action: 'CREATE', object: { secret: { spec: { name: 'blog_key', labels: blog, data } } } },
    { action: 'CREATE', object: { secret: { spec: { name: 'shop_key', labels: shop, data } } } },
    { action: 'CREATE', object: { network: { spec: { name: 'proxy' } } } },
    create(
      service({ ...built, mounts }, { name: 'blog_web', labels: blog, ports: [{ targetPort: 80, publishedPort: 81 }] }),
    ),
    create(service({}, { name: 'shop_admin_web', labels: { [stackLabel]: 'shop_admin' } })),
  );
  ci = await leader.deployer({ domains: ['*.shop.test'], grants: ['network:proxy', 'bind:/srv/shop', 'port:81'] });
});

const domain = { 'tallship.domain': 'www.shop.test', 'tallship.domain.port': '80' };
const onProxy = (attachment: object): ServiceSpecInput =>
  service({}, { task: { networks: [{ network: 'proxy', ...attachment }] } });

test('refuses what leads out of the stack, in a change, a deploy and its plan', async () => {
  const labelled = (labels: Record<string, string>): ServiceSpecInput => service({}, { labels });
  const cases: [ServiceSpecInput, RegExp][] = [
    [service({ privileged: true, capAdd: ['SYS_ADMIN'] }), /key:cap_add\n.*key:privileged$/],
    [service({}, { name: 'shop_admin_db' }), /name: it must start with shop_/],
    [service({}, { name: 'blog_web' }), /name: it must start with shop_/],
    [labelled(blog), /must name one of the stacks/],
    [service({ labels: blog }), /labels: .* names a stack outside/],
    [service({ secrets: [{ source: 'blog_key', target: 'a' }] }), /secrets: secret blog_key is not/],
    [service({ secrets: [{ source: idOf('SECRET', 'blog_key').slice(0, 8), target: 'a' }] }), /secret \w{8} is not/],
    [labelled({ ...domain, 'tallship.domain.password': 'blog_key' }), /password: secret blog_key/],
    [labelled({ ...domain, 'tallship.domain.redirect': 'blog.test' }), /redirect: .* --domain blog.test$/],
    [labelled({ 'traefik.http.routers.a.rule': 'Host(`blog.test`)' }), /key:labels.traefik$/],
    [labelled({ 'tallship.one-off.service': 'blog_web' }), /service blog_web is not/],
    [service({ networkMode: 'service:blog_web' }), /network_mode: service blog_web/],
    [service({ pidMode: 'service:blog_web', ipcMode: 'service:blog_web' }), /pid: service .*\n.* ipc: service/],
    [service({ volumesFrom: ['blog_web:ro'] }), /volumes_from: service blog_web/],
    [onProxy({ aliases: ['db'] }), /networks.aliases: db/],
    [onProxy({ ipv4: '10.0.0.9' }), /networks.ipv4_address/],
    [service({ image: 'journal' }), /image: image journal/],
    [service({ image: 'blog-worker' }), /image: image blog-worker/],
    [service({ image: digest }), /image: image sha256/],
    [service({ image: 'journal', imageContent: `journal@${digest}` }), /--grant image:journal$/],
    [service({ image: 'nginx', imageContent: `nginx@sha256:${'2'.repeat(64)}` }), /image: image nginx/],
    [service({ preStart: [{ command: ['ls'], image: 'journal' }] }), /pre_start.image/],
    [mounting({ type: 'IMAGE', source: 'journal' }), /volumes: image journal/],
    [volume('blog_data'), /remove its `name:` line, .* declare it as external, .*volume:blog_data$/],
    [volume('shop_admin_data'), /volume:shop_admin_data$/],
    [volume('{{index .Service.Labels "v"}}', { labels: { v: 'blog_data' } }), /volume:blog_data$/],
    [volume('blog_data{{.Task.Slot}}'), /volume blog_data\* is not/],
    [mounting({ source: 'shop_data' }), /lacks the label/],
    [mounting({ type: 'BIND', source: '/srv/shop/../blog' }), /bind:\/srv\/blog$/],
    [mounting({ type: 'BIND', source: '/srv/shop/{{.Service.Labels.v}}' }, { labels: { v: '..' } }), /bind:\/srv$/],
    [project('blog/data', { key: 'blog/data' }), /project files blog\/data/],
    [project('shop/data', { key: 'shop/{{.Service.Labels.v}}' }), /project files/],
    [project('shop/../blog/data', {}), /projects\/blog\/data is a path of the host/],
    [project('shop/data', { dataRoot: '/etc' }), /bind:\/etc$/],
    [project('shop/data', { nodeId: 'h1' }), /is a path of the host/],
  ];
  for (const [spec, expected] of cases) {
    await assertRefused(() => ci.change(create(spec)), expected);
    await assertRefused(() => submit({ desired: { services: [spec] } }), expected);
    await assertRefused(() => plan(ci, spec), expected);
  }
});

test('accepts what stays inside the stack or was granted', async () => {
  const specs = [
    service({ capDrop: ['ALL'], capAdd: ['CHOWN'], secrets: [{ source: 'shop_key', target: 'a' }] }),
    service({}, { labels: { ...domain, 'tallship.domain.password': 'shop_key' } }),
    service({ image: 'shop-web', imageContent: `shop-web@sha256:${'2'.repeat(64)}` }),
    service({ pidMode: 'service:shop_db' }),
    onProxy({ aliases: ['web'] }),
    volume('shop_data'),
    volume('{{.Service.Name}}-{{.Task.Slot}}'),
    mounting({ type: 'BIND', source: '/srv/shop/uploads' }),
    project('shop/data', { dataRoot: `${projectsDirectory}/shop/data` }),
    project('shop/_parent/lib', { key: 'shop/../lib' }),
  ];
  for (const spec of specs) assert.deepEqual(await refusalsOf(plan(ci, spec)), []);
});

test("a build may equal another stack's, and a grant covers only the image that the other stack runs", async () => {
  const built = (image: string, content = digest): ServiceSpecInput =>
    service({ image, imageContent: `${image}@${content}` });
  assert.deepEqual(await refusalsOf(plan(ci, built('shop-web'))), []);
  const granted = await leader.deployer({ grants: ['image:journal'] });
  assert.deepEqual(await refusalsOf(plan(granted, built('journal'))), []);
  await assertRefused(() => plan(granted, built('journal', `sha256:${'2'.repeat(64)}`)), /image journal/);
  await assertRefused(() => plan(granted, built('nginx')), /image nginx/);
});

test("another stack's objects do not exist, and granted ones cannot be changed", async () => {
  for (const id of ['blog_web', idOf('SERVICE', 'blog_web').slice(0, 8)])
    await assert.rejects(ci.change({ action: 'DELETE', object: { service: { id } } }), { code: 'notFound' });
  const rotation = { action: 'ROTATE', object: { secret: { id: 'blog_key', spec: { data } } } } as const;
  await assert.rejects(ci.change(rotation), { code: 'notFound' });
  await assertRefused(() => ci.change({ action: 'DELETE', object: { network: { id: 'proxy' } } }), /cannot change it/);
  await assertRefused(() => ci.change({ action: 'UPDATE', object: { node: { id: 'h1' } } }), /cannot change a node/);
  await assertRefused(() => submit({ stack: 'blog', lifecycle: {} }), /shop-\*, which do not include blog$/);
  await assertRefused(() => submit({ stack: 'shop-/../blog', desired: {} }), /needs a stack name/);
  const clone = { dataFrom: 'blog', preview: { original: 'shop', name: 'pr', ttlMs: 1000 } };
  await assertRefused(() => submit({ stack: 'shop-pr', desired: clone }), /--grant data:blog$/);
  await assertRefused(() => submit({ removal: { confirmed: { volumes: ['blog_data'] } } }), /volume blog_data is not/);
  await assertRefused(() => ci.control.PlanRemoval({ stack: 'blog', externalVolumes: [] }, ci.context), /is limited/);
  const variables = { stack: 'blog', set: { A: '1' }, unset: [], lock: [], unlock: [] };
  await assertRefused(() => ci.control.UpdateStackVariables(variables, ci.context), /is limited/);
  const rival = service({}, { ports: [{ targetPort: 80, publishedPort: 81 }] });
  await assert.rejects(ci.change(create(rival)), ({ message }: Error) => /81/.test(message) && !/blog/.test(message));
});

test('a service with access to the host can be scaled and kept, but not changed, joined or given new files', async () => {
  const container = { privileged: true, secrets: [{ source: 'shop_key', target: 'a' }] };
  await leader.root.change(create(service(container)));
  await ci.change(update(service(container, { replicas: 3 })));
  assert.equal(leader.store.view().byName('SERVICE', 'shop_web')?.spec.replicas, 3);
  await submit({ desired: { services: [service(container), service({}, { name: 'shop_db' })] } });
  await submit({ lifecycle: { action: 'LIFECYCLE_STOP' } });
  await assertRefused(() => ci.change(update(service({ ...container, env: ['A=1'] }))), /privileged/);
  const dump = { 'tallship.backup.dump': 'ls', 'tallship.backup.restore': 'ls' };
  await assertRefused(() => ci.change(update(service(container, { labels: dump }))), /privileged/);
  const sidecar = service({ pidMode: 'service:shop_web' }, { name: 'shop_debug' });
  await assertRefused(() => ci.change(create(sidecar)), /pid: service shop_web has privileged/);
  const secret = { id: 'shop_key', spec: { data: Buffer.from('new') } };
  await assertRefused(() => ci.change({ action: 'ROTATE', object: { secret } }), /privileged/);
  const replacement: ChangeInput[] = [
    { action: 'DELETE', object: { secret } },
    { action: 'CREATE', object: { secret: { spec: { ...secret.spec, name: 'shop_key', labels: shop } } } },
    update(service(container)),
  ];
  await assertRefused(() => ci.change(...replacement), /privileged/);
});

test('no rollback brings back the access that an admin took away', async () => {
  await leader.root.change(create(service({ privileged: true })));
  const outcome = { status: 'healthy', message: '', error: '', restored: 0, optionalServices: [], keep: 0 };
  await leader.store.update((tx) => void recordRevision(tx, { stack: 'shop', action: 'deploy', ...outcome }, 'root'));
  await leader.root.change(update(service()));
  await assertRefused(() => ci.change({ action: 'ROLLBACK', object: { service: { id: 'shop_web' } } }), /privileged/);
  const onFailure = { desired: { services: [service()] }, options: { rollbackOnFailure: true } };
  for (const request of [{ rollbackTo: 0 }, { rollbackTo: 1 }, onFailure])
    await assertRefused(() => submit(request), /^revision 1: service shop_web: privileged/);
});

test('a volume that an admin bound to the host stays out of reach', async () => {
  const volumeOptions = { type: 'none', o: 'bind', device: '/etc' };
  await leader.root.change(create(mounting({ source: 'shop_etc', volumeLabels: shop, volumeOptions })));
  await assertRefused(() => ci.change(create(volume('shop_etc', { name: 'shop_db' }))), /reach the host/);
});

test("a read-only credential can plan with any key, but not with another stack's data", async () => {
  const viewer = await leader.deployer({}, 'read-only');
  await plan(viewer, service({ privileged: true }));
  await assertRefused(() => plan(viewer, volume('blog_data')), /volume blog_data/);
  const request = encode('PlanVolumesRequest', { services: [volume('blog_data')], dryRun: true });
  await assertRefused(() => viewer.control.PlanVolumes(decode('PlanVolumesRequest', request), ci.context), /blog_data/);
});

test('a conflict names the domain that the deployer asked for, but not its owner', async () => {
  const { task = {} } = onProxy({});
  await leader.root.change(create(service({}, { name: 'blog_api', labels: { ...domain, ...blog }, task })));
  const spec = service({}, { labels: domain, task });
  const message = /domain www\.shop\.test belongs to stack \(hidden\) \(service \(hidden\)\)/;
  await assert.rejects(ci.change(create(spec)), { message });
  await assert.rejects(plan(ci, spec), { message });
});

test('only its own domains can be put into maintenance', async () => {
  const { store, root } = leader;
  const labels = { ...domain, ...blog, 'tallship.domain': 'blog.shop.test' };
  const { task = {} } = onProxy({});
  await root.change(
    create(service({}, { labels: domain, task })),
    create(service({}, { name: 'blog_api', labels, task })),
  );
  const unused = (): never => assert.fail('maintenance asks no node');
  const own = { Ingress: createIngress({ store, openTunnel: unused, proxies: unused, dnsHook: { check: unused } }) };
  const { Ingress } = await asHolder(own, store, { role: 'deployer', scope: { stacks: ['shop'], domains: ['*'] } });
  const begin = (host: string) => Ingress.SetMaintenance({ domains: [{ host, path: '' }], page: 'later' }, ci.context);
  await assert.rejects(begin('blog.shop.test'), { code: 'notFound' });
  await begin('www.shop.test');
  const hosts = store
    .view()
    .list('INGRESS_SETTINGS')[0]
    ?.maintenance.map(({ host }) => host);
  assert.deepEqual(hosts, ['www.shop.test']);
});

test('a scope is refused if an entry could never match', () => {
  const valid = { stacks: ['shop*'], domains: ['*.shop.test', '*'], grants: ['bind:/', 'image:a/b:1', 'key:pid'] };
  assert.deepEqual(problemsOfScope(valid), []);
  const grants = ['db', 'node:h1', 'constructor:a', 'bind:srv', 'bind:/srv/', 'port:0', 'key:image', 'volume:a*'];
  assert.equal(problemsOfScope({ stacks: ['', 'a/b'], domains: ['Shop.test', 'a.test/b'], grants }).length, 12);
});

test('a dry run refuses the builds that a node would refuse', async () => {
  const planBuild = (tag: string): Promise<unknown> => {
    const request = encode('PlanDeploymentRequest', {
      stack: 'shop',
      desired: { services: [service()] },
      builds: [tag],
    });
    return ci.control.PlanDeployment(decode('PlanDeploymentRequest', request), ci.context);
  };
  assert.deepEqual(await refusalsOf(planBuild('shop-web:latest')), []);
  for (const tag of ['nginx', 'journal']) await assertRefused(() => planBuild(tag), /cannot write the image/);
});

test('a deploy cannot fall back to an older revision with access by taking the newest one down', async () => {
  const outcome = { status: 'healthy', message: '', error: '', restored: 0, optionalServices: [], keep: 0 };
  const record = (): Promise<unknown> =>
    leader.store.update((tx) => void recordRevision(tx, { stack: 'shop', action: 'deploy', ...outcome }, 'root'));
  const routed = { labels: domain, task: { networks: [{ network: 'proxy' }] } };
  await leader.root.change(create(service({ privileged: true }, routed)));
  await record();
  await leader.root.change(update(service({}, routed)));
  await record();
  const request = { desired: { services: [service({}, routed)] }, options: { rollbackOnFailure: true } };
  await assertRefused(() => submit(request), /^revision 1: service shop_web: privileged/);
});

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { FakeEngine } from '../testing/fake-engine.ts';
import { FakeManager } from '../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../testing/run-tsctl.ts';
import { storedSchema, type Schema } from './stored-schema.ts';

const kinds = ['CLUSTER', 'NODE', 'SERVICE', 'TASK', 'NETWORK', 'SECRET', 'CONFIG'] as const;
const manager = await FakeManager.start();
const docker = { ID: 'docker-id', Spec: { TaskTemplate: { ContainerSpec: { Image: 'web' } } } };
const engine = await FakeEngine.start({
  ...Object.fromEntries(kinds.map((kind) => [`GET /${kind.toLowerCase()}s/${kind}`, docker])),
  'GET /swarm': docker,
  'GET /volumes/volume': { Mountpoint: '/data' },
  'GET /containers/web/json': { Config: {}, State: {}, Mounts: [{}], NetworkSettings: { Networks: {}, Ports: {} } },
});
after(() => Promise.all([manager.stop(), engine.stop()]));
for (const kind of kinds) manager.put(kind, { id: kind });

function inspect(kind: string, template: string): Promise<Outcome> {
  const command =
    kind === 'CLUSTER' ? 'cluster info' : `${kind.toLowerCase()} inspect ${kind === 'container' ? 'web' : kind}`;
  return runTsctl(`${command} -f '${template}'`, { env: { ...manager.env, TALLSHIP_AGENT_SOCKET: engine.socket } });
}

/** Every field of an object, with an entry for each map. `value` shows where the lists are, whose items have no path. */
function pathsOf(schema: Schema | undefined, value: unknown): string[] {
  if (schema?.isMap) return ['.anyKey'];
  if (Array.isArray(value)) return [];
  const parent: Record<string, unknown> = Object(value);
  return Object.entries(schema?.fields() ?? {}).flatMap(([name, field]) =>
    ['', ...pathsOf(field, parent[name === 'previousSpec' ? 'spec' : name])].map((rest) => `.${name}${rest}`),
  );
}

for (const kind of kinds) {
  test(`every field of an empty ${kind.toLowerCase()} can be read, alone or beside Docker's`, async () => {
    const paths = pathsOf(storedSchema(kind.toLowerCase()), manager.all(kind)[0]);
    assert.ok(paths.includes('.createdAtMs'));
    const template = paths.map((path) => `{{${path}}}`).join('');
    for (const other of ['', '{{.Spec.TaskTemplate}}']) {
      const { code, err } = await inspect(kind, template + other);
      assert.equal(code, 0, err);
    }
    assert.equal((await inspect(kind, '{{.spec.nope}}')).code, 2);
  });
}

test('unset fields have no value', async () => {
  for (const [kind, template] of [
    ['NODE', '{{.description.diskPressure}}'],
    ['NODE', '{{.Description.Storage.FormerNodeIds}}'],
    ['SERVICE', '{{.previousSpec.task.container.image}}'],
    ['SERVICE', '{{.PreviousSpec.TaskTemplate.ContainerSpec.Image}}'],
    ['SERVICE', '{{.spec.exactDurationsNs.delay}}'],
    ['CLUSTER', '{{.workerToken}}'],
    ['volume', '{{.Status.size}}'],
    ['container', '{{.State.Health.Status}}'],
    ['container', '{{.NetworkSettings.Networks.back.IPAddress}}'],
  ] as const) {
    assert.deepEqual(await inspect(kind, template), { code: 0, out: '<no value>\n', err: '' }, template);
  }
});

test('items of a list have unset fields too', async () => {
  manager.put('TASK', { id: 'TASK', spec: { networks: [{}] } });
  assert.equal((await inspect('TASK', '{{range .spec.networks}}{{.links.db}}{{end}}')).out, '<no value>\n');
});

test('a misspelled field is an error, also below an unset one', async () => {
  for (const [kind, template] of [
    ['NODE', '{{.description.diskPresure}}'],
    ['NODE', '{{.manager.laeder}}'],
    ['SERVICE', '{{.previousSpec.task.imag}}'],
    ['SERVICE', '{{.PreviousSpec.TaskTemplat}}'],
    ['container', '{{.Status}}'],
    ['container', '{{range .Mounts}}{{.Sorce}}{{end}}'],
  ] as const) {
    const { code, err } = await inspect(kind, template);
    assert.match(err, /unknown field/, template);
    assert.equal(code, 2);
  }
});

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { TaskInput } from '../../proto/gen/tallship/v1/Task.ts';
import type { Task } from '../../proto/model/index.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { containerConfigOf, type TaskContext } from './container-config.ts';

const context: TaskContext = {
  nodeId: 'n1',
  hostname: 'host1',
  secrets: new Map([
    ['s1', decode('Secret', encode('Secret', { id: 's1', spec: { name: 'password', data: Buffer.from('x') } }))],
  ]),
  configs: new Map(),
  networks: new Map(),
  endpoints: new Map([
    [
      'e1',
      decode(
        'Endpoint',
        encode('Endpoint', { id: 'e1', networkId: 'net1', ipv4: '10.0.0.5', mac: '02:00:00:00:00:01' }),
      ),
    ],
  ]),
};

function task(container: NonNullable<TaskInput['spec']>['container'], rest: TaskInput = {}): Task {
  const identity = { id: 't1', serviceId: 'v1', serviceName: 'shop_web', slot: 2, nodeId: 'n1' };
  return decode(
    'Task',
    encode('Task', { ...identity, ...rest, spec: { ...rest.spec, container: { image: 'web:1', ...container } } }),
  );
}

describe('containerConfigOf', () => {
  it('names the container as Swarm does and never lets the runtime restart it', () => {
    const config = containerConfigOf(task({}), context);
    assert.equal(config.name, 'shop_web.2.t1');
    assert.deepEqual(config.restart, { name: 'no' });
    assert.equal(config.entrypoint, undefined);
  });

  it('expands cluster placeholders and leaves other braces as written', () => {
    const env = ['NODE={{.Node.Hostname}}', 'SLOT={{ .Task.Slot }}', 'PLAIN=a{b}c'];
    assert.deepEqual(containerConfigOf(task({ env }), context).env, ['NODE=host1', 'SLOT=2', 'PLAIN=a{b}c']);
    const literal = ['A=Hello {{name}}', 'B={{.Node.Address}}', 'C={{.Task.constructor}}', 'D={{ if .X }}', 'E={{'];
    assert.deepEqual(containerConfigOf(task({ env: literal }), context).env, literal);
    const mixed = task(
      { env: ['A={{ x {{.Task.Slot}}} {{index .Service.Labels "a.b"}}'] },
      { labels: { 'a.b': '$&' } },
    );
    assert.deepEqual(containerConfigOf(mixed, context).env, ['A={{ x 2} $&']);
    assert.throws(() => containerConfigOf(task({ hostname: '{{.Node.Name}}' }), context), /unknown placeholder/);
  });

  it('passes options to the runtime, but never registry credentials', () => {
    const cgroupLimits = { cpuShares: 512, memorySwappiness: 0 };
    const spec = { domainname: 'lan', clearEntrypoint: true, utsMode: 'host', cgroupLimits, registryAuth: 'c2VjcmV0' };
    const config = containerConfigOf(task(spec), context);
    assert.deepEqual([config.domainname, config.entrypoint, config.namespaces], ['lan', [], { uts: 'host' }]);
    assert.partialDeepStrictEqual(config.limits, cgroupLimits);
    assert.equal(config.limits?.memorySwapBytes, undefined);
    assert.doesNotMatch(JSON.stringify(config), /c2VjcmV0/);
  });

  it('asks for each port of a host range by itself, so that no free port can stand in for a busy one', () => {
    const hostPorts = [{ protocol: 'UDP' as const, publishedPort: 7000, targetPort: 5000, count: 3 }];
    assert.deepEqual(
      containerConfigOf(task({}, { hostPorts }), context).network?.ports,
      [0, 1, 2].map((at) => ({ protocol: 'udp', containerPort: 5000 + at, hostPort: 7000 + at, hostIp: '' })),
    );
  });

  it('gives secrets as files, and says which one is missing', () => {
    const [file] = containerConfigOf(task({ secrets: [{ source: 's1' }] }), context).files ?? [];
    assert.equal(file?.path, '/run/secrets/password');
    assert.equal(file?.mode, 0o444);
    assert.throws(() => containerConfigOf(task({ secrets: [{ source: 's2' }] }), context), /s2/);
  });

  it('passes on the addresses that the cluster gave', () => {
    const requests = { spec: { networks: [{ network: 'net1', aliases: ['api'] }] }, endpointIds: ['e1'] };
    const { network } = containerConfigOf(task({}, requests), context);
    assert.equal(network?.attachments?.[0]?.ipv4, '10.0.0.5');
    assert.equal(network?.attachments?.[0]?.endpointId, 'e1');
  });

  it("gives a task the node's own interfaces on a network of driver host, and none at all on none", () => {
    const joined = (driver: string): unknown => {
      const network = decode('Network', encode('Network', { id: 'n', spec: { name: driver, driver } }));
      const requests = { spec: { networks: [{ network: 'n' }] } };
      const config = containerConfigOf(task({}, requests), { ...context, networks: new Map([['n', network]]) });
      return [config.network?.mode, config.network?.attachments];
    };
    assert.deepEqual(joined('host'), ['host', []]);
    assert.deepEqual(joined('none'), ['networks', []]);
  });

  it('refuses options that it could only ignore', () => {
    assert.throws(() => containerConfigOf(task({ securityOpt: ['credentialspec=x'] }), context), /credentialspec=x/);
    assert.throws(() => containerConfigOf(task({ pidMode: 'container:x' }), context), { code: 'unsupported' });
  });
});

describe('a templated config or secret', () => {
  function render(text: string | Buffer, templateDriver = 'golang', kind: 'secrets' | 'configs' = 'configs'): string {
    const object = decode(
      'Config',
      encode('Config', { spec: { name: 'app', data: Buffer.from(text), templateDriver } }),
    );
    const container = {
      env: ['A=b={{.Task.Slot}}'],
      secrets: [{ source: 's1', target: 'db' }],
      [kind]: [{ source: 'c1' }],
    };
    const { files } = containerConfigOf(task(container), { ...context, [kind]: new Map([['c1', object]]) });
    return String(files?.at(-1)?.content);
  }

  it('reads placeholders, the environment and the secrets of its task', () => {
    assert.equal(render('é {{ .Node.Hostname }} {{ env "A" }} {{ secret "db" }}\\n'), 'é host1 b=2 x\\n');
    assert.equal(render('{{ if eq .Task.Slot "1" }}primary{{ else -}}\n replica{{ end }}'), 'replica');
    assert.equal(render('{{ join "-" "a" .Task.ID }}{{ env "NO" }}{{ index .Service.Labels "no" }}'), 'a-t1');
    assert.equal(render('{{ .Task.ID }}', 'golang', 'secrets'), 't1');
  });

  it('is left alone without a template driver', () => {
    assert.equal(render('{{ .Task.ID }}', ''), '{{ .Task.ID }}');
  });

  it('fails the task with the cause, without quoting a secret', () => {
    assert.throws(
      () => render('{{ secret "password" }}'),
      /config app: the service has no secret with target "password"/,
    );
    assert.throws(() => render('{{ .Task.Nope }}'), /unknown field \.Task\.Nope/);
    assert.throws(() => render(Buffer.from([0xff])), /app is not UTF-8 text/);
    assert.throws(() => render('{{hunter2}}', 'golang', 'secrets'), {
      message: 'cannot render secret app: the template is invalid',
    });
  });
});

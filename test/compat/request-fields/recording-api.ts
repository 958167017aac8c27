import { type Duplex, Readable, Stream, Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { duplexOf } from '../../../proto/base/streams/duplex.ts';
import type { BuildRequest } from '../../../agent/build/types.ts';
import type { ApiContext } from '../../../agent/engine-api/context.ts';
import { Exchange, type Responder } from '../../../agent/engine-api/http/exchange.ts';
import { engineRoutes } from '../../../agent/engine-api/open-engine-api.ts';
import { Router } from '../../../agent/engine-api/http/router.ts';
import type { Cluster } from '../../../agent/engine-api/swarm/cluster.ts';
import { clusterRoutes } from '../../../agent/engine-api/swarm/index.ts';
import { Objects } from '../../../agent/engine-api/swarm/objects.ts';
import { toServiceSpec } from '../../../agent/engine-api/swarm/service-spec.ts';
import { membershipRoutes, type MembershipParts } from '../../../agent/routes/membership.ts';
import { blankContainer } from '../../../agent/runtime/lifecycle/create.ts';
import type { Clock } from '../../../proto/base/index.ts';
import { createRoot } from '../../../proto/rpc/tls/certificates.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { decode, encode, type AppError } from '../../../proto/rpc/index.ts';
import type { Request } from './samples.ts';

/** The real routes over stand-ins for the runtime, the stores and the manager, which record what they are asked to do. */

let effects: string[] = [];
let isStreaming = false;
let disconnect = new AbortController();

function record(...effect: unknown[]): void {
  effects.push(JSON.stringify(effect, (_, value: unknown) => (value instanceof Stream ? 'stream' : value)));
}

/** `readers` answer without a record, because a lookup is not an effect. Any other method is recorded and returns its result. */
function port(readers: Record<string, unknown>, results: Record<string, unknown> = {}): unknown {
  const method =
    (name: string) =>
    (...args: unknown[]): unknown => {
      record(name, args);
      const result = results[name];
      return typeof result === 'function' ? result(...args) : Promise.resolve(result);
    };
  return new Proxy(readers, { get: (_, name: string) => (name in readers ? readers[name] : method(name)) });
}

const createdAtMs = 1e6;
const createdAt = new Date(createdAtMs).toISOString();

/** A client of an endless stream disconnects at the first wait. */
const clock: Clock = {
  now: () => 1e7,
  after(_, callback) {
    const immediate = setImmediate(() => {
      if (isStreaming) disconnect.abort();
      callback();
    });
    return () => clearImmediate(immediate);
  },
};

const network = {
  id: 'base',
  name: 'base',
  driver: 'bridge',
  scope: 'local',
  createdAtMs,
  subnets: [],
  containers: [],
  labels: {},
};
const volume = { name: 'base', driver: 'local', labels: {}, options: {}, createdAt, anonymous: true };
const imageConfig = { created: createdAt, os: 'linux', architecture: 'amd64', rootfs: {} };
const image = { id: 'base', repoTags: ['base:1'], repoDigests: [], config: imageConfig, lastTaggedMs: 0, size: 1 };

function container(id: string, status = 'running'): object {
  const config = {
    image: 'base',
    tty: true,
    openStdin: true,
    network: { attachments: [{ network: 'base', aliases: [] }] },
  };
  const endpoints = [{ networkName: 'bridge', ipv4: '10.0.0.2/24', ipv6: '', aliases: [], dnsNames: [] }];
  return { ...blankContainer, id, name: id, imageId: 'base', args: [], status, pid: 1, createdAt, config, endpoints };
}

function recorder(name: string): Writable {
  return new Writable({
    write(chunk: Buffer, _, done) {
      // BuildKit's progress has random IDs.
      record(name, chunk.toString().replace(/"aux":"[^"]*"/, ''));
      done();
    },
  });
}

async function* output(): AsyncGenerator<object> {
  // The client's input comes first.
  await nextTurn();
  for (const stream of ['stdout', 'stderr']) yield { stream, data: Buffer.from(stream), time: createdAt };
}

const streams = (): object => ({ stdin: recorder('stdin'), output: output(), close: () => undefined });

const runtime = port(
  {
    get: container,
    find: container,
    list: () => [container('a'), container('b'), container('c', 'exited')],
    getExec: () => ({ config: { tty: true, attachStdout: true }, containerId: 'base', error: '' }),
  },
  {
    create: container('new'),
    logs: output,
    attach: streams,
    startExec: streams,
    top: {},
    wait: {},
    statPath: {},
    copyOut: () => ({ stat: {}, archive: Readable.from([]) }),
  },
);

const images = port(
  {
    inspect: () => image,
    resolve: (name: string) => (name.startsWith('base') ? image : undefined),
    list: ({ all = false } = {}) => (all ? [image, image] : [image]),
    imagesToSave: () => [image],
    history: () => [],
    diskUsage: () => ({ roots: [], images: [{ id: 'base', sharedSize: 1 }] }),
  },
  {
    pull: image,
    import: image,
    commit: image,
    push: {},
    load: [],
    remove: [],
    listVersions: ['base:1'],
    search: ['a', 'b'],
    save: async (_: unknown, archive: Writable) => archive.end(),
    prune: ({ accept }: { accept: (one: object) => boolean }) => ({
      removed: [],
      bytesReclaimed: Number(accept(image)),
    }),
  },
);

const cacheRecord = { id: 'base', type: 'regular', description: '', inUse: false, shared: false };
const cache = port(
  { usage: () => [] },
  { prune: ({ matches }: { matches: (one: object) => boolean }) => ({ removed: [cacheRecord].filter(matches) }) },
);

async function buildImage({ registryAuth }: BuildRequest): Promise<string> {
  record(await registryAuth?.('registry.test/base', disconnect.signal));
  return 'base';
}

const event = {
  Type: 'container',
  Action: 'start',
  Actor: { ID: 'base', Attributes: {} },
  timeNano: createdAtMs * 1e6,
};
const context = {
  runtime,
  images,
  clock,
  builder: port({ cache }, { buildImage }),
  volumes: port(
    {
      list: () => [volume, { ...volume, name: 'named', anonymous: false }],
      find: () => volume,
      inspect: () => volume,
      users: () => [],
    },
    { ensure: volume, size: 1 },
  ),
  networks: port(
    {
      listNetworks: () => [{ ...network, id: 'unused', name: 'unused' }],
      inspectNetwork: (id: string) => ({ ...network, id }),
    },
    { createNetwork: network },
  ),
  pruneGuard: { keptVolumes: () => new Map(), keptImages: () => new Map() },
  events: port({
    past: [event],
    subscribe: () => () => undefined,
    emit: () => undefined,
    emitContainer: () => undefined,
  }),
  host: { runtime: 'crun', runDirectory: '/run', cgroupControllers: ['memory', 'cpu', 'cpuset', 'pids', 'io'] },
} as unknown as ApiContext;

const objects = new Objects();
const stored = ['base', 'other-id'].flatMap((id) => {
  const named = { id, createdAtMs, spec: { name: id } };
  const service = { ...named, previousSpec: toServiceSpec({ Name: 'previous' }) };
  return [{ service }, { node: { id } }, { secret: named }, { config: named }, { network: named }];
});
const root = await createRoot('base', Date.now());
const response = {
  objects: [
    ...stored,
    { cluster: { id: 'base', rootCertificate: root.certificate } },
    { task: { id: 'base', serviceId: 'base', nodeId: 'base' } },
  ],
  taskCounts: { base: {} },
};
objects.apply(decode('SyncResponse', encode('SyncResponse', response)));

const logs = (): Readable =>
  Readable.from([1, 2].map((stream) => ({ stream, atMs: stream, line: Buffer.from('line') })));
const cluster = port(
  {
    clock,
    member: { role: 'manager' },
    control: port({}, { logs }),
    read: async () => objects,
    find: async (...args: Parameters<Objects['find']>) => objects.find(...args),
    list: async (...args: Parameters<Objects['select']>) => objects.select(...args),
  },
  { change: {}, changeWithWarnings: { object: {} } },
) as Cluster;

const parts = {
  membership: port({ member: undefined, refusal: '' }),
  encryption: port({ lockReason: undefined }),
  clock,
} as MembershipParts;
const router = new Router([
  ...membershipRoutes(parts),
  ...clusterRoutes(cluster, context, parts.encryption),
  ...engineRoutes(context),
]);

const connection = (): Duplex =>
  duplexOf({ readable: Readable.from([Buffer.from('x')]), writable: recorder('response') });
const responder: Responder = {
  begin() {
    isStreaming = true;
    return recorder('response');
  },
  hijack: connection,
  webSocket: async () => connection(),
  hasBegun: () => isStreaming,
};

export interface Outcome {
  /** The calls that the request caused, and its response. */
  readonly effects: string;
  readonly error?: AppError;
}

/** One request at a time. Every object in the path is named `base`. */
export async function send({ operation, query, headers, body }: Request): Promise<Outcome> {
  [effects, disconnect, isStreaming] = [[], new AbortController(), false];
  const [method = '', pattern = ''] = operation.split(' ');
  const match = router.match(method, pattern.replace(/\{\w+\}/, 'base'));
  if (match === undefined) throw new Error(`${operation} has no route`);
  const call = { headers, body: Readable.from([Buffer.from(JSON.stringify(body))]), signal: () => disconnect.signal };
  const target = {
    operation: `${match.method} ${match.pattern}`,
    version: '1.50',
    parameters: match.parameters,
    query,
  };
  try {
    await match.handler(new Exchange(call, target, responder));
    await nextTurn();
    return { effects: effects.join('\n') };
  } catch (error) {
    return { effects: '', error: toAppError(error) };
  }
}

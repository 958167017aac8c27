import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Change } from '../../proto/gen/tallship/v1/Change.ts';
import type { TunnelFrame } from '../../proto/gen/tallship/v1/TunnelFrame.ts';
import type { WatchEventInput } from '../../proto/gen/tallship/v1/WatchEvent.ts';
import { newId } from '../../proto/base/index.ts';
import { fieldOfKind, unwrap, type KnownKind, type ObjectOfKind, type StoredObject } from '../../proto/model/index.ts';
import {
  AppError,
  decode,
  encode,
  serve,
  type Duplex,
  type Implementation,
  type RpcServer,
} from '../../proto/rpc/index.ts';

type AnyObject = ObjectOfKind[KnownKind];

/** Hooks through which a test changes the manager's behaviour. */
export interface FakeBehaviour {
  /** Called after each transaction; makes tasks run, for one. */
  onChange?: (manager: FakeManager, changed: readonly StoredObject[]) => void;
  /** Throws to refuse a call, by name. */
  beforeCall?: (method: string) => void;
  onTunnel?: (stream: Duplex<TunnelFrame, object>) => Promise<void>;
  /** Adds or replaces methods. */
  readonly methods?: Partial<Implementation<'Control'>>;
  readonly backups?: Implementation<'Backups'>;
  readonly telemetry?: Implementation<'Telemetry'>;
  readonly notifications?: Implementation<'Notifications'>;
  readonly departures?: Implementation<'Departures'>;
}

/** A small Control API on a unix socket: a table in memory without any component behind it. */
export class FakeManager {
  readonly objects = new Map<string, { kind: KnownKind; object: AnyObject }>();
  readonly behaviour: FakeBehaviour;
  readonly directory: string;
  /** All transactions that were taken. */
  readonly transactions: Change[][] = [];
  #server: RpcServer | undefined;
  #version = 1;
  readonly #watchers = new Set<(event: WatchEventInput) => void>();

  private constructor(directory: string, behaviour: FakeBehaviour) {
    this.directory = directory;
    this.behaviour = behaviour;
  }

  static async start(behaviour: FakeBehaviour = {}): Promise<FakeManager> {
    const manager = new FakeManager(await mkdtemp(join(tmpdir(), 'ts-cli-')), behaviour);
    const errors: unknown[] = [];
    manager.#server = await serve({
      address: `unix:${manager.socket}`,
      services: {
        Control: { ...manager.#control(), ...behaviour.methods },
        ...(behaviour.backups && { Backups: behaviour.backups }),
        ...(behaviour.telemetry && { Telemetry: behaviour.telemetry }),
        ...(behaviour.notifications && { Notifications: behaviour.notifications }),
        ...(behaviour.departures && { Departures: behaviour.departures }),
      },
      onError: (method, error) => errors.push(method, error),
    });
    return manager;
  }

  get socket(): string {
    return join(this.directory, 'manager.sock');
  }

  get env(): Record<string, string> {
    return { TALLSHIP_MANAGER_SOCKET: this.socket, TALLSHIP_AGENT_SOCKET: join(this.directory, 'agent.sock') };
  }

  async stop(): Promise<void> {
    await this.#server?.stop(100);
    await rm(this.directory, { recursive: true });
  }

  all<K extends KnownKind>(kind: K): ObjectOfKind[K][] {
    return [...this.objects.values()].filter((one) => one.kind === kind).map(({ object }) => object as ObjectOfKind[K]);
  }

  /** Stores an object; absent fields take their defaults. */
  put<K extends KnownKind>(kind: K, object: object): ObjectOfKind[K] {
    this.#version += 1;
    const field = fieldOfKind[kind];
    const stored = decode('Object', encode('Object', { [field]: { id: newId(), ...object, version: this.#version } }));
    const entry = unwrap(stored);
    if (entry === undefined) throw new Error(`no ${kind}`);
    const action = this.objects.has(entry.object.id) ? 'UPDATED' : 'CREATED';
    this.objects.set(entry.object.id, entry);
    this.#tell({ action, object: stored, version: this.#version });
    return entry.object as ObjectOfKind[K];
  }

  remove(id: string): void {
    const entry = this.objects.get(id);
    this.objects.delete(id);
    if (entry !== undefined) this.#tell({ action: 'REMOVED', object: wrap(entry) });
  }

  #tell(event: WatchEventInput): void {
    for (const watcher of this.#watchers) watcher(event);
  }

  #find(kind: KnownKind, reference: string): { kind: KnownKind; object: AnyObject } {
    const found = [...this.objects.values()].find(
      (one) => one.kind === kind && (one.object.id.startsWith(reference) || nameOf(one.object) === reference),
    );
    if (found === undefined) throw new AppError('notFound', `no ${fieldOfKind[kind]} ${reference}`);
    return found;
  }

  /** Specs may refer by name; ids are stored, as by the real API. */
  #storeIds({ spec: { task } }: ObjectOfKind['SERVICE']): void {
    for (const attachment of task.networks) attachment.network = this.#find('NETWORK', attachment.network).object.id;
    for (const file of task.container.secrets) file.source = this.#find('SECRET', file.source).object.id;
    for (const file of task.container.configs) file.source = this.#find('CONFIG', file.source).object.id;
  }

  #apply({ action, object }: Change): StoredObject {
    const wanted = unwrap(object);
    if (wanted?.kind === 'SERVICE') this.#storeIds(wanted.object);
    if (wanted === undefined) throw new AppError('invalid', 'an empty change');
    if (action === 'CREATE') {
      const name = nameOf(wanted.object);
      if ([...this.objects.values()].some((one) => one.kind === wanted.kind && nameOf(one.object) === name)) {
        throw new AppError('alreadyExists', `${name} exists already`);
      }
      const { id: _id, ...rest } = wanted.object;
      const nowMs = Date.now();
      const specVersion = this.#version + 1;
      return wrap({
        kind: wanted.kind,
        object: this.put(wanted.kind, { ...rest, createdAtMs: nowMs, updatedAtMs: nowMs, specVersion }),
      });
    }
    const stored = this.#find(wanted.kind, wanted.object.id);
    if (action === 'DELETE') {
      this.remove(stored.object.id);
      return wrap(stored);
    }
    if (wanted.object.version !== 0 && wanted.object.version !== stored.object.version) {
      throw new AppError('conflict', 'changed by somebody else');
    }
    const spec: unknown =
      action === 'ROLLBACK' ? Reflect.get(stored.object, 'previousSpec') : Reflect.get(wanted.object, 'spec');
    const next = {
      ...stored.object,
      spec,
      previousSpec: Reflect.get(stored.object, 'spec'),
      specVersion: this.#version + 1,
    };
    return wrap({ kind: stored.kind, object: this.put(stored.kind, { ...next, updatedAtMs: Date.now() }) });
  }

  #control(): Implementation<'Control'> {
    const before = (method: string): void => this.behaviour.beforeCall?.(method);
    return {
      Get: async ({ kind, reference }) => {
        before('Get');
        return wrap(this.#find(kind as KnownKind, reference));
      },
      List: async ({ kind, ids, names, labels, serviceIds, nodeIds }) => {
        before('List');
        const matches = (object: AnyObject): boolean =>
          (ids.length === 0 || ids.includes(object.id)) &&
          (names.length === 0 || names.includes(nameOf(object))) &&
          (serviceIds.length === 0 || serviceIds.includes(String(Reflect.get(object, 'serviceId')))) &&
          (nodeIds.length === 0 || nodeIds.includes(String(Reflect.get(object, 'nodeId')))) &&
          labels.every((label) => hasLabel(object, label));
        const found = [...this.objects.values()].filter((one) => one.kind === kind && matches(one.object));
        return { objects: found.map(wrap) };
      },
      Change: async ({ changes }) => {
        before('Change');
        const objects = changes.map((change) => this.#apply(change));
        this.transactions.push(changes);
        this.behaviour.onChange?.(this, objects);
        // Lets a test lose the response after the change is stored.
        before('Change answered');
        return { objects };
      },
      Watch: ({ kinds }, { signal }) => {
        before('Watch');
        return this.#watch((kind) => kinds.length === 0 || kinds.includes(kind), signal);
      },
      Logs: async function* logs({ taskIds, serviceIds }) {
        before('Logs');
        const [taskId = 't1', serviceId = 's1'] = [taskIds[0], serviceIds[0]];
        yield { taskId, serviceId, nodeId: 'n1', atMs: 0, stream: 1, line: Buffer.from('hello') };
      },
      Tunnel: async (stream) => {
        before('Tunnel');
        await this.behaviour.onTunnel?.(stream);
      },
      Rebalance: async () => ({ moves: [] }),
      CreateCredential: unsupported,
      ListCredentials: unsupported,
      RevokeCredential: unsupported,
      UpdateCredential: unsupported,
      PlanRemoval: unsupported,
      FinishImport: unsupported,
      GetStackVariables: async () => ({}),
      ListPreviews: async () => ({}),
      UpdateStackVariables: unsupported,
      ListStackRevisions: unsupported,
      RecordStackRevision: unsupported,
      DeleteCheckpoints: unsupported,
      RestoreStackRevision: unsupported,
      SubmitDeployment: unsupported,
      WatchDeployment: unsupported,
      ListVolumes: async () => ({}),
      ListData: async () => ({}),
      ListShortfalls: async () => ({}),
      PlanVolumes: async () => ({}),
      PlanDeployment: async () => ({}),
      ForgetVolume: async () => ({}),
      MoveVolume: async () => ({}),
      UpdateVolume: async () => ({}),
      Sync: async () => undefined,
      AdoptVolume: async () => ({}),
      MergeVolume: async () => ({}),
      RotateToken: async () => this.all('CLUSTER')[0] ?? {},
      Snapshot: async function* snapshot() {
        before('Snapshot');
        yield { data: Buffer.from('snapshot') };
        before('Snapshot ended');
      },
      Metrics: async () => ({}),
    };
  }

  async *#watch(wants: (kind: KnownKind) => boolean, signal: AbortSignal): AsyncGenerator<WatchEventInput> {
    const queue: WatchEventInput[] = [];
    let wake = (): void => undefined;
    const watcher = (event: WatchEventInput): void => {
      queue.push(event);
      wake();
    };
    for (const one of this.objects.values()) queue.push({ action: 'CREATED', object: wrap(one) });
    queue.push({ action: 'CAUGHT_UP' });
    this.#watchers.add(watcher);
    signal.addEventListener('abort', () => wake(), { once: true });
    try {
      while (!signal.aborted) {
        for (let event = queue.shift(); event !== undefined; event = queue.shift()) {
          const kind = event.object === undefined ? undefined : unwrap(event.object as StoredObject)?.kind;
          if (kind === undefined || wants(kind)) yield event;
        }
        await new Promise<void>((resolve) => {
          wake = resolve;
          if (queue.length > 0 || signal.aborted) resolve();
        });
      }
    } finally {
      this.#watchers.delete(watcher);
    }
  }
}

/** The response of an older manager. */
function unsupported(): never {
  throw new AppError('unsupported', 'unknown method');
}

function wrap({ kind, object }: { kind: KnownKind; object: AnyObject }): StoredObject {
  return { [fieldOfKind[kind]]: object } as StoredObject;
}

function nameOf(object: AnyObject): string {
  if ('description' in object) return object.description.hostname;
  const spec: unknown = Reflect.get(object, 'spec');
  return typeof spec === 'object' && spec !== null ? String(Reflect.get(spec, 'name')) : '';
}

function hasLabel(object: AnyObject, label: string): boolean {
  const spec: unknown = Reflect.get(object, 'spec');
  const labels = (spec as { labels?: Record<string, string> } | undefined)?.labels ?? {};
  const [key = '', value] = label.split('=');
  return Object.hasOwn(labels, key) && (value === undefined || labels[key] === value);
}

/** Lets every service have its tasks running at once. */
export function runTasks(manager: FakeManager, changed: readonly StoredObject[]): void {
  for (const { service } of changed) {
    if (service === undefined || !manager.objects.has(service.id)) continue;
    const before = manager.all('TASK').filter(({ serviceId }) => serviceId === service.id);
    for (const task of before) manager.remove(task.id);
    for (let slot = 1; slot <= service.spec.replicas; slot += 1) {
      manager.put('TASK', {
        serviceId: service.id,
        serviceName: service.spec.name,
        slot,
        nodeId: 'n1',
        spec: service.spec.task,
        specVersion: service.specVersion,
        desiredState: 'RUNNING',
        status: { state: 'RUNNING', healthy: true, atMs: Date.now() },
      });
    }
  }
}

import { fields, resolve, type Field, type Schema } from './fields.ts';

/** Valid requests for each field. The patterns match `METHOD /path field`, and the first match wins. */

type Table<T = unknown> = readonly (readonly [RegExp, T])[];

const base64 = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64');
const login = { username: 'user', password: 'secret' };

/** Fields that are sent whenever their parent object is. */
const required: Table = [
  [/(containers\/create |ContainerSpec\.)Image$|\?(fromImage|repo|term|path|names|container)$| Container$/, 'base'],
  [/services\/create Name$|containers\/create \?name$|Ulimits.Name$|Spec.Kind$/, 'base'],
  [/update \?version$/, 1],
  [/(logs|attach|ws) \?stdout$|(attach|ws) \?stream$|exec\/.* Tty$/, true],
  [/stats \?stream$/, false],
  [/events \?since$/, 1],
  [/Mounts.Type$/, 'volume'],
  [/Mounts.(Target|Source)$|Device\w*.Path(OnHost)?$/, '/base'],
  [/Device\w*.(Rate|Weight)$/, 100],
  [/DeviceRequests.Driver$/, 'nvidia'],
  [/DeviceRequests.Capabilities$/, [['gpu']]],
  [/RestartPolicy.Name$/, 'on-failure'],
  [/Seccomp.Mode$/, 'custom'],
  [/Seccomp.Profile$/, base64({})],
  [/Config.Subnet$/, '10.1.0.0/16'],
];

/** Other fields without which a field has nothing to act on. */
const companions: Table<Readonly<Record<string, unknown>>> = [
  [/MemorySwap$|\?memswap$/, { Memory: 1e7, 'HostConfig.Memory': 1e7, '?memory': 1e7 }],
  [/logs \?stdout$|ws \?stdout$/, { '?stderr': true }],
  [/\?detachKeys$/, { '?stdin': true }],
  [/images\/create \?(repo|message|changes)$/, { '?fromSrc': '-' }],
  [/\?outputs$/, { '?version': 2, '?t': 'base' }],
  [/\?rotateManagerUnlockKey$/, { 'EncryptionConfig.AutoLockManagers': true }],
  [/\?registryAuthFrom$/, { Name: 'previous' }],
  [/services\/\S+ Networks/, { 'TaskTemplate.ContainerSpec.Image': 'base' }],
];

/** Values for the fields that have a syntax or a range, or whose default is what their type suggests. */
const samples: Table = [
  [/\?stdout$|(attach|ws) \?stream$|\?pause$|exec\/.* Tty$|EnableIPv4$/, false],
  [/(create|build) \?platform$/, 'linux/s390x'],
  [/\?platforms?$/, '{"os":"linux","architecture":"s390x"}'],
  [/events \?since$/, 5000],
  [/\?(since|until|tail)$|filters.(until|stars|exited|expose|publish)$|File.[UG]ID$|HostPort$|\?version$/, '2'],
  [/(images\/prune|volumes|networks) \?filters.dangling$/, 'false'],
  [/filters.(dangling|is-\w+|all|inuse|shared)$/, 'true'],
  [/filters.status$/, 'paused'],
  [/networks\S* \?(filters.)?scope$| Scope$/, 'swarm'],
  [/networks \?filters.type$/, 'builtin'],
  [/\?limit$/, 1],
  [/\?condition$/, 'removed'],
  [/\?detachKeys$/, 'x'],
  [/\?(buildargs|labels)$/, '{"a":"b"}'],
  [/\?cachefrom$/, '["other"]'],
  [/\?outputs$/, '[{"Type":"cacheonly"}]'],
  [/\?remote$/, 'http://localhost/context.tar'],
  [/\?fromSrc$/, '-'],
  [/\?type$/, 'volume'],
  [/\?changes$/, 'USER other'],
  [/\?rollback$/, 'previous'],
  [/\?registryAuthFrom$/, 'previous-spec'],
  [/X-Registry-Auth:$/, base64(login)],
  [/X-Registry-Config:$/, base64({ 'registry.test': login })],
  [/cpuset(cpus|mems)$/i, '0'],
  [/cpu(period|quota)$|DataPathPort$/i, 5000],
  [/(Memory|MemorySwap|Reservation|memory|memswap)$/, 2e7],
  [/NodeCertExpiry$/, 1e15],
  [/Health[cC]heck.\w*(Interval|Timeout|Period)$|HeartbeatPeriod$/, 7e9],
  [/Isolation$/, 'hyperv'],
  [/WorkingDir$/, '/other'],
  [/ConsoleSize$/, [20, 30]],
  [/ExposedPorts$/, { '81/tcp': {} }],
  [/HostIp$/, '127.0.0.1'],
  [/Binds$/, ['/a:/b']],
  [/(Ipc|Pid|UTS|Userns)Mode$/, 'host'],
  [/SecurityOpt$/, ['no-new-privileges']],
  [/HostConfig.Runtime$/, 'runc'],
  [/DeviceRequests.Capabilities$/, [['gpu', 'other']]],
  [/Mounts.Type$/, 'tmpfs'],
  [/RestartPolicy.Name$/, 'always'],
  [/RestartPolicy.Condition$/, 'none'],
  [/Seccomp.Mode$/, 'unconfined'],
  [/Ports.Protocol$/, 'udp'],
  [/FailureAction$/, 'continue'],
  [/Spec.Hosts$/, ['10.0.0.1 other']],
  [/DefaultAddrPool$/, ['10.8.0.0/16']],
];

function lookUp<T>(table: Table<T>, { operation, name }: Field): T | undefined {
  return table.find(([pattern]) => pattern.test(`${operation} ${name}`))?.[1];
}

function sampleOfType(schema: Schema): unknown {
  const { type, enum: choices, items = {}, additionalProperties } = resolve(schema);
  if (choices !== undefined) return choices.at(-1);
  if (type === 'array') return [sampleOfType(items)];
  if (type === 'object') return additionalProperties === undefined ? {} : { other: sampleOfType(additionalProperties) };
  if (type === 'integer' || type === 'number') return 25;
  return type === 'boolean' ? true : 'other';
}

export function sampleOf(field: Field): unknown {
  return lookUp(samples, field) ?? sampleOfType(field.schema);
}

export interface Request {
  readonly operation: string;
  readonly query: URLSearchParams;
  readonly headers: Record<string, string>;
  readonly body: object;
}

const byOperation = Map.groupBy(fields, ({ operation }) => operation);

/** The smallest request in which the field can have an effect. Without a value, the field is absent unless it is required. */
export function requestWith(field: Field, value?: unknown): Request {
  const { operation } = field;
  const request = {
    operation,
    query: new URLSearchParams(),
    headers: { 'content-type': 'application/json' },
    body: {},
  };
  const others = lookUp(companions, field) ?? {};
  for (const other of byOperation.get(operation) ?? []) {
    const isParentSent = other.path.slice(0, -1).every((key, index) => key === field.path[index]);
    const usual = others[other.name] ?? (isParentSent ? lookUp(required, other) : undefined);
    if (usual !== undefined) set(request, other, usual);
  }
  set(request, field, value === undefined ? lookUp(required, field) : value);
  return request;
}

function set({ query, headers, body }: Request, { name, path }: Field, value: unknown): void {
  if (path.length > 0) {
    // Both a port and a network can have this name.
    const keys = path.map((key) => (key === '*' ? '80' : key));
    let parent = body as Record<string, unknown>;
    for (const [index, key] of keys.entries()) {
      if (index === keys.length - 1) parent[key] = value;
      else parent = (parent[key] ??= keys[index + 1] === 0 ? [] : {}) as typeof parent;
    }
    return;
  }
  if (value === undefined) return;
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  if (name.startsWith('?filters.')) query.set('filters', JSON.stringify({ [name.slice('?filters.'.length)]: [text] }));
  else if (name.startsWith('?')) query.set(name.slice(1), text);
  else headers[name.slice(0, -1).toLowerCase()] = text;
}

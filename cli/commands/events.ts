import { Command } from 'commander';
import { unwrap, type ObjectOfKind, type KnownKind } from '../../proto/model/index.ts';
import { autoscalerActor } from '../../proto/model/services/autoscale.ts';
import type { Context } from '../context.ts';
import { print } from '../base/io.ts';
import { withoutBytes } from '../../proto/template/bytes.ts';
import { withSinglePorts } from '../output/single-ports.ts';
import type { Listing } from '../output/list.ts';
import { matcherOf } from '../output/match.ts';
import { pairLines, shortId } from '../output/units.ts';
import { filtersOf, withFilters, type FilterFlags } from './shared/filters.ts';
import { taskName } from './service/show.ts';

interface EventsFlags extends FilterFlags {
  readonly local?: boolean;
  readonly since?: string;
  readonly until?: string;
  readonly format?: string;
  readonly output?: string;
}

export function eventsCommand(context: Context): Command {
  const command = new Command('events')
    .description("Stream cluster events, or one host's with --local or --node")
    .option('--local', "show this host's container, image, volume and network events")
    .option('--since <time>', 'show host events since a timestamp or a relative time such as 10m')
    .option('--until <time>', 'show host events until this time')
    .option('-o, --output <format>', "'json' prints one object per line")
    .option('--format <template>', "format each event with a Go template, or as 'json'");
  return withFilters(command).action((flags: EventsFlags) => {
    const isHost = flags.local || context.node !== undefined || flags.since !== undefined || flags.until !== undefined;
    return isHost || flags.filter?.some((filter) => hostFilter.test(filter)) || !context.hasManager
      ? hostEvents(context, flags)
      : clusterEvents(context, flags);
  });
}

async function printEvent(
  { io }: Context,
  event: object,
  line: string,
  { format, output }: EventsFlags,
): Promise<void> {
  if (output === 'json' || format === 'json') {
    print(io, JSON.stringify(withSinglePorts(event), withoutBytes));
  } else if (format !== undefined) {
    const { printTemplate } = await import('../output/format.ts');
    printTemplate(io, format, event);
  } else {
    print(io, line);
  }
}

interface HostEvent {
  readonly Type: string;
  readonly Action: string;
  readonly Actor: { readonly ID: string; readonly Attributes: Readonly<Record<string, string>> };
  readonly timeNano: number;
}

async function hostEvents(context: Context, flags: EventsFlags): Promise<void> {
  const query = { since: flags.since, until: flags.until, ...filtersOf(flags) };
  for await (const event of (await context.engine()).lines<HostEvent>('GET', '/events', { query })) {
    const { Type: type, Action: action, Actor: actor, timeNano } = event;
    const attributes = pairLines(actor.Attributes);
    const time = new Date(timeNano / 1e6).toISOString();
    await printEvent(context, event, `${time} ${type} ${action} ${actor.ID} (${attributes.join(', ')})`, flags);
  }
}

interface ClusterEvent {
  readonly type: string;
  readonly action: string;
  readonly actor: string;
  readonly object: ObjectOfKind[KnownKind] | { readonly id: string; readonly message: string };
}

const eventFilters: Listing<ClusterEvent> = {
  id: ({ object }) => object.id,
  columns: [
    { title: 'TYPE', value: ({ type }) => type },
    { title: 'EVENT', value: ({ action }) => action },
    { title: 'ACTOR', value: ({ actor }) => actor },
    { title: 'SCOPE', value: () => 'swarm' },
  ],
  labels: ({ object }) => ('spec' in object && 'labels' in object.spec ? object.spec.labels : {}),
  filters: Object.fromEntries(
    ['service', 'task', 'node', 'network', 'secret', 'config'].map((kind) => [
      kind,
      ({ type, object }: ClusterEvent, name: string) =>
        type === kind && (object.id.startsWith(name) || describe(object).split(' ')[0] === name),
    ]),
  ),
};

/** Matches the `--filter` values that select only a host's events, and never the cluster's. */
const hostFilter = /^((type=)?(container|image|volume|daemon)\b|scope=local)/;

/** Prints the cluster's events, such as changes to stored objects, from now on. */
async function clusterEvents(context: Context, flags: EventsFlags): Promise<void> {
  const control = await context.control();
  const matches = matcherOf(eventFilters, flags.filter ?? []);
  const ended = new AbortController();
  const signal = AbortSignal.any([context.io.signal, ended.signal]);
  // Ignore failures of these extra event streams. Older managers have no backups or floating IPs, and any other failure also ends the main
  // stream below.
  backupEvents(context, flags, signal).catch(() => undefined);
  floatingIpEvents(context, flags, signal).catch(() => undefined);
  using _ = { [Symbol.dispose]: () => ended.abort() };
  certificateEvents(context, flags, signal).catch(() => undefined);
  let isNew = false;
  const changes = control.api.watch({ withReplication: true }, { signal });
  for await (const { action, object, replication, version, actor } of changes) {
    isNew ||= action === 'CAUGHT_UP';
    if (replication !== undefined) {
      const { source: id, atMs, message } = replication;
      const time = new Date(atMs).toISOString();
      const event = { time, type: 'replication', action: replication.action, version, actor, object: { id, message } };
      if (matches(event))
        await printEvent(context, event, `${time} replication ${event.action} ${describe(event.object)}`, flags);
    }
    const found = object === undefined ? undefined : unwrap(object);
    if (!isNew || found === undefined) continue;
    const kind = found.kind.toLowerCase();
    const time = new Date(action === 'REMOVED' ? context.io.clock.now() : found.object.updatedAtMs).toISOString();
    const event = { time, type: kind, action: action.toLowerCase(), version, actor, object: found.object };
    if (!matches(event)) continue;
    const why = actor === autoscalerActor ? object?.service?.autoscale?.message : undefined;
    await printEvent(
      context,
      event,
      `${time} ${kind} ${event.action} ${describe(found.object)}${actor && ` by ${actor}`}${why ? `: ${why}` : ''}`,
      flags,
    );
  }
}

async function certificateEvents(context: Context, flags: EventsFlags, signal: AbortSignal): Promise<void> {
  const matches = matcherOf(eventFilters, flags.filter ?? []);
  const events = (await context.control()).service('Certificates').watchCertificates({}, { signal });
  for await (const { name: id, action, message, actor, version, atMs } of events) {
    const time = new Date(atMs).toISOString();
    const event = { time, type: 'certificate', action, version, actor, object: { id, message } };
    const line = `${time} certificate ${action} ${describe(event.object)}${actor && ` by ${actor}`}`;
    if (id !== '' && matches(event)) await printEvent(context, event, line, flags);
  }
}

async function backupEvents(context: Context, flags: EventsFlags, signal: AbortSignal): Promise<void> {
  const matches = matcherOf(eventFilters, flags.filter ?? []);
  const events = (await context.control()).service('Backups').watchBackups({}, { signal });
  for await (const { type, id, action, message, version, atMs } of events) {
    if (id === '') continue;
    const time = new Date(atMs).toISOString();
    const event = { time, type, action, version, actor: '', object: { id, message } };
    const line = `${time} ${type} ${action} ${shortId(id)}${message && `: ${message}`}`;
    if (matches(event)) await printEvent(context, event, line, flags);
  }
}

async function floatingIpEvents(context: Context, flags: EventsFlags, signal: AbortSignal): Promise<void> {
  const matches = matcherOf(eventFilters, flags.filter ?? []);
  const events = (await context.control()).service('FloatingIps').watchFloatingIps({}, { signal });
  for await (const { address: id, action, message, actor, version, atMs } of events) {
    const time = new Date(atMs).toISOString();
    const event = { time, type: 'floating-ip', action, version, actor, object: { id, message } };
    const line = `${time} floating-ip ${action} ${id}${message && `: ${message}`}${actor && ` by ${actor}`}`;
    if (id !== '' && matches(event)) await printEvent(context, event, line, flags);
  }
}

function describe(object: ClusterEvent['object']): string {
  if ('message' in object) return `${object.id}: ${object.message}`;
  if ('desiredState' in object) {
    const { status } = object;
    const why = status.error === '' ? status.message : status.error;
    return `${taskName(object)} ${status.state.toLowerCase()} (desired: ${object.desiredState.toLowerCase()})${why === '' ? '' : `: ${why}`}`;
  }
  if ('description' in object) return `${object.description.hostname} ${object.status.state.toLowerCase()}`;
  if ('mac' in object)
    return `${[object.ipv4, object.ipv6].filter((address) => address !== '').join(' ')} ${object.mac}`;
  return object.spec.name;
}

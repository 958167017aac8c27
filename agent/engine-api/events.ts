import { AppError } from '../../proto/rpc/error.ts';
import type { ApiEvent, EventHub } from './event-hub.ts';
import type { Exchange } from './exchange.ts';
import type { Filters } from './filters.ts';
import type { Route } from './router.ts';
import type { Handler } from './server.ts';
import { parseTimestamp, zeroTime } from './times.ts';
import { atLeast } from './version.ts';

const allowed = [
  'config',
  'container',
  'daemon',
  'event',
  'image',
  'label',
  'network',
  'node',
  'plugin',
  'scope',
  'secret',
  'service',
  'type',
  'volume',
];

const actorTypes = ['container', 'volume', 'network', 'service', 'node', 'secret', 'config'];

interface EventContext {
  readonly events: Pick<EventHub, 'past' | 'subscribe'>;
  readonly now: () => number;
}

export function eventRoutes(context: EventContext): Route<Handler>[] {
  return [{ method: 'GET', pattern: '/events', role: 'read-only', handler: (exchange) => stream(context, exchange) }];
}

/** What happened since a moment, then what happens, until a moment or until the client has gone. */
async function stream(context: EventContext, exchange: Exchange): Promise<void> {
  const filters = exchange.filters(allowed);
  // Zero is a moment here, before all others.
  const since = exchange.text('since') === '0' ? zeroTime : parseTimestamp(exchange.text('since'), context.now());
  const until = parseTimestamp(exchange.text('until'), context.now());
  if (since !== undefined && until !== undefined && since > until) {
    throw new AppError('invalid', `\`since\` time (${since}) cannot be after \`until\` time (${until})`);
  }
  const output = exchange.stream('application/json');
  const write = (event: ApiEvent): void => {
    if (fits(event, filters)) output.write(`${JSON.stringify(shown(event, exchange.version))}\n`);
  };
  const untilMs = until === undefined ? Infinity : Date.parse(until);
  // What is over by now can only be of the past.
  if (since !== undefined || untilMs <= context.now()) {
    const sinceMs = Date.parse(since ?? zeroTime);
    for (const event of context.events.past) {
      const ms = event.timeNano / 1e6;
      if (ms >= sinceMs && ms <= untilMs) write(event);
    }
  }
  const unsubscribe = context.events.subscribe(write);
  await timeOrSignal(untilMs - context.now(), exchange.signal);
  unsubscribe();
  output.end();
}

const timerMsMax = 2 ** 31 - 1;

function timeOrSignal(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = ms > timerMsMax ? undefined : setTimeout(resolve, Math.max(0, ms));
    const stop = (): void => {
      clearTimeout(timer);
      resolve();
    };
    if (signal.aborted) stop();
    signal.addEventListener('abort', stop, { once: true });
  });
}

function fits({ Type, Action, Actor, scope }: ApiEvent, filters: Filters): boolean {
  const names = [Actor.ID, Actor.Attributes['name'] ?? ''];
  const isAbout = (type: string, value: string): boolean =>
    Type === type && names.some((name) => name === value || (type === 'container' && name.startsWith(value)));
  const action = Action.split(':', 1)[0];
  return (
    filters.any('type', (value) => value === Type) &&
    filters.any('event', (value) => value === Action || value === action) &&
    filters.any('scope', (value) => value === scope) &&
    filters.labels(Actor.Attributes) &&
    actorTypes.every((type) => filters.any(type, (value) => isAbout(type, value))) &&
    filters.any('image', (value) =>
      [...names, Actor.Attributes['image'] ?? ''].some((name) => name === value || name.startsWith(`${value}:`)),
    )
  );
}

/** Older clients read the first three fields, which were all there was. */
function shown(event: ApiEvent, version: string): object {
  if (atLeast(version, '1.52')) return event;
  const { Type, Action, Actor } = event;
  const from = Type === 'container' ? { from: Actor.Attributes['image'] ?? '' } : {};
  const legacy = ['container', 'image'].includes(Type) ? { status: Action, id: Actor.ID, ...from } : {};
  return { ...legacy, ...event };
}

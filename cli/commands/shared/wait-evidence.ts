/** Follows a slow service's open connections to the server for which it waits in the end. */
import { untilAborted } from '../../../proto/base/abort.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Wait } from '../../../proto/model/network/observation.ts';
import type { Context } from '../../context.ts';
import { counted } from '../../output/units.ts';

const tasksMax = 8;
/** A wait that began longer than this before the entry, such as that of a subscription, is no part of the fault. */
const leadMs = 60_000;

/**
 * Describes the chain from `first`, which goes on at each service to the server with the most waiting connections. `names` has the
 * services by ID. Undefined if `first` waits for nothing.
 */
export function describeWaits(
  first: string,
  names: ReadonlyMap<string, string>,
  waitsOf: (serviceId: string) => readonly Wait[],
): string | undefined {
  const targetOf = ({ serviceId = '', address, port }: Wait): string =>
    `${names.get(serviceId) ?? (address.includes(':') ? `[${address}]` : address)}:${port}`;
  const steps: Wait[][] = [];
  const seen = new Set([first]);
  for (const id of seen) {
    const onward = waitsOf(id).filter(({ serviceId = '' }) => !seen.has(serviceId));
    const [most] = [...Map.groupBy(onward, targetOf).values()].toSorted((a, b) => b.length - a.length);
    if (most?.[0] === undefined) break;
    steps.push(most);
    if (most[0].serviceId !== undefined) seen.add(most[0].serviceId);
  }
  const last = steps.at(-1);
  if (last === undefined) return undefined;
  const chain = steps.flatMap(([wait]) => (wait ? targetOf(wait) : [])).join(', which waits for ');
  const seconds = Math.ceil(Math.max(...last.map(({ waitedMs }) => waitedMs)) / 1000);
  return `${names.get(first)} waits for ${chain} (no reply on ${counted(last.length, 'connection')}, for up to ${seconds}s)`;
}

/** Asks the containers of an entry's service and of its dependencies. It never throws, because an older agent lacks the route. */
export async function readWaits(
  context: Context,
  entry: OpenProblem,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { logSource = '', object, sinceMs, dependencyLogs } = entry;
  const others = (dependencyLogs?.services ?? []).map(
    ({ serviceId, serviceName }) => [serviceId, serviceName] as const,
  );
  const names = new Map([[logSource, object], ...others]);
  const serviceIds = [...names.keys()];
  const waits = new Map<string, Wait[]>(serviceIds.map((id) => [id, []]));
  const waitMsMax = context.io.clock.now() - sinceMs + leadMs;
  const ask = async (): Promise<unknown> => {
    const tasks = await (await context.control()).list('TASK', { serviceIds, filter: { activeTasks: true } });
    const running = tasks.filter(({ status }) => status.state === 'RUNNING');
    const some = [...Map.groupBy(running, ({ serviceId }) => serviceId).values()].flatMap((own) =>
      own.slice(0, tasksMax),
    );
    return Promise.allSettled(
      some.map(async ({ serviceId, nodeId, status }) => {
        const [path, query] = [`/tallship/network/waits/${status.containerId}`, { services: serviceIds.join() }];
        const found = await (await context.engine(nodeId)).json<Wait[]>('GET', path, { query, signal });
        waits.get(serviceId)?.push(...found.filter(({ waitedMs }) => waitedMs <= waitMsMax));
      }),
    );
  };
  await untilAborted(ask(), signal).catch(() => undefined);
  return describeWaits(logSource, names, (id) => waits.get(id) ?? []);
}

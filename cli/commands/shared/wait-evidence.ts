/** Follows a slow service's open connections to the server for which it waits in the end. */
import { untilAborted } from '../../../proto/base/abort.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Wait } from '../../../proto/model/network/observation.ts';
import type { Context } from '../../context.ts';
import { counted } from '../../output/units.ts';

const tasksMax = 8;
const chainsMax = 3;
/** A wait that began longer than this before the entry, such as that of a subscription, is no part of the fault. */
const leadMs = 60_000;

/**
 * Describes the chains of outstanding replies from `first`, those with the most connections first. Several are shown, because a client that
 * polls a queue waits too. `names` has the services by ID.
 */
export function describeWaits(
  first: string,
  names: ReadonlyMap<string, string>,
  waitsOf: (serviceId: string) => readonly Wait[],
): string[] {
  const targetOf = ({ serviceId = '', address, port }: Wait): string =>
    `${names.get(serviceId) ?? (address.includes(':') ? `[${address}]` : address)}:${port}`;
  const follow = (id: string, seen: readonly string[]): string[] => {
    const onward = waitsOf(id).filter(({ serviceId = '' }) => !seen.includes(serviceId));
    const groups = [...Map.groupBy(onward, targetOf)].toSorted(([, a], [, b]) => b.length - a.length);
    return groups.flatMap(([target, waits]) => {
      const next = waits[0]?.serviceId;
      const further = next === undefined ? [] : follow(next, [...seen, next]);
      if (further.length > 0) return further.map((rest) => `${target}, which waits for ${rest}`);
      const seconds = Math.ceil(Math.max(...waits.map(({ waitedMs }) => waitedMs)) / 1000);
      return `${target} (no reply on ${counted(waits.length, 'connection')}, for up to ${seconds}s)`;
    });
  };
  return follow(first, [first])
    .slice(0, chainsMax)
    .map((chain) => `${names.get(first)} waits for ${chain}`);
}

/** Asks the containers of an entry's service and of its dependencies. It never throws, because an older agent lacks the route. */
export async function readWaits(context: Context, entry: OpenProblem, signal: AbortSignal): Promise<string[]> {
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

import { neighbourNotice, parseForwarding, parseNeighbour, parseRoute, parseRule } from '../../host/index.ts';
import type { Message } from '../../host/index.ts';
import { ruleKey, tunnelKey, type RouteState, type Step } from './plan.ts';

type Entry = readonly [key: string, value: string];

/** The netlink message types RTM_NEWROUTE, RTM_NEWNEIGH and RTM_NEWRULE. Each matching RTM_DEL* type is one higher. */
const messageType = { route: 24, neighbour: 28, rule: 32 };
const removed = 'removed';

/**
 * Recognizes the kernel's notifications about the agent's own changes, which need no repair. It compares their content, because not all
 * notifications name their sender.
 */
export class OwnChanges {
  readonly #expected = new Map<string, string>();

  expect(steps: readonly Step[]): void {
    for (const step of steps) {
      const entry = entryOfStep(step);
      if (entry !== undefined) this.#expected.set(entry[0], step.do.startsWith('remove') ? removed : entry[1]);
    }
  }

  includes(message: Message): boolean {
    const entry = entryOfMessage(message);
    return entry !== undefined && this.#expected.get(entry[0]) === (message.type % 2 === 1 ? removed : entry[1]);
  }

  clear(): void {
    this.#expected.clear();
  }
}

const neighbourEntry = ({ address, mac }: Record<'address' | 'mac', string>): Entry => [address, mac];
const tunnelEntry = (tunnel: Record<'mac' | 'vtep', string>): Entry => [tunnelKey(tunnel), tunnel.vtep];
const routeEntry = ({ table, destination, gateway }: Omit<RouteState, 'device'>): Entry => [
  `${table} ${destination}`,
  gateway,
];

function entryOfStep(step: Step): Entry | undefined {
  if ('neighbour' in step) return neighbourEntry(step.neighbour);
  if ('tunnel' in step) return tunnelEntry(step.tunnel);
  if ('route' in step) return routeEntry(step.route);
  return 'rule' in step ? [ruleKey(step.rule), ''] : undefined;
}

function entryOfMessage(message: Message): Entry | undefined {
  const type = message.type & ~1;
  if (type === messageType.route) return routeEntry(parseRoute(message));
  if (type === messageType.rule) return [ruleKey(parseRule(message)), ''];
  if (type !== messageType.neighbour) return undefined;
  return neighbourNotice(message).bridge
    ? tunnelEntry(parseForwarding(message))
    : neighbourEntry(parseNeighbour(message));
}

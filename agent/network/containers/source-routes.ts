import { isEqual } from '../../../proto/model/index.ts';
import { Netlink, addRule, mainTable, parseRule, removeRule, replaceRoute, ruleDump } from '../../host/index.ts';
import type { RoutingRule } from '../../host/index.ts';
import { innerOf } from '../gateway/addresses.ts';
import { canonical, families } from '../ip.ts';
import { firstTable } from '../namespaces/host-plan.ts';
import { readLinks } from '../namespaces/kernel.ts';
import { withoutPrefixLength, type SandboxRecord } from '../records.ts';
import { defaultRoutes } from './container-state.ts';

/** The rules come just before that of the main table, so that the rules of a VPN in the container take precedence. */
const priorities = { specificRoutes: 32_700, source: 32_701 };
const defaults = {
  ipv4: { key: 'gatewayIpv4', destination: '0.0.0.0/0' },
  ipv6: { key: 'gatewayIpv6', destination: '::/0' },
} as const;

export const hasMacvlan = ({ endpoints }: SandboxRecord): boolean => endpoints.some(({ port }) => port === '');

/**
 * Makes each address of a container on a macvlan network answer through its own network's gateway. Clients from anywhere reach such a
 * container both through the LAN and through the host, and neither way carries the replies of the other. The network with the default
 * route needs no rule, and the main table's other routes apply to every address.
 */
export async function updateSourceRoutes(sandbox: SandboxRecord): Promise<void> {
  using netlink = Netlink.open(sandbox.path);
  const links = await readLinks(netlink);
  const main = defaultRoutes(sandbox.endpoints);
  const ways = (hasMacvlan(sandbox) ? sandbox.endpoints.map(innerOf) : []).flatMap((endpoint) =>
    families.flatMap((family) => {
      const { key, destination } = defaults[family];
      const index = links.find(({ name, up }) => name === endpoint.device && up)?.index;
      const isMain = main.some((route) => route.device === endpoint.device && route.destination === destination);
      if (index === undefined || isMain || endpoint[family] === '' || endpoint[key] === '') return [];
      const route = { destination, gateway: endpoint[key], index, table: firstTable + index };
      return [{ family, from: canonical(withoutPrefixLength(endpoint[family])), route }];
    }),
  );
  const unmarked = { mark: 0, mask: 0 };
  const wanted: RoutingRule[] = [
    ...families
      .filter((family) => ways.some((way) => way.family === family))
      .map((family) => ({
        ...unmarked,
        family,
        priority: priorities.specificRoutes,
        table: mainTable,
        skipsDefault: true,
      })),
    ...ways.map(({ family, from, route }) => ({
      ...unmarked,
      family,
      priority: priorities.source,
      table: route.table,
      from,
    })),
  ];
  const seen = (await netlink.dump(ruleDump.type, ruleDump.body))
    .map(parseRule)
    .filter(({ priority }) => Object.values(priorities).includes(priority));
  const missingFrom = (others: readonly RoutingRule[], rules: readonly RoutingRule[]): RoutingRule[] =>
    rules.filter((rule) => !others.some((other) => isEqual(rule, other)));
  await netlink.applyAll([
    ...missingFrom(wanted, seen).map(removeRule),
    ...ways.map(({ route }) => replaceRoute(route)),
    ...missingFrom(seen, wanted).map(addRule),
  ]);
}

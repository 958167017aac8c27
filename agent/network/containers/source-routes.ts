import { formatCidr, isEqual } from '../../../proto/model/index.ts';
import { Netlink, addRule, mainTable, parseRule, removeRule, replaceRoute, ruleDump } from '../../host/index.ts';
import type { RoutingRule } from '../../host/index.ts';
import { innerOf } from '../gateway/addresses.ts';
import { canonical, families, parseSubnets } from '../ip.ts';
import { firstTable } from '../namespaces/host-plan.ts';
import { readLinks } from '../namespaces/kernel.ts';
import { withoutPrefixLength, type SandboxRecord } from '../records.ts';
import { defaultRoutes } from './container-state.ts';

/** The rules come just before that of the main table, so that the rules of a VPN in the container take precedence. */
const priorities = { lan: 32_699, specificRoutes: 32_700, source: 32_701 };
const defaults = {
  ipv4: { key: 'gatewayIpv4', destination: '0.0.0.0/0' },
  ipv6: { key: 'gatewayIpv6', destination: '::/0' },
} as const;

export const hasMacvlan = ({ endpoints }: SandboxRecord): boolean => endpoints.some(({ port }) => port === '');

/**
 * Makes each address of a container on a macvlan network answer through its own network's gateway. Clients from anywhere reach such a
 * container both through the LAN and through the host, and neither way carries the replies of the other. The main table's
 * specific routes still apply to every address, except that only the macvlan address answers through the route to the LAN.
 */
export async function updateSourceRoutes(sandbox: SandboxRecord): Promise<void> {
  using netlink = Netlink.open(sandbox.path);
  const links = await readLinks(netlink);
  const main = defaultRoutes(sandbox.endpoints);
  const endpoints = hasMacvlan(sandbox) ? sandbox.endpoints : [];
  const lans = endpoints.flatMap(({ port, endpoint }) => (port === '' ? [endpoint] : []));
  const ways = endpoints.flatMap((record) =>
    families.flatMap((family) => {
      const [endpoint, { key, destination }] = [innerOf(record), defaults[family]];
      const index = links.find(({ name, up }) => name === endpoint.device && up)?.index;
      if (index === undefined || endpoint[family] === '' || endpoint[key] === '') return [];
      const isMain = main.some((route) => route.device === endpoint.device && route.destination === destination);
      const route = { destination, gateway: endpoint[key], index, table: firstTable + index };
      const from = canonical(withoutPrefixLength(endpoint[family]));
      const own = { mark: 0, mask: 0, family, table: route.table, from };
      const subnets =
        record.port === '' ? [] : [...new Set(parseSubnets(lans.map((lan) => lan[family])).map(formatCidr))];
      const rules: RoutingRule[] = [
        ...subnets.map((to) => ({ ...own, priority: priorities.lan, to })),
        ...(isMain ? [] : [{ ...own, priority: priorities.source }]),
      ];
      return rules.length === 0 ? [] : [{ family, route, rules, isMain }];
    }),
  );
  const specific = { mark: 0, mask: 0, priority: priorities.specificRoutes, table: mainTable, skipsDefault: true };
  const wanted: RoutingRule[] = [
    ...families.flatMap((family) =>
      ways.some((way) => way.family === family && !way.isMain) ? { ...specific, family } : [],
    ),
    ...ways.flatMap(({ rules }) => rules),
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

import type { NetworkWishInput } from '../../../proto/gen/tallship/v1/NetworkWish.ts';
import { interfaceNameOption } from '../../../proto/model/network/interface-name.ts';
import type { Fields } from '../fields.ts';
import type { Conversion } from '../project.ts';
import { tableOf } from '../tree.ts';
import { parseCount } from '../../values/quantity.ts';
import { bridgeModeNetwork, defaultNetwork, type NetworkDefinition, type NetworkDefinitions } from './networks.ts';

interface Member {
  /** The service's name in the file. */
  readonly key: string;
  readonly networkMode: string;
  readonly links: Record<string, string>;
}

interface Joined {
  readonly network: NetworkDefinition;
  readonly options: Fields;
}

/** The networks that a service joins, and whether any of them can carry published ports. */
export function convertAttachments(
  service: Fields,
  { key, networkMode, links }: Member,
  definitions: NetworkDefinitions,
  conversion: Conversion,
): { readonly attachments: NetworkWishInput[]; readonly canPublish: boolean } {
  const serviceMac = service.text('mac_address') ?? '';
  if (networkMode !== '' && service.entries('networks').length > 0) {
    service.refuse('network_mode', 'network_mode and networks cannot be combined');
  }
  if (networkMode.startsWith('service:')) {
    if (service.list('ports').length > 0) {
      service.refuse('ports', 'publish these ports on the service that network_mode refers to');
    }
    return { attachments: [], canPublish: false };
  }
  if (['host', 'none'].includes(networkMode)) return { attachments: [{ network: networkMode }], canPublish: false };
  const joined = joinedNetworks(service, networkMode, definitions, conversion)
    .map((one) => ({ ...one, priority: priorityOf(one.options, 'priority') }))
    .toSorted((a, b) => b.priority - a.priority);
  const attachments = joined.map(({ network, options }, index) => {
    const mac = options.text('mac_address') ?? (index === 0 ? serviceMac : '');
    if (mac !== '' && network.spec?.driver !== 'macvlan') {
      conversion.warn(service.positionOf('mac_address'), 'mac_address has no effect on overlay networks');
    }
    const attachment = {
      network: network.name,
      aliases: [...new Set([key, service.text('container_name') || key, ...options.texts('aliases')])],
      links,
      driverOptions: driverOptionsOf(options, conversion),
      ipv4: options.text('ipv4_address') ?? '',
      ipv6: options.text('ipv6_address') ?? '',
      mac: network.spec?.driver === 'overlay' ? '' : mac,
      gatewayPriority: priorityOf(options, 'gw_priority'),
    };
    options.finish();
    return attachment;
  });
  const carriesPorts = ({ network }: Joined): boolean =>
    network.spec?.driver !== 'macvlan' && !['host', 'none'].includes(network.name);
  return { attachments, canPublish: joined.some(carriesPorts) };
}

function driverOptionsOf(options: Fields, { warn }: Conversion): Record<string, string> {
  const given = options.pairs('driver_opts');
  const name = options.text('interface_name') ?? '';
  if (name === '') return given;
  if ((given[interfaceNameOption] ?? name) !== name)
    warn(options.positionOf('interface_name'), `interface_name overrides the driver option ${interfaceNameOption}`);
  return { ...given, [interfaceNameOption]: name };
}

function priorityOf(options: Fields, key: string): number {
  return options.parsed(key, (text) => parseCount(text, { min: -(2 ** 31), max: 2 ** 31 - 1 })) ?? 0;
}

function joinedNetworks(
  service: Fields,
  mode: string,
  definitions: NetworkDefinitions,
  { report }: Conversion,
): Joined[] {
  const empty = tableOf([], service.at);
  const entries = service.entries('networks');
  if (entries.length === 0) {
    const builtIn = definitions.get(mode === '' ? defaultNetwork : bridgeModeNetwork);
    // Any other network_mode is the name of an existing network.
    const network = builtIn && ['', 'bridge', 'default'].includes(mode) ? builtIn : { name: mode, spec: undefined };
    return [{ network, options: service.tableOf(empty, 'networks') }];
  }
  return entries.flatMap(([key, { at, value }]) => {
    const network = definitions.get(key);
    const options = service.tableOf(value.kind === 'table' ? value : empty, `networks.${key}`);
    if (network !== undefined) return [{ network, options }];
    report(at, `${service.path}.networks: undefined network '${key}'`);
    return [];
  });
}

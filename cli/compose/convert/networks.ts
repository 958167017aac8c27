import type { NetworkSpecInput } from '../../../proto/gen/tallship/v1/NetworkSpec.ts';
import type { SubnetInput } from '../../../proto/gen/tallship/v1/Subnet.ts';
import { attachableLabel } from '../../../proto/model/network/attachable.ts';
import { checkNetworkOptions } from '../../../proto/model/network/network-options.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { Fields } from '../fields.ts';
import { problemsOfEncryptedOption } from '../../../proto/model/network/encryption.ts';
import { problemsOfLayoutOption } from '../../../proto/model/network/layout.ts';
import type { Conversion } from '../project.ts';
import { tableOf, type Entry, type Table } from '../tree.ts';
import { freeRange } from '../../../proto/model/network/free-range.ts';
import { parseFlag } from '../../values/quantity.ts';
import { externalName, ignoreCreationOptions } from './external.ts';
import { fitName } from './names.ts';

export interface NetworkDefinition {
  readonly name: string;
  /** The spec from which the network is created, or undefined for an external network. */
  readonly spec: NetworkSpecInput | undefined;
}

export type NetworkDefinitions = ReadonlyMap<string, NetworkDefinition>;

/** The network that a service joins if it lists no networks. */
export const defaultNetwork = 'default';

/** The network that replaces Docker's default bridge, so that services with `network_mode: bridge` reach each other across nodes. */
export const bridgeModeNetwork = 'default-bridge';

/** The section `networks`, with the default network that Compose adds. */
export function convertNetworks(section: Table | undefined, conversion: Conversion): NetworkDefinitions {
  const entries = new Map<string, Entry>(section?.entries);
  const at = section?.at ?? { file: '', line: 1, column: 1 };
  for (const key of [defaultNetwork, bridgeModeNetwork]) {
    if (!entries.has(key)) entries.set(key, { at, value: tableOf([], at) });
  }
  return new Map([...entries].map(([key, entry]) => [key, convertOne(key, entry, conversion)]));
}

function convertOne(key: string, { at, value }: Entry, conversion: Conversion): NetworkDefinition {
  const fields = new Fields(value.kind === 'table' ? value : tableOf([], at), `networks.${key}`, conversion.report);
  const ownName = fields.text('name');
  const external = externalName(fields, ownName ?? key);
  if (external !== undefined) {
    ignoreCreationOptions(fields, conversion);
    return { name: external, spec: undefined };
  }
  const name = ownName || fitName(`${conversion.stack}_${key}`, conversion);
  const driver = fields.text('driver') || 'overlay';
  // A `bridge` network becomes an overlay network, because a real bridge would connect only the tasks that happen to share a node.
  const isBridge = driver === 'bridge';
  if (!['overlay', 'bridge', 'macvlan'].includes(driver)) {
    fields.refuse('driver', `unsupported driver '${driver}'; use bridge, overlay or macvlan`);
  }
  const attachable = fields.parsed('attachable', parseFlag);
  const spec: NetworkSpecInput = {
    name,
    labels: {
      ...fields.pairs('labels'),
      [stackLabel]: conversion.stack,
      ...(attachable === false && { [attachableLabel]: 'false' }),
    },
    driver: isBridge ? 'overlay' : driver,
    driverOptions: fields.pairs('driver_opts'),
    internal: fields.parsed('internal', parseFlag) ?? false,
    attachable: attachable ?? isBridge,
    ipv6: fields.parsed('enable_ipv6', parseFlag) ?? false,
    subnets: fields.section('ipam', subnetsOf) ?? [],
  };
  for (const { message } of checkNetworkOptions(spec)) conversion.warn(fields.positionOf('driver_opts'), message);
  for (const problem of [...problemsOfEncryptedOption(spec), ...problemsOfLayoutOption(spec)])
    fields.refuse('driver_opts', problem);
  if (fields.parsed('enable_ipv4', parseFlag) === false)
    conversion.warn(fields.positionOf('enable_ipv4'), 'enable_ipv4: false has no effect: networks always have IPv4');
  fields.finish();
  return { name, spec };
}

function subnetsOf(ipam: Fields): SubnetInput[] {
  const driver = ipam.text('driver') ?? 'default';
  if (driver !== 'default') ipam.refuse('driver', 'IPAM plugins are not supported; use the default driver');
  const subnets = ipam.tables('config', (fields): SubnetInput[] => {
    const cidr = fields.text('subnet') ?? '';
    const gateway = fields.text('gateway') ?? '';
    const given = fields.text('ip_range') ?? '';
    const reserved = Object.values(fields.pairs('aux_addresses'));
    const range = reserved.length === 0 ? given : freeRange(given || cidr, reserved);
    if (range === undefined) fields.refuse('aux_addresses', `no free address block is left in '${given || cidr}'`);
    if (cidr === '' && gateway + given !== '') fields.refuse('subnet', 'a subnet such as 10.1.0.0/24 is required');
    return cidr === '' ? [] : [{ cidr, gateway, range: range ?? '' }];
  });
  return subnets.flat();
}

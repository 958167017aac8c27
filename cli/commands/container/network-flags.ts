import { AppError } from '../../../proto/rpc/error.ts';
import { pairOf } from '../../values/pairs.ts';
import type { Flag } from '../shared/flags.ts';
import type { CreateBody, EndpointBody } from './body.ts';

type ContainerFlag = Flag<CreateBody>;

/** The network that flags like `--ip` speak of: the one that `--network` names, or the default one. */
function endpoint(body: CreateBody): EndpointBody {
  const name = body.HostConfig.NetworkMode ?? 'default';
  const endpoints = body.NetworkingConfig.EndpointsConfig;
  endpoints[name] ??= {};
  return endpoints[name];
}

/** `front`, or `name=front,alias=web,ip=10.0.0.7,…`. The first network is the container's mode, as in Docker. */
function joinNetwork(body: CreateBody, value: string): void {
  const fields = value.includes('=')
    ? value.split(',').map((field) => Object.entries(pairOf(field))[0])
    : [['name', value]];
  const settings: EndpointBody = {};
  let name = '';
  for (const [key = '', text = ''] of fields.map((field) => field ?? [])) {
    if (key === 'name') name = text;
    else setField(settings, key, text, value);
  }
  if (name === '') throw new AppError('invalid', `--network ${value}: the name= field is required`);
  body.HostConfig.NetworkMode ??= name;
  const isNamespace = ['host', 'none'].includes(name) || name.startsWith('container:');
  if (!isNamespace) body.NetworkingConfig.EndpointsConfig[name] = settings;
}

function setField(settings: EndpointBody, key: string, text: string, whole: string): void {
  switch (key) {
    case 'alias':
      settings.Aliases = [...(settings.Aliases ?? []), text];
      return;
    case 'ip':
      settings.IPAMConfig = { ...settings.IPAMConfig, IPv4Address: text };
      return;
    case 'ip6':
      settings.IPAMConfig = { ...settings.IPAMConfig, IPv6Address: text };
      return;
    case 'mac-address':
      settings.MacAddress = text;
      return;
    case 'driver-opt':
      settings.DriverOpts = { ...settings.DriverOpts, ...pairOf(text) };
      return;
    case 'gw-priority':
      settings.GwPriority = Number(text);
      return;
    default:
      throw new AppError(
        'invalid',
        `--network ${whole}: unknown field ${key}; use name, alias, ip, ip6, mac-address, driver-opt or gw-priority`,
      );
  }
}

function list(flags: string, description: string, listOf: (body: CreateBody) => string[]): ContainerFlag {
  return { flags, description, many: true, apply: (body, value) => void listOf(body).push(value) };
}

export const networkFlags: readonly ContainerFlag[] = [
  {
    flags: '--network <network>',
    description: 'network to connect to, or host, none or container:NAME',
    many: true,
    apply: joinNetwork,
  },
  { flags: '--net <network>', description: 'alias for --network', many: true, apply: joinNetwork },
  {
    flags: '--network-alias <name>',
    description: 'add a DNS alias on the network',
    many: true,
    apply: (body, value) => {
      const settings = endpoint(body);
      settings.Aliases = [...(settings.Aliases ?? []), value];
    },
  },
  {
    flags: '--ip <address>',
    description: 'static IPv4 address',
    apply: (body, value) => {
      endpoint(body).IPAMConfig = { ...endpoint(body).IPAMConfig, IPv4Address: value };
    },
  },
  {
    flags: '--ip6 <address>',
    description: 'static IPv6 address',
    apply: (body, value) => {
      endpoint(body).IPAMConfig = { ...endpoint(body).IPAMConfig, IPv6Address: value };
    },
  },
  {
    flags: '--mac-address <address>',
    description: 'MAC address, e.g. 02:42:ac:11:00:02',
    apply: (body, value) => {
      endpoint(body).MacAddress = value;
      body.MacAddress = value;
    },
  },
  {
    flags: '-h, --hostname <name>',
    description: 'container hostname',
    apply: (body, value) => {
      body.Hostname = value;
    },
  },
  {
    flags: '--domainname <name>',
    description: 'NIS domain name of the container',
    apply: (body, value) => {
      body.Domainname = value;
    },
  },
  list('--add-host <name:address>', 'add an entry to /etc/hosts', (body) => body.HostConfig.ExtraHosts),
  list('--dns <address>', 'DNS server', (body) => body.HostConfig.Dns),
  list('--dns-search <domain>', 'DNS search domain', (body) => body.HostConfig.DnsSearch),
  list('--dns-option <option>', 'DNS resolver option', (body) => body.HostConfig.DnsOptions),
  list('--link <container:alias>', 'link to another container under an alias', (body) => body.HostConfig.Links),
];

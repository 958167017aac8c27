/** What programs see in and around the project of compose.yaml, in a form that does not depend on the addresses that were allocated. */
import { mainAddress, routerName } from '../../../deploy/lab/index.ts';

/** A container engine that runs the project. */
export interface Engine {
  /** The host of the service `client`. */
  readonly host: string;
  /** The address of the service `hub` on the LAN, which both engines share. */
  readonly lanAddress: string;
  /** Runs a shell script in each container of a service, and returns the outputs. */
  inService(service: string, script: string): Promise<string[]>;
  onHost(host: string, script: string): Promise<string>;
  virtualIps(): Promise<string[]>;
}

/** The sorted, distinct lines of each answer, by `place: question`. */
export type Observations = Record<string, string[]>;

type Questions = Readonly<Record<string, string>>;

const services = ['client', 'neighbour', 'server', 'pool', 'tied', 'hidden', 'hub'];
const router = mainAddress(routerName);

const own: Questions = {
  interfaces: String.raw`ip -o link | sed -E 's/^[0-9]+: ([^:@]+)[^ ]* <([^>]*)> (mtu [0-9]+).*/\1 \2 \3/'`,
  addresses: `ip -o address | awk '{ print $2, $4 }'`,
  routes: `ip -4 route | sed 's/ scope link//'`,
  'IPv6 routes': `ip -6 route | grep -v -e ^ff00 -e ^multicast | sed 's/ *metric.*//'`,
  "hostname's address": 'probe resolve $(hostname)',
  'name servers': 'grep -v ^# /etc/resolv.conf | grep -e nameserver -e options',
};

const lookUp = (name: string, type = 'a'): string =>
  `nslookup -type=${type} ${name}. 2>&1 | sed -n '/^Name:/,$s/^Address: //p'`;

/** Asks for the hop limits and the packet sizes between the asker and a responder. */
const measure = (name: string, target: string, program = 'probe'): Questions => ({
  [`hops to ${name}`]: `${program} hops ${target}`,
  [`sizes to ${name}`]: `${program} sizes ${target}`,
});

const questions: Readonly<Record<string, Questions>> = {
  client: {
    ...own,
    'own name': 'probe resolve client',
    'DNS service': 'probe resolve server',
    'DNS alias': 'probe resolve api',
    'DNS container': 'probe resolve parity-server-1',
    'DNS service on a network': 'probe resolve server.parity_front',
    'AAAA without IPv6': lookUp('server', 'aaaa'),
    'name on another network': 'probe resolve pool',
    'reverse lookup': `nslookup $(probe resolve server) | sed -n 's/.*name = //p'`,
    'source at a neighbour': 'probe tcp neighbour',
    'source at a service': 'probe tcp server',
    'source at the gateway': 'probe tcp 10.91.0.1',
    'source at the host': 'probe tcp $HOST',
    'outside source': `probe tcp ${router}`,
    'another network': 'probe tcp $TIED',
    'source of a broadcast': 'probe udp 10.91.0.255 4',
    'source of a limited broadcast': 'probe udp 255.255.255.255 4',
    'source of a multicast': 'probe udp 239.1.2.3 3',
    ...measure('a container here', 'neighbour'),
    ...measure('a container elsewhere', 'server'),
    ...measure('the gateway', '10.91.0.1'),
    ...measure('the host', '$HOST'),
    ...measure('the outside', router),
  },
  server: {
    ...own,
    'DNS replicas': lookUp('pool'),
    'DNS replicas with IPv6': lookUp('pool', 'aaaa'),
    'name of a replica': lookUp('parity-pool-2'),
  },
  pool: {
    ...own,
    'replica as a source': `probe tcp $(${lookUp('server')})`,
    'replica as an IPv6 source': `probe tcp $(${lookUp('server', 'aaaa')})`,
    'IPv6 multicast': 'probe udp ff05::1:23 2',
    ...measure('a container with IPv6', `$(${lookUp('server', 'aaaa')})`),
    ...measure('the gateway with IPv6', 'fd92::1'),
  },
  tied: { 'default route': 'ip -4 route | grep -o "default via [^ ]*"' },
  hub: { 'routing rules': 'ip -4 rule | grep -o "from [^ ]*"', 'outside source': `probe tcp ${mainAddress('h2')}` },
  hidden: { ...own, outside: `probe tcp ${router}` },
};

const marker = '@@ ';

function scriptOf(asked: Questions, variables: string): string {
  return [variables, ...Object.entries(asked).map(([name, line]) => `echo "${marker}${name}"; ${line}`)].join('\n');
}

/** Maps each address that a container has on one of the project's networks to the container's service, and each virtual IP to `virtual`. */
async function ownersOf(engine: Engine): Promise<Map<string, string>> {
  const listed = services.map(async (service) => {
    const output = (await engine.inService(service, 'ip -o address')).join('\n');
    return [...output.matchAll(/inet6? ((?:10\.9|fd92:)[^/]*)/g)].map(
      ([, address = '']) => [address, service] as const,
    );
  });
  const virtual = (await engine.virtualIps()).map((address) => [address, 'virtual'] as const);
  return new Map([...virtual, ...(await Promise.all(listed)).flat()]);
}

/** Replaces the part of each address that an engine chooses. */
function anonymize(line: string, owners: ReadonlyMap<string, string>, { host, lanAddress }: Engine): string {
  return line
    .replaceAll(/(10\.9\d\.0\.|fd92::)([\da-f]+)/g, (address: string, network: string, number: string) =>
      ['0', '1'].includes(number) ? address : `${network}{${owners.get(address) ?? 'unknown'}}`,
    )
    .replaceAll(/fe80::[\da-f:]+/g, '{link-local}')
    .replaceAll(/fd74:7300::[\da-f:]+/g, '{substitute}')
    .replaceAll(/172\.\d+\.\d+\.\d+/g, '{ts_gwbridge}')
    .replaceAll(mainAddress(host), '{host}')
    .replaceAll(lanAddress, '{lan}')
    .replaceAll(/\s+/g, ' ')
    .trim();
}

export async function observe(engine: Engine, probe: string): Promise<Observations> {
  const owners = await ownersOf(engine);
  const addressOf = (service: string): string => owners.entries().find(([, owner]) => owner === service)?.[0] ?? '';
  const host = mainAddress(engine.host);
  const variables = `HOST=${host} TIED=${addressOf('tied')}`;
  const onHost = async (name: string, asked: Questions): Promise<string[]> => [
    await engine.onHost(name, scriptOf(asked, '')),
  ];
  const outputs = {
    host: onHost(engine.host, {
      "container's address": `${probe} tcp ${addressOf('client')}`,
      'published port': `${probe} tcp ${host} 8700`,
      'published port on loopback': `${probe} tcp 127.0.0.1 8700`,
    }),
    outside: onHost(routerName, {
      'published port': `${probe} tcp ${host} 8700`,
      'macvlan address': `${probe} tcp ${engine.lanAddress}`,
      ...measure('a published port', `${host} 8700`, probe),
      // Try no sizes here, because the router would remember the tunnel's MTU for all its packets to the host.
      'hops to a forwarded port': `${probe} hops ${host} 8701`,
    }),
    'another subnet': onHost('h2', {
      'macvlan address': `${probe} tcp ${engine.lanAddress}`,
      'published port beside macvlan': `${probe} tcp ${host} 8702`,
    }),
    ...Object.fromEntries(
      Object.entries(questions).map(([service, asked]) => [
        service,
        engine.inService(service, scriptOf(asked, variables)),
      ]),
    ),
  };
  const places = await Promise.all(
    Object.entries(outputs).map(async ([place, texts]) => ({ place, texts: await texts })),
  );
  const observations: Observations = {};
  for (const { place, texts } of places)
    for (const answer of texts.flatMap((text) => text.split(marker).slice(1))) {
      const [question, ...lines] = answer.trim().split('\n');
      const key = `${place}: ${question}`;
      const all = [...(observations[key] ?? []), ...lines.map((line) => anonymize(line, owners, engine))];
      observations[key] = [...new Set(all)].toSorted();
    }
  return observations;
}

import assert from 'node:assert/strict';
import { eventually, fetchOn } from '../cluster.ts';
import { on, sh, type Topic } from './check.ts';

const get = (host: string): string => `timeout 3 wget -qO- http://${host}/cgi-bin/index.cgi`;
const subnet = (config: object): object => ({ ipam: { config: [config] } });
const lan = (range: string): object => ({
  driver: 'macvlan',
  driver_opts: { parent: 'eth0' },
  ...subnet({ subnet: `${range}.0/24`, gateway: `${range}.254` }),
});

/** Names, addresses, routes and published ports. */
export const networkTopic: Topic = {
  stack: 'network',
  prepare: ({ shell, cluster }) =>
    shell(
      'h1',
      `tsctl network create -d overlay --subnet 10.81.0.0/24 outside; tsctl network create -d overlay --subnet 10.82.0.0/24 other; tsctl service create --detach --name foreign --hostname foreign --network outside ${cluster.image}`,
    ),
  checks: {
    server: {
      service: {
        container_name: 'front',
        networks: { default: { aliases: ['alias'] } },
        ports: [{ target: 80, published: '8481' }],
      },
      given: { ...on('h4'), hostname: 'server' },
      verify: async ({ cluster, written }) => {
        await written('client.txt', /^(server to \S+ ?){3}$/);
        await eventually('the port answers', async () =>
          (await fetchOn(cluster, 'h5', 'http://127.0.0.1:8481/cgi-bin/index.cgi')).startsWith('server'),
        );
      },
    },
    client: {
      service: { links: ['server:linked'] },
      sees: [['front', 'alias', 'linked'].map(get).join(';'), /^(server to \S+ ?){3}$/],
    },
    local: {
      service: {
        ports: [
          { target: 80, published: '8482', mode: 'host' },
          { target: 80, published: '8483', mode: 'host', host_ip: '127.0.0.2' },
        ],
      },
      given: on('h4'),
      verify: async ({ cluster }) => {
        const answers = async (host: string, address: string): Promise<boolean> =>
          (await fetchOn(cluster, host, `http://${address}/cgi-bin/index.cgi`)) !== '';
        await eventually(
          'the ports answer',
          async () => (await answers('h4', '127.0.0.1:8482')) && answers('h4', '127.0.0.2:8483'),
        );
        assert.deepEqual(
          [await answers('h5', '127.0.0.1:8482'), await answers('h4', '127.0.0.1:8483')],
          [false, false],
        );
      },
    },
    datagram: {
      service: { ports: [{ target: 69, published: '8484', protocol: 'udp' }] },
      // Nothing listens, so the container's kernel counts each datagram that arrives.
      given: {
        init: true,
        ...sh('until grep -E "^Udp: [0-9]+ [1-9]" /proc/net/snmp >/out/datagram; do sleep 1; done; sleep 9999'),
      },
      verify: ({ shell }) =>
        eventually(
          'a datagram arrives',
          async () => (await shell('h5', 'bash -c "echo x >/dev/udp/192.168.92.14/8484"; cat datagram')) !== '',
        ),
    },
    resolver: {
      service: {
        dns_search: ['example.test'],
        dns_opt: ['ndots:3'],
        dns: ['192.168.91.77'],
        extra_hosts: { extra: '192.168.91.78' },
        network_mode: 'host',
      },
      sees: [
        'grep -v "^#" /etc/resolv.conf | sort; grep extra /etc/hosts; ip -o addr',
        /nameserver 192.168.91.77 options .*ndots:3.* search example.test 192.168.91.78 extra .*eth0 inet 192.168.9/,
      ],
    },
    joined: {
      file: { networks: { outside: { external: true }, renamed: { external: { name: 'other' } } } },
      service: { networks: { outside: { priority: 1 }, renamed: { priority: 2 } }, external_links: ['foreign:known'] },
      sees: [`ip -o -4 addr; ${get('known')}`, /eth0 inet 10\.82\..*eth1 inet 10\.81\.(?!.*eth2).*foreign to/],
    },
    fixed: {
      file: {
        networks: {
          dual: { enable_ipv6: true, ipam: { config: [{ subnet: '10.83.0.0/24' }, { subnet: 'fd83::/64' }] } },
        },
      },
      service: { networks: { dual: { ipv4_address: '10.83.0.77', ipv6_address: 'fd83::77' } } },
      sees: ['ip -o addr show eth0', /10\.83\.0\.77\/24.*fd83::77\/64/],
    },
    ranged: {
      file: {
        networks: {
          closed: {
            name: 'keys-closed',
            labels: { picked: 'yes' },
            internal: true,
            ...subnet({
              subnet: '10.84.0.0/24',
              ip_range: '10.84.0.128/25',
              aux_addresses: { printer: '10.84.0.130' },
            }),
          },
        },
      },
      given: { networks: ['closed'] },
      sees: [
        'hostname -i; ip route | grep -c default; nslookup ranged.keys-closed | grep -c "10.84"',
        /^10\.84\.0\.(19[2-9]|2\d\d) 0 [1-9]/,
      ],
      verify: async ({ shell }) =>
        assert.match(await shell('h1', 'tsctl network ls --filter label=picked=yes'), /keys-closed/),
    },
    guarded: {
      file: { networks: { open: { attachable: true }, shut: { attachable: false } } },
      given: { networks: ['open', 'shut'] },
      async verify({ cluster, shell }) {
        const run = (network: string): Promise<string> =>
          shell('h1', `tsctl run --rm --network network_${network} ${cluster.image} nslookup guarded 2>&1 || true`);
        assert.match(await run('open'), /^Name:\s+guarded/m);
        assert.match(await run('shut'), /not manually attachable: set `attachable: true`/);
      },
    },
    lan: {
      file: { networks: { first: lan('10.85.0'), second: lan('10.86.0') } },
      service: {
        mac_address: '02:00:00:00:85:01',
        networks: { first: { priority: 1 }, second: { mac_address: '02:00:00:00:86:01', gw_priority: 5 } },
      },
      sees: [
        'cat /sys/class/net/eth[01]/address; ip route | grep default',
        /^02:00:00:00:85:01 02:00:00:00:86:01 default via 10.86.0.254/,
      ],
    },
    named: {
      file: { networks: { side: {} } },
      service: { networks: { default: { interface_name: 'fifteen-letters' }, side: {} } },
      sees: ['ls /sys/class/net', /^eth0 fifteen-letters lo$/],
    },
    slowed: {
      service: { networks: { default: { driver_opts: { rate: '10mbit' } } } },
      sees: ['ip link show eth0', /qdisc tbf/],
    },
    direct: {
      service: { deploy: { endpoint_mode: 'dnsrr', replicas: 2 } },
      given: { hostname: 'direct' },
      verify: ({ written }) => written('lookup.txt', /^2$/),
    },
    lookup: {
      given: { environment: { NAME: 'network_direct' } },
      sees: ['nslookup -type=a ${NAME:-network_server} | grep -c "^Address: 10"', /^2$/],
    },
  },
};

/**
 * Faults and what the network commands must say about them. `client` runs on h1 and `server` on h2, in different subnets, and `server`
 * publishes port 8107. Scripts can use `$IN_CLIENT` and `$IN_SERVER` to enter a task's network namespace, `$IN_OVERLAY` for that of their
 * network, and the addresses `$SERVER` and `$VIP`.
 */
export interface Fault {
  readonly name: string;
  readonly on?: string;
  readonly inject?: string;
  readonly undo?: string;
  /** By `tsctl network` command: its exit code, a colon and its output. */
  readonly expect: Readonly<Record<string, RegExp>>;
  /** The agents repair it, so the expected output is awaited. */
  readonly repaired?: true;
}

export function rule(on: string, text: string, program = 'iptables'): Pick<Fault, 'on' | 'inject' | 'undo'> {
  return { on, inject: `${program} -I ${text}`, undo: `${program} -D ${text}` };
}

const [h1, h2, outside] = ['192.168.91.11', '192.168.92.12', '192.168.92.1'];
const vxlan = '-p udp --dport 4789';
const oneInFive = '-m statistic --mode random --probability 0.2';
const trace = 'trace d_client server:80';
const works = /^0: .*replied in/s;

export const faults: readonly Fault[] = [
  {
    name: 'a closed port',
    expect: { 'trace d_client server:82': /^1: .*nothing listens on port 82 in d_server.1; listening ports: 80\n/s },
  },
  {
    name: 'a port bound to loopback',
    expect: { 'trace d_client server:81': /^1: .*d_server.1 listens on port 81 on loopback only/s },
  },
  {
    name: 'a misspelt name',
    expect: {
      'trace d_client sevrer:80': /^3: .*d_client.1 cannot resolve the name "sevrer"; did you mean "server"\?/,
    },
  },
  {
    name: 'no common network',
    expect: { 'trace d_client d_apart': /^3: .*shares no network with service d_apart.*d_default.*d_inner/ },
  },
  {
    name: 'no healthy task',
    expect: { 'trace d_client idle:80': /^1: .*d_idle has no healthy task: it is scaled to 0/s },
  },
  {
    name: 'a dead upstream DNS server',
    expect: { 'trace d_client www.example.test': /^3: .*upstream DNS server 192.168.91.1 does not answer/ },
  },
  {
    name: 'an internal network',
    expect: { [`trace d_apart ${outside}:5000`]: /^1: .*only to internal networks \(d_inner\)/ },
  },
  { name: 'a port that is not published', expect: { 'trace h1 h2:8108': /^1: .*port 8108 is not published on h2/s } },
  {
    name: 'the VXLAN port blocked between the hosts',
    ...rule('router', `FORWARD ${vxlan} -j DROP`),
    expect: {
      'trace h1 h2': /^1: .*4789\/udp.*answers other traffic/s,
      topology: /^1: .*h1: no reply from h2 over VXLAN\n/s,
    },
  },
  {
    name: 'the VXLAN port blocked by an INPUT rule',
    ...rule('h2', `INPUT ${vxlan} -j DROP`),
    expect: {
      [trace]: /^1: .*the firewall on h2 drops the packets/s,
      check: /^1: .*h1 d_client\.1 +h2 d_server\.1/s,
    },
  },
  {
    name: 'the VXLAN port blocked by an nftables policy',
    on: 'h2',
    inject: `nft 'add table inet site; add chain inet site in { type filter hook input priority 0; policy drop; }; add rule inet site in meta l4proto != udp accept'`,
    undo: 'nft delete table inet site',
    expect: { 'trace h1 h2': /^1: .*firewall on h2 drops the packets: nftables chain inet site in: policy drop/s },
  },
  {
    name: 'a FORWARD rule in front of a published port',
    ...rule('h2', 'FORWARD -j DROP'),
    expect: {
      check:
        /^1: .*✗ port 8107 on h1: the firewall on h2 drops the packets: iptables -A FORWARD -j DROP\n✗ port 8107 on h2: the firewall.*✗ outbound traffic from d_server/s,
    },
  },
  {
    name: 'a black hole behind a published port, and loss of outbound traffic',
    on: 'h2',
    // Handshakes pass, because only the probes have one byte of data.
    inject: `nft 'add table ip site; add chain ip site through { type filter hook forward priority -1; }
      add rule ip site through oifname eth0 tcp sport 80 meta length > 1300 drop
      add rule ip site through tcp dport 2377 meta length 41 numgen inc mod 5 0 drop'`,
    undo: 'nft delete table ip site',
    expect: {
      check:
        /^1: .*✗ port 8107 on h2, from h1: MTU black hole: packets of 1300 bytes pass, but those of 1500 .*, in replies from h2; the firewall on h2 .*length > 1300 drop\n✗ outbound traffic from d_server.1 on h2: \d+% packet loss .*; the firewall on h2 .*numgen/s,
    },
  },
  {
    name: 'a TS-USER rule that rejects outbound traffic',
    ...rule('h1', 'TS-USER -p tcp --dport 5000 -j REJECT'),
    expect: {
      [`check --outbound ${outside}:5000`]:
        /^1: .*✗ outbound traffic from d_client.1 on h1: .*-A TS-USER .*5000 -j REJECT/s,
    },
  },
  {
    name: 'a published port blocked between the hosts',
    ...rule('router', 'FORWARD -p tcp --dport 8107 -j REJECT'),
    expect: {
      [`trace d_client ${h2}:8107`]:
        /^1: .*packets leave h1 but do not reach h2: something between them rejects port 8107/,
    },
  },
  {
    name: 'a destination outside that drops connections',
    ...rule('router', 'INPUT -p tcp --dport 5001 -j DROP'),
    expect: { [`trace d_client ${outside}:5001`]: /^1: .*nothing comes back: the fault is outside the cluster/ },
  },
  {
    name: 'a NAT rule that keeps outbound traffic from being masqueraded',
    on: 'h1',
    inject: 'iptables -t nat -I POSTROUTING -p tcp --dport 5002 -j ACCEPT',
    undo: 'iptables -t nat -D POSTROUTING -p tcp --dport 5002 -j ACCEPT',
    expect: {
      [`trace d_client ${outside}:5002`]:
        /^1: .*nothing comes back, although h1 itself gets an answer: check that its NAT/,
    },
  },
  {
    name: "a container's own default route, as that of a VPN",
    on: 'h2',
    inject: `$IN_SERVER sh -ec 'ip link add vpn0 arp off up type veth; ip link set veth0 up
      ip route add 0.0.0.0/1 dev vpn0; ip route add 128.0.0.0/1 dev vpn0'`,
    undo: '$IN_SERVER ip link del vpn0',
    expect: {
      [`trace d_server ${outside}:5000`]: /^1: .*d_server.1 routes the packets into its own interface vpn0/,
      'trace h1 h2:8107': /^1: .*d_server.1 routes its replies into its own interface vpn0/s,
    },
  },
  {
    name: "a container's own firewall, as a VPN's kill switch",
    on: 'h2',
    inject: `$IN_SERVER iptables -A OUTPUT -p tcp -d ${h1} --dport 2377 -j DROP`,
    undo: '$IN_SERVER iptables -F OUTPUT',
    expect: { check: /^0: .*warning: outbound traffic from d_server.1 on h2: the firewall in d_server.1 drops/s },
  },
  {
    name: 'a policy inside the container',
    on: 'h2',
    inject: `$IN_SERVER nft 'add table ip app; add chain ip app in { type filter hook input priority 0; }; add rule ip app in tcp dport 80 reject'`,
    undo: '$IN_SERVER nft delete table ip app',
    expect: {
      [trace]:
        /^1: .*firewall in d_server.1 drops the packets: nftables chain ip app in, handle \d+: tcp dport 80 reject/s,
    },
  },
  {
    name: 'a rule in a gateway',
    on: 'h2',
    inject: `$IN_OVERLAY nft 'add table ip site; add chain ip site through { type filter hook forward priority 0; policy drop; }'`,
    undo: '$IN_OVERLAY nft delete table ip site',
    expect: {
      'trace h1 h2:8107':
        /^1: .*the firewall in the gateway of network d_default on h2 drops the packets: nftables chain ip site through.*h2 +gateway of d_default +\? +·/s,
    },
  },
  {
    name: 'a gateway that does not forward',
    on: 'h1',
    inject: '$IN_OVERLAY sysctl net.ipv4.ip_forward=0',
    undo: '$IN_OVERLAY sysctl net.ipv4.ip_forward=1',
    expect: {
      [`trace d_client ${outside}`]: /^1: .*dropped in the gateway of network d_default on h1.*ip_forward/,
      topology: /^1: .*h1: network d_default: the gateway does not forward; run `nsenter /s,
    },
  },
  {
    name: "a gateway's translation that the agent cannot restore",
    on: 'h2',
    // While a program owns a table, no other can change it.
    inject: `mkfifo /run/owner; $IN_OVERLAY nft -i <>/run/owner >/dev/null 2>&1 &
      echo 'delete table ip tallship-gateway; add table ip tallship-gateway { flags owner; }' >/run/owner
      until $IN_OVERLAY nft list table ip tallship-gateway | grep -q 'flags owner'; do sleep 0.1; done`,
    undo: `echo quit >/run/owner; rm /run/owner; until curl -so /dev/null -m 1 ${h2}:8107; do sleep 0.5; done`,
    expect: {
      check:
        /^1: .*✗ port 8107 on h2: the gateway of network d_default on h2 does not translate between 10\.\S+ and 172\..*✗ h2: network d_default: the gateway should translate 10\./s,
    },
  },
  {
    name: "a gateway's deleted uplink",
    on: 'h1',
    inject: '$IN_OVERLAY ip link del up0',
    repaired: true,
    expect: { [`trace d_client ${outside}`]: /^0: .*h1 +gateway of d_default +→ +←\n +h1 +host +→ +←/s },
  },
  {
    name: 'loss in one direction',
    ...rule('router', `FORWARD -s ${h2} ${vxlan} ${oneInFive} -j DROP`),
    expect: {
      [trace]: /^1: .*\d+% packet loss .*; packets are lost from h2 to h1\n/s,
      'trace h1 h2': /^1: .*\d+% packet loss [^;]*; \d+ of 100 packets are lost from h2 to h1\n/s,
    },
  },
  {
    name: 'strict reverse path filtering',
    on: 'h2',
    inject: `ip route add ${h1} dev ts_gwbridge table 77; ip rule add ipproto udp sport 4789 table 77; sysctl net.ipv4.conf.all.rp_filter=1 net.ipv4.conf.eth0.rp_filter=1`,
    undo: 'ip rule del table 77; ip route flush table 77; sysctl net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0',
    expect: { 'trace h1 h2': /^1: .*dropped on h2.*rp_filter/s },
  },
  {
    name: 'a changed public address of a node',
    on: 'router',
    inject: `nft 'add table ip moved; add chain ip moved out { type filter hook prerouting priority -400; }; add rule ip moved out ip saddr ${h2} udp dport 4789 ip saddr set 192.168.92.99'`,
    undo: 'nft delete table ip moved',
    expect: { 'trace h1 h2': /^1: .*h1 drops VXLAN from h2 .*tsctl cluster move 192.168.92.99/s },
  },
  {
    name: 'a duplicate container address',
    on: 'h1',
    inject: '$IN_CLIENT ip addr add $SERVER/32 dev eth0',
    undo: '$IN_CLIENT ip addr del $SERVER/32 dev eth0',
    expect: {
      [trace]: /^1: .*duplicate address \S+ d_server.1 on h2 has it, and it was also added inside d_client.1/s,
    },
  },
  {
    name: 'a duplicate node address',
    on: 'router',
    // The twin is isolated from the router itself, so h2 stays reachable.
    inject: `ip netns add twin; ip link add twin type veth peer name eth0 address 02:00:00:00:00:77 netns twin
      nft 'add table bridge twin; add chain bridge twin in { type filter hook input priority 0; }; add rule bridge twin in iifname twin drop'
      ip link set twin master net2 up; ip -n twin addr add ${h2}/24 dev eth0; ip -n twin link set eth0 up
      until bridge link show dev twin | grep -q forwarding; do sleep 0.1; done`,
    undo: 'ip link del twin; ip netns del twin; nft delete table bridge twin',
    expect: { check: /^1: .*h2: duplicate address 192.168.92.12: the machine with MAC address 02:00:00:00:00:77/s },
  },
  {
    name: 'a stale conntrack entry',
    on: 'h1',
    inject:
      '$IN_CLIENT conntrack -I -p udp -t 300 -s 10.9.9.1 -d $VIP --sport 4000 --dport 514 -r 10.9.9.9 -q 10.9.9.1 --reply-port-src 514 --reply-port-dst 4000',
    undo: '$IN_CLIENT conntrack -D -p udp --reply-src 10.9.9.9',
    expect: { [trace]: /^1: .*stale conntrack entry sends UDP for \S+ port 514 to 10.9.9.9/s },
  },
  {
    name: 'a virtual IP sent to a wrong backend',
    on: 'h1',
    inject: `$IN_CLIENT nft "add table ip app; add chain ip app out { type nat hook output priority -150; }; add rule ip app out ip daddr $VIP dnat to 127.0.0.1"`,
    undo: '$IN_CLIENT nft delete table ip app',
    expect: { [trace]: /^1: .*every task answers, but virtual IP \S+ does not/s },
  },
  {
    name: 'a wrong MTU in a container',
    on: 'h2',
    inject: '$IN_SERVER ip link set eth0 mtu 1300',
    undo: '$IN_SERVER ip link set eth0 mtu 1500',
    expect: { [trace]: /^1: .*MTU black hole: packets of 130\d bytes pass, but those of 1450/s },
  },
  {
    name: 'a missing FDB entry',
    on: 'h1',
    inject: `$IN_OVERLAY bridge fdb del $($IN_OVERLAY bridge fdb show dev vx0 | awk '/dst/ { print $1; exit }') dev vx0 self`,
    repaired: true,
    expect: { [trace]: works },
  },
  {
    name: 'a flushed firewall',
    on: 'h2',
    inject: 'nft flush ruleset',
    repaired: true,
    expect: {
      'trace d_client h1:8107':
        /^0: .*h1 +published port +→ +←\n +h2 +routing mesh +→ +←\n +h2 +gateway of d_default +→ +←\n +h2 +container d_server.1 +→ +←/s,
    },
  },
];

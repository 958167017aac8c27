/** What can happen to one host. */
import type { SystemdHosts } from '../../e2e/systemd-hosts.ts';
import type { Target } from './gallery.ts';

export interface Fault {
  readonly begin: (hosts: SystemdHosts, target: Target) => Promise<unknown>;
  /** Absent if the host returns by itself. */
  readonly end?: (hosts: SystemdHosts, target: Target) => Promise<unknown>;
}

/** Drops packets between hosts on their switch, so the load balancer still reaches every host. */
export function dropping(match: (target: Target) => readonly string[]): Fault {
  const chain = 'chain forward { type filter hook forward priority 0;';
  return {
    begin: (hosts, target) => {
      const rules = match(target).map((one) => `${one} drop`);
      return hosts.client('nft -f -', ['table bridge fault {', chain, ...rules, '}', '}', ''].join('\n'));
    },
    end: (hosts) => hosts.client('nft delete table bridge fault'),
  };
}

/** Runs a command on the host's root file system, after checking that it is the host's own disk image. */
function onDisk(command: string): Fault['begin'] {
  return (hosts, { host }) => hosts.on(host, `findmnt -no SOURCE / | grep -q ^/dev/loop; ${command} /`);
}

export const hangingDisk: Fault = {
  begin: onDisk('fsfreeze --freeze'),
  end: (hosts, { host }) => hosts.on(host, 'fsfreeze --unfreeze /'),
};

export const faults: Readonly<Record<string, Fault>> = {
  'power-cut': { begin: (hosts, { host }) => hosts.cutPower(host), end: (hosts, { host }) => hosts.powerOn(host) },
  partition: dropping(({ host }) => [`iifname ${host}-0`, `oifname ${host}-0`]),
  'dead-link': dropping(({ host, peer }) => [
    `iifname ${host}-0 oifname ${peer}-0 ip protocol udp`,
    `iifname ${peer}-0 oifname ${host}-0 ip protocol udp`,
  ]),
  'hanging-disk': hangingDisk,
  'read-only-disk': {
    // `abort` does what errors=remount-ro does after an error.
    begin: onDisk('mount -o remount,abort'),
    end: (hosts, { host }) => hosts.cutPower(host).then(() => hosts.powerOn(host)),
  },
  'stopped-agent': {
    begin: (hosts, { host }) => hosts.on(host, 'systemctl stop tsagent'),
    end: (hosts, { host }) => hosts.on(host, 'systemctl start tsagent'),
  },
  reboot: { begin: (hosts, { host }) => hosts.on(host, 'systemctl reboot') },
};

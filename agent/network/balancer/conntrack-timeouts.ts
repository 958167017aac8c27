import { run, runOrThrow } from '../../host/index.ts';
import type { FirewallState } from '../firewall/firewall-plan.ts';
import type { SandboxRecord } from '../records.ts';
import { setSysctls } from '../underlay/sysctl.ts';

/**
 * Longer conntrack timeouts by TCP state, because a NATed connection breaks when its entry expires. The defaults are five idle days, but
 * only one or two minutes once one side has closed. The half-closed timeouts stay moderate, because clients that vanish leave such entries
 * behind.
 */
const timeoutSeconds = { established: 21 * 86_400, fin_wait: 3600, close_wait: 3600 };

/** Sets the conntrack timeout sysctls in a container's namespace, except those that the user has set. */
export function setContainerTimeouts({ path, request }: SandboxRecord): void {
  const settings = Object.entries(timeoutSeconds)
    .map(([state, seconds]) => [`net.netfilter.nf_conntrack_tcp_timeout_${state}`, `${seconds}`] as const)
    .filter(([name]) => !(name in request.sysctls));
  setSysctls(path, Object.fromEntries(settings));
}

const nftTimeoutMs = 20_000;
const table = 'inet tallship-timeouts';
const removal = `add table ${table}; delete table ${table}`;

/** Sets the timeouts of connections to published ports with an nftables policy, since the host's sysctls belong to its operator. */
export class PublishedTimeouts {
  #applied = '';

  /**
   * Installs the timeout policy once a TCP port is published. A failure is not retried until the rules change or `forget` is called,
   * because the kernel may not support timeout policies.
   */
  async apply({ ports, services, bridges }: FirewallState): Promise<void> {
    if (![...ports, ...services].some(({ protocol }) => protocol === 'tcp')) return;
    const devices = ['ts*', ...bridges.map(({ device }) => device).filter((device) => /^(?!ts)[\w.-]+$/.test(device))];
    const policy = Object.entries(timeoutSeconds).map(([state, seconds]) => `${state}: ${seconds}`);
    const script = [
      `add table ${table}`,
      `add ct timeout ${table} published { protocol tcp; policy = { ${policy.join(', ')} }; }`,
      // Use a NAT chain, which sees only a connection's first packet. Its priority puts it before any chain that translates, because later
      // NAT chains are skipped after a translation.
      `add chain ${table} first { type nat hook postrouting priority -199; }`,
      `flush chain ${table} first`,
      // Delete the chain `assign`, which earlier versions created and which saw every packet.
      `add chain ${table} assign; flush chain ${table} assign; delete chain ${table} assign`,
      ...devices.map(
        (device) => `add rule ${table} first ct status dnat oifname "${device}" ct timeout set "published"`,
      ),
    ].join('\n');
    if (script === this.#applied) return;
    this.#applied = script;
    await runOrThrow('nft', [script], { timeoutMs: nftTimeoutMs });
  }

  /** Makes the next `apply` write the rules again, for when the host's ruleset may have been flushed. */
  forget(): void {
    this.#applied = '';
  }

  async remove(): Promise<void> {
    await run('nft', [removal], { timeoutMs: nftTimeoutMs }).catch(() => undefined);
  }
}

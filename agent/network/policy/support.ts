import { run } from '../../host/index.ts';

/** What the policy tables need of `nft` and the kernel, each with commands that use it. */
const features = [
  {
    name: 'CONFIG_NF_TABLES_BRIDGE',
    family: 'bridge',
    hook: 'prerouting',
    rules: ['ether daddr set 02:00:00:00:00:01', 'update @flows { ether saddr . th dport & 0 counter }'],
  },
  {
    name: 'CONFIG_NFT_REJECT_NETDEV (Linux 5.11)',
    family: 'netdev',
    hook: 'ingress device "lo"',
    rules: ['reject with icmpx type admin-prohibited'],
  },
  {
    name: 'CONFIG_NFT_CT, CONFIG_NFT_FIB_INET or CONFIG_NFT_REJECT_INET',
    family: 'inet',
    hook: 'prerouting',
    rules: ['ct state new fib saddr . iif oif missing reject with icmpx type admin-prohibited'],
  },
];

/**
 * What this host lacks to enforce policies; undefined if nothing. The kernel checks the rules without applying them, because modules
 * may be missing or blocked and no file says so reliably.
 */
export async function findMissingPolicySupport(): Promise<string | undefined> {
  try {
    if (await isSupported(features)) return undefined;
    const missing: string[] = [];
    for (const feature of features) if (!(await isSupported([feature]))) missing.push(feature.name);
    return missing.length === 0 ? undefined : `kernel support: ${missing.join('; ')}`;
  } catch {
    return 'the nft program';
  }
}

async function isSupported(wanted: typeof features): Promise<boolean> {
  const commands = wanted.flatMap(({ family, hook, rules }) => {
    const table = `${family} tallship-probe`;
    return [
      `add table ${table}`,
      `add set ${table} flows { type ether_addr . inet_service; flags dynamic,timeout; timeout 1s; }`,
      `add chain ${table} probe { type filter hook ${hook} priority 0; }`,
      ...rules.map((rule) => `add rule ${table} probe ${rule}`),
    ];
  });
  const input = `${commands.join('\n')}\n`;
  return (await run('nft', ['--check', '--file', '-'], { input, timeoutMs: 20_000 })).code === 0;
}

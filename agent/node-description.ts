import { arch, availableParallelism, hostname, totalmem } from 'node:os';
import { formatCapability } from '../proto/model/format.ts';
import type { NodeDescriptionInput } from '../proto/gen/tallship/v1/NodeDescription.ts';
import { commit, version } from '../proto/base/version.ts';
import { parseNodeResources } from '../proto/model/generic-resources.ts';
import { cgroupV2Capability } from '../proto/model/cgroup-limits.ts';
import { contentCapability } from '../proto/model/content.ts';
import { wireguardCapability } from '../proto/model/encryption.ts';
import { fenceCapability } from '../proto/model/outage.ts';
import { createLink, hostFacts, linkDump, Netlink, parseLink, removeLink, run, type LinkKind } from './host/index.ts';

/** OCI's names for what Node calls otherwise. */
const architectures: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386' };

interface NodeSettings {
  readonly labels: Readonly<Record<string, string>>;
  readonly capabilities: readonly string[];
  readonly genericResources: readonly string[];
}

/** What the scheduler needs to know of this host. */
export function describeNode(
  { labels, capabilities, genericResources }: NodeSettings,
  { addresses, networks }: Readonly<Record<'addresses' | 'networks', readonly string[]>>,
): NodeDescriptionInput {
  const facts = hostFacts();
  const cgroupCapabilities = facts.cgroupMode === 'v2' ? [cgroupV2Capability] : [];
  return {
    hostname: hostname(),
    platform: { os: 'linux', architecture: architectures[arch()] ?? arch() },
    resources: {
      nanoCpus: availableParallelism() * 1e9,
      memoryBytes: totalmem(),
      generic: parseNodeResources(genericResources).resources,
    },
    version,
    ...(commit === undefined ? {} : { commit }),
    kernel: facts.kernelRelease,
    labels,
    capabilities:
      capabilities.length === 0
        ? []
        : [...capabilities, formatCapability, contentCapability, fenceCapability, ...cgroupCapabilities],
    addresses: [...addresses],
    networks: [...networks],
  };
}

/**
 * Kinds of network devices that the kernel can make, each tried once: modules may be missing or forbidden, and no file says so
 * reliably. The scheduler keeps tasks away from nodes that lack what their networks need.
 */
export async function probeCapabilities(): Promise<readonly string[]> {
  using netlink = Netlink.open();
  const links = (await netlink.dump(linkDump.type, linkDump.body)).map(parseLink);
  const parentIndex = links.find(({ name }) => name !== 'lo')?.index;
  const kinds: LinkKind[] = [
    { kind: 'vxlan', vni: 0xfffffe, local: '127.0.0.1', port: probePort, proxy: false },
    ...(parentIndex === undefined ? [] : [{ kind: 'macvlan', parentIndex, mode: 'bridge' } as const]),
  ];
  const hasTools = (await run('wg', ['--version']).catch(() => undefined))?.code === 0;
  const found = hasTools ? [wireguardCapability] : [];
  for (const kind of kinds) {
    const [error] = await netlink.apply([createLink({ name: probeName, kind })]);
    if (error !== undefined) continue;
    found.push(kind.kind);
    await netlink.apply([removeLink(probeName)]);
  }
  return found;
}

const probeName = 'ts-probe';
/** Not the port of real tunnels: those may run already. */
const probePort = 4788;

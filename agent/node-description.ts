import { arch, availableParallelism, hostname, totalmem } from 'node:os';
import type { NodeDescriptionInput } from '../proto/gen/tallship/v1/NodeDescription.ts';
import { commit, version } from '../proto/base/version.ts';
import { parseNodeResources } from '../proto/model/services/generic-resources.ts';
import { cgroupV2Capability } from '../proto/model/containers/cgroup-limits.ts';
import { cdiCapabilityPrefix } from '../proto/model/stacks/host-ties.ts';
import { ingressCapability } from '../proto/model/routes/ingress-nodes.ts';
import { wireguardCapability } from '../proto/model/network/encryption.ts';
import { policyCapability, policyMissingPrefix } from '../proto/model/network/policy.ts';
import { noNatsServerCapability } from '../proto/rpc/nats-server.ts';
import { createLink, hostFacts, linkDump, Netlink, parseLink, removeLink, run, type LinkKind } from './host/index.ts';
import { legacyCapabilities } from './legacy/capabilities.ts';
import { hasNatsServer } from './membership/index.ts';
import { findMissingPolicySupport, type HostNetwork } from './network/index.ts';
import { cdiDeviceNames } from './runtime/index.ts';
import type { StateFormat } from './state-format.ts';

/** Maps the architecture names of Node.js to OCI's, where they differ. */
const architectures: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386' };

interface NodeSettings {
  readonly labels: Readonly<Record<string, string>>;
  readonly capabilities: readonly string[];
  readonly genericResources: readonly string[];
  readonly format: StateFormat;
}

/** Describes this host for the scheduler. */
export function describeNode(
  { labels, capabilities, genericResources, format }: NodeSettings,
  { addresses, networks, dataPathMtu }: HostNetwork['uplinks'],
): NodeDescriptionInput {
  const facts = hostFacts();
  const current = [
    ...(facts.cgroupMode === 'v2' ? [cgroupV2Capability] : []),
    ...(hasNatsServer() ? [] : [noNatsServerCapability]),
    ...cdiDeviceNames().map((name) => cdiCapabilityPrefix + name),
  ];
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
    capabilities: [...capabilities, ...current, ingressCapability, ...format.capabilities(), ...legacyCapabilities],
    addresses: [...addresses],
    networks: [...networks],
    ...(dataPathMtu !== undefined && { dataPathMtu }),
  };
}

/**
 * The link types that the kernel can create, and whether it can enforce policies. Each is tried once, because modules may be missing
 * or blocked and no file says so reliably. The scheduler keeps tasks away from nodes that lack what their networks need.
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
  const missing = await findMissingPolicySupport();
  found.push(missing === undefined ? policyCapability : policyMissingPrefix + missing);
  for (const kind of kinds) {
    const [error] = await netlink.apply([createLink({ name: probeName, kind })]);
    if (error !== undefined) continue;
    found.push(kind.kind);
    await netlink.apply([removeLink(probeName)]);
  }
  return found;
}

const probeName = 'ts-probe';
/** The UDP port of the test VXLAN device. It differs from the port of real VXLAN devices, which may already exist. */
const probePort = 4788;

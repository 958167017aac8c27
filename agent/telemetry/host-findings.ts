/** Runs the checks of `doctor` on the agent's own host. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../proto/base/index.ts';
import type { HostFinding } from '../../proto/gen/tallship/v1/HostFinding.ts';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import {
  checkFeatures,
  probesOfPeer,
  runChecks,
  unchecked,
  type Finding,
  type Peer,
  type Subject,
} from '../../proto/model/health/host-checks.ts';
import { factsScript, parseFacts } from '../../proto/model/health/host-facts.ts';
import type { PathSample } from '../../proto/model/health/telemetry.ts';
import { defaultDataPathPort } from '../../proto/model/network/address-plan.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import { runOrThrow } from '../host/index.ts';
import { probeHalfOpen, type HostNetwork } from '../network/index.ts';

/** How often the checks run on a host without findings, and on one with findings. */
const periodMs = { quiet: 5 * 60_000, faulty: 55_000 } as const;
/** The used share of a disk from which the leader lists `disk-filling` or `disk-low`, which say more than the check `disk`. */
const listedDiskShare = 0.85;
const checkHostPath = join(import.meta.dirname, import.meta.url.endsWith('.ts') ? '../../deploy' : '..', 'check-host');
const probeStates = {
  answered: 'open',
  refused: 'refused',
  silent: 'unreachable',
  unreachable: 'unreachable',
} as const;

/** Decides when the checks run, and keeps the findings that two runs in a row have had. */
export class HostFindings {
  readonly #clock: Clock;
  #ranAtMs: number;
  #examinations = 0;
  #last: readonly Finding[] = [];
  #confirmed: HostFinding[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    // The first run is early, because a reboot may have changed the kernel.
    this.#ranAtMs = clock.now() - periodMs.quiet + periodMs.faulty;
  }

  /** Calls `examine` if a run is due, or if a client has examined the host's network since the last run. */
  async next(examinations: number, examine: () => Promise<Finding[]>): Promise<HostFinding[]> {
    const isUnconfirmed = this.#last.length > this.#confirmed.length;
    const pauseMs = this.#last.length > 0 ? periodMs.faulty : periodMs.quiet;
    const isDue = isUnconfirmed || Math.abs(this.#clock.now() - this.#ranAtMs) >= pauseMs;
    if (!isDue && examinations === this.#examinations) return this.#confirmed;
    [this.#ranAtMs, this.#examinations] = [this.#clock.now(), examinations];
    const before = this.#last;
    this.#last = await examine().catch((error: unknown) => [
      { check: 'host', ...unchecked(toAppError(error).message) },
    ]);
    this.#confirmed = this.#last
      .filter(({ check }) => before.some((earlier) => earlier.check === check))
      .map(({ check, status, detail, isUnchecked }) => ({ check, status: isUnchecked ? 'unchecked' : status, detail }));
    return this.#confirmed;
  }
}

/** The findings about a host that belong on the leader's list. */
export function findingsToList(subject: Subject): Finding[] {
  const { freeBytes, totalBytes } = subject.facts;
  const isDiskListed = freeBytes <= (1 - listedDiskShare) * totalBytes;
  // A peer that refuses every port has no agent running. That is the peer's fault, which the leader lists, and not one of this host.
  const probes = subject.probes.filter(({ hostname }) =>
    subject.probes.some((other) => other.hostname === hostname && other.state !== 'refused'),
  );
  return [...runChecks({ ...subject, probes }), checkFeatures(subject.facts)].filter(
    ({ check, status, isAdvice }) => status !== 'ok' && !isAdvice && !(check === 'disk' && isDiskListed),
  );
}

interface ExamineOptions {
  readonly model: HostNetwork['model'];
  /** The managers' addresses, as `HOST:PORT`. */
  readonly managers: readonly string[];
  readonly paths: readonly PathSample[];
  /** The one node that is probed besides the managers. */
  readonly peerId: string | undefined;
  readonly clock: Clock;
}

export async function examineHost(options: ExamineOptions): Promise<Finding[]> {
  const { model, paths, clock } = options;
  const script = factsScript(await readFile(checkHostPath, 'utf8'));
  const { stdout } = await runOrThrow('bash', ['-c', script], { timeoutMs: 20_000 });
  const { isManager, peers } = peersOf(options);
  const agent = { nodeId: model.nodeId, isManager };
  // The leader compares the clocks itself.
  const facts = { ...parseFacts(stdout), agent, clockOffsetMs: 0, sshAddress: '' };
  const wanted = peers.flatMap((peer) => probesOfPeer(peer, isManager));
  const outcomes = await probeHalfOpen(clock, wanted);
  const link = facts.addresses.find(({ address }) => address === model.localVtep);
  const isToManager = ({ peerNodeId, encrypted }: PathSample): boolean =>
    !encrypted && peers.some(({ nodeId, managerPort }) => nodeId === peerNodeId && managerPort !== undefined);
  const overlays = [...model.networks.values()].filter(({ vni }) => vni !== 0);
  return findingsToList({
    facts,
    isManager,
    // Only the leader knows which nodes serve domains. It lists a taken port as `proxy-failed` once a service has a domain.
    mayServeDomains: false,
    dataPathPort: model.nodes[0]?.network.vtepPort || defaultDataPathPort,
    link: link ?? facts.addresses[0],
    ranges: overlays.flatMap(({ name, subnets }) =>
      subnets.map(({ cidr }) => ({ name: `network ${name}`, cidr, allocated: true })),
    ),
    probes: wanted.map((one, index) => ({
      ...one,
      state: probeStates[outcomes[index] ?? 'silent'],
      source: undefined,
    })),
    dropsLargePackets: paths.some((path) => isToManager(path) && path.mtu > 0 && path.mtu < (link?.mtu ?? 0)),
  });
}

/** The nodes to probe. Those without a working path are left out, because the leader lists them or their links as down. */
function peersOf({ model, managers, paths, peerId }: ExamineOptions): {
  isManager: boolean;
  peers: (Peer & { nodeId: string })[];
} {
  const endpoints = managers.flatMap((text) => {
    const [, address, port] = /^\[?(.*?)\]?:(\d+)$/.exec(text) ?? [];
    const owns = ({ network, addresses }: NodeAddress): boolean =>
      [network.vtepAddress, ...addresses].includes(address ?? '');
    const node = model.nodes.find(owns);
    return node === undefined || address === undefined ? [] : [{ node, address, managerPort: Number(port) }];
  });
  // An agent knows only a worker's tunnel address, which is the wrong one to probe if the tunnels have a network of their own.
  const hasOneNetwork = endpoints.every(({ node, address }) => node.network.vtepAddress === address);
  const workers = (hasOneNetwork && endpoints.length > 0 ? model.nodes : [])
    .filter((node) => node.nodeId === peerId && !endpoints.some((one) => one.node === node))
    .map((node) => ({ node, address: node.network.vtepAddress, managerPort: undefined }));
  const peers = [...endpoints, ...workers]
    .filter(({ node }) => paths.some(({ peerNodeId, state }) => peerNodeId === node.nodeId && state === 'up'))
    .map(({ node: { nodeId, hostname }, ...rest }) => ({ nodeId, hostname, ...rest }));
  return { isManager: endpoints.some(({ node }) => node.nodeId === model.nodeId), peers };
}

import type { ClusterSpec } from '../../gen/tallship/v1/ClusterSpec.ts';
import type { DataSpec } from '../../gen/tallship/v1/DataSpec.ts';
import type { NodeSpec } from '../../gen/tallship/v1/NodeSpec.ts';
import { problemsOfReleaseWatch } from '../services/release-watch.ts';
import { problemsOfCopyInterval } from '../data/replication-options.ts';
import { problemsOfLayout } from '../network/layout.ts';
import { bitsOf, parseCidr } from '../network/cidr.ts';
import { problemsOfAuditRetention } from '../rights/audit.ts';
import { problemsOfOutageTimings } from './outage.ts';
import { subnetsOverlap } from '../network/validate-network.ts';
import { problemsOfLabels, problemsOfName } from '../validate-name.ts';

/** The size limits of secrets and configs, as in Swarm. These objects are kept in every manager's memory and Raft log. */
export const dataBytesMax = { secret: 500 * 1024, config: 1000 * 1024 } as const;
const heartbeatMs = { min: 100, max: 60_000 } as const;
const certificateLifetimeMsMin = 3600_000;

/** Everything that is wrong with a new secret or config. */
export function problemsOfData(kind: 'secret' | 'config', spec: DataSpec): string[] {
  const bytes = spec.data.length;
  const limit = dataBytesMax[kind];
  return [
    ...problemsOfName(kind, spec.name),
    ...problemsOfLabels(spec.labels),
    ...(['', 'golang'].includes(spec.templateDriver)
      ? []
      : [`unknown template driver "${spec.templateDriver}"; use golang`]),
    ...(bytes > limit ? [`${kind} ${spec.name} has ${bytes} bytes; ${limit} are allowed`] : []),
    // Allow empty data only in a stack, because Compose mounts empty files. Anywhere else, empty input is most likely a mistake.
    ...(bytes === 0 && !('com.docker.stack.namespace' in spec.labels) ? [`${kind} ${spec.name} is empty`] : []),
  ];
}

export function problemsOfNode(spec: NodeSpec): string[] {
  return problemsOfLabels(spec.labels);
}

export function problemsOfCluster(spec: ClusterSpec): string[] {
  const problems = [
    ...problemsOfOutageTimings(spec),
    ...problemsOfAuditRetention(spec),
    ...problemsOfCopyInterval(spec),
    ...problemsOfReleaseWatch(spec),
    ...problemsOfLayout('the network layout', spec.networkLayout),
  ];
  const { heartbeatPeriodMs: period, certificateLifetimeMs: lifetime, addressPools } = spec;
  if (period !== undefined && (period < heartbeatMs.min || period > heartbeatMs.max)) {
    problems.push(`the heartbeat period of ${period} ms is not between ${heartbeatMs.min} and ${heartbeatMs.max}`);
  }
  if (spec.dataPathPort !== 0 && (spec.dataPathPort < 1024 || spec.dataPathPort > 49_151)) {
    problems.push(`data path port ${spec.dataPathPort} is not between 1024 and 49151`);
  }
  const mesh = parseCidr(spec.meshSubnet);
  // Reject ranges that cannot be used for unicast: 0/8, loopback, link-local, and multicast and above.
  const isReserved = /^(0|127|169\.254|22[4-9]|2[3-5]\d)\./.test(spec.meshSubnet);
  if (spec.meshSubnet !== '' && (mesh?.family !== 4 || mesh.prefix !== 16 || isReserved)) {
    problems.push(`invalid mesh subnet "${spec.meshSubnet}": expected a unicast IPv4 /16, such as 10.255.0.0/16`);
  }
  if (lifetime !== undefined && lifetime < certificateLifetimeMsMin) {
    problems.push(`the certificate lifetime must be at least ${certificateLifetimeMsMin} ms`);
  }
  for (const [at, { cidr: text, subnetPrefix }] of addressPools.entries()) {
    const cidr = parseCidr(text);
    if (cidr === undefined) problems.push(`address pool "${text}" is not a valid subnet of the form 10.0.0.0/8`);
    else if (subnetPrefix < cidr.prefix || subnetPrefix > bitsOf(cidr.family) - 2) {
      problems.push(`address pool ${text} cannot be divided into subnets of /${subnetPrefix}`);
    }
    const other = addressPools.slice(0, at).find((earlier) => subnetsOverlap(earlier.cidr, text));
    if (other !== undefined) problems.push(`address pools ${other.cidr} and ${text} overlap`);
  }
  return problems;
}

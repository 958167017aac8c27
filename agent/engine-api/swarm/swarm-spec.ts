import type { ClusterSpec } from '../../../proto/gen/tallship/v1/ClusterSpec.ts';
import { defaultDataPathPort } from '../../../proto/model/address-plan.ts';
import type { Cluster } from '../../../proto/model/index.ts';
import { isRootRotating } from '../../../proto/model/root-rotation.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { clusterSpec } from '../mapping/cluster.ts';
import { key, merge, overlay, type Json } from '../mapping/mapping.ts';
import { number, text } from '../mapping/values.ts';
import { showMeta } from './shape.ts';
import type { TlsInfo } from './trust.ts';

/** PURE: the whole cluster's settings, both ways. */

export const refusedSwarmKeys: Readonly<Record<string, string>> = {
  Labels: '',
  'CAConfig.ExternalCAs': 'certificates are issued by the built-in CA',
  'CAConfig.SigningCACert': 'the managers generate the root CA themselves',
  'CAConfig.SigningCAKey': 'the managers generate the root CA themselves',
  'TaskDefaults.LogDriver': 'set the log driver per service or in agent.yaml',
};

/** Settings that cannot be changed. Clients send back what they were shown. */
const fixed = {
  Labels: {},
  Raft: { ElectionTick: 10, HeartbeatTick: 1 },
  TaskDefaults: {},
} as const;

/** Settings that the request omits or repeats keep their stored value. */
export function toClusterSpec(body: unknown, stored: ClusterSpec): ClusterSpec {
  for (const [name, value] of Object.entries(fixed.Raft)) {
    if ((key(`Raft.${name}`, number).read(body, {}) || value) !== value) {
      throw new AppError('invalid', `Raft.${name} is not supported: it is fixed at ${value}`);
    }
  }
  const shown = clusterSpec.read(clusterSpec.write(stored, {}), {});
  // A Tallship extension.
  const meshSubnet = key('MeshSubnet', text).read(body, {}) || stored.meshSubnet;
  return { ...merge(clusterSpec, stored, shown, { ...shown, ...clusterSpec.read(body, {}) }), meshSubnet };
}

export function showClusterSpec(spec: ClusterSpec): Json {
  return overlay(clusterSpec.write(spec, {}), fixed);
}

/** Without the join tokens, which only `/swarm` gives. */
export function showCluster(cluster: Cluster, tls: TlsInfo): object {
  const pools = cluster.spec.addressPools;
  return {
    ...showMeta(cluster),
    Spec: showClusterSpec(cluster.spec),
    TLSInfo: tls,
    RootRotationInProgress: isRootRotating(cluster),
    DefaultAddrPool: pools.length === 0 ? ['10.0.0.0/8'] : pools.map(({ cidr }) => cidr),
    SubnetSize: pools[0]?.subnetPrefix ?? 24,
    DataPathPort: cluster.spec.dataPathPort || defaultDataPathPort,
  };
}

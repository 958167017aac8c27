import type { ClusterSpec } from '../../../proto/gen/tallship/v1/ClusterSpec.ts';
import { defaultDataPathPort } from '../../../proto/model/network/address-plan.ts';
import type { Cluster } from '../../../proto/model/index.ts';
import { isRootRotating } from '../../../proto/model/cluster/root-rotation.ts';
import { clusterSpec } from '../mapping/cluster.ts';
import { key, merge, overlay, type Json } from '../mapping/mapping.ts';
import { raftTicks } from '../mapping/unhonoured.ts';
import { text } from '../mapping/values.ts';
import { showMeta } from './shape.ts';
import type { TlsInfo } from './trust.ts';

/** Converts the cluster's settings to and from Docker's JSON. */

/** Settings that cannot be changed. Clients send back what they were shown. */
const fixed = {
  Labels: {},
  Raft: raftTicks,
  TaskDefaults: {},
} as const;

/** Applies a request to the stored cluster spec. Settings that the request omits or repeats keep their stored value. */
export function toClusterSpec(body: unknown, stored: ClusterSpec): ClusterSpec {
  const shown = clusterSpec.read(clusterSpec.write(stored, {}), {});
  // `MeshSubnet` is a Tallship extension to Docker's API.
  const meshSubnet = key('MeshSubnet', text).read(body, {}) || stored.meshSubnet;
  const { fenceLeaseMs, ...spec } = merge(clusterSpec, stored, shown, { ...shown, ...clusterSpec.read(body, {}) });
  // A lease of 0 asks for the default, which depends on the task, and so is stored as no value.
  return { ...spec, ...(fenceLeaseMs !== undefined && fenceLeaseMs > 0 && { fenceLeaseMs }), meshSubnet };
}

export function showClusterSpec(spec: ClusterSpec): Json {
  return overlay(clusterSpec.write(spec, {}), fixed);
}

/** Formats the cluster as Docker's JSON, without the join tokens, which only `/swarm` returns. */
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

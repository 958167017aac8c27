import { randomInt } from 'node:crypto';
import { createReadStream } from 'node:fs';
import type { ClusterSpecInput } from '../proto/gen/tallship/v1/ClusterSpec.ts';
import { formatVersion } from '../proto/model/cluster/format-version.ts';
import { releaseWatchMsDefault } from '../proto/model/services/release-watch.ts';
import { copyIntervalMsDefault } from '../proto/model/data/replication-options.ts';
import { hasPool, newClusterPools } from '../proto/model/network/address-plan.ts';
import { networkLayoutDefault } from '../proto/model/network/layout.ts';
import { builtInNetworks } from './api/network/change-network.ts';
import { setAutolock } from './api/cluster/key-settings.ts';
import { createToken } from './ca/index.ts';
import type { ManagerConfig } from './config.ts';
import { rebalanceDelayMsDefault } from './rebalancer/index.ts';
import type { Store } from './store/index.ts';
import { markRestored } from './volumes/index.ts';

/** Restores a backup with this node as the only manager. Its nodes keep valid certificates, and former managers return as workers. */
export async function restoreCluster(store: Store, { nodeId, hostname }: ManagerConfig, file: string): Promise<void> {
  await store.restore(createReadStream(file));
  // Raise the cluster's format version. No older manager is left, and only the current format can mark the restored volume records as
  // possibly older than the nodes' disks.
  await store.update((tx) => {
    for (const { id } of tx.view.list('CLUSTER')) tx.patch('CLUSTER', id, { formatVersion });
  });
  await store.update((tx) => {
    markRestored(tx);
    // Drop each node's Raft membership, because Raft IDs start over in the restored cluster.
    for (const { manager: _, retiredRaftId: _retired, ...node } of tx.view.list('NODE')) {
      const status = { ...node.status, state: 'DOWN' as const, message: 'no heartbeat since the cluster was restored' };
      tx.update('NODE', { ...node, status, spec: { ...node.spec, role: 'WORKER' } });
    }
    tx.create('NODE', { id: nodeId, spec: { role: 'MANAGER' }, description: { hostname } });
    const cluster = tx.view.cluster();
    // A random epoch separates this cluster from the original, and from other restores of the same backup.
    if (cluster !== undefined) tx.patch('CLUSTER', cluster.id, { epoch: cluster.epoch + 1 + randomInt(2 ** 16) });
  });
}

/** The first transaction of a new cluster: the cluster, this node as its manager, and the networks that always exist. */
export async function seedCluster(
  store: Store,
  config: Pick<ManagerConfig, 'init' | 'nodeId' | 'hostname'>,
): Promise<void> {
  const { init, nodeId, hostname } = config;
  if (init === undefined) throw new Error('mode init requires the "init" section in the configuration');
  const spec = init.spec as ClusterSpecInput;
  const { addressPools = [] } = spec;
  await store.update((tx) => {
    tx.create('CLUSTER', {
      id: init.clusterId,
      spec: {
        rebalanceDelayMs: rebalanceDelayMsDefault,
        copyIntervalMs: copyIntervalMsDefault,
        releaseWatchMs: releaseWatchMsDefault,
        networkLayout: networkLayoutDefault,
        standbyRenewal: true,
        dataPathDetours: true,
        ...spec,
        addressPools: hasPool(addressPools, 4) ? addressPools : [...addressPools, ...newClusterPools()],
      },
      rootKey: init.rootKey,
      rootCertificate: init.rootCertificate,
      workerToken: createToken(init.rootCertificate),
      managerToken: createToken(init.rootCertificate),
      epoch: 1,
      formatVersion,
    });
    tx.create('NODE', { id: nodeId, spec: { role: 'MANAGER' }, description: { hostname } });
    setAutolock(tx, init.spec['autolock'] === true);
    for (const name of builtInNetworks) tx.create('NETWORK', { spec: { name, driver: name } });
  });
}

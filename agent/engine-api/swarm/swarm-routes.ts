import { AppError } from '../../../proto/rpc/error.ts';
import type { StateEncryption } from '../../encryption/index.ts';
import type { Exchange } from '../exchange.ts';
import type { Route } from '../router.ts';
import { object } from '../schema.ts';
import type { Handler } from '../server.ts';
import type { Cluster } from './cluster.ts';
import { lockRoutes } from './lock-routes.ts';
import { versionOf } from './request.ts';
import { refusedSwarmKeys, showCluster, toClusterSpec } from './swarm-spec.ts';
import { describeRoot } from './trust.ts';

const metricsTimeoutMs = 5000;

export function swarmRoutes(cluster: Cluster, encryption: StateEncryption): Route<Handler>[] {
  return [
    {
      method: 'GET',
      pattern: '/swarm',
      handler: async (exchange) => {
        const stored = await cluster.find('CLUSTER', '');
        const tokens = { Worker: stored.workerToken, Manager: stored.managerToken };
        exchange.send(200, { ...showCluster(stored, await describeRoot(stored.rootCertificate)), JoinTokens: tokens });
      },
    },
    {
      method: 'GET',
      pattern: '/metrics',
      role: 'read-only',
      handler: async (exchange) => {
        const { text } = await cluster.control.metrics({}, { timeoutMs: metricsTimeoutMs });
        exchange.stream('text/plain; version=0.0.4').end(text);
      },
    },
    { method: 'POST', pattern: '/swarm/update', handler: (exchange) => update(cluster, encryption, exchange) },
    ...lockRoutes(cluster, encryption),
  ];
}

async function update(cluster: Cluster, encryption: StateEncryption, exchange: Exchange): Promise<void> {
  const { id, spec: present } = await cluster.find('CLUSTER', '');
  const version = versionOf(exchange, 'swarm');
  const spec = toClusterSpec(await exchange.json(object, refusedSwarmKeys), present);
  const unlockKey = exchange.flag('rotateManagerUnlockKey');
  if (unlockKey && !spec.autolock)
    throw new AppError('invalid', 'cannot rotate the unlock key: autolock is not turned on');
  await cluster.change('CLUSTER', spec.name, { action: 'UPDATE', object: { cluster: { id, version, spec } } });
  if (exchange.flag('rotateWorkerToken')) await cluster.control.rotateToken({ role: 'WORKER' });
  if (exchange.flag('rotateManagerToken')) await cluster.control.rotateToken({ role: 'MANAGER' });
  if (unlockKey) await encryption.rotate({ unlockKey });
  else if (spec.autolock !== present.autolock) await encryption.applyChange();
  exchange.send(200);
}

import { AppError } from '../../../proto/rpc/error.ts';
import type { Exchange } from '../exchange.ts';
import type { Route } from '../router.ts';
import { object } from '../schema.ts';
import type { Handler } from '../server.ts';
import type { Cluster } from './cluster.ts';
import { versionOf } from './request.ts';
import { refusedSwarmKeys, showCluster, toClusterSpec } from './swarm-spec.ts';
import { describeRoot } from './trust.ts';

const metricsTimeoutMs = 5000;

export function swarmRoutes(cluster: Cluster): Route<Handler>[] {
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
      handler: async (exchange) => {
        const { text } = await cluster.control.metrics({}, { timeoutMs: metricsTimeoutMs });
        exchange.stream('text/plain; version=0.0.4').end(text);
      },
    },
    { method: 'POST', pattern: '/swarm/update', handler: (exchange) => update(cluster, exchange) },
    {
      method: 'GET',
      pattern: '/swarm/unlockkey',
      handler: async (exchange) => {
        await cluster.ready();
        // Docker's answer where managers do not lock themselves.
        exchange.send(200, { UnlockKey: '' });
      },
    },
    {
      method: 'POST',
      pattern: '/swarm/unlock',
      handler: () => {
        if (cluster.member === undefined) throw new AppError('unavailable', 'This node is not part of a swarm');
        throw new AppError('failedPrecondition', 'swarm is not locked');
      },
    },
  ];
}

async function update(cluster: Cluster, exchange: Exchange): Promise<void> {
  const { id, spec: present } = await cluster.find('CLUSTER', '');
  const version = versionOf(exchange, 'swarm');
  if (exchange.flag('rotateManagerUnlockKey')) {
    throw new AppError('invalid', 'rotateManagerUnlockKey is not supported: autolock is not available');
  }
  const spec = toClusterSpec(await exchange.json(object, refusedSwarmKeys), present);
  await cluster.change('CLUSTER', spec.name, { action: 'UPDATE', object: { cluster: { id, version, spec } } });
  if (exchange.flag('rotateWorkerToken')) await cluster.control.rotateToken({ role: 'WORKER' });
  if (exchange.flag('rotateManagerToken')) await cluster.control.rotateToken({ role: 'MANAGER' });
  exchange.send(200);
}

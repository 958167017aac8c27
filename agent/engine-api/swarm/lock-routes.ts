import * as z from 'zod';
import { AppError } from '../../../proto/rpc/error.ts';
import type { StateEncryption } from '../../encryption/index.ts';
import type { Route } from '../router.ts';
import { text } from '../schema.ts';
import type { Handler } from '../server.ts';
import type { Cluster } from './cluster.ts';

export function lockRoutes(cluster: Cluster, encryption: StateEncryption): Route<Handler>[] {
  return [
    {
      method: 'GET',
      pattern: '/swarm/unlockkey',
      handler: async (exchange) => {
        await cluster.ready();
        exchange.send(200, { UnlockKey: await encryption.unlockKey() });
      },
    },
    {
      method: 'POST',
      pattern: '/swarm/unlock',
      handler: async (exchange) => {
        if (cluster.member === undefined && cluster.lockReason === undefined)
          throw new AppError('unavailable', 'This node is not part of a swarm');
        await encryption.unlock((await exchange.json(z.object({ UnlockKey: text }))).UnlockKey ?? '');
        exchange.send(200);
      },
    },
    {
      method: 'POST',
      pattern: '/tallship/rotate-keys',
      handler: async (exchange) => {
        await cluster.ready();
        await encryption.rotate({ unlockKey: exchange.flag('unlockKey') });
        exchange.send(200);
      },
    },
  ];
}

import type { Duplex } from 'node:stream';
import { toAppError } from '../../../proto/rpc/error.ts';
import { Engine } from '../engine.ts';

/** The ID of the cluster that an agent's host belongs to. Empty if it is in none, is locked, or cannot tell. */
export async function clusterIdOf(dial: () => Promise<Duplex>, signal: AbortSignal): Promise<string> {
  const engine = new Engine({ name: 'the remote host', dial }, signal);
  try {
    return (await engine.json<{ ID: string }>('GET', '/tallship/cluster')).ID;
  } catch (error) {
    if (toAppError(error).code !== 'notFound') throw error;
    // Older agents tell it only through their manager, which needs a leader.
    return (await engine.json<{ Swarm?: { Cluster?: { ID: string } } }>('GET', '/info')).Swarm?.Cluster?.ID ?? '';
  }
}

import type { Node } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';

/** A node by ID, ID prefix or hostname. `self` is the local node, unless a node has that name. */
export async function findNode(context: Context, reference: string): Promise<Node> {
  const control = await context.control();
  try {
    return await control.get('NODE', reference);
  } catch (error) {
    if (reference !== 'self' || !(error instanceof AppError) || error.code !== 'notFound') throw error;
    return control.get('NODE', await localNodeId(context));
  }
}

export async function localNodeId(context: Context): Promise<string> {
  const info = await (await context.engine()).json<{ Swarm?: { NodeID?: string } }>('GET', '/info');
  if (!info.Swarm?.NodeID) throw new AppError('failedPrecondition', 'this host is not part of a cluster');
  return info.Swarm.NodeID;
}

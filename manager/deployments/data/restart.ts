/** Keeps a deployment from stopping services that could not start again. */
import { command } from '../../../proto/base/text/command-line.ts';
import { acceptsTasks } from '../../../proto/model/cluster/shutdown.ts';
import type { Node, Service } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { describeCopy } from '../../volumes/kept/index.ts';
import type { LocalCopy } from './local-copies.ts';

/** Throws if one of the services is running, and a node that has their data takes no new tasks. */
export function requireRestart(
  view: View,
  services: readonly Service[],
  copies: readonly Pick<LocalCopy, 'data' | 'nodeId'>[],
): void {
  if (!services.some(({ id }) => view.tasksOfService(id).some(({ status }) => status.state === 'RUNNING'))) return;
  for (const copy of copies) {
    const node = view.get('NODE', copy.nodeId);
    const remedy = node && remedyFor(node);
    if (node === undefined || remedy === undefined) continue;
    const problem = `${describeCopy(copy)} is on ${node.description.hostname}, which accepts no tasks`;
    throw new AppError('failedPrecondition', `${problem}, so its services could not start again; ${remedy}`);
  }
}

function remedyFor(node: Node): string | undefined {
  const { hostname, diskPressure } = node.description;
  if (node.spec.availability !== 'ACTIVE')
    return `first run ${command('node', 'update', '--availability', 'active', hostname)}`;
  if (diskPressure !== undefined) return `${diskPressure}; first free space there, as ${command('status')} advises`;
  return acceptsTasks(node) ? undefined : `to see why, run ${command('status')}`;
}

/** Keeps a deployment from stopping services that could not start again. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { acceptsTasks } from '../../../proto/model/cluster/shutdown.ts';
import { isGlobal, isWanted, type Node, type Service, type Task } from '../../../proto/model/index.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { fitsElsewhere } from '../../scheduler/index.ts';
import type { View } from '../../store/index.ts';
import { describeCopy } from '../../volumes/kept/index.ts';
import type { LocalCopy } from './local-copies.ts';

type Copies = readonly Pick<LocalCopy, 'data' | 'nodeId'>[];

/** Throws if one of the `stopped` services is running, and some service would then wait for a node that takes no new tasks. */
export function requireRestart(
  view: View,
  { users, stopped }: Record<'users' | 'stopped', readonly Service[]>,
  next: readonly ServiceSpec[],
  copies: Copies,
): void {
  if (!stopped.some(({ id }) => view.tasksOfService(id).some(isRunning))) return;
  // Nothing has to start on the data's nodes if its `users` are stopped or scaled to 0.
  if (users.some(({ id }) => view.tasksOfService(id).some(isActive))) requireDataNodes(view, copies);
  requirePlacement(view, stopped, next);
}

function requireDataNodes(view: View, copies: Copies): void {
  for (const copy of copies) {
    const node = view.get('NODE', copy.nodeId);
    const remedy = node && remedyFor(node);
    if (node === undefined || remedy === undefined) continue;
    const problem = `${describeCopy(copy)} is on ${node.description.hostname}, which accepts no tasks`;
    throw new AppError('failedPrecondition', `${problem}, so its services could not start again; ${remedy}`);
  }
}

/**
 * Throws if one of the services runs a replica on a node that takes no new tasks, and no other node could run it with its spec in `next`. A
 * global service is left out, because it has no task to place on such a node.
 */
function requirePlacement(view: View, services: readonly Service[], next: readonly ServiceSpec[]): void {
  for (const service of services) {
    const spec = next.find(({ name }) => name === service.spec.name);
    if (spec === undefined || isGlobal(spec.mode) || spec.replicas === 0) continue;
    for (const task of view.tasksOfService(service.id).filter((one) => isWanted(one) && isRunning(one))) {
      const node = view.get('NODE', task.nodeId);
      const remedy = node?.status.state === 'READY' ? remedyFor(node) : undefined;
      if (node === undefined || remedy === undefined) continue;
      if (fitsElsewhere(view, { ...task, spec: spec.task }, { ...service, spec })) continue;
      const problem = `service ${spec.name} can run only on ${node.description.hostname}, which accepts no tasks`;
      throw new AppError('failedPrecondition', `${problem}, so it could not start again; ${remedy}`);
    }
  }
}

function isRunning({ status }: Task): boolean {
  return status.state === 'RUNNING';
}

function remedyFor(node: Node): string | undefined {
  const { hostname, diskPressure } = node.description;
  if (node.spec.availability !== 'ACTIVE')
    return `first run ${command('node', 'update', '--availability', 'active', hostname)}`;
  if (diskPressure !== undefined) return `${diskPressure}; first free space there, as ${command('status')} advises`;
  return acceptsTasks(node) ? undefined : `to see why, run ${command('status')}`;
}

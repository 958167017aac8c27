import type { VolumePlan } from '../../../proto/gen/tallship/v1/VolumePlan.ts';
import type { Service } from '../../../proto/model/index.ts';
import { describeLostProtection } from '../../../proto/model/stacks/lost-protection.ts';
import { stackLabel, stackOf } from '../../../proto/model/stacks/stack.ts';
import { setReplicas } from '../service/update.ts';
import { copiesOn } from '../volume/move.ts';
import type { Context } from '../../context.ts';
import { callIfSupported } from '../../legacy/managers.ts';
import type { ActionRequest } from '../../dashboard/tables-api.ts';
import { activateStep, drainStep, refuse, restartStep, rollbackStep, scaleStep, type Step } from './plans.ts';

export interface Prepared extends Step {
  /** A value that changes whenever someone changes the service or host, so that an outdated confirmation can be detected. */
  readonly basis: unknown;
}

/** Plans an action from the leader's current state, and changes nothing. Throws if it cannot be done. */
export async function prepare(context: Context, request: ActionRequest): Promise<Prepared> {
  const control = await context.control();
  const { action, id } = request;
  if (action === 'drain' || action === 'activate') {
    const node = await control.getExact('NODE', id);
    if (action === 'activate') return { ...activateStep(node), basis: node.spec };
    const [nodes, tasks, copies] = await Promise.all([
      control.list('NODE'),
      control.list('TASK', { nodeIds: [node.id] }),
      copiesOn(context, node),
    ]);
    return { ...drainStep({ node, nodes, tasks, copies }), basis: node.spec };
  }
  const service = await control.getExact('SERVICE', id);
  if (service.removing) refuse(`service ${service.spec.name} is being removed`);
  const step =
    action === 'restart'
      ? restartStep(service, await downHostsOf(context, service))
      : await specChange(context, service, request);
  return { ...step, basis: [service.specVersion, service.stopped] };
}

async function downHostsOf(context: Context, { id }: Service): Promise<string[]> {
  const control = await context.control();
  const [nodes, tasks] = await Promise.all([control.list('NODE'), control.list('TASK', { serviceIds: [id] })]);
  const used = new Set(tasks.map(({ nodeId }) => nodeId));
  return nodes.flatMap((node) => (node.status.state === 'DOWN' && used.has(node.id) ? node.description.hostname : []));
}

/** Plans a scale or a rollback. The manager previews what the new spec means for the service's volumes, as it does for a deploy. */
async function specChange(context: Context, service: Service, { replicas }: ActionRequest): Promise<Step> {
  const target = structuredClone(replicas === undefined ? service.previousSpec : service.spec);
  if (target === undefined) refuse(`service ${service.spec.name} has no previous spec to roll back to`);
  if (replicas !== undefined) setReplicas(target, replicas);
  const step = replicas === undefined ? rollbackStep(service, target) : scaleStep(service, replicas);
  const control = await context.control();
  const preview = (spec: Service['spec']): Promise<VolumePlan | undefined> =>
    callIfSupported(control, 'planVolumes', {
      services: [spec],
      dryRun: true,
      ...(replicas === undefined && { isRollback: true }),
    });
  const [before, after] = await Promise.all([preview(service.spec), preview(target)]);
  // Refuse only for errors that the new spec introduces, so that an existing problem does not block a change that may fix it.
  const errors = after?.errors.filter((error) => !before?.errors.includes(error)) ?? [];
  if (errors.length > 0) refuse(errors.join('\n'));
  const lost =
    replicas === undefined ? describeLostProtection(service.spec, target, await othersOf(context, service)) : [];
  return { ...step, warnings: [...step.warnings, ...lost, ...(after?.labelChanges ?? []), ...(after?.warnings ?? [])] };
}

/** The specs of the other services in a service's stack. */
async function othersOf(context: Context, { id, spec }: Service): Promise<Service['spec'][]> {
  const stack = stackOf(spec);
  if (stack === undefined) return [];
  const services = await (await context.control()).list('SERVICE', { labels: [`${stackLabel}=${stack}`] });
  return services.flatMap((one) => (one.id === id || one.removing ? [] : one.spec));
}

import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { StackPlan, Step } from '../../compose/diff.ts';
import type { Context } from '../../context.ts';
import { note } from '../../base/io.ts';
import { removeObjects, waitUntilGone } from './remove.ts';
import { listRevisions } from './revisions.ts';

/** Takes services whose profile is off, and what they use, out of the objects that a plan would remove. */
export function keepInactive(plan: StackPlan, inactiveServices: readonly string[]): StackPlan {
  const specs = plan.services.flatMap((step) =>
    step.action === 'extra' && inactiveServices.includes(step.name) ? [step.stored.spec] : [],
  );
  const without = <Spec>(steps: readonly Step<Spec>[], names: readonly string[]): Step<Spec>[] =>
    steps.filter(({ action, name }) => action !== 'extra' || !names.includes(name));
  return {
    services: without(plan.services, inactiveServices),
    networks: without(
      plan.networks,
      specs.flatMap(({ task }) => task.networks.map(({ network }) => network)),
    ),
    secrets: without(plan.secrets, specs.flatMap(filesOf)),
    configs: without(plan.configs, specs.flatMap(filesOf)),
  };
}

/** Removes the services and networks that the file no longer names. */
export async function prune(context: Context, { services, networks }: StackPlan, detach: boolean): Promise<void> {
  const control = await context.control();
  await removeObjects(control, 'SERVICE', extrasOf(services));
  if (!detach) {
    await waitUntilGone(context, extrasOf(services));
    await removeObjects(control, 'NETWORK', extrasOf(networks));
  } else if (extrasOf(networks).length > 0) note(context.io, 'warning: --detach leaves unused networks in place');
}

/** Removes old versions of secrets and configs that no service and no rollback needs. */
export async function removeUnusedData(context: Context, stack: string, plan: StackPlan): Promise<void> {
  if (extrasOf([...plan.secrets, ...plan.configs]).length === 0) return;
  const control = await context.control();
  const specs = (await control.list('SERVICE')).flatMap(({ spec, previousSpec }) => [spec, previousSpec ?? spec]);
  const usedIds = new Set(specs.flatMap(filesOf));
  const revisions = (await listRevisions(context, stack)) ?? [];
  const unused = (section: 'secrets' | 'configs'): string[] => {
    const retained = new Set(revisions.flatMap((revision) => revision[section]));
    return extrasOf(plan[section].filter(({ name }) => !retained.has(name))).filter((id) => !usedIds.has(id));
  };
  await removeObjects(control, 'SECRET', unused('secrets'));
  await removeObjects(control, 'CONFIG', unused('configs'));
}

function extrasOf(steps: readonly Step<unknown>[]): string[] {
  return steps.flatMap((step) => (step.action === 'extra' ? [step.stored.id] : []));
}

function filesOf({ task: { container } }: ServiceSpec): string[] {
  return [...container.secrets, ...container.configs].map(({ source }) => source);
}

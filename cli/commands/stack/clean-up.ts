import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { StackPlan, Step } from '../../compose/diff.ts';
import type { Context } from '../../context.ts';
import { note } from '../../io.ts';
import { removeObjects, waitUntilGone } from './remove.ts';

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

/** Removes what the file no longer names: old versions of secrets and configs always, the rest with `--prune`. */
export async function cleanUp(
  context: Context,
  planned: () => Promise<StackPlan>,
  flags: { readonly prune?: boolean; readonly detach?: boolean },
): Promise<void> {
  const control = await context.control();
  if (flags.prune) {
    const { services, networks } = await planned();
    await removeObjects(control, 'SERVICE', extrasOf(services));
    if (!flags.detach) {
      await waitUntilGone(context, extrasOf(services));
      await removeObjects(control, 'NETWORK', extrasOf(networks));
    } else if (extrasOf(networks).length > 0) note(context.io, 'warning: --detach leaves unused networks in place');
  }
  if (flags.detach) return;
  const { secrets, configs } = await planned();
  const specs = (await control.list('SERVICE')).flatMap(({ spec, previousSpec }) => [spec, previousSpec ?? spec]);
  const used = new Set(specs.flatMap(filesOf));
  const unused = (ids: readonly string[]): string[] => ids.filter((id) => !used.has(id));
  await removeObjects(control, 'SECRET', unused(extrasOf(secrets)));
  await removeObjects(control, 'CONFIG', unused(extrasOf(configs)));
}

function extrasOf(steps: readonly Step<unknown>[]): string[] {
  return steps.flatMap((step) => (step.action === 'extra' ? [step.stored.id] : []));
}

function filesOf({ task: { container } }: ServiceSpec): string[] {
  return [...container.secrets, ...container.configs].map(({ source }) => source);
}

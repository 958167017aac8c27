import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { Service } from '../../../proto/model/index.ts';
import type { Control } from '../../client/control.ts';
import { withDefaults } from '../../client/defaults.ts';
import type { StackPlan, StackSpecs, Step, StoredStack } from '../../compose/diff.ts';
import type { Project } from '../../compose/project.ts';
import { stackLabel, withNames } from '../../../proto/model/stack.ts';

export function specsOf({ services, networks, secrets, configs }: Project): StackSpecs {
  return {
    services: services.map(({ spec }) => withDefaults('ServiceSpec', spec)),
    networks: networks.map((spec) => withDefaults('NetworkSpec', spec)),
    secrets: secrets.map((spec) => withDefaults('DataSpec', spec)),
    configs: configs.map((spec) => withDefaults('DataSpec', spec)),
  };
}

interface LoadedStack extends StoredStack {
  readonly services: readonly Service[];
}

export async function loadStack(control: Control, stack: string): Promise<LoadedStack> {
  const labels = [`${stackLabel}=${stack}`];
  const [services, networks, secrets, configs] = await Promise.all([
    control.list('SERVICE', { labels }),
    // Unfiltered, because services may use objects from outside the stack.
    control.list('NETWORK'),
    control.list('SECRET'),
    control.list('CONFIG'),
  ]);
  const names = new Map([...networks, ...secrets, ...configs].map(({ id, spec }) => [id, spec.name]));
  const own = <T extends { spec: { labels: Record<string, string> } }>(all: readonly T[]): T[] =>
    all.filter(({ spec }) => spec.labels[stackLabel] === stack);
  return {
    services: services
      .filter(({ removing }) => !removing)
      .map((service) => ({ ...service, spec: withNames(service.spec, names) })),
    networks: own(networks),
    secrets: own(secrets),
    configs: own(configs),
  };
}

const fields = { networks: 'network', secrets: 'secret', configs: 'config', services: 'service' } as const;
type Section = keyof typeof fields;
const sections = Object.keys(fields) as Section[];

/** A plan's creations and updates, ordered so that referenced objects come first. */
export function changesOf(plan: StackPlan): ChangeInput[] {
  return sections.flatMap((section) => plan[section].flatMap((step) => changeOf(fields[section], step)));
}

function changeOf(field: (typeof fields)[Section], step: Step<unknown>): ChangeInput[] {
  if (step.action === 'create') return [{ action: 'CREATE', object: { [field]: { spec: step.spec } } }];
  if (step.action !== 'update') return [];
  const { id, version } = step.stored;
  return [{ action: 'UPDATE', object: { [field]: { id, version, spec: step.spec } } }];
}

export interface PlannedChange {
  readonly kind: (typeof fields)[Section] | 'image';
  readonly name: string;
  readonly action: 'create' | 'update' | 'remove' | 'build';
  readonly differences: readonly string[];
}

/** The plan for scripts. Old versions of secrets and configs are left out: they stay for as long as the history needs them. */
export function listChanges(plan: StackPlan, prunes: boolean): PlannedChange[] {
  return sections.flatMap((section) =>
    plan[section].flatMap((step): PlannedChange[] => {
      const common = { kind: fields[section], name: step.name };
      if (step.action === 'update') return [{ ...common, action: 'update', differences: step.differences }];
      if (step.action === 'create') return [{ ...common, action: 'create', differences: [] }];
      const isRemoved = step.action === 'extra' && prunes && (section === 'services' || section === 'networks');
      return isRemoved ? [{ ...common, action: 'remove', differences: [] }] : [];
    }),
  );
}

const signs = { create: '+', update: '~', unchanged: '=', extra: '-' } as const;

/** The plan for display. With `prunes`, extra objects are removed. */
export function planLines(plan: StackPlan, prunes: boolean): string[] {
  return sections.flatMap((section) =>
    plan[section].flatMap((step) => {
      const kind = fields[section];
      const isOldData = kind === 'secret' || kind === 'config';
      const extra = isOldData
        ? 'remove once no rollback needs it'
        : prunes
          ? 'remove'
          : 'keep (not in the file; --prune removes it)';
      const words = { create: 'create', update: 'update', unchanged: 'unchanged', extra }[step.action];
      const differences = step.action === 'update' ? step.differences.map((line) => `      ${line}`) : [];
      return [`  ${signs[step.action]} ${kind} ${step.name}: ${words}`, ...differences];
    }),
  );
}

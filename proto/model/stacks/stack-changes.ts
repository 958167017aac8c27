import type { ChangeInput } from '../../gen/tallship/v1/Change.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { composeDifferences } from './compose-differences.ts';
import { passwordSecretsOf } from '../routes/domain-labels.ts';
import { formatRoute } from '../routes/domain-name.ts';
import { hideValues } from './hidden-values.ts';
import type { Service } from '../objects.ts';
import { withoutSettings, withoutVolumeSettings } from '../data/replication-options.ts';
import { describeWeakened, withInheritedProtection, type Inheriting } from '../routes/route-protections.ts';
import { describeRoute, portOfSpec } from '../routes/routes.ts';
import { withScopesInHooks } from '../services/pre-start.ts';
import { optionsOf } from '../services/service-options.ts';
import type { StackPlan, Step } from './stack-plan.ts';
import { buildInputsLabel, imageLabel, stackOf } from './stack.ts';

const fields = { networks: 'network', secrets: 'secret', configs: 'config', services: 'service' } as const;
type Section = keyof typeof fields;
const sections = Object.keys(fields) as Section[];

/** Converts the creations and updates of a stack's plan to store changes, ordered so that referenced objects come first. */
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

/**
 * Lists a plan's changes for scripts. Old versions of secrets and configs are left out, because they stay for as long as the history needs
 * them.
 */
export function listChanges(plan: StackPlan, prunes: boolean, showsValues = false): PlannedChange[] {
  return sections.flatMap((section) =>
    plan[section].flatMap((step): PlannedChange[] => {
      const common = { kind: fields[section], name: step.name };
      if (step.action === 'update')
        return [
          {
            ...common,
            action: 'update',
            differences: showsValues ? step.differences : step.differences.map(hideValues),
          },
        ];
      if (step.action === 'create') return [{ ...common, action: 'create', differences: [] }];
      const isRemoved = step.action === 'extra' && prunes && (section === 'services' || section === 'networks');
      return isRemoved ? [{ ...common, action: 'remove', differences: [] }] : [];
    }),
  );
}

const signs = { create: '+', update: '~', unchanged: '=', extra: '-' } as const;

/** Describes an object's update in lines for the plan. Digests are cut to 12 digits, as image IDs are shown. */
export function describeUpdate(
  before: object | ServiceSpec,
  after: object | ServiceSpec,
  differences: readonly string[],
  showsValues = false,
): string[] {
  const plain = (spec: object | ServiceSpec): object =>
    'task' in spec ? withScopesInHooks({ ...spec, task: withoutVolumeSettings(spec.task) }) : spec;
  const lines = [
    ...composeDifferences(plain(before), plain(after), showsValues),
    // Add the differences that do not come from any key of the Compose file.
    ...differences.filter((line) => /^(files at |origin of |state: |update: |task\.forceUpdate: )/.test(line)),
  ].filter((line) => !line.startsWith(`labels.${buildInputsLabel}:`));
  const settings = 'task' in before && 'task' in after ? describeVolumeSettings(before, after) : [];
  return [...(lines.length > 0 ? lines : differences.map(hideValues)), ...settings].map((line) =>
    line
      .replace(/^task\.forceUpdate: .*/, 'tasks: replaced, even if nothing else changes')
      .replace(`labels.${imageLabel}:`, 'built image:')
      .replace(/sha256:([0-9a-f]{12})[0-9a-f]{52}\b/g, '$1'),
  );
}

/** Names the settings that change in a service's mounts. The plan's lines for volumes show the values that are in effect. */
function describeVolumeSettings(before: ServiceSpec, after: ServiceSpec): string[] {
  return after.task.container.mounts.flatMap(({ source, target, volumeLabels }) => {
    const old = before.task.container.mounts.find((one) => one.source === source && one.target === target);
    if (old === undefined) return [];
    const all = { ...old.volumeLabels, ...volumeLabels };
    const others = withoutSettings(all);
    const keys = Object.keys(all).filter((key) => !(key in others) && old.volumeLabels[key] !== volumeLabels[key]);
    return keys.length === 0 ? [] : `volumes: the settings of ${source || target} change (${keys.join(', ')})`;
  });
}

type PlannedRoute = Inheriting & { readonly spec: ServiceSpec };

export function routesOf(specs: readonly ServiceSpec[]): PlannedRoute[] {
  const routes = specs.flatMap((spec) => optionsOf(spec).domain?.routes.map((route) => ({ ...route, spec })) ?? []);
  return withInheritedProtection(routes, ({ spec }) => spec.labels);
}

function routesAround(steps: readonly Step<ServiceSpec>[], prunes: boolean): [PlannedRoute[], PlannedRoute[]] {
  const staying = steps.filter(({ action }) => action !== 'extra' || !prunes);
  return [
    routesOf(steps.flatMap((step) => (step.action === 'create' ? [] : step.stored.spec))),
    routesOf(staying.map((step) => ('spec' in step ? step.spec : step.stored.spec))),
  ];
}

/**
 * The plan's lines about domains, by service name. The plan shows how the routes were understood, because the port is often inferred and
 * YAML can split a list of domains.
 */
function domainLines(before: readonly PlannedRoute[], after: readonly PlannedRoute[]): Map<string, string[]> {
  const passwords = new Map(before.map((route) => [formatRoute(route), route.passwordSecret]));
  const linesOf = (port: number, routes: readonly PlannedRoute[]): string[] => {
    const groups = Map.groupBy(routes, (route) => {
      if (route.redirectTo !== undefined) return `with a redirect to ${route.redirectTo}`;
      const options = describeRoute(route).join(', ');
      return `from container port ${route.port ?? port}${options && ` (${options})`}`;
    });
    const changed = routes.filter((route) => {
      const old = passwords.get(formatRoute(route));
      return old && route.passwordSecret && old !== route.passwordSecret;
    });
    return [
      ...[...groups].map(([how, some]) => `      serves ${some.map(formatRoute).join(', ')} ${how}`),
      ...[...Map.groupBy(changed, ({ passwordSecret }) => passwordSecret)].map(
        ([name, some]) =>
          `      the password of ${some.map(formatRoute).join(', ')} changes to the one in secret ${name}`,
      ),
    ];
  };
  return new Map(
    [...Map.groupBy(after, ({ spec }) => spec)].map(([spec, routes]) => {
      const port = portOfSpec(spec);
      return [spec.name, port === undefined ? [] : linesOf(port, routes)];
    }),
  );
}

/** Formats a plan for display. With `prunes`, objects that are not in the file are shown as removed. */
export function planLines(plan: StackPlan, prunes: boolean, showsValues = false): string[] {
  const routes = routesAround(plan.services, prunes);
  const domains = domainLines(...routes);
  const lines = sections.flatMap((section) =>
    plan[section].flatMap((step) => {
      const kind = fields[section];
      const isOldData = kind === 'secret' || kind === 'config';
      const extra = isOldData
        ? 'remove once no rollback needs it'
        : prunes
          ? 'remove'
          : 'keep (not in the file; --prune removes it)';
      const words = { create: 'create', update: 'update', unchanged: 'unchanged', extra }[step.action];
      const differences =
        step.action === 'update' ? describeUpdate(step.stored.spec, step.spec, step.differences, showsValues) : [];
      const served = section === 'services' ? (domains.get(step.name) ?? []) : [];
      return [
        `  ${signs[step.action]} ${kind} ${step.name}: ${words}`,
        ...served,
        ...differences.map((line) => `      ${line}`),
      ];
    }),
  );
  return [...lines, ...describeWeakened(...routes).map((line) => `  ! ${line}`)];
}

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

/** Adds the stopped services that a deploy starts, and the paused updates that it retries, to the plan. Each is shown as an update. */
export function withStarts(plan: StackPlan, stored: readonly Service[]): StackPlan {
  const byId = new Map(stored.map((service) => [service.id, service]));
  const services = plan.services.map((step): Step<ServiceSpec> => {
    if (step.action === 'create' || step.action === 'extra') return step;
    const service = byId.get(step.stored.id);
    const isRetry = step.action === 'unchanged' && service?.update.state === 'UPDATE_PAUSED';
    const starts = [
      ...(service?.stopped ? ['state: stopped -> running'] : []),
      ...(isRetry ? ['update: paused -> tried again'] : []),
    ];
    if (starts.length === 0) return step;
    const { spec = step.stored.spec, differences = [] } = step.action === 'update' ? step : {};
    return { ...step, action: 'update', spec, differences: [...differences, ...starts] };
  });
  return { ...plan, services };
}

/**
 * A warning for each service that stays stopped although its spec was changed. Only a deploy starts a stopped service when it changes it.
 */
export function stoppedWarnings(services: readonly Service[]): string[] {
  return services
    .filter(({ stopped, removing }) => stopped && !removing)
    .map(
      ({ spec }) =>
        `service ${spec.name} stays stopped; start it with \`tsctl stack start -p ${stackOf(spec)} ${spec.name}\``,
    );
}

export function extrasOf(steps: readonly Step<unknown>[]): string[] {
  return steps.flatMap((step) => (step.action === 'extra' ? [step.stored.id] : []));
}

/** The secrets and configs that a spec refers to. Route passwords always refer to a secret by name; the other references may be IDs. */
export function filesOf({ labels, task: { container } }: ServiceSpec): string[] {
  return [...[...container.secrets, ...container.configs].map(({ source }) => source), ...passwordSecretsOf(labels)];
}

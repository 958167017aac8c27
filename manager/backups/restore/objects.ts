/** Decides which services, networks, secrets and configs of a backup a restore has to create. */
import { hash } from 'node:crypto';
import type { DataSpec } from '../../../proto/gen/tallship/v1/DataSpec.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isOfLoader } from '../../../proto/model/backups/restore.ts';
import { passwordSecretsOf } from '../../../proto/model/routes/domain-labels.ts';
import { isJob, optionsOf, type Secret, type Service } from '../../../proto/model/index.ts';
import type { Objects } from '../../../proto/model/stacks/stack-copy.ts';
import { stackLabel, withNames } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import type { SavedState } from './repository.ts';

export type { Objects };

export function stackOf({ labels }: Pick<ServiceSpec, 'labels'>): string {
  return labels[stackLabel] ?? '';
}

export function hasStack(view: View, stack: string): boolean {
  return view.lookup('SERVICE', 'stack', stack).some(({ removing }) => !removing);
}

/**
 * The names of the previews and of a rehearsal's copy in a saved state. Restores leave them out, because nothing would remove them again.
 */
function temporaryStacksIn(state: SavedState): Set<string> {
  const copies = state.list('backupConfig').flatMap(({ rehearsalCopy }) => rehearsalCopy?.name ?? []);
  return new Set([...copies, ...state.list('stack').flatMap(({ id, preview }) => (preview ? id : []))]);
}

/** The restorable services in a saved state: those of one stack, or all of them if `stack` is empty. */
export function savedServices(state: SavedState, stack: string): Service[] {
  const temporary = temporaryStacksIn(state);
  // A deployment would have started the services again that it had stopped to replace their data.
  const pausedIds = new Set(state.list('deployment').flatMap((one) => one.pausedIds));
  return state
    .list('service')
    .filter((service) => !service.removing && !optionsOf(service).oneOff && !temporary.has(stackOf(service.spec)))
    .filter(({ spec }) => !isOfLoader(state.list('restore'), spec.name))
    .filter(({ spec }) => stack === '' || stackOf(spec) === stack)
    .map((service) => (pausedIds.has(service.id) ? { ...service, stopped: false } : service));
}

/** Whether a service is an unscheduled job outside any stack. A restore does not create such a job, because that would run it again. */
export function isSingleRun(service: Service): boolean {
  return isJob(service.spec.mode) && optionsOf(service).schedule === undefined && stackOf(service.spec) === '';
}

/** The name that users know, also for an earlier version of a rotated secret or config. */
export function dataNameOf({ spec, rotation }: Secret): string {
  return rotation?.name ?? spec.name;
}

/** Derives a volume name from `seed`, in the format that nodes use for anonymous volumes. */
export function anonymousNameOf(seed: string): string {
  return hash('sha256', seed);
}

/**
 * The specs of the saved services, with the networks, secrets and configs that they refer to. `withUnused` adds all other networks, secrets
 * and configs, except those of previews.
 */
export function objectsOf(state: SavedState, saved: readonly Service[], withUnused: boolean): Objects {
  const networks = state.list('network').filter(({ removing }) => !removing);
  const [secrets, configs] = [state.list('secret'), state.list('config')];
  const names = new Map([
    ...networks.map(({ id, spec }) => [id, spec.name] as const),
    ...[...secrets, ...configs].map((data) => [data.id, dataNameOf(data)] as const),
  ]);
  const services = saved.map(({ id, spec }) => withServiceId(withNames(spec, names), id));
  const temporary = temporaryStacksIn(state);
  const isAdded = (spec: Pick<DataSpec, 'labels'>): boolean => withUnused && !temporary.has(stackOf(spec));
  const used = (kind: 'secrets' | 'configs', all: readonly Secret[]): DataSpec[] => {
    const wanted = new Set(services.flatMap(({ task }) => task.container[kind].map(({ source }) => source)));
    if (kind === 'secrets')
      for (const name of services.flatMap(({ labels }) => passwordSecretsOf(labels))) wanted.add(name);
    const current = all.filter((data) => dataNameOf(data) === data.spec.name);
    return current.map(({ spec }) => spec).filter((spec) => isAdded(spec) || wanted.has(spec.name));
  };
  const attached = new Set(services.flatMap(({ task }) => task.networks.map(({ network }) => network)));
  const created = new Set(services.map(({ name }) => name));
  return {
    services,
    networks: networks.map(({ spec }) => spec).filter((spec) => isAdded(spec) || attached.has(spec.name)),
    secrets: used('secrets', secrets),
    configs: used('configs', configs),
    stoppedServices: saved.filter(({ stopped }) => stopped).map(({ spec }) => spec.name),
    dependencies: dependenciesIn(state).filter(({ service, on }) => created.has(service) && created.has(on.name)),
  };
}

/** The dependencies between the saved services, from the last deployment of each stack. */
export function dependenciesIn(state: SavedState): Objects['dependencies'] {
  const deployments = state.list('deployment').toSorted((a, b) => a.status.number - b.status.number);
  return [...new Map(deployments.map((one) => [one.status.stack, one.dependencies])).values()].flat();
}

/**
 * Replaces the `.Service.ID` template in mount sources with the saved ID. The restored service gets a new ID, but its data is named after
 * the old one.
 */
function withServiceId(spec: ServiceSpec, id: string): ServiceSpec {
  const { task } = spec;
  const mounts = task.container.mounts.map((mount) => ({
    ...mount,
    source: mount.source.replaceAll(/\{\{-?\s*\.Service\.ID\s*-?\}\}/g, id),
  }));
  return { ...spec, task: { ...task, container: { ...task.container, mounts } } };
}

/** Drops the networks, secrets and configs that already exist, because a restore uses those as they are. */
export function withoutExisting(objects: Objects, view: View): Objects {
  return {
    ...objects,
    networks: objects.networks.filter(({ name }) => view.byName('NETWORK', name) === undefined),
    secrets: objects.secrets.filter(({ name }) => view.byName('SECRET', name) === undefined),
    configs: objects.configs.filter(({ name }) => view.byName('CONFIG', name) === undefined),
  };
}

export function namesOf({ services, networks, secrets, configs }: Objects): string[] {
  return Object.entries({ service: services, network: networks, secret: secrets, config: configs }).flatMap(
    ([kind, specs]) => specs.map(({ name }) => `${kind} ${name}`),
  );
}

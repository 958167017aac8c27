import { autoscaleLabel } from '../../../proto/model/services/autoscale.ts';
import { accessLabel } from '../../../proto/model/data/data-access.ts';
import { optionsOf } from '../../../proto/model/services/service-options.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { VolumePlan } from '../../../proto/gen/tallship/v1/VolumePlan.ts';
import {
  describeSource,
  isBindSource,
  isEqual,
  isGlobal,
  mountsOf,
  normalizeSource,
  type DataMount,
  type VolumeUser,
} from '../../../proto/model/index.ts';
import { seeWaysOut } from '../../../proto/model/data/recovery-advice.ts';
import { describeFault, type Fault } from '../../../proto/model/health/faults/fault.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import type { View } from '../../store/index.ts';
import { findContradiction, isLocal } from '../placement/affinity.ts';
import { anonymousReplicaProblems } from './anonymous-changes.ts';
import { copiesOf } from '../inventory/copies.ts';
import { hostPeersOf } from '../placement/host-ties.ts';
import { copyOn, Volumes } from '../volumes.ts';
import { ambiguityOf, unavailabilityOf, unusabilityOf } from '../placement/data-faults.ts';
import { isEligible, pinOf, type DataContext, type Pin } from '../placement/pin.ts';
import { explainStateful } from '../placement/stateful.ts';
import { newRivalsOf, serverErrors } from './server-errors.ts';
import { describeSettingsChanges, previewSettings } from '../settings/index.ts';
import { isReplicatedMount } from '../settings/labels.ts';
import { needsOneCopy } from '../placement/sharing.ts';
import { isSingle, slotsOf, Users } from '../inventory/users.ts';
import { databasesOf, describeDatabase, writersOfService } from '../inventory/writers.ts';

interface Use {
  readonly user: VolumeUser;
  readonly mount: DataMount;
}

/** The maximum number of replicas that a dry run checks, which limits the work of one request. The scheduler later checks every slot. */
const slotsMax = 256;

/** Predicts how new service specs would affect their data, before they are stored. */
export class DataPreview {
  readonly #users: readonly VolumeUser[];
  readonly #volumes: Volumes;
  readonly #others: readonly VolumeUser[];
  #cachedContext: DataContext | undefined;

  /** `others` replace the stored specs of the services that `specs` are compared with, and are not judged themselves. */
  constructor(view: View, specs: readonly ServiceSpec[], others: readonly ServiceSpec[] = []) {
    const userOf = (spec: ServiceSpec): VolumeUser => ({
      id: view.byName('SERVICE', spec.name)?.id ?? '{{.Service.ID}}',
      spec: { ...spec, replicas: Math.min(spec.replicas, slotsMax) },
    });
    this.#volumes = new Volumes(view);
    this.#users = specs.map(userOf);
    this.#others = others.map(userOf);
  }

  get #context(): DataContext {
    if (this.#cachedContext === undefined) {
      const users = Users.of(this.#volumes.view);
      for (const user of [...this.#others, ...this.#users]) users.set(user.spec.name, user);
      this.#cachedContext = { volumes: this.#volumes, users };
    }
    return this.#cachedContext;
  }

  /** Why the specs cannot be stored in a transaction that also removes the services named `removed`. */
  errors(removed: readonly string[] = []): string[] {
    const autoscaleErrors = this.#autoscaleErrors();
    if (autoscaleErrors.length > 0) return autoscaleErrors;
    return [...this.#separationErrors(), ...this.#serverErrors(({ spec }) => !removed.includes(spec.name))];
  }

  /** The names of the other services whose tasks would keep those of the specs from starting, because a database has one server. */
  rivals(): string[] {
    return this.#writing().flatMap((user) => newRivalsOf(user, this.#context));
  }

  #writing(): VolumeUser[] {
    return this.#users.filter((user) => writersOfService(user, this.#volumes).length > 0);
  }

  /** For each spec, why its state prevents adding and removing replicas freely. Undefined for a stateless service. */
  stateful(): (string | undefined)[] {
    return this.#users.map((user) => this.#explainStateful(user));
  }

  #explainStateful(user: VolumeUser): string | undefined {
    return explainStateful(user, this.#volumes, () => this.#context);
  }

  /**
   * Refuses the autoscale label on a stateful service. A service whose database was detected only after it got the label can still be
   * updated.
   */
  #autoscaleErrors(): string[] {
    const problemOf = (user: VolumeUser | undefined): string | undefined =>
      user && optionsOf(user).autoscale && this.#explainStateful(user);
    return this.#users.flatMap((user) => {
      const problem = problemOf(user);
      if (problem === undefined || problem === problemOf(this.#volumes.view.byName('SERVICE', user.spec.name)))
        return [];
      return [`service ${user.spec.name} cannot have the label ${autoscaleLabel}: ${problem}`];
    });
  }

  #serverErrors(counts: (other: VolumeUser) => boolean): string[] {
    return [
      ...this.#writing().flatMap((user) => serverErrors(user, counts, this.#context)),
      ...this.#users.flatMap((user) => anonymousReplicaProblems(user, this.#volumes.view).errors),
    ];
  }

  /**
   * Refuses changes that would separate a service from its data. A service that is already separated can still be updated if its placement
   * and mounts stay the same.
   */
  #separationErrors(): string[] {
    const volumes = this.#volumes;
    const relevant = ({ task }: ServiceSpec): unknown => [task.placement, task.container.mounts];
    const holdsData = ({ source, nodeIds }: Pin): boolean =>
      nodeIds.some((nodeId) => copyOn(volumes.get(source), nodeId)?.state !== 'COPY_RESERVED');
    return this.#users.flatMap((user) => {
      const stored = volumes.view.byName('SERVICE', user.spec.name);
      if (stored !== undefined && isEqual(relevant(stored.spec), relevant(user.spec))) return [];
      const problem = this.#pinsBySlot(user)
        .map((pins) => findContradiction(user, pins.filter(holdsData), volumes))
        .find(Boolean);
      return problem === undefined ? [] : [`service ${user.spec.name}: ${explainSeparation(problem)}`];
    });
  }

  plan({ isRollback = false } = {}): VolumePlan {
    const volumes = this.#volumes;
    const uses = this.#users.flatMap((user) =>
      (isGlobal(user.spec.mode) ? [0] : slotsOf(user, volumes.view))
        .flatMap((slot, at) => mountsOf(user, slot).filter(({ perSlot }) => perSlot || at === 0))
        .map((mount) => ({ user, mount })),
    );
    const sources = [...Map.groupBy(uses, ({ mount }) => mount.source)].filter(([source]) => isLocal(source, volumes));
    const warnings = [
      ...sources.flatMap(([source, own]) => this.#sharingWarnings(source, own)),
      ...this.#users.flatMap((user) => this.#pinsBySlot(user).flat()).flatMap((pin) => this.#pinWarnings(pin)),
      ...this.#users.flatMap((user) => anonymousReplicaProblems(user, volumes.view).warnings),
    ];
    // Look for conflicting database servers only among the new specs. The deploy may remove a stored service first, which only its
    // transactions show.
    const errors = [...this.#separationErrors(), ...this.#serverErrors((other) => this.#users.includes(other))];
    for (const [source, own] of sources) {
      // A conflict over a host path is only a warning, because a new path may turn out to be a file or a network mount.
      (isBindSource(source) ? warnings : errors).push(...this.#placementConflicts(source, own));
    }
    const planned = sources.map(([source, own]) => ({
      source,
      services: namesOf(own),
      copies: copiesOf(source, volumes),
    }));
    // Take only the warnings about volume labels here. Errors come from the deploy's transactions, which know what the deploy removes.
    const settings = previewSettings(volumes.view, this.#users, { isRollback });
    const labelChanges = describeSettingsChanges(volumes.view, settings);
    return {
      volumes: planned,
      warnings: [...new Set([...warnings, ...settings.warnings, ...settings.kept])],
      errors,
      labelChanges,
    };
  }

  /** The specs that affect where another service is placed, for example because the two share a volume. */
  grouped(): ServiceSpec[] {
    const names = new Set<string>();
    for (const user of this.#users) {
      const group = names.has(user.spec.name)
        ? []
        : this.#context.users.groupOf(
            user,
            (member, mount) => needsOneCopy(member, mount, this.#context),
            (member) => hostPeersOf(member, this.#context),
          );
      for (const peer of group) names.add(peer.spec.name).add(user.spec.name);
    }
    return this.#users.map(({ spec }) => spec).filter(({ name }) => names.has(name));
  }

  #pinsBySlot(user: VolumeUser): Pin[][] {
    if (isGlobal(user.spec.mode)) return [];
    return slotsOf(user, this.#volumes.view).map((slot) =>
      mountsOf(user, slot).map((mount) => pinOf(user, slot, mount, this.#context)),
    );
  }

  #pinWarnings(pin: Pin): string[] {
    const volumes = this.#volumes;
    const choice = `choose one with ${command('volume', 'adopt', pin.source, 'NODE')}, or ${seeWaysOut}`;
    if (pin.type === 'ambiguous') return [`${describeFault(ambiguityOf(pin, volumes))}; ${choice}`];
    if (pin.type !== 'data') return [];
    return pin.nodeIds.flatMap((nodeId) => {
      const node = volumes.view.get('NODE', nodeId);
      const fault = unavailabilityOf(pin.source, nodeId, volumes) ?? (node && unusabilityOf(pin.source, node, volumes));
      if (fault === undefined) return [];
      return fault.kind === 'data-held' ? describeFault(fault) : `${describeFault(fault)}; ${seeWaysOut}`;
    });
  }

  #sharingWarnings(source: string, uses: readonly Use[]): string[] {
    const what = describeSource(source);
    const warnings = uses.flatMap((use) => {
      const { mode, replicas } = use.user.spec;
      // Do not warn about a service without replicas or a member of a group. Members are meant to have separate copies, and never update
      // start-first.
      const isExempt = (replicas === 0 && !isGlobal(mode)) || optionsOf(use.user).memberOf !== undefined;
      return isExempt ? [] : [...this.#replicaWarnings(use), ...this.#orderWarnings(use)];
    });
    const names = namesOf(uses.filter((use) => this.#needsOneCopy(use)));
    const copies = copiesOf(source, this.#volumes).filter(({ services }) =>
      services.some((name) => names.includes(name)),
    );
    if (copies.length <= 1) return warnings;
    const places = copies.map(({ hostname, services }) => `${hostname} (${services.join(', ')})`);
    return [...warnings, `${what} has separate copies on ${places.join(', ')}; each task stays with its own`];
  }

  #orderWarnings({ user, mount }: Use): string[] {
    const { name, update, rollback } = user.spec;
    if (mount.mount.readOnly || (update.order !== 'START_FIRST' && rollback?.order !== 'START_FIRST')) return [];
    const action = `service ${name} ${update.order === 'START_FIRST' ? 'updates' : 'rolls back'}`;
    const [database] = databasesOf(user, this.#context);
    return database === undefined
      ? [`${action} start-first, so two of its tasks will write to ${describeSource(mount.source)} at once`]
      : [`${action} stop-first, not start-first, because ${describeDatabase(database)}`];
  }

  #replicaWarnings(use: Use): string[] {
    const { user, mount } = use;
    const what = describeSource(mount.source);
    if (mount.perSlot || this.#volumes.nodes.filter((node) => isEligible(user, node)).length <= 1) return [];
    const isDatabase = databasesOf(user, this.#context).some(({ source }) => source === mount.source);
    if (!this.#needsOneCopy(use) && !isDatabase) {
      return [
        `service ${user.spec.name} gets a separate copy of ${what} on each node; new copies start empty, and are not synchronized; for one shared copy, constrain the service to one node, or use a network file system such as NFS`,
      ];
    }
    if (user.spec.replicas <= 1) return [];
    const isChoice =
      !isDatabase &&
      !mount.mount.project?.nodeId &&
      !isReplicatedMount(mount, this.#volumes.view) &&
      !this.#context.users.sharing(mount.source).some(isSingle);
    const setting = `${accessLabel}=${normalizeSource(mount.mount.target)}=shared`;
    const separate = isChoice ? `, or label the service ${setting} for a separate copy on each node` : '';
    const advice = isDatabase ? '' : `; to spread them, use a network file system such as NFS${separate}`;
    return [`new replicas of service ${user.spec.name} all run on the node of ${what}${advice}`];
  }

  #placementConflicts(source: string, uses: readonly Use[]): string[] {
    const { nodes } = this.#volumes;
    if (copiesOf(source, this.#volumes).length > 0) return [];
    const together = uses.filter((use) => this.#needsOneCopy(use) && nodes.some((node) => isEligible(use.user, node)));
    if (together.length < 2 || nodes.some((node) => together.every(({ user }) => isEligible(user, node)))) return [];
    return [
      `services ${namesOf(together).join(', ')} share ${describeSource(source)}, but no node satisfies the placement of all of them; change the constraints, or give each its own`,
    ];
  }

  #needsOneCopy({ user, mount }: Use): boolean {
    return !isGlobal(user.spec.mode) && needsOneCopy(user, mount, this.#context);
  }
}

/** The warnings about data that a deploy's plan would show, for services that have just been written. */
export function changeWarnings(view: View, serviceIds: readonly string[]): string[] {
  const services = serviceIds.flatMap((id) => view.get('SERVICE', id) ?? []).filter(({ removing }) => !removing);
  const specs = services.map(({ spec }) => spec);
  return new DataPreview(view, specs).plan().warnings;
}

function namesOf(uses: readonly Use[]): string[] {
  return uses.map(({ user }) => user.spec.name);
}

/** A refused change leaves no task whose remedies could be read later, so the refusal names the move. */
function explainSeparation({ params: { source, cause, eligible, detail } }: Fault<'data-misplaced'>): string {
  const move = eligible && `move the data with ${command('volume', 'move', source, eligible)}`;
  if (cause === 'split') return move === '' ? detail : `${detail}, so ${move}`;
  return `${detail}; change the placement${move && `, or ${move}`}`;
}

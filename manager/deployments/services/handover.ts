import type { DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { WaitConditionInput } from '../../../proto/gen/tallship/v1/WaitCondition.ts';
import { isEqual, isGlobal, mountsOf, optionsOf, type Service } from '../../../proto/model/index.ts';
import { divideAllocated } from '../../../proto/model/network/held-ports.ts';
import { PortIndex } from '../../../proto/model/network/port-index.ts';
import { fixedPorts, mergePorts, type PortRange } from '../../../proto/model/network/port-range.ts';
import { withoutDomainLabels } from '../../../proto/model/routes/domain-labels.ts';
import { ingressPorts } from '../../../proto/model/routes/ingress-settings.ts';
import { portOfSpec, withDomainPort } from '../../../proto/model/routes/routes.ts';
import { withoutAutoscaleLabel } from '../../../proto/model/services/autoscale.ts';
import { isKeptOffNodes, noNodeConstraint } from '../../../proto/model/services/constraint.ts';
import { keepScaleLabel } from '../../../proto/model/stacks/kept-scale.ts';
import type { View } from '../../store/index.ts';
import { DataPreview } from '../../volumes/index.ts';
import { waitSteps } from '../waits/wait-steps.ts';

/** A spec that runs no task and holds no port or domain. A global service cannot be scaled, so it gets a constraint that no node meets. */
export function stopped(spec: ServiceSpec): ServiceSpec {
  // Drop the keep-scale label, so that the next deploy does not keep the replica count of 0.
  const { [keepScaleLabel]: _, ...labels } = withoutAutoscaleLabel(withoutDomainLabels(spec.labels));
  if (!isGlobal(spec.mode)) return { ...spec, labels, ports: [], replicas: 0 };
  const placement = { ...spec.task.placement, constraints: [noNodeConstraint] };
  return { ...spec, labels: withoutDomainLabels(spec.labels), ports: [], task: { ...spec.task, placement } };
}

function isStopped({ mode, replicas, task }: ServiceSpec): boolean {
  return isGlobal(mode) ? isKeptOffNodes(task) : replicas === 0;
}

/**
 * What must happen before a group of services is written: interim specs that make other services release their resources, and the
 * conditions that show the release.
 */
export interface Handover {
  readonly specs: readonly ServiceSpec[];
  readonly conditions: readonly WaitConditionInput[];
}

/** What a group of services takes, and another service may still hold. */
interface Needs {
  readonly ports: PortIndex<PortRange>;
  /** See `resourcesOf`. */
  readonly resources: ReadonlySet<string>;
  /** The names of the services that run on a database which the group takes. */
  readonly rivals: ReadonlySet<string>;
}

/**
 * Tracks which service of a stack holds which port, volume and fixed address while a deployment writes one group after another. A service
 * that is going away is stopped rather than removed, so that a rollback still finds its anonymous volumes. One that stays is stopped until
 * its own turn, if an earlier group takes its database or its address.
 */
export class Handovers {
  readonly #view: View;
  readonly #services: readonly Service[];
  /** The final specs by name. */
  readonly #wanted: ReadonlyMap<string, ServiceSpec>;
  readonly #leavingIds: readonly string[];
  /** The names of the services whose turn is still to come. */
  readonly #pending: Set<string>;
  /** The specs that the steps so far have written, by name. */
  readonly #written = new Map<string, ServiceSpec>();

  /** `services` include those that are being removed, and refer to other objects by name. `pending` names those that a group will write. */
  constructor(
    view: View,
    services: readonly Service[],
    wanted: readonly ServiceSpec[],
    leavingIds: readonly string[],
    pending: readonly string[] = [],
  ) {
    this.#pending = new Set(pending);
    this.#view = view;
    this.#services = services;
    this.#wanted = new Map(wanted.map((spec) => [spec.name, spec]));
    this.#leavingIds = leavingIds;
  }

  /** Returns the handover that must precede writing `group`. Call it once for each group, in order. */
  before(group: readonly ServiceSpec[]): Handover {
    const live = new Map(this.#services.filter(({ removing }) => !removing).map((one) => [one.spec.name, one]));
    const ports = new PortIndex(
      group.flatMap((spec) => new PortIndex(neededPortsOf(live.get(spec.name)?.spec)).outside(neededPortsOf(spec))),
    );
    const running = group.filter((spec) => !isStopped(spec));
    const resources = new Set(
      running.flatMap((spec) => {
        const before = live.get(spec.name)?.spec;
        return gained(spec, before && !isStopped(before) ? before : undefined, (one) => resourcesOf(one, this.#view));
      }),
    );
    for (const { name } of group) this.#pending.delete(name);
    const rivals = new Set(new DataPreview(this.#view, running, [...this.#written.values()]).rivals());
    const parts = this.#services.map((service) => this.#release(service, { ports, resources, rivals }));
    for (const spec of group) this.#written.set(spec.name, spec);
    return { specs: parts.flatMap(({ specs }) => specs), conditions: parts.flatMap(({ conditions }) => conditions) };
  }

  /** Whether a new service asks for a port, a domain, data or an address that another service of the stack may still hold. */
  isContested(spec: ServiceSpec): boolean {
    const ports = new PortIndex(neededPortsOf(spec));
    const resources = new Set(resourcesOf(spec, this.#view));
    return this.#services.some(
      (other) =>
        ports.inside([...neededPortsOf(other.spec), ...other.ports]).length > 0 ||
        resourcesOf(other.spec, this.#view).some((key) => resources.has(key)),
    );
  }

  #release(service: Service, needs: Needs): Handover {
    const { id, spec: original } = service;
    const { name } = original;
    const holds = (keys: readonly string[]): boolean => keys.some((key) => needs.resources.has(key));
    const holdsResource = holds(resourcesOf(original, this.#view));
    if (service.removing) return { specs: [], conditions: holdsResource ? [{ id, name, until: 'UNTIL_STOPPED' }] : [] };
    const held = needs.ports.inside([...original.ports, ...service.ports]);
    const spec = this.#written.get(name) ?? original;
    const step = (interim: ServiceSpec, until: 'UNTIL_STOPPED' | 'UNTIL_PORTS_RELEASED'): Handover => {
      this.#written.set(name, interim);
      return { specs: isEqual(spec, interim) ? [] : [interim], conditions: [{ id, name, until }] };
    };
    if (this.#leavingIds.includes(id)) {
      const mustEnd = holdsResource || needs.rivals.has(name) || held.some(({ mode }) => mode === 'HOST');
      if (!mustEnd && held.length === 0) return noHandover;
      return step(stopped(spec), mustEnd ? 'UNTIL_STOPPED' : 'UNTIL_PORTS_RELEASED');
    }
    const wanted = this.#wanted.get(name) ?? original;
    if (this.#pending.has(name) && (needs.rivals.has(name) || holds(gained(original, wanted, addressesOf))))
      return step(stopped(spec), 'UNTIL_STOPPED');
    const moving = new PortIndex(fixedPorts(wanted.ports)).outside(held);
    if (moving.length === 0) return noHandover;
    const labels = withDomainPort(spec.labels, portOfSpec(spec));
    const ports = mergePorts(new PortIndex(moving).outside(spec.ports));
    return step({ ...spec, labels, ports }, 'UNTIL_PORTS_RELEASED');
  }
}

const noHandover: Handover = { specs: [], conditions: [] };

/** Whether the allocator has yet to free a port that the spec no longer has. */
export function holdsOldPort(service: Service): boolean {
  return divideAllocated(service).stale.some(({ mode }) => mode === 'INGRESS');
}

function gained(spec: ServiceSpec, before: ServiceSpec | undefined, keysOf: (spec: ServiceSpec) => string[]): string[] {
  const had = before === undefined ? [] : keysOf(before);
  return keysOf(spec).filter((key) => !had.includes(key));
}

function neededPortsOf(spec: ServiceSpec | undefined): PortRange[] {
  if (spec === undefined) return [];
  const ofProxy = optionsOf(spec).domain ? ingressPorts : [];
  return [
    ...fixedPorts(spec.ports),
    ...ofProxy.map((port) => ({ protocol: 'TCP', publishedPort: port, targetPort: port })),
  ];
}

/** What a service holds until its tasks have ended: the data that it writes to, and its fixed addresses. */
function resourcesOf(spec: ServiceSpec, view: View): string[] {
  const { container } = spec.task;
  const local = mountsOf({ id: spec.name, spec }, 1).filter(({ mount }) => !mount.readOnly);
  // Also count named volumes that `mountsOf` omits, such as those on network file systems, which tie no task to a node.
  const volumes = container.mounts.filter(
    ({ type, source, readOnly }) => type === 'VOLUME' && !readOnly && source !== '' && !source.includes('{{'),
  );
  return [
    ...[...local, ...volumes].map(({ source }) => `data ${source}`),
    ...view.lookup('VOLUME', 'anonymous', spec.name).map(({ id }) => `data ${id}`),
    ...addressesOf(spec),
  ];
}

function addressesOf({ task }: ServiceSpec): string[] {
  return task.networks.flatMap(({ network, ipv4, ipv6 }) =>
    [ipv4, ipv6].filter(Boolean).map((ip) => `address ${network} ${ip}`),
  );
}

export function handoverSteps({ specs, conditions }: Handover): DeploymentStepInput[] {
  return [
    ...(specs.length === 0 ? [] : [{ action: 'STEP_RELEASE' as const, services: [...specs] }]),
    ...waitSteps(conditions),
  ];
}

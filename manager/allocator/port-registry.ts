import type { PublishedPort } from '../../proto/gen/tallship/v1/PublishedPort.ts';
import { isEqual, type Service } from '../../proto/model/index.ts';
import { PortIndex } from '../../proto/model/network/port-index.ts';
import { formatPorts, mergePorts } from '../../proto/model/network/port-range.ts';
import { heldPorts } from '../../proto/model/network/held-ports.ts';

const firstDynamic = 30_000;
const lastDynamic = 32_767;

type PortOwner = Pick<Service, 'id' | 'spec' | 'ports' | 'removing'>;

interface Reservation extends PublishedPort {
  readonly serviceId: string;
  readonly serviceName: string;
}

/** The owners of published ports. An `INGRESS` port is exclusive on every node, a `HOST` port only where its tasks run. */
export class PortRegistry {
  readonly #reservations = new PortIndex<Reservation>();
  #next = firstDynamic;

  reserve(service: PortOwner): void {
    for (const port of heldPorts(service)) {
      const reservation = { ...port, serviceId: service.id, serviceName: service.spec.name };
      if (!this.#reservations.overlapping(port).some((other) => isEqual(other, reservation)))
        this.#reservations.add(reservation);
    }
  }

  release(service: PortOwner): void {
    for (const port of heldPorts(service)) {
      const own = this.#reservations.overlapping(port).filter(({ serviceId }) => serviceId === service.id);
      for (const reservation of own) this.#reservations.delete(reservation);
    }
  }

  /**
   * Returns the spec's ports with a number assigned to each dynamic port, or a message that describes a conflict. A service keeps the
   * ports that it has been given, even if a spec that was stored later asks for them.
   */
  complete(service: PortOwner): PublishedPort[] | string {
    // Take the targets of dynamic ports out of the ranges, so that they can be matched one by one.
    const dynamic = new PortIndex(service.spec.ports.filter(({ publishedPort }) => publishedPort === 0));
    const kept = dynamic.inside(service.ports);
    const allocated = new PortIndex(service.ports);
    const completed: PublishedPort[] = [];
    for (const port of dynamic.cut(service.spec.ports)) {
      const [conflict] = allocated
        .outside([port], (own, part) => own.mode === part.mode)
        .flatMap((part) => this.conflict(service.id, part) ?? []);
      if (conflict !== undefined) return conflict;
      const before = kept.findIndex((old) => isSameRequest(old, port));
      const [old] = before < 0 ? [] : kept.splice(before, 1);
      const publishedPort = port.publishedPort || old?.publishedPort || (port.mode === 'HOST' ? 0 : this.#pick(port));
      if (publishedPort === undefined) {
        return `all ports from ${firstDynamic} to ${lastDynamic} are in use; publish port ${port.targetPort} on an explicit port`;
      }
      completed.push({ ...port, publishedPort });
    }
    return mergePorts(completed);
  }

  conflict(serviceId: string, port: PublishedPort): string | undefined {
    const other = this.#reservations
      .overlapping(port)
      .find((one) => one.serviceId !== serviceId && (port.mode === 'INGRESS' || one.mode === 'INGRESS'));
    if (other === undefined) return undefined;
    const [shared = port] = new PortIndex([other]).inside([port]);
    const label = `${formatPorts(shared, 'publishedPort')}/${port.protocol.toLowerCase()}`;
    return `port ${label} is already published by service ${other.serviceName}; choose another port`;
  }

  #pick(port: PublishedPort): number | undefined {
    for (let tried = firstDynamic; tried <= lastDynamic; tried += 1) {
      const candidate = this.#next;
      this.#next = candidate === lastDynamic ? firstDynamic : candidate + 1;
      if (this.#reservations.overlapping({ ...port, publishedPort: candidate }).length === 0) return candidate;
    }
    return undefined;
  }
}

function isSameRequest(old: PublishedPort, port: PublishedPort): boolean {
  return old.protocol === port.protocol && old.targetPort === port.targetPort && old.mode === port.mode;
}

import type { Departure } from '../../../proto/gen/tallship/v1/Departure.ts';
import type { VolumeList } from '../../../proto/gen/tallship/v1/VolumeList.ts';
import { lackingPlacement } from '../../../proto/model/services/constraint.ts';
import { joinedServicesOf } from '../../../proto/model/data/data-mounts.ts';
import { hostTiesOf } from '../../../proto/model/stacks/host-ties.ts';
import { optionsOf, type Node, type Service, type Task } from '../../../proto/model/index.ts';
import { needsLease } from '../../../proto/model/cluster/outage.ts';
import { isGlobal } from '../../../proto/model/services/service-mode.ts';
import { acceptsTasks, mayOverlap } from '../../../proto/model/cluster/shutdown.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';

export interface Workload {
  readonly nodes: readonly Node[];
  readonly services: readonly Service[];
  readonly tasks: readonly Task[];
  readonly volumes: VolumeList;
  readonly departure?: Pick<Departure, 'strandedServices'>;
}

/** What the reboot of a node interrupts, one sentence for each service. */
export function pausesOf(node: Node, workload: Workload): string[] {
  const voters = workload.nodes.filter(({ manager }) => manager?.voter);
  const endsQuorum = node.manager?.voter === true && voters.length < 3;
  const serving = Map.groupBy(workload.tasks.filter(isServing), ({ serviceId }) => serviceId);
  const pauses = workload.services.flatMap((service) => {
    const all = serving.get(service.id) ?? [];
    if (endsQuorum && all.some(needsLease)) return `${service.spec.name} ${stops('its fence needs a quorum')}`;
    const own = all.filter(({ nodeId }) => nodeId === node.id);
    const pause = own[0] && pauseOf(own[0], service, workload);
    const share = own.length < all.length ? ` (${own.length} of ${all.length} tasks)` : '';
    return pause === undefined ? [] : `${service.spec.name}${share} ${pause}`;
  });
  return [...pauses.toSorted(), ...(endsQuorum ? ['the managers have no quorum until the host is back'] : [])];
}

function stops(reason: string): string {
  return `stops until the host is back: ${reason}`;
}

function pauseOf(task: Task, service: Service, { nodes, volumes, departure }: Workload): string | undefined {
  const { spec } = service;
  if (optionsOf(service).oneOff) return 'is cancelled: it is a one-off command';
  const used = volumes.copies.filter(({ nodeId, services }) => nodeId === task.nodeId && services.includes(spec.name));
  // Unchanged project files follow a replicated volume. Without one, they keep the service on its node like any data.
  const written = used.filter(({ isRefillable }) => isRefillable !== true);
  const data = written.length > 0 ? written : used;
  const single = data.find(({ protection }) => (protection?.standbys.length ?? 0) === 0);
  if (single !== undefined) return stops(`${single.source} has no standby copy`);
  const hasAnonymous = volumes.anonymous.some(
    ({ serviceId, nodeId }) => serviceId === service.id && nodeId === task.nodeId,
  );
  // Anonymous volumes keep a service on its node only if it has no replicated volume, with which they would move.
  if (hasAnonymous && data.length === 0) return stops('it has anonymous volumes');
  if (isGlobal(spec.mode)) return stops('it is a global service');
  if (optionsOf(service).outagePolicy === 'OUTAGE_WAIT') return stops('its outage policy is wait');
  const ties = hostTiesOf(spec, () => undefined);
  const others = nodes.filter((node) => node.id !== task.nodeId && acceptsTasks(node));
  if (
    ties.usesGateway ||
    departure?.strandedServices.includes(spec.name) ||
    others.every((node) => lackingPlacement(node, spec.task) !== undefined)
  )
    return stops('no other node can run it');
  if (data.length > 0)
    return `pauses briefly to move ${data.map(({ source, anonymousTarget }) => anonymousTarget ?? source).join(', ')} to a standby`;
  const device = ties.paths.find(({ isRequired }) => isRequired)?.name ?? ties.cdiDevices[0];
  if (device !== undefined) return `stops until the host is back, unless another node has ${device}`;
  const hasPartners = ties.dials || ties.shared.length > 0 || joinedServicesOf(spec.task.container).length > 0;
  if (hasPartners) return 'stops, and may have to wait for the host with the services that it runs beside';
  return mayOverlap(task, service) ? undefined : 'stops before it starts on another node';
}

/** Says which objects an entry of the leader's list is about. The tables of `tsctl` and the dashboard share these filters. */

/** The fields that `OpenProblem` and the dashboard's entries have in common. */
export interface ProblemScope {
  readonly kind: string;
  readonly object: string;
  readonly serviceIds: readonly string[];
  readonly nodeIds: readonly string[];
  readonly affected?: Readonly<Record<'stacks' | 'serviceIds' | 'volumes', readonly string[]>> | undefined;
}

/**
 * Whether an entry's fault is on the nodes that it names, even if services suffer from it. A failing domain names nodes too, but only as
 * its witnesses.
 */
export function isOfNodes({ kind, nodeIds, serviceIds }: ProblemScope): boolean {
  return (
    (nodeIds.length > 0 && serviceIds.length === 0) || /^(proxy-|versions-|port-blocked|dns-server-down)/.test(kind)
  );
}

export interface ServiceScope {
  readonly id: string;
  readonly stack: string | undefined;
  /** Whether the service's update or rollback is paused. */
  readonly isPaused: boolean;
}

/** Whether an entry says that a service is faulty. A failed deploy names only its stack, and counts for the services that it left paused. */
export function isOfService(
  { kind, object, serviceIds }: ProblemScope,
  { id, stack, isPaused }: ServiceScope,
): boolean {
  return serviceIds.includes(id) || (isPaused && kind === 'deploy-failed' && object === stack);
}

/** Whether an entry is about a service, or about a node or a disk that the service uses. */
export function concernsService(entry: ProblemScope, service: ServiceScope): boolean {
  return isOfService(entry, service) || entry.affected?.serviceIds.includes(service.id) === true;
}

/** Whether `stack status` has the entry. */
export function concernsStack({ affected }: ProblemScope, stack: string): boolean {
  return affected?.stacks.includes(stack) === true;
}

/** Whether an entry's object is a volume. The kind decides that, because a service may have the same name as a volume. */
export function isOfVolumes({ kind }: ProblemScope): boolean {
  return /^(data-missing|volume-unavailable|copy-late|failover|failover-unready|lost-writes|separate-volume|move-failed|restore-failed)$/.test(
    kind,
  );
}

/** Whether an entry is about a volume, or about a disk that holds it on one of the hosts. */
export function concernsVolume(entry: ProblemScope, source: string, hostnames: readonly string[]): boolean {
  const isAffected = entry.affected?.volumes.includes(source) === true;
  return isOfVolumes(entry) ? isAffected || entry.object === source : isAffected && hostnames.includes(entry.object);
}

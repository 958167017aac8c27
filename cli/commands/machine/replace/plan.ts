/** Checks that a host can be replaced, and describes the steps. Nothing here changes the cluster or a host. */
import { command } from '../../../../proto/base/text/command-line.ts';
import type { Departure } from '../../../../proto/gen/tallship/v1/Departure.ts';
import type { VolumeCopy } from '../../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { isGlobal, unmetConstraints, type Node, type Service, type Task } from '../../../../proto/model/index.ts';
import { isServing } from '../../../../proto/model/services/task-status.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { slotOf } from '../../../machine/health.ts';
import { labelText } from '../../../output/units.ts';
import { describeOnlyCopy, reportedDataOf } from '../../shared/departure.ts';
import type { ReplaceFlags, Replacement } from './replacement.ts';

export interface OldHost {
  readonly node: Node;
  readonly departure: Departure;
  /** All services of the cluster. */
  readonly services: readonly Service[];
}

export function isUp({ node }: OldHost): boolean {
  return node.status.state === 'READY';
}

/** The data that moves with its services. A global service starts with an empty copy on each new node. */
function movableCopies({ departure, services }: OldHost): VolumeCopy[] {
  const global = new Set(services.flatMap(({ spec }) => (isGlobal(spec.mode) ? spec.name : [])));
  return departure.onlyCopies.filter(
    (copy) => copy.status !== 'unpinned' && copy.services.length > 0 && !copy.services.some((name) => global.has(name)),
  );
}

/** The data on a host that is down for which services are waiting. */
export function awaitedCopies(old: OldHost): VolumeCopy[] {
  const exists = (name: string): boolean => old.services.some(({ spec }) => spec.name === name && !isGlobal(spec.mode));
  return isUp(old) ? [] : old.departure.onlyCopies.filter(({ services }) => services.some(exists));
}

/** The slots that must serve once the host is replaced: those of its running or lost tasks, unless they wait for its data. */
export function slotsOf(old: OldHost, tasks: readonly Task[]): string[] {
  const waiting = awaitedCopies(old).flatMap(({ services }) => services);
  const ids = old.services.flatMap(({ id, spec, stopped }) =>
    spec.mode === 'REPLICATED' && !stopped && !waiting.includes(spec.name) ? id : [],
  );
  const counts = (task: Task): boolean =>
    isUp(old) ? isServing(task) : ['RUNNING', 'ORPHANED'].includes(task.status.state);
  return tasks.filter((task) => ids.includes(task.serviceId) && counts(task)).map(slotOf);
}

/** Throws unless all services of a working host can leave it. Only after the new host has joined does the leader know that. */
export function refuseStranded(old: OldHost): void {
  const { moveRefusals, strandedServices } = old.departure;
  const reasons = [
    ...strandedServices.map(
      (name) => `no other node meets the constraints and reservations of ${name}; change them, or add a node that does`,
    ),
    ...[...movingData(old).keys()].flatMap((source) =>
      Object.hasOwn(moveRefusals, source) ? moveRefusals[source] : [],
    ),
  ];
  if (isUp(old) && reasons.length > 0)
    throw new AppError(
      'failedPrecondition',
      [`${old.node.description.hostname} keeps its services:`, ...reasons].join('\n  '),
    );
}

/** Describes the data that stays on the old host's disk, and that no other host has. */
export function stayingData(old: OldHost): string[] {
  return [...divergedData(old), ...unmovedData(old)];
}

export function divergedData(old: OldHost): string[] {
  const diverged = old.departure.divergedSources.filter((source) => !reportedDataOf(old.departure).has(source));
  return diverged.map((source) => `${source} (may have writes that the current copy lacks)`);
}

function unmovedData(old: OldHost): string[] {
  const moving = movingData(old);
  return [...reportedDataOf(old.departure)].flatMap(([source, description]) => (moving.has(source) ? [] : description));
}

/** The descriptions of the data that moves to the new host, by name. */
export function movingData(old: OldHost): Map<string, string> {
  const movable = [...movableCopies(old), ...old.departure.unpinned.filter(({ isCurrent }) => isCurrent)];
  return new Map(
    [...reportedDataOf(old.departure)].filter(([name]) => isUp(old) && movable.some(({ source }) => source === name)),
  );
}

/** Throws if the replacement would leave data behind that the user has not given up. */
export function refuseLeftData(old: OldHost, { leaveData }: ReplaceFlags): void {
  const { hostname } = old.node.description;
  const left = isUp(old) ? unmovedData(old) : awaitedCopies(old);
  if (leaveData || left.length === 0) return;
  // A promotion is refused unless all data of the volume's services has a standby copy.
  const isPromotable = (copy: VolumeCopy): boolean =>
    awaitedCopies(old)
      .filter(({ services }) => services.some((name) => copy.services.includes(name)))
      .every(({ protection }) => protection?.standbys.some(({ takenAtMs }) => takenAtMs !== undefined));
  const withAdvice = (copy: VolumeCopy): string =>
    isPromotable(copy)
      ? `${describeOnlyCopy(copy)}: run ${command('volume', 'promote', copy.source)}`
      : `${describeOnlyCopy(copy)}: see ${command('status')}`;
  const lines = isUp(old)
    ? [
        [`${hostname} has data that does not move with a service:`, ...unmovedData(old)].join('\n  '),
        'Use --leave-data to leave it on the host. If no global service uses it, you can instead remove it, or move it with `tsctl volume move`.',
      ]
    : [
        [`${hostname} is down, and services wait for its data:`, ...awaitedCopies(old).map(withAdvice)].join('\n  '),
        'Recover that data first. To replace the host now and recover the data afterwards, use --leave-data.',
      ];
  throw new AppError('failedPrecondition', lines.join('\n'));
}

/** Throws if a constraint ties a service to the old host by its name or ID, which the new host does not inherit. */
export function refuseTiedServices({ node, services }: OldHost, hostname: string): void {
  const renamed = { ...node, id: 'new', description: { ...node.description, hostname } };
  const steps = services.flatMap(({ spec: { name, task } }) => {
    const { constraints } = task.placement;
    const ties = unmetConstraints(node, constraints).length > 0 ? [] : unmetConstraints(renamed, constraints);
    const flags = ties.flatMap((one) => ['--constraint-rm', one]);
    return ties.length === 0 ? [] : command('service', 'update', '--detach', ...flags, name);
  });
  if (steps.length === 0) return;
  const heading = `placement constraints keep services of ${node.description.hostname} off ${hostname}. Remove them from your Compose files, and deploy or run:`;
  throw new AppError('failedPrecondition', [heading, ...steps].join('\n  '));
}

/** `old` is undefined once the old node is removed. */
export function describeSteps(
  replacement: Replacement,
  old: OldHost | undefined,
  newName: string,
  flags: ReplaceFlags,
): string[] {
  const { oldSpec, backups } = replacement;
  const oldName = replacement.oldName === newName ? `the former ${newName}` : replacement.oldName;
  const { availability = 'active' } = flags;
  const labels = labelText(oldSpec.labels);
  const former = oldSpec.availability.toLowerCase();
  const steps = [
    `join ${newName} as a ${oldSpec.role.toLowerCase()}${labels && `, with the labels ${labels}`}`,
    ...(former === availability ? [] : [`set its availability to ${availability}; that of the old host is ${former}`]),
    ...(old === undefined ? [] : handOverSteps(old, { ...replacement, oldName }, newName)),
    'wait until the replicated volumes have their standby copies',
    ...(backups?.wereOn ? ['make a backup'] : []),
  ];
  return [
    `Replacing ${oldName}${old && !isUp(old) ? ', which is down,' : ''} with ${newName}:`,
    ...steps.map((step) => `  ${step}`),
    ...(old && replacement.oldName === newName
      ? [`If ${newName} was reinstalled, only the data on disks that were not erased is still there.`]
      : []),
  ];
}

function handOverSteps(old: OldHost, { oldName, slots }: Replacement, newName: string): string[] {
  const { backupDirectory, floatingIps } = old.departure;
  const names = [...new Set(slots.map((slot) => slot.slice(0, slot.lastIndexOf('.'))))];
  const backupStep = isUp(old)
    ? `copy the backup directory ${backupDirectory} to ${newName}, through this computer`
    : `begin new backups in ${backupDirectory} on ${newName}; the earlier backups stay on ${oldName}, and are no longer listed`;
  return [
    ...(backupDirectory === '' ? [] : [backupStep]),
    ...[...movingData(old).values()].map((data) => `move ${data}`),
    ...floatingIps.map((address) => `move the floating IP ${address}`),
    ...(isUp(old) && names.length > 0
      ? [`restart the tasks of ${names.toSorted().join(', ')} elsewhere, if they still run on ${oldName}`]
      : []),
    ...stayingData(old).map((data) => `leave ${data} on the old host`),
    `remove ${oldName} from the cluster, without deleting its data`,
  ];
}

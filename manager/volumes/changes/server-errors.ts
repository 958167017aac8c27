import { command } from '../../../proto/base/text/command-line.ts';
import { sharingAdvice } from '../../../proto/model/data/data-access.ts';
import { isEqual, isGlobal, optionsOf, type VolumeUser } from '../../../proto/model/index.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { isEligible, type DataContext } from '../placement/pin.ts';
import { isSameGroup, isSplitAmongMembers } from '../placement/sharing.ts';
import { slotsOf } from '../inventory/users.ts';
import type { Volumes } from '../volumes.ts';
import {
  areRivalsIn,
  databasesOf,
  describeDatabase,
  isOnNetwork,
  writersOfService,
  type SpecWriter,
} from '../inventory/writers.ts';
import { slotAdvice } from './slot-advice.ts';

interface Problem {
  /** Identifies the problem across versions of the spec. */
  readonly key: string;
  readonly message: string;
  /** The name of the other service that writes to the database, if there is one. */
  readonly rival?: string;
}

/**
 * Why a new spec would give a database a second server or a second copy, so that its tasks could only wait. A service that had
 * the problem before can still be updated, but not scaled up. `counts` selects the other services to compare it with.
 */
export function serverErrors(user: VolumeUser, counts: (other: VolumeUser) => boolean, context: DataContext): string[] {
  return newProblems(user, counts, context).map(({ message }) => `service ${user.spec.name}: ${message}`);
}

/** The names of the services for which `serverErrors` refuses a spec. */
export function newRivalsOf(user: VolumeUser, context: DataContext): string[] {
  return newProblems(user, () => true, context).flatMap(({ rival }) => rival ?? []);
}

function newProblems(user: VolumeUser, counts: (other: VolumeUser) => boolean, context: DataContext): Problem[] {
  const stored = context.volumes.view.byName('SERVICE', user.spec.name);
  if (stored !== undefined && isEqual(stored.spec, user.spec)) return [];
  const problemsOf = (one: VolumeUser): Problem[] => [
    ...replicaProblems(one, context),
    ...rivalProblems(one, counts, context),
  ];
  const problems = problemsOf(user);
  const mayKeep = problems.length > 0 && stored !== undefined && user.spec.replicas <= stored.spec.replicas;
  const known = new Set(mayKeep ? problemsOf(stored).map(({ key }) => key) : []);
  return problems.filter(({ key }) => !known.has(key));
}

function replicaProblems(user: VolumeUser, context: DataContext): Problem[] {
  const { volumes } = context;
  const isPerNode = isGlobal(user.spec.mode);
  const count = isPerNode ? eligibleNodes(user, volumes).length : user.spec.replicas;
  if (count <= 1) return [];
  return databasesOf(user, context)
    .filter((database) => database.kind === 'server' && !database.isPerTask)
    .filter((database) => !isSplitAmongMembers(user, database.source, context.users) || isOnNetwork(database, volumes))
    .filter((database) => new Set(claimedNodes(user, database, volumes)).size < count)
    .map((database) => ({
      key: database.source,
      message:
        `${describeDatabase(database)}, so a second task would be a second server on it or get an empty copy; ` +
        `run one replica, or, to give each task its own, ${slotAdvice(user.spec, database)}; ${sharingAdvice(database)}`,
    }));
}

function rivalProblems(user: VolumeUser, counts: (other: VolumeUser) => boolean, context: DataContext): Problem[] {
  const { volumes, users } = context;
  const own = writersOfService(user, volumes);
  const { oneOff } = optionsOf(user);
  // For a one-off job, ignore stopped services, so that the job can repair their database. The scheduler holds those services back until
  // the job ends.
  const mayRun = ({ id }: VolumeUser): boolean => !oneOff || volumes.view.get('SERVICE', id)?.stopped !== true;
  const others = users.all().filter((other) => other.spec.name !== user.spec.name && counts(other) && mayRun(other));
  return others.flatMap((other) =>
    writersOfService(other, volumes).flatMap((theirs) => {
      const writer = own.find((one) => areRivalsIn(context, one, theirs));
      if (writer === undefined) return [];
      const [here, there] = [nodesOf(user, writer, volumes), nodesOf(other, theirs, volumes)];
      const meets = isOnNetwork(writer, volumes)
        ? here.length > 0 && there.length > 0
        : !isSameGroup(user, other) && here.some((id) => there.includes(id));
      if (!meets) return [];
      const { name, labels } = other.spec;
      const stack = labels[stackLabel];
      const stop =
        stack === undefined ? command('service', 'scale', `${name}=0`) : command('stack', 'stop', '-p', stack, name);
      const remedy = oneOff
        ? `use \`tsctl stack exec\`, or ${stop} first`
        : `remove service ${name} first (after a rename, deploy with --prune), or mount it read-only`;
      const message =
        `${describeDatabase(writer.access === 'single-writer' ? writer : theirs)}, and service ${name} already writes to it; ` +
        `${remedy}; ${sharingAdvice(writer)}`;
      return [{ key: `${writer.source} ${name}`, message, rival: name }];
    }),
  );
}

/** The nodes on which the service's tasks may use the mount. Empty if the service has no replicas. */
function nodesOf(user: VolumeUser, writer: SpecWriter, volumes: Volumes): string[] {
  if (!isGlobal(user.spec.mode) && user.spec.replicas === 0) return [];
  const claimed = claimedNodes(user, writer, volumes);
  return claimed.length >= Math.max(user.spec.replicas, 1) ? claimed : eligibleNodes(user, volumes);
}

function claimedNodes(user: VolumeUser, { source }: SpecWriter, volumes: Volumes): string[] {
  const slots = slotsOf(user, volumes.view);
  const claims = volumes
    .get(source)
    .claims.filter(({ service, slot }) => service === user.spec.name && slots.includes(slot));
  return claims.flatMap(({ nodeId }) => nodeId || []);
}

function eligibleNodes(user: VolumeUser, { nodes }: Volumes): string[] {
  return nodes.filter((node) => isEligible(user, node)).map(({ id }) => id);
}

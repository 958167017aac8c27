import { Command } from 'commander';
import { concernsVolume, isOfVolumes } from '../../../proto/model/health/problem-scope.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import type { StandbyStatus } from '../../../proto/gen/tallship/v1/StandbyStatus.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { isEqual, isFinal, optionsOf } from '../../../proto/model/index.ts';
import { withoutSettings, type Labels } from '../../../proto/model/data/replication-options.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Control } from '../../client/control.ts';
import type { Engine } from '../../client/engine.ts';
import type { Context } from '../../context.ts';
import { note, print } from '../../base/io.ts';
import { callIfSupported, callOrRefuse } from '../../legacy/managers.ts';
import { printList, type ListFlags, type Listing } from '../../output/list.ts';
import { matcherOf } from '../../output/match.ts';
import type { Column } from '../../output/table.ts';
import { ago, labelText } from '../../output/units.ts';
import type { FilterFlags } from '../shared/filters.ts';
import { tasksAreStoppedOption, untilHostIsOff } from '../shared/host-off.ts';
import { noteProblems } from '../shared/problems.ts';
import { refuseProjectPath } from './project-path.ts';

const listing: Listing<VolumeCopy> = {
  id: ({ source }) => source,
  columns: [
    { title: 'NAME', value: ({ source }) => source },
    { title: 'NODE', value: ({ hostname }) => hostname },
    { title: 'STATUS', value: ({ status }) => status },
    {
      title: 'SERVICES',
      value: ({ services, replica, anonymousTarget }) =>
        services.join(', ') || (replica ? `${replica} (at ${anonymousTarget})` : ''),
    },
  ],
  fields: { Services: ({ services }) => services.join(', ') },
  filters: {
    name: ({ source }, value) => source.includes(value),
    node: ({ hostname, nodeId }, value) => value === hostname || value === nodeId,
    service: ({ services }, value) => services.includes(value),
  },
};

/**
 * The table of `volume ls --cluster`. Each row is a copy that tasks can use, as scripts expect. Standby copies appear in a column, which is
 * shown by default only if some volume has any.
 */
function listingOf(copies: readonly VolumeCopy[]): Listing<VolumeCopy> {
  const shownIfUsed = (column: Column<VolumeCopy>): Column<VolumeCopy> =>
    copies.some((copy) => column.value(copy, true) !== '') ? column : { ...column, wide: true };
  const columns: Column<VolumeCopy>[] = [
    shownIfUsed({
      title: 'STANDBYS',
      value: ({ protection }) => protection?.standbys.map(standbyText).join(', ') ?? '',
    }),
    { title: 'LABELS', wide: true, value: ({ protection }) => labelText(protection?.labels ?? {}) },
    shownIfUsed({ title: 'ERROR', detail: true, value: errorText }),
  ];
  return { ...listing, columns: [...listing.columns, ...columns] };
}

function standbyText({ hostname, ageMs }: StandbyStatus): string {
  return `${hostname} (${ageMs === undefined ? 'no copy yet' : ago(0, ageMs)})`;
}

function errorText({ protection, problem }: VolumeCopy): string {
  const ofStandbys = protection?.standbys.map(({ hostname, error }) => error && `copy on ${hostname}: ${error}`) ?? [];
  return [problem, protection?.error, ...ofStandbys].filter(Boolean).join('; ');
}

/** Lists the copies of all volumes in the cluster. The list is empty if the managers are too old to track volumes. */
export async function listVolumeCopies(control: Control): Promise<VolumeCopy[]> {
  return (await callIfSupported(control, 'listVolumes', {}))?.copies ?? [];
}

export async function printClusterVolumes(context: Context, flags: ListFlags & FilterFlags): Promise<void> {
  const node = context.node === undefined ? [] : [`node=${context.node}`];
  const matches = matcherOf(listing, [...(flags.filter ?? []), ...node]);
  const control = await context.control();
  const { copies } = await callOrRefuse(control, 'listVolumes', {});
  const rows = (await withoutEndedRuns(control, copies)).filter(matches);
  await printList(context.io, listingOf(rows), rows, flags);
  const isWhole = (flags.filter ?? []).length + node.length === 0;
  await noteProblems(
    context,
    flags,
    (entry) =>
      (isWhole && (isOfVolumes(entry) || entry.kind === 'pool-low')) ||
      rows.some((copy) => concernsVolume(entry, copy.source, hostsOf(copy))),
  );
}

function hostsOf({ hostname, protection }: VolumeCopy): string[] {
  return [hostname, ...(protection?.standbys.map((standby) => standby.hostname) ?? [])];
}

/** Removes ended `stack run` jobs from each copy's list of services. A volume's record keeps the names of all its past users. */
async function withoutEndedRuns(control: Control, copies: readonly VolumeCopy[]): Promise<readonly VolumeCopy[]> {
  const ended = new Set(copies.flatMap(({ services }) => services).filter((name) => /-run-\d+$/.test(name)));
  if (ended.size === 0) return copies;
  for (const service of await control.list('SERVICE', { names: [...ended] })) {
    const tasks = optionsOf(service).oneOff ? await control.list('TASK', { serviceIds: [service.id] }) : undefined;
    if (tasks?.some(({ status }) => !isFinal(status.state)) !== false) ended.delete(service.spec.name);
  }
  return copies.map((copy) => ({ ...copy, services: copy.services.filter((name) => !ended.has(name)) }));
}

const hintTimeoutMs = 2000;

/**
 * Lists the cluster's volume copies, or nothing if the managers do not answer quickly. It serves commands that work on one node, and so
 * must neither fail nor wait without a quorum.
 */
export async function copiesIfAvailable(context: Context): Promise<readonly VolumeCopy[]> {
  if (!context.hasManager) return [];
  const { copies } = await context
    .control()
    .then(({ api }) => api.listVolumes({}, { timeoutMs: hintTimeoutMs }))
    .catch(() => ({ copies: [] }));
  return copies;
}

/**
 * Replaces a volume's replication and backup labels with their current values from the managers. A node knows only the labels that the
 * volume was created with.
 */
export async function withLabelsInEffect<Volume extends { Name: string; Labels: Labels | null }>(
  context: Context,
  volumes: readonly Volume[],
): Promise<Volume[]> {
  const copies = Map.groupBy(volumes.length === 0 ? [] : await copiesIfAvailable(context), ({ source }) => source);
  return volumes.map((volume) => {
    const own = copies.get(volume.Name);
    if (own === undefined) return volume;
    const settings = own.find(({ protection }) => protection)?.protection?.labels ?? {};
    const labels = { ...withoutSettings(volume.Labels ?? {}), ...settings };
    return isEqual(labels, volume.Labels ?? {}) ? volume : { ...volume, Labels: labels };
  });
}

/**
 * Warns if the node's copy of a volume is stale. This asks the managers, because the node does not know that, or where the current copy is.
 */
export async function warnIfStale(context: Context, engine: Engine, name: string): Promise<void> {
  const copies = (await copiesIfAvailable(context)).filter(({ source }) => source === name);
  const stale = copies.filter(({ status }) => status === 'stale');
  if (stale.length === 0) return;
  const { Swarm: swarm } = await engine.json<{ Swarm?: { NodeID?: string } }>('GET', '/info');
  const own = stale.find(({ nodeId }) => nodeId === swarm?.NodeID);
  if (own === undefined) return;
  const current = copies.find(({ status }) => !['stale', 'missing', 'unassigned'].includes(status));
  const hint =
    current && `; see the current one with ${command('--node', current.hostname, 'volume', 'inspect', name)}`;
  note(
    context.io,
    `warning: the copy of volume ${name} on ${own.hostname} is stale, and no service uses it${hint ?? ''}`,
  );
}

/** Says which nodes have a volume that the target node lacks. Undefined if the cluster knows of none. */
export async function locationHint(context: Context, name: string): Promise<string | undefined> {
  const copies = (await copiesIfAvailable(context)).filter(
    ({ source, status }) => source === name && status !== 'missing',
  );
  if (copies.length === 0) return undefined;
  const hint = `it is on ${copies.map(({ hostname }) => hostname).join(', ')}: select the node with --node`;
  return copies.every(({ leftover }) => leftover)
    ? `${hint}; \`volume rm\` and \`volume backup\` find it with --leftover`
    : hint;
}

/** Tells the user if the cluster has volumes besides `listed`, which are those of one node. */
export async function noteVolumesElsewhere(context: Context, listed: readonly string[]): Promise<void> {
  const isElsewhere = ({ source, status }: VolumeCopy): boolean =>
    status !== 'missing' && !source.startsWith('/') && !listed.includes(source);
  if ((await copiesIfAvailable(context)).some(isElsewhere))
    note(context.io, 'note: other nodes have more volumes; to list them, run `tsctl volume ls --cluster`');
}

/** Runs a request for a volume of one node. If the volume is not there, the error says which nodes have it. */
export async function withLocationHint<Result>(
  context: Context,
  name: string,
  request: Promise<Result>,
): Promise<Result> {
  try {
    return await request;
  } catch (error) {
    if (!(error instanceof AppError) || error.code !== 'notFound') throw error;
    const hint = await locationHint(context, name);
    throw hint === undefined ? error : new AppError('notFound', `${error.message}; ${hint}`);
  }
}

export function forgetCommand(context: Context): Command {
  return copyCommand(context, 'forget').description("Give up a node's copy of a volume, so that its tasks start empty");
}

export function adoptCommand(context: Context): Command {
  return copyCommand(context, 'adopt').description("Make a node's copy of a volume the one that services use");
}

function copyCommand(context: Context, name: 'forget' | 'adopt'): Command {
  return new Command(name)
    .argument('<volume>', 'volume name, or absolute path of a bind directory')
    .argument('<node>', 'hostname or ID of the node that holds the copy')
    .addOption(tasksAreStoppedOption())
    .action(async (source: string, node: string, { tasksAreStopped }: { tasksAreStopped?: boolean }) => {
      await refuseProjectPath(context, source);
      const control = await context.control();
      const { copies, warnings } = await untilHostIsOff(context.io, () =>
        callOrRefuse(control, `${name}Volume`, { source, node, ...(tasksAreStopped && { tasksAreStopped }) }),
      );
      print(context.io, source);
      for (const warning of warnings) note(context.io, `warning: ${warning}`);
      for (const { hostname } of copies.filter(({ status }) => status === 'stale')) {
        note(context.io, `any data on ${hostname} was left in place, but no task will use it`);
      }
    });
}

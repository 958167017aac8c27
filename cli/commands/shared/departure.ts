/** Asks what the cluster would lose without a node. Every command that takes a host away does so before it changes anything. */
import type { Departure } from '../../../proto/gen/tallship/v1/Departure.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { departingData } from '../../../proto/model/cluster/departure.ts';
import type { Node } from '../../../proto/model/index.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import { serviceCall } from '../../client/call-service.ts';
import type { Context } from '../../context.ts';
import { callIfSupported } from '../../legacy/managers.ts';
import { callBackups } from './backups.ts';

/** `isUntracked` is set if the managers are too old to know where data is. */
export type Losses = Departure & { readonly isUntracked?: boolean };

const callDepartures = serviceCall('Departures', 'to say what depends on a node');

/** Throws if the managers are too old to answer. */
export function planDeparture(context: Context, { id }: Node): Promise<Departure> {
  return callDepartures(context, (api, options) => api.planDeparture({ nodeId: id }, options));
}

export async function lossesWithout(context: Context, node: Node): Promise<Losses> {
  return (await planDeparture(context, node).catch(ifTooOld)) ?? askOlderManagers(context, node);
}

/** Managers before 0.4.0 can only list the volumes and name the backup directory. */
async function askOlderManagers(context: Context, { id, description }: Node): Promise<Losses> {
  const volumes = await callIfSupported(await context.control(), 'listVolumes', {});
  const backups = await callBackups(context, (api, options) => api.getBackups({}, options)).catch(ifTooOld);
  return {
    ...departingData(id, volumes?.copies ?? []),
    isUntracked: volumes === undefined,
    backupDirectory: backups?.servedBy === description.hostname ? backups.repository : '',
    floatingIps: [],
    moveRefusals: {},
    strandedServices: [],
    unsentSources: [],
    isThirdVoter: false,
    unpinned: [],
    expendableSources: [],
    divergedSources: [],
    checkpointWarnings: {},
  };
}

function ifTooOld(error: unknown): undefined {
  if (toAppError(error).code !== 'unsupported') throw error;
}

/** Warns of the checkpoints that stay on the node when these volumes, or their tasks, leave it. */
export function warnOfLeftCheckpoints({ io }: Context, losses: Losses, leaving: readonly { source: string }[]): void {
  for (const [source, warning] of Object.entries(losses.checkpointWarnings))
    if (leaving.some((one) => one.source === source)) note(io, `warning: ${warning}`);
}

export function describeOnlyCopy({ source, services, anonymousTarget }: VolumeCopy): string {
  if (services.length > 0) return `${source} (used by ${services.join(', ')})`;
  return anonymousTarget ? `${source} (an anonymous volume at ${anonymousTarget})` : source;
}

export function describeUnpinned({ source, mount, isCurrent }: Departure['unpinned'][number]): string {
  return `${source} (${isCurrent ? 'the' : 'an'} anonymous volume of ${mount.service} at ${mount.target})`;
}

/** Describes the data that only this node has according to its last report, by name. */
export function reportedDataOf({ onlyCopies, unpinned }: Departure): Map<string, string> {
  return new Map([
    ...onlyCopies.map((copy) => [copy.source, describeOnlyCopy(copy)] as const),
    ...unpinned.map((volume) => [volume.source, describeUnpinned(volume)] as const),
  ]);
}

/** Describes the data that only this node has. If the node is down, the list lacks the volumes that the managers do not track. */
export async function dataOn(
  context: Context,
  node: Node,
  { onlyCopies, spareSources, unpinned, isUntracked }: Losses,
): Promise<string[]> {
  const descriptions = new Map(unpinned.map((one) => [one.source, describeUnpinned(one)]));
  const data = onlyCopies.map((copy) => descriptions.get(copy.source) ?? describeOnlyCopy(copy));
  if (isUntracked) data.push('any bind-mounted directories, which the managers are too old to list');
  if (node.status.state !== 'READY') return data;
  // Ask the node itself for its other volumes, because the managers do not track anonymous volumes.
  const known = new Set([...onlyCopies.map(({ source }) => source), ...spareSources]);
  const { Volumes } = await (await context.engine(node.id)).json<{ Volumes: { Name: string }[] }>('GET', '/volumes');
  return [...data, ...Volumes.flatMap(({ Name }) => (known.has(Name) ? [] : (descriptions.get(Name) ?? Name)))];
}

/** Describes the backup directory if the node has it. The list is empty otherwise. */
export function backupsOf({ backupDirectory }: Losses): string[] {
  return backupDirectory === '' ? [] : [`${backupDirectory} (the backup directory)`];
}

export function warnOfStranded({ io }: Context, { description }: Node, { strandedServices }: Losses): void {
  for (const name of strandedServices)
    note(io, `warning: no other node can take the tasks of ${name} from ${description.hostname} at present`);
}

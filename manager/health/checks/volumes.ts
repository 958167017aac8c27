import type { Replication } from '../../../proto/gen/tallship/v1/Replication.ts';
import { isSick } from '../../../proto/model/health/conditions.ts';
import { isAgentStopped } from '../../../proto/model/cluster/shutdown.ts';
import {
  maxAgeLabel,
  volumeOptionsOf,
  type ReplicationOptions,
} from '../../../proto/model/data/replication-options.ts';
import { describeDivergedLoss } from '../../../proto/model/data/recovery-advice.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { describeLossEnd } from '../../store/describe-failover.ts';
import type { View } from '../../store/index.ts';
import { lossOf, placeOf, unavailabilityOf } from '../../volumes/placement/data-faults.ts';
import { activePromotion, ownerProblemOf } from '../../volumes/replication/state.ts';
import { Volumes } from '../../volumes/volumes.ts';
import {
  flapMs,
  nameOf,
  need,
  suggest,
  timeText,
  unknown,
  type Check,
  type Description,
  type Verdict,
} from '../check.ts';
import { copyNodesOf } from '../disks.ts';
import type { Probes } from '../remedies/index.ts';
import { stepRecheckMs, withStep } from '../remedies/ways.ts';

/** A copy is late when it is older than two replication intervals plus this margin. */
const copySlackMs = 60_000;
/**
 * How long a volume's problem must last before it is notified. It gives a new leader time to update the copies, and an automatic failover
 * time to complete.
 */
const recoveryMs = 90_000;
/** How long the first transfer of a copy may take before it counts as late, provided that it reports no error. */
const firstCopyMsMax = 3_600_000;

const listRemedy = suggest('volume ls', '--cluster');
const notReplicated = 'the volume was removed or is no longer replicated';

const ofVolumes: Pick<Check, 'subjects' | 'affected'> = {
  subjects: (view) => view.list('REPLICATION').map(({ id }) => id),
  affected: ({ kind, object }) => (kind === 'REPLICATION' || kind === 'VOLUME_SETTINGS' ? [object.id] : []),
};

function optionsOf(view: View, name: string): ReplicationOptions {
  return volumeOptionsOf(view.get('VOLUME_SETTINGS', name)?.labels ?? {});
}

/** The IDs of the services that mount the volume. */
function usersOf(view: View, name: string): string[] {
  const users = view
    .list('SERVICE')
    .filter(({ spec }) => spec.task.container.mounts.some(({ source }) => source === name));
  return users.map(({ id }) => id);
}

function ifReplicated(
  view: View,
  name: string,
  judge: (replication: Replication, options: ReplicationOptions) => Verdict,
): Verdict {
  const replication = view.get('REPLICATION', name);
  const options = optionsOf(view, name);
  return replication === undefined || options.copies === 1
    ? { state: 'removed', cause: notReplicated }
    : judge(replication, options);
}

export const copyLate: Check = {
  ...ofVolumes,
  kind: 'copy-late',
  delayMs: (_, state) => (state === 'ok' ? flapMs : recoveryMs),
  judge: (view, name, { nowMs }) =>
    ifReplicated(view, name, ({ standbys, error, shortage, ownerLostAtMs }, { copies, intervalMs }) => {
      // Give no verdict while the node that owns the volume is lost, because `volume-unavailable` reports that.
      if (ownerLostAtMs !== undefined) return unknown;
      const newestFirst = standbys.toSorted((a, b) => (b.snapshot?.takenAtMs ?? 0) - (a.snapshot?.takenAtMs ?? 0));
      const { snapshot, hostname = '', error: ownError = '', obstacle = '' } = newestFirst[copies - 2] ?? {};
      const lateAtMs = snapshot === undefined ? 0 : snapshot.takenAtMs + 2 * intervalMs + copySlackMs;
      if (nowMs < lateAtMs) return { state: 'ok', cause: 'all copies are up to date', expiresAtMs: lateAtMs };
      const what =
        snapshot === undefined
          ? `the volume has ${1 + standbys.filter((one) => one.snapshot !== undefined).length} of ${copies} copies`
          : `the copy on ${hostname} is from ${timeText(snapshot.takenAtMs)}`;
      const reason = ownError || error || obstacle || shortage;
      const cause = reason === '' ? what : `${what}: ${reason}`;
      const description = {
        object: name,
        title: `a copy of volume ${name} is late`,
        cause,
        remedy: listRemedy,
        needs: copyNodesOf(view, name).flatMap((id) => [need('node', id), need('pool', id)]),
        serviceIds: usersOf(view, name),
        ...(snapshot === undefined &&
          hostname !== '' &&
          reason === '' && { wait: `the first copy is being sent to ${hostname}` }),
      };
      const isFirstTransfer = snapshot === undefined && hostname !== '' && reason === '';
      return {
        state: 'failing',
        description,
        ...(isFirstTransfer && { delayMs: firstCopyMsMax, listDelayMs: firstCopyMsMax }),
      };
    }),
};

interface OwnerTrouble extends Pick<Description, 'title' | 'cause'> {
  readonly fault: Fault;
}

/** Describes an owner that cannot provide the volume, or whose tasks run on a copy that is behind a standby. */
function troubleOfOwner(
  view: View,
  replication: Replication,
  ownerId: string,
  { failover }: ReplicationOptions,
): OwnerTrouble {
  const { id: name, failoverError, promoteError, promotion } = replication;
  const volumes = new Volumes(view);
  if (ownerProblemOf(name, view) === 'behind' && activePromotion(replication) === undefined) {
    const params = placeOf(name, ownerId, volumes);
    const reason = promotion?.error || promoteError;
    return {
      title: `volume ${name} has diverged from its standby copy`,
      cause: `the copy on ${params.hostname} stays in use, but lacks writes that a standby copy has, and is not replicated${reason ? `: ${reason}` : ''}`,
      fault: { kind: 'data-behind', params },
    };
  }
  const reason =
    promotion?.error || promoteError || failoverError || (failover === 'manual' ? 'failover is manual' : '');
  const owner = view.get('NODE', ownerId);
  const cause =
    owner?.status.state === 'DOWN' && isAgentStopped(owner) && promotion === undefined
      ? `the agent on ${nameOf(owner)} was stopped, and no copy takes over, because that would lose the last writes`
      : `its node is ${owner?.status.state === 'READY' && isSick(owner) ? 'sick' : 'down or has lost the data'}, and no copy has taken over${reason && `: ${reason}`}`;
  const fault = lossOf(name, ownerId, volumes) ?? unavailabilityOf(name, ownerId, volumes);
  return {
    title: `volume ${name} is unavailable`,
    cause,
    fault: fault ?? { kind: 'data-outdated', params: placeOf(name, ownerId, volumes) },
  };
}

export const volumeUnavailable = (probes: Probes): Check => ({
  ...ofVolumes,
  kind: 'volume-unavailable',
  delayMs: (_, state) => (state === 'ok' ? flapMs : recoveryMs),
  judge: (view, name, { nowMs }) =>
    ifReplicated(view, name, (replication, options) => {
      if (replication.ownerLostAtMs === undefined) return { state: 'ok', cause: 'the volume is available again' };
      const ownerId = view.get('VOLUME', name)?.ownerNodeId ?? '';
      const { fault, ...text } = troubleOfOwner(view, replication, ownerId, options);
      const own = {
        object: name,
        ...text,
        remedy: listRemedy,
        needs: [need('node', ownerId)],
        serviceIds: usersOf(view, name),
        isCritical: true,
      };
      const description = withStep(own, fault, { view, probes });
      return { state: 'failing', description, expiresAtMs: nowMs + stepRecheckMs };
    }),
});

/** Reports a volume's failover. The problem lasts until the volume has all its copies again. */
export const failover: Check = {
  ...ofVolumes,
  kind: 'failover',
  judge(view, name) {
    const { lastFailover: last, standbys = [], shortage = '', error = '' } = view.get('REPLICATION', name) ?? {};
    if (last === undefined) return { state: 'removed', cause: notReplicated };
    const { copies, maxAgeMs } = optionsOf(view, name);
    const current = standbys.filter(({ snapshot }) => snapshot !== undefined && snapshot.generation >= last.generation);
    const writes = `the writes after ${timeText(last.snapshotAtMs)}`;
    const doubt =
      last.divergedCopyAtMs === undefined
        ? undefined
        : `may lack ${describeDivergedLoss(last.from, timeText(last.divergedCopyAtMs))}`;
    const restored =
      current.length + 1 >= copies
        ? `the volume has ${copies} copies again, but ${doubt ?? `still lacks ${writes}`}`
        : undefined;
    const lost = doubt === undefined ? `${writes} are missing; ${describeLossEnd(last)}` : `the volume ${doubt}`;
    // A failover begins within `max-age`, but the old tasks may write on until they have been stopped.
    const excess =
      last.isAutomatic && last.lostMs > maxAgeMs
        ? `; up to ${Math.ceil(last.lostMs / 1000)}s of writes may be lost, although ${maxAgeLabel} is ${maxAgeMs / 1000}s`
        : '';
    const kept = last.divergedVolume && `; if ${last.from} returns, its data is kept as volume ${last.divergedVolume}`;
    const end = copies === 1 ? notReplicated : restored;
    const description = {
      object: name,
      title: `volume ${name} failed over from ${last.from} to ${last.to}`,
      cause: `${last.isAutomatic ? 'automatic' : 'manual'} failover; ${lost}${excess}${kept}`,
      remedy: listRemedy,
      ...(shortage + error === '' && {
        wait: `the volume is in use on ${last.to}, and the cluster is replacing the lost copy`,
      }),
      needs: view.nodesWithHostname(last.from).map(({ id }) => need('node', id)),
      serviceIds: end === undefined ? usersOf(view, name) : [],
    };
    const occurrence = { id: last.id, atMs: last.atMs, end };
    return { state: 'failing', description, occurrence };
  },
};

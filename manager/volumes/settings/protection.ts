/** What users see of a volume's labels and standby copies: in `volume ls --cluster`, and as metrics. */
import type { Scrape } from '../../../proto/base/scrape.ts';
import type { Standby } from '../../../proto/gen/tallship/v1/Standby.ts';
import type { StandbyStatus } from '../../../proto/gen/tallship/v1/StandbyStatus.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import type { VolumeProtection } from '../../../proto/gen/tallship/v1/VolumeProtection.ts';
import type { Replication } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { isReady } from '../move/state.ts';
import { currentAtMsOf } from '../replication/confirmations.ts';
import { wantsFailover } from '../replication/fence.ts';
import { explainBusy, groupOf, isMeantToRun } from '../replication/group.ts';
import { preparationOf } from '../replication/preparation.ts';
import { activePromotion, hostnameOf, problemsOf } from '../replication/state.ts';
import { labelsOfVolume, settingsOf } from './labels.ts';

export function withProtection(copies: readonly VolumeCopy[], view: View, nowMs: number): VolumeCopy[] {
  return copies.map((copy) => {
    const protection = copy.status === 'stale' ? undefined : protectionOf(copy.source, view, nowMs);
    const ownerId = view.get('VOLUME', copy.source)?.ownerNodeId || copy.nodeId;
    return protection !== undefined && copy.nodeId === ownerId ? { ...copy, protection } : copy;
  });
}

export function protectionOf(name: string, view: View, nowMs: number): VolumeProtection | undefined {
  const labels = labelsOfVolume(view, name);
  const record = view.get('REPLICATION', name);
  const { standbys = [], lastFailover } = record ?? {};
  // Also report a volume that only has a past failover. A promotion after replication was turned off leaves neither labels nor standbys,
  // but its data loss must still be shown.
  if (Object.keys(labels).length + standbys.length === 0 && lastFailover === undefined) return undefined;
  const unused = settingsOf(view, name).copies > 1 ? 'not replicated until a service uses it' : '';
  const preparation = preparationOf(name, view);
  return {
    labels,
    standbys: standbys
      .map((one) => statusOf(name, one, view, nowMs))
      .toSorted((a, b) => a.hostname.localeCompare(b.hostname)),
    error: record === undefined ? unused : [...describeFailover(record, view), ...problemsOf(record)].join('; '),
    ...(lastFailover && { lastFailover }),
    ...(preparation && { preparation }),
  };
}

/** Describes a running or pending automatic failover, so that a user does not promote manually what the cluster is about to promote. */
function describeFailover(record: Replication, view: View): string[] {
  const promotion = activePromotion(record);
  if (promotion !== undefined) return [`failing over to ${hostnameOf(view, promotion.toId)}`];
  const group = wantsFailover(record.id, view) && record.failoverError === '' ? groupOf(record.id, view) : undefined;
  if (group?.problem === undefined || explainBusy(group) !== undefined) return [];
  const when = isMeantToRun(group)
    ? `the leases of ${hostnameOf(view, group.ownerId)} have expired`
    : 'a service is started';
  return [`fails over by itself once ${when}`];
}

function statusOf(
  source: string,
  { nodeId, hostname, snapshot, error, obstacle, imageError }: Standby,
  view: View,
  nowMs: number,
): StandbyStatus {
  const node = view.get('NODE', nodeId);
  const takenAtMs = snapshot && currentAtMsOf(view, source, snapshot);
  return {
    nodeId,
    hostname: node?.description.hostname ?? hostname,
    ...(takenAtMs !== undefined && { takenAtMs, ageMs: Math.max(0, nowMs - takenAtMs) }),
    error: obstacle || error || imageError,
  };
}

export function addReplicationMetrics(scrape: Scrape, view: View, nowMs: number): void {
  const volumes = view
    .list('VOLUME_SETTINGS')
    .map(({ id }) => ({ id, ...settingsOf(view, id), standbys: protectionOf(id, view, nowMs)?.standbys ?? [] }))
    .filter(({ copies }) => copies > 1);
  scrape.table(volumes, ({ id }) => ({ volume: id }), {
    volume_desired_copies: ['Copies that a replicated volume asks for', ({ copies }) => copies],
    volume_copies: [
      'Complete copies on nodes that are up, including the one in use',
      ({ id, standbys }) =>
        Number(isReady(view.get('VOLUME', id)?.ownerNodeId ?? '', view)) +
        standbys.filter(({ nodeId, ageMs }) => ageMs !== undefined && isReady(nodeId, view)).length,
    ],
    volume_copy_interval_seconds: [
      'Longest time between updates of standby copies',
      ({ intervalMs }) => intervalMs / 1000,
    ],
  });
  const standbys = volumes.flatMap(({ id, standbys: own }) => own.map((standby) => ({ id, ...standby })));
  scrape.table(standbys, ({ id, hostname }) => ({ volume: id, node: hostname }), {
    volume_copy_age_seconds: ['Age of the data in a standby copy', ({ ageMs }) => ageMs && ageMs / 1000],
    volume_copy_failing: ['Whether a standby copy has an error', ({ error }) => error !== ''],
  });
}

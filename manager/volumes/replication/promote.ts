/** Handles the request of `tsctl volume promote`. */
import type { PromoteVolumeRequest } from '../../../proto/gen/tallship/v1/PromoteVolumeRequest.ts';
import type { PromotionStatusInput } from '../../../proto/gen/tallship/v1/PromotionStatus.ts';
import { operationAdvice } from '../../../proto/model/data/operations.ts';
import { backupTimesOf, seeWaysOut } from '../../../proto/model/data/recovery-advice.ts';
import { copiesLabel } from '../../../proto/model/data/replication-options.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { previewTransaction, type Transaction, type TryPlacement, type View } from '../../store/index.ts';
import { descriptionsOf } from '../inventory/node-inventory.ts';
import { beginMove } from '../move/begin.ts';
import { requireOff, type LatestReports } from '../recovery/other-writer.ts';
import { Volumes } from '../volumes.ts';
import { beginPromotion, chooseTarget, explainNoPromotion, lossOf } from './failover.ts';
import { isBehindFence } from './fence.ts';
import { canHandOver, explainBusy, groupOf, type Group } from './group.ts';
import { activePromotion, hostnameOf, keptSince } from './state.ts';

export interface PromoteOptions extends Omit<PromoteVolumeRequest, 'node'> {
  readonly toId: string | undefined;
  readonly tryPlacement: TryPlacement;
  readonly reports?: LatestReports;
}

/** Starts a promotion and returns its status. If one is already in progress, returns the status of that one. */
export function applyPromoteRequest(tx: Transaction, request: PromoteOptions): PromotionStatusInput {
  const { id, source, toId, isConfirmed, dryRun, tryPlacement } = request;
  const { view } = tx;
  const refusal = (reason: string): AppError =>
    new AppError('failedPrecondition', `cannot promote volume ${source}: ${reason}`);
  const current = activePromotion(view.get('REPLICATION', source));
  const known = statusOf(view, source, id, tx.nowMs) ?? (current && statusOf(view, source, current.id, tx.nowMs));
  if (current !== undefined && current.toId !== (toId ?? current.toId))
    throw refusal(`it is being promoted on ${known?.to}; ${operationAdvice(current.id, { canCancel: false })}`);
  if (known !== undefined) return known;
  const group = groupOf(source, view);
  if (group === undefined) {
    if (view.get('VOLUME', source) === undefined)
      throw new AppError('notFound', `no service has used a volume ${source}; see \`tsctl volume ls --cluster\``);
    throw refusal(`it has no standby copy; the label ${copiesLabel} turns replication on`);
  }
  const busy = explainBusy(group);
  if (busy !== undefined) throw refusal(busy);
  const from = new Volumes(view).hostnameOf(group.ownerId, source);
  if (toId === group.ownerId) throw refusal(`${from} is its owner`);
  const target = chooseTarget(group, tx.nowMs, tryPlacement, { onlyId: toId });
  if (typeof target === 'string') throw refusal(target);
  const status = { id, ...describe(group), from, to: hostnameOf(view, target.nodeId) };
  if (canHandOver(group)) {
    const move = (own: Transaction): void =>
      beginMove(own, { id, source, to: view.get('NODE', target.nodeId), tryPlacement });
    if (dryRun) previewTransaction(view, move);
    else move(tx);
    return { ...status, phase: 'PROMOTION_MOVE' };
  }
  const partial = explainNoPromotion(group);
  if (partial !== undefined) throw refusal(partial + restoreAdviceFor(group));
  const isSilent = group.problem === 'down' || group.problem === 'removed';
  // The owner answers, so the user may expect a move. An older client can agree to the loss only by confirming that the host is off.
  const needsConsent = group.problem === 'sick' && request.acceptsLoss !== true && !isConfirmed;
  const isSafe = !needsConsent && (!isSilent || isConfirmed || isBehindFence(group));
  if (isConfirmed && !isBehindFence(group)) requireOff(group.ownerId, view, request.reports);
  if (isSafe && !dryRun) beginPromotion(tx, group, target, { id, isConfirmed, isAutomatic: false });
  const loss = { snapshotAtMs: target.takenAtMs, ...lossOf(group, target, tx.nowMs) };
  if (needsConsent) return { ...status, ...loss, phase: 'PROMOTION_UNCONFIRMED', isOwnerSick: true };
  return { ...status, ...loss, phase: isSafe ? 'PROMOTION_FENCING' : 'PROMOTION_UNCONFIRMED' };
}

function describe(group: Group | undefined): PromotionStatusInput {
  if (group === undefined) return {};
  const services = new Set(group.members.map(({ serviceName }) => serviceName));
  return {
    sources: [...group.sources],
    services: [...services],
    descriptions: descriptionsOf(group.sources, group.view),
  };
}

function statusOf(view: View, source: string, id: string, nowMs: number): PromotionStatusInput | undefined {
  const record = view.get('REPLICATION', source);
  if (record === undefined) return undefined;
  const { promotion, lastFailover } = record;
  const group = groupOf(source, view);
  const status = { id, ...describe(group) };
  const move = view.get('VOLUME_MOVE', id);
  const ends = ({ fromId, toId }: { fromId: string; toId: string }): { from: string; to: string } => ({
    from: new Volumes(view).hostnameOf(fromId, source),
    to: hostnameOf(view, toId),
  });
  if (move !== undefined) return { ...status, ...ends(move), phase: 'PROMOTION_MOVE' };
  if (lastFailover?.id === id) {
    const { from, to, snapshotAtMs, lostMs, sources, isOwnerConnected, isOwnerFenced, divergedCopyAtMs } = lastFailover;
    const names = sources
      .map((one) => [one, view.get('REPLICATION', one)?.lastFailover?.divergedVolume ?? ''])
      .filter(([, name]) => name !== '');
    return {
      ...status,
      sources,
      from,
      to,
      snapshotAtMs,
      lostMs,
      ...(isOwnerConnected === true && { isOwnerConnected }),
      ...(isOwnerFenced === true && { isOwnerFenced }),
      ...(divergedCopyAtMs !== undefined && { divergedCopyAtMs }),
      divergedVolumes: Object.fromEntries(names),
      setAside: keptSince(sources, to, divergedCopyAtMs ?? snapshotAtMs, view),
      phase: 'PROMOTION_DONE',
    };
  }
  if (promotion?.id !== id) return undefined;
  const { toId, snapshotAtMs, startedAtMs, error, generation } = promotion;
  const step = generation === 0 ? 'PROMOTION_FENCING' : 'PROMOTION_ACTIVATING';
  // A volume without a group cannot be promoted any more, so nothing is lost.
  const loss = group === undefined ? { lostMs: 0 } : lossOf(group, { nodeId: toId, takenAtMs: snapshotAtMs }, nowMs);
  return {
    ...status,
    ...ends(promotion),
    snapshotAtMs,
    ...loss,
    error,
    setAside: keptSince(promotion.sources, hostnameOf(view, toId), startedAtMs, view),
    phase: error === '' ? step : 'PROMOTION_FAILED',
  };
}

/** Points to the restore that would keep the data which a promotion has to give up. Empty unless all that data has a backup. */
function restoreAdviceFor({ view, unreplicated }: Group): string {
  const isSaved = (source: string): boolean => backupTimesOf(source, view.list('BACKUP_RUN')).length > 0;
  return unreplicated.length > 0 && unreplicated.every(isSaved) ? `; that data has a backup, so ${seeWaysOut}` : '';
}

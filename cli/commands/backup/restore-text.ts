/** The messages that `tsctl backup restore` prints before and after a restore. */
import { leftoverAdvice, parseEmptyKept, setAsideAdvice } from '../../../proto/model/data/set-aside.ts';
import { describeSource, isBindSource } from '../../../proto/model/index.ts';
import type { RestoreItem, RestoreStatus } from '../../../proto/model/backups/restore.ts';
import { printableCell } from '../../output/table.ts';
import { ago, decimalSize, listSome, shortId } from '../../output/units.ts';
import { formatTime } from './list.ts';

const namesMax = 20;

function describeData({ data: { source, isFile }, anonymous }: RestoreItem): string {
  return isFile ? `file ${source}` : describeSource(source, anonymous);
}

function hasLeft({ nodeId, previousNodeId }: RestoreItem): boolean {
  return previousNodeId !== '' && previousNodeId !== nodeId;
}

function itemLine(item: RestoreItem): string {
  const { origin, from, bytes, hostname, previousNodeId } = item;
  const what = {
    ORIGIN_FILES: `${decimalSize(bytes)} of files`,
    ORIGIN_DUMP: `a dump of ${decimalSize(bytes)}`,
    ORIGIN_KEPT: parseEmptyKept(from) ? 'an empty directory' : from,
    ORIGIN_STALE: 'its stale copy',
    ORIGIN_CHECKPOINT: 'a checkpoint',
    ORIGIN_COPY: from,
    ORIGIN_KEPT_COPY: from,
    ORIGIN_UPGRADE: `a dump of ${from}`,
  }[origin];
  const verb = previousNodeId === '' || hasLeft(item) ? 'restore' : 'replace';
  const place = hasLeft(item) ? `${hostname} instead of ${item.previousHostname}` : hostname;
  return `${verb} ${describeData(item)} on ${place}, from ${what}`;
}

export function planLines(status: RestoreStatus, nowMs: number): string[] {
  const { subject, backupId, backupAtMs, items, stoppedServices, retriedServices, created, warnings } = status;
  const origin =
    backupId && ` from backup ${shortId(backupId)} of ${formatTime(backupAtMs)} (${ago(backupAtMs, nowMs)})`;
  const actions = [
    ...items.map(itemLine),
    ...(stoppedServices.length === 0 ? [] : [`restart ${listSome(stoppedServices, namesMax)} for the swap`]),
    ...(retriedServices.length === 0 ? [] : [`retry ${listSome(retriedServices, namesMax)} on the restored data`]),
    ...(created.length === 0 ? [] : [`create ${listSome(created, namesMax)}`]),
    ...status.jobs,
  ];
  return [
    `Restoring ${subject}${origin}:`,
    ...actions.map((action) => `  ${action}`),
    ...warnings.map((warning) => `warning: ${warning}`),
  ].map(printableCell);
}

/** `hasOperations` says whether the managers know the leftovers of a restore by its ID. */
export function keptLines(
  { id, items, keptStandbys, isOfDeployment }: RestoreStatus,
  hasOperations: boolean,
): string[] {
  const names = items.flatMap(({ kept }) => (kept === '' || parseEmptyKept(kept) ? [] : kept));
  const advice = hasOperations && names.length > 0 ? [leftoverAdvice(id, names)] : names.map(setAsideAdvice);
  const places = items.flatMap((item) => {
    const { kept, hostname, previousHostname, isPreviousGone } = item;
    const here = `What ${describeData(item)} had on ${hostname} is kept as ${isBindSource(kept) ? kept : `volume ${kept}`}.`;
    const there = isPreviousGone
      ? `${previousHostname} has no copy of ${describeData(item)}, so this restore cannot be undone.`
      : `${previousHostname} keeps its copy of ${describeData(item)}, which is now stale.`;
    const ofKept = parseEmptyKept(kept) ? `On ${hostname}, ${describeData(item)} was empty, so no copy is kept.` : here;
    return [...(kept === '' ? [] : [ofKept]), ...(hasLeft(item) ? [there] : [])];
  });
  const lines = [...places, ...advice.map((line) => `  ${line}`)];
  const canUndo = !isOfDeployment && lines.length > 0 && !items.some(({ isPreviousGone }) => isPreviousGone);
  const undo = canUndo ? [`To undo this: tsctl backup restore --undo ${shortId(id)}`] : [];
  return [...lines, ...undo, ...keptStandbys.map((sentence) => `${sentence}.`)].map(printableCell);
}

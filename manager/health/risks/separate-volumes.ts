import { separateHoldersOf } from '../../protection/index.ts';
import type { View } from '../../store/index.ts';
import { nameOf, suggestOn, type Check } from '../check.ts';
import { minuteMs, namesText, risk, riskDelays } from './risk.ts';

const subjects = (view: View): string[] => view.list('REPLICATION').map(({ id }) => id);

/** Detects nodes that have a volume with the name of a replicated volume, which is none of its copies. */
export const separateVolume: Check = {
  kind: 'separate-volume',
  ...riskDelays,
  listDelayMs: minuteMs,
  subjects,
  affected({ kind, object }, view) {
    if (kind === 'NODE' || kind === 'NODE_STORAGE') return subjects(view);
    const isReplicated =
      kind === 'REPLICATION' || (kind === 'VOLUME' && view.get('REPLICATION', object.id) !== undefined);
    return isReplicated ? [object.id] : [];
  },
  judge(view, source, { nowMs }) {
    const nodes = separateHoldersOf(source, view);
    const [first] = nodes;
    if (first === undefined) return { state: 'ok', cause: 'no node has a separate volume of this name' };
    const claims = view.get('VOLUME', source)?.claims ?? [];
    const description = {
      object: source,
      title: `there is a separate volume named ${source} on ${namesText(nodes.map(nameOf))}`,
      cause: 'it is no copy of the replicated volume, and may hold writes that the replicated volume lacks',
      remedy: suggestOn(nameOf(first), 'volume inspect', source),
      serviceIds: claims.flatMap(({ service }) => view.byName('SERVICE', service)?.id ?? []),
      nodeIds: nodes.map(({ id }) => id),
      grade: Math.min(999, nodes.length),
    };
    return risk(description, { expiresAtMs: nowMs + minuteMs });
  },
};

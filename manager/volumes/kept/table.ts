/** Reads and writes the records of kept data. */
import { hash } from 'node:crypto';
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { KeptCopy } from '../../../proto/gen/tallship/v1/KeptCopy.ts';
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { Node, Volume } from '../../../proto/model/index.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { clusterVersion, type Transaction, type View } from '../../store/index.ts';
import { claimsFormerId } from '../inventory/node-inventory.ts';

/** What is known about a copy, whether from its record or from `../legacy`. */
export type Kept = Omit<KeptCopy, 'id' | 'version' | 'createdAtMs' | 'updatedAtMs'>;

export const checkpointLifeMs = 7 * 24 * 3600_000;

/**
 * Records a copy. It replaces an earlier record of that form and location, unless a revision lists that one. Returns the record's ID, or
 * undefined in a cluster before format version 6.
 */
export function keep(tx: Transaction, copy: Kept): string | undefined {
  if (clusterVersion(tx.view) < 6) return undefined;
  const { nodeId, form, location, of, operation } = copy;
  const node = tx.view.get('NODE', nodeId);
  const original = form === 'KEPT_SET_ASIDE' ? node && recordOn(tx.view, node, of.source) : undefined;
  // Data that was unmounted before it was set aside has had no writes since.
  const { keptAtMs } = original?.form === 'KEPT_UNMOUNTED' ? original : copy;
  const id = hash('sha256', `${operation.id} ${nodeId} ${form} ${location} ${of.source}`).slice(0, 25);
  forget(tx, nodeId, location, (earlier) => earlier.form === form && earlier.revision === undefined);
  tx.put('KEPT_COPY', { ...copy, id, keptAtMs: Math.floor(keptAtMs) });
  return id;
}

/** Records that a node has set its data of `source` aside under `name`. */
export function keepSetAside(
  tx: Transaction,
  { nodeId, hostname, source, name }: Record<'nodeId' | 'hostname' | 'source' | 'name', string>,
  operation: KeptOperation,
): void {
  const of = dataOfVolume(source, tx.get('VOLUME', source));
  const place = { nodeId, hostname, form: 'KEPT_SET_ASIDE', location: name } as const;
  keep(tx, { ...place, of, operation, keptAtMs: tx.nowMs, writesPassedOn: false });
}

export function dataOfVolume(source: string, volume?: Pick<Volume, 'anonymous'>): BackupSource {
  const { anonymous } = { ...volume };
  return decode('BackupSource', encode('BackupSource', { source, ...(anonymous && { isAnonymous: true, anonymous }) }));
}

/** Removes the records of a location on a node, because its data is in use again or has been replaced. */
export function forget(
  tx: Transaction,
  nodeId: string,
  location: string,
  isMeant: (record: KeptCopy) => boolean = () => true,
): void {
  const node = tx.view.get('NODE', nodeId);
  for (const record of recordsAt(tx, location))
    if ((node === undefined ? record.nodeId === nodeId : isOn(record, node)) && isMeant(record))
      tx.remove('KEPT_COPY', record.id);
}

/** The records of a location on all nodes, as the transaction has left them so far. */
export function recordsAt(tx: Transaction, location: string): KeptCopy[] {
  const stored = tx.view.lookup('KEPT_COPY', 'location', location).flatMap(({ id }) => tx.get('KEPT_COPY', id) ?? []);
  return [...stored, ...tx.created('KEPT_COPY').filter((one) => one.location === location)];
}

/** The record of a location on a node. If unmounted data has become stale too, the record of the stale copy comes first. */
export function recordOn(view: View, node: Node, location: string): KeptCopy | undefined {
  return view
    .lookup('KEPT_COPY', 'location', location)
    .filter((one) => isOn(one, node))
    .toSorted(
      (a, b) => Number(b.form === 'KEPT_STALE') - Number(a.form === 'KEPT_STALE') || b.keptAtMs - a.keptAtMs,
    )[0];
}

/** The records of all copies of a volume or directory, oldest first. */
export function recordsOf(view: View, source: string): KeptCopy[] {
  return view.lookup('KEPT_COPY', 'of', source).toSorted((a, b) => a.keptAtMs - b.keptAtMs);
}

/** Whether a node has made the copy, perhaps before its host left the cluster and joined again. */
export function isOn({ nodeId, hostname }: Pick<Kept, 'nodeId' | 'hostname'>, node: Node): boolean {
  return nodeId === node.id || (claimsFormerId(node, nodeId) && hostname === node.description.hostname);
}

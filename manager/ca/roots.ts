import type { TrustUpdate } from '../../proto/gen/tallship/v1/TrustUpdate.ts';
import type { Cluster } from '../../proto/model/index.ts';
import type { KeyAndCertificate } from '../../proto/rpc/certificates.ts';
import { RecordTable, type Transaction, type View } from '../store/index.ts';

export interface Rotation {
  /** The `ClusterSpec.forceRotate` that requested it. */
  readonly request: number;
  readonly next: KeyAndCertificate;
  /** The bundles that are still to be published, in order. */
  readonly remaining: readonly string[];
}

interface RootHistory {
  readonly updates: readonly TrustUpdate[];
  readonly rotation?: Rotation;
}

export interface Roots extends RootHistory {
  /** The bundle that nodes should trust. */
  readonly trusted: string;
  readonly signer: KeyAndCertificate;
}

const table = new RecordTable<RootHistory>('roots.v1');
const key = 'history';
/** Three per rotation. */
const updatesMax = 300;

export function readRoots(view: View, { rootCertificate, rootKey }: Cluster): Roots {
  const history = table.get(view, key) ?? { updates: [] };
  const trusted = history.updates.at(-1)?.roots ?? rootCertificate;
  const next = history.rotation?.next;
  const signsWithNext = next !== undefined && trusted.startsWith(next.certificate);
  return { ...history, trusted, signer: signsWithNext ? next : { certificate: rootCertificate, key: rootKey } };
}

export function saveRoots(tx: Transaction, history: RootHistory): void {
  table.put(tx, key, { ...history, updates: history.updates.slice(-updatesMax) });
}

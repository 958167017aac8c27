import type { ContainerSpec } from '../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { NetworkSpec } from '../../proto/gen/tallship/v1/NetworkSpec.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { StackRevision } from '../../proto/gen/tallship/v1/StackRevision.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { RecordTable } from './records.ts';
import type { Transaction } from './transaction.ts';
import type { View } from './view.ts';

/** Sorted by name. References are names too, so that they still resolve after an object was removed and created again. */
export interface RevisionSpecs {
  readonly services: readonly ServiceSpec[];
  /** The stack's own networks that the services use. */
  readonly networks: readonly NetworkSpec[];
}

export interface RevisionRecord {
  readonly stack: string;
  readonly summary: Omit<StackRevision, 'current' | 'images' | 'secrets' | 'configs'>;
  /** Protobuf messages in base64. */
  readonly specs: Readonly<Record<keyof RevisionSpecs, readonly string[]>>;
}

const table = new RecordTable<RevisionRecord>('stack-revision.v1');
const decoded = new WeakMap<RevisionRecord, RevisionSpecs>();

/** Oldest first. */
export function revisionsOf(view: View, stack: string): RevisionRecord[] {
  return table
    .list(view, `${stack}/`)
    .filter((record) => record.stack === stack)
    .toSorted((a, b) => a.summary.revision - b.summary.revision);
}

export function putRevision(tx: Transaction, record: RevisionRecord): void {
  table.put(tx, keyOf(record), record);
}

export function removeRevision(tx: Transaction, record: RevisionRecord): void {
  table.remove(tx, keyOf(record));
}

function keyOf({ stack, summary }: RevisionRecord): string {
  return `${stack}/${summary.revision}`;
}

export function encodeRevisionSpecs({ services, networks }: RevisionSpecs): RevisionRecord['specs'] {
  return {
    services: services.map((spec) => encode('ServiceSpec', spec).toString('base64')),
    networks: networks.map((spec) => encode('NetworkSpec', spec).toString('base64')),
  };
}

export function specsOfRevision(record: RevisionRecord): RevisionSpecs {
  const specs = decoded.get(record) ?? {
    services: record.specs.services.map((text) => decode('ServiceSpec', Buffer.from(text, 'base64'))),
    networks: record.specs.networks.map((text) => decode('NetworkSpec', Buffer.from(text, 'base64'))),
  };
  decoded.set(record, specs);
  return specs;
}

/** The containers of all services, and of every spec that a rollback can restore. What they need must not be collected. */
export function retainedContainers(view: View): ContainerSpec[] {
  const specs = [
    ...view.list('SERVICE').flatMap(({ spec, previousSpec }) => [spec, previousSpec ?? spec]),
    ...table.list(view).flatMap((record) => specsOfRevision(record).services),
  ];
  return specs.map(({ task }) => task.container);
}

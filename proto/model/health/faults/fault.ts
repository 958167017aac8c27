/**
 * A fault is a kind with parameters. The component that sees one stores it, and all others decide by its kind. Each file in this
 * directory declares the kinds of one subject, as functions from a kind's parameters to its sentence. A sentence has no advice, because
 * it is stored beside the fault for released programs to read. Kinds and parameters are stored, so a released one keeps its meaning.
 */
import type { Fault as StoredFault } from '../../../gen/tallship/v1/Fault.ts';
import { dataFaults } from './data.ts';
import { hostFaults } from './hosts.ts';
import { releaseFaults } from './releases.ts';
import { taskFaults } from './tasks.ts';

const sentences = { ...hostFaults, ...taskFaults, ...dataFaults, ...releaseFaults };

export type FaultKind = keyof typeof sentences;

type ParamsOf<List> = List extends [infer Params] ? Params : Record<string, never>;

export type Fault<Kind extends FaultKind = FaultKind> = {
  [One in Kind]: { readonly kind: One; readonly params: ParamsOf<Parameters<(typeof sentences)[One]>> };
}[Kind];

/** Returns undefined for a kind that a later release has recorded. */
export function knownFault(stored: StoredFault | undefined): Fault | undefined {
  return stored !== undefined && Object.hasOwn(sentences, stored.kind) ? (stored as Fault) : undefined;
}

export function describeFault({ kind, params }: Fault): string {
  return (sentences[kind] as (given: Fault['params']) => string)(params);
}

/** The names of the services that a fault declares its sentence to name. */
export function mentionsOf(fault: Partial<StoredFault> | undefined): string[] {
  return fault?.params?.['mentions']?.split(', ') ?? [];
}

/** Limits the size of a fault before it is stored. */
export function withShortParams({ kind, params }: StoredFault, shorten: (text: string) => string): StoredFault {
  return { kind, params: Object.fromEntries(Object.entries(params).map(([name, text]) => [name, shorten(text)])) };
}

import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { RecordTable, type Transaction, type View } from '../../store/index.ts';
import type { User } from './users.ts';

/** A deploy writes services in `depends_on` order. This announces one that it has not written yet. */
export interface UpcomingService {
  readonly name: string;
  readonly stack: string;
  /** The placement-related part of its ServiceSpec, in base64. */
  readonly spec: string;
  /** A spec stored after this version of the store supersedes the record. */
  readonly version: number;
  /** Covers a deploy that was interrupted. */
  readonly expiresAtMs: number;
}

const lifetimeMs = 60 * 60_000;

export const upcomingServices = new RecordTable<UpcomingService>('upcoming.v1');

/** Replaces what an earlier deploy of the stack announced. */
export function announceServices(tx: Transaction, stack: string, specs: readonly ServiceSpec[]): void {
  const { view } = tx;
  const changed = specs.filter((spec) => {
    const stored = view.byName('SERVICE', spec.name);
    return stored === undefined || placementPart(stored.spec) !== placementPart(spec);
  });
  const names = new Set(changed.map(({ name }) => name));
  for (const old of upcomingServices.list(view)) {
    if (old.stack === stack && !names.has(old.name)) upcomingServices.remove(tx, old.name);
  }
  const common = { stack, version: view.version, expiresAtMs: tx.nowMs + lifetimeMs };
  for (const spec of changed)
    upcomingServices.put(tx, spec.name, { ...common, name: spec.name, spec: placementPart(spec) });
}

function placementPart({ name, labels, mode, replicas, task }: ServiceSpec): string {
  const { mounts, networkMode, pidMode, ipcMode, volumesFrom } = task.container;
  const container = { mounts, networkMode, pidMode, ipcMode, volumesFrom };
  const { placement, reservations } = task;
  const part = { name, labels, mode, replicas, task: { container, placement, reservations } };
  return encode('ServiceSpec', part).toString('base64');
}

export function isObsolete({ name, version, expiresAtMs }: UpcomingService, view: View, nowMs: number): boolean {
  return expiresAtMs <= nowMs || (view.byName('SERVICE', name)?.specVersion ?? 0) > version;
}

/** The service of that name as it is about to be. */
export function expectedUser(name: string, view: View, nowMs: number): User | undefined {
  const service = view.byName('SERVICE', name);
  const upcoming = upcomingServices.get(view, name);
  if (upcoming === undefined || isObsolete(upcoming, view, nowMs)) return service;
  return { id: service?.id ?? name, spec: decode('ServiceSpec', Buffer.from(upcoming.spec, 'base64')) };
}

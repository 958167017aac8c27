import { groupKeyOf } from '../../../proto/model/services/service-options.ts';
import type { Service } from '../../../proto/model/index.ts';
import { capacityProblems, takenAddresses } from '../../allocator/index.ts';
import { memberProblems } from '../../scheduler/index.ts';
import type { View } from '../../store/index.ts';
import { isScaleDown } from './stored-mistakes.ts';

/** Who asks for a change. `command` is any request of `tsctl`, the dashboard or a Docker client that is neither a deploy nor a rollback. */
export type Origin = 'deploy' | 'command' | 'rollback' | 'autoscaler';

export interface Transition {
  readonly before: View;
  readonly after: View;
  readonly written: readonly Service[];
  /** The names of the services that the request starts if they are stopped. */
  readonly resumed?: readonly string[];
}

/**
 * Checks that the written services have room. What can never fit is an error. A shortage, which another node or fewer replicas of another
 * service would end, is an error only for a deploy, which waits for all its tasks, and for the autoscaler. A rollback may be urgent, so it
 * gets only warnings. `placementConflicts` count as shortages.
 */
export function checkCapacity(
  origin: Origin,
  { before, after, written, resumed = [] }: Transition,
  placementConflicts: readonly string[] = [],
): { errors: string[]; warnings: string[] } {
  const services = written.filter(
    ({ id, spec, removing }) => !removing && !isScaleDown(spec, before.get('SERVICE', id)?.spec),
  );
  const growth = { before, after, services, resumed };
  const networks = capacityProblems(growth);
  const impossible = networks.flatMap(({ message, canEverFit }) => (canEverFit ? [] : message));
  const shortages = [
    ...networks.flatMap(({ message, canEverFit }) => (canEverFit ? message : [])),
    ...takenAddresses(growth),
    ...(services.some(({ spec }) => groupKeyOf({ spec }) !== undefined) ? memberProblems(before, after) : []),
    ...placementConflicts,
  ];
  switch (origin) {
    case 'deploy':
    case 'autoscaler':
      return { errors: [...impossible, ...shortages], warnings: [] };
    case 'command':
      return { errors: impossible, warnings: shortages };
    case 'rollback':
      return { errors: [], warnings: [...impossible, ...shortages] };
  }
}

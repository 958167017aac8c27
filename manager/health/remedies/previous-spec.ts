/** The way back from one service's update, whether that update has failed or was found worse later. */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { suggest, type Remedy } from '../../../proto/model/health/remedy.ts';
import type { Service } from '../../../proto/model/index.ts';
import { describeRollbackHazard } from '../../../proto/model/services/rollback-hazard.ts';
import { mayHaveChangedData } from '../../deployments/index.ts';
import { recordOf } from '../../orchestrator/index.ts';
import type { View } from '../../store/index.ts';
import type { Advice } from './advice.ts';
import { insteadOfRollback } from './placement-advice.ts';

/** Returns a service to `working`, its previous spec. `inspect` is suggested instead if that spec was rejected, has no node, or may meet changed data. */
export function toPreviousSpec(view: View, service: Service, working: ServiceSpec, inspect: Remedy): Advice {
  const { name } = service.spec;
  const undo = undoRotation(view, working);
  if (undo !== undefined) return { remedy: undo };
  const unplaceable = insteadOfRollback(view, working, inspect);
  if (unplaceable !== undefined) return unplaceable;
  if (recordOf({ ...service, spec: working }) !== undefined)
    return {
      remedy: inspect,
      hint: 'requests have rejected its previous release too, so update it to one that worked',
    };
  return mayHaveChangedData(view, service, working.task.container)
    ? { remedy: inspect, hint: describeRollbackHazard(name) }
    : { remedy: suggest('service rollback', name) };
}

/**
 * The command that undoes the rotation which has replaced a secret or config of the `working` spec, if there is one. A rollback of the
 * service would leave the new content under the name, where the next deploy would find it.
 */
export function undoRotation(view: View, working: ServiceSpec | undefined): Remedy | undefined {
  for (const [kind, noun] of [
    ['SECRET', 'secret'],
    ['CONFIG', 'config'],
  ] as const)
    for (const { source } of working?.task.container[`${noun}s`] ?? []) {
      const rotation = view.get(kind, source)?.rotation;
      if (rotation !== undefined && view.byName(kind, rotation.name)?.rotation?.number === rotation.number + 1)
        return suggest(`${noun} rotate`, '--rollback', rotation.name);
    }
  return undefined;
}

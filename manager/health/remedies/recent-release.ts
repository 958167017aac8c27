/** The way back for a fault that began soon after a release, which makes that release a suspect without proving it to be the cause. */
import { commandOf } from '../../../proto/model/health/remedy.ts';
import type { Service } from '../../../proto/model/index.ts';
import { crashesSinceRelease, isSoonAfterRelease } from '../../../proto/model/services/release-crashes.ts';
import { hostsOf } from '../../../proto/model/routes/routes.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { releaseOf } from '../../orchestrator/index.ts';
import type { View } from '../../store/index.ts';
import { endWithAdvice, type Description } from '../check.ts';
import type { Advice } from './advice.ts';
import { ofCompletedUpdate } from './worse-release.ts';

/** `sinceMs` is when the entry's check first found the fault. */
interface Times {
  readonly sinceMs: number;
  readonly nowMs: number;
}

/**
 * Adds the way back to an entry about the application itself, as the alternative to its remedy. The caller knows of no other cause. The
 * suspects are the service and its dependencies, and for a service with a domain its whole stack.
 */
export function withRecentRelease(view: View, service: Service, description: Description, times: Times): Description {
  const { logSource, wait, dependencyIds = [] } = description;
  if (logSource === undefined || wait !== undefined) return description;
  const stack = logSource === service.id && hostsOf(service).length > 0 ? stackOf(service.spec) : undefined;
  const suspects = [
    service,
    ...dependencyIds.flatMap((id) => view.get('SERVICE', id) ?? []),
    ...(stack === undefined ? [] : view.lookup('SERVICE', 'stack', stack)),
  ];
  for (const suspect of suspects) {
    const way = wayBackOf(view, suspect, times);
    if (way === undefined) continue;
    const command = commandOf(way.remedy);
    if (command === commandOf(description.remedy)) return description;
    const name = suspect.id === service.id ? 'the service' : suspect.spec.name;
    const advice = `${name} got a new release shortly before; if that is the cause, run \`${command}\``;
    return { ...description, cause: endWithAdvice(description.cause, way.hint ? `${advice} (${way.hint})` : advice) };
  }
  return description;
}

/** Crashes are dated by their tasks, because it takes several to make an entry. */
function wayBackOf(view: View, service: Service, { sinceMs, nowMs }: Times): Advice | undefined {
  const { id, spec, previousSpec, update } = service;
  if (update.state !== 'UPDATE_COMPLETED' || sinceMs < update.startedAtMs) return undefined;
  const isSoon = isSoonAfterRelease(service, sinceMs) || crashesSinceRelease(service, view.tasksOfService(id), nowMs);
  // A restart is an update too, but keeps the release.
  const isNew = previousSpec !== undefined && releaseOf(previousSpec) !== releaseOf(spec);
  const [way] = isSoon && isNew ? ofCompletedUpdate(view, service) : [];
  // Only the log remains if no way back is safe.
  return way?.remedy.kind === 'service logs' ? undefined : way;
}

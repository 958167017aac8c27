/** The way back for a fault that began soon after a release, which makes that release a suspect without proving it to be the cause. */
import { commandOf } from '../../../proto/model/health/remedy.ts';
import type { Service } from '../../../proto/model/index.ts';
import { crashesSinceRelease, isSoonAfterRelease } from '../../../proto/model/services/release-crashes.ts';
import { releaseOf } from '../../orchestrator/index.ts';
import type { View } from '../../store/index.ts';
import { endWithAdvice, type Description } from '../check.ts';
import { ofCompletedUpdate } from './worse-release.ts';

/**
 * Adds the way back to an entry about the application itself, as the alternative to its remedy. The caller knows of no other cause.
 * `sinceMs` is when the entry's check first found the fault. Crashes are dated by their tasks, because it takes several to make an entry.
 */
export function withRecentRelease(
  view: View,
  service: Service,
  description: Description,
  { sinceMs, nowMs }: { readonly sinceMs: number; readonly nowMs: number },
): Description {
  const { id, spec, previousSpec, update } = service;
  if (description.logSource === undefined || description.wait !== undefined) return description;
  if (update.state !== 'UPDATE_COMPLETED' || sinceMs < update.startedAtMs) return description;
  const isSoon = isSoonAfterRelease(service, sinceMs) || crashesSinceRelease(service, view.tasksOfService(id), nowMs);
  // A restart is an update too, but keeps the release.
  const isNew = previousSpec !== undefined && releaseOf(previousSpec) !== releaseOf(spec);
  const [way] = isSoon && isNew ? ofCompletedUpdate(view, service) : [];
  // Only the log remains if no way back is safe.
  if (way === undefined || way.remedy.kind === 'service logs') return description;
  const command = commandOf(way.remedy);
  if (command === commandOf(description.remedy)) return description;
  const advice = `the service got a new release shortly before; if that is the cause, run \`${command}\``;
  return { ...description, cause: endWithAdvice(description.cause, way.hint ? `${advice} (${way.hint})` : advice) };
}

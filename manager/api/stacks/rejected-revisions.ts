/** Finds the revisions that `Service.failedReleases` disproves. */
import type { FailedRelease } from '../../../proto/gen/tallship/v1/FailedRelease.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import { withNames } from '../../../proto/model/stacks/stack.ts';
import { recordOf, stackRecordOf } from '../../orchestrator/index.ts';
import { pastMs } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';

/**
 * The fault of a verified revision that holds a release which requests have rejected. A rejection counts only for the revisions of its own
 * time, which is as long as a release is compared. A release that has served for longer keeps its revisions, so that a rollback does not
 * skip them.
 */
export function rejectionOf(view: View, { stack, summary, services }: Revision): Fault | undefined {
  if (!isVerified(summary)) return undefined;
  const isOfItsTime = ({ atMs }: FailedRelease): boolean => Math.abs(atMs - summary.createdAtMs) <= pastMs;
  const rejected = services.find((spec) => {
    const service = view.byName('SERVICE', spec.name);
    if (service?.failedReleases === undefined || summary.optionalServices.includes(spec.name)) return false;
    const failed = recordOf({ ...service, spec: withIds(view, spec) });
    return failed !== undefined && isOfItsTime(failed);
  });
  if (rejected !== undefined) return { kind: 'release-rejected', params: { service: rejected.name } };
  const failed = stackRecordOf(view, stack, () => services.map((spec) => withIds(view, spec)));
  return failed && isOfItsTime(failed) ? { kind: 'release-rejected', params: { service: failed.service } } : undefined;
}

/** A revision's spec as a rollback would store it. Objects of different kinds may share a name. */
function withIds(view: View, spec: ServiceSpec): ServiceSpec {
  const resolve = (kind: 'NETWORK' | 'SECRET' | 'CONFIG'): ServiceSpec['task'] =>
    withNames(spec, { get: (name) => view.byName(kind, name)?.id }).task;
  const task = resolve('NETWORK');
  const [{ secrets }, { configs }] = [resolve('SECRET').container, resolve('CONFIG').container];
  return { ...spec, task: { ...task, container: { ...task.container, secrets, configs } } };
}

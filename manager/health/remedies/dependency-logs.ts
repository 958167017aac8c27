import { logsRemedy } from '../../../proto/model/health/task-advice.ts';
import { isEqual, type Service } from '../../../proto/model/index.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import { remedyForSome, suggest, type Description } from '../check.ts';
import { loggingDependenciesOf } from '../log-scope.ts';

/** Widens the advice to read a running service's log to the logs of its dependencies, because it may only pass their errors on. */
export function withDependencyLogs(view: View, service: Service, description: Description): Description {
  const [stack, others] = [stackOf(service.spec) ?? '', loggingDependenciesOf(view, description)];
  if (others.length === 0 || !isEqual(description.remedy, logsRemedy(service.spec.name))) return description;
  const names = [service, ...others].map(({ spec }) => spec.name);
  return {
    ...description,
    remedy: remedyForSome(names, (some) => suggest('stack logs', '--tail', '50', '-p', stack, ...some)),
  };
}

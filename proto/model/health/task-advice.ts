/** The commands that the list of problems and `stack status` both suggest for a task whose log would not show its fault. */
import type { DomainRoute } from '../../gen/tallship/v1/DomainRoute.ts';
import { isCheckTimeout, obstacleOf } from '../legacy/error-kinds.ts';
import type { Service, Task } from '../objects.ts';
import { formatRoute } from '../routes/domain-name.ts';
import { domainOf } from '../routes/routes.ts';
import { suggest, type Remedy } from './remedy.ts';

/** The command to suggest for a wrong port or protocol. The service's log would not help, because no request reaches the application. */
export function traceRemedy(service: Service, route: DomainRoute): Remedy {
  const scheme = domainOf(service)?.https === 'HTTPS_OFF' ? 'http' : 'https';
  return suggest('network trace', `${scheme}://${formatRoute(route).replace(/^\*/, 'any')}`);
}

/** The command for a task that listens on other ports than its domain's. Undefined for any other task. */
export function wrongPortRemedy(service: Service, { status }: Task): Remedy | undefined {
  const [route] = domainOf(service)?.routes ?? [];
  return route !== undefined && obstacleOf(status) === 'OBSTACLE_WRONG_PORT' ? traceRemedy(service, route) : undefined;
}

/**
 * The command for a task whose health check gets no answer. Undefined for any other task. A restart is not suggested, because the agent
 * replaces a task that stops answering. The list of tasks shows whether their replacements hang too, and on which nodes.
 */
export function hungCheckRemedy({ spec }: Service, { status }: Task): Remedy | undefined {
  return isCheckTimeout(status) ? suggest('service ps', '--no-trunc', spec.name) : undefined;
}

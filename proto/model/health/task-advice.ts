/** The commands that the list of problems and `stack status` both suggest for a task whose log would not show its fault. */
import { tsctl } from '../../base/text/command-line.ts';
import type { DomainRoute } from '../../gen/tallship/v1/DomainRoute.ts';
import { isCheckTimeout, obstacleOf } from '../legacy/error-kinds.ts';
import type { Service, Task } from '../objects.ts';
import { formatRoute } from '../routes/domain-name.ts';
import { domainOf } from '../routes/routes.ts';

/** The command to suggest for a wrong port or protocol. The service's log would not help, because no request reaches the application. */
export function traceCommand(service: Service, route: DomainRoute): string {
  const scheme = domainOf(service)?.https === 'HTTPS_OFF' ? 'http' : 'https';
  return tsctl('network', 'trace', `${scheme}://${formatRoute(route).replace(/^\*/, 'any')}`);
}

/** The command for a task that listens on other ports than its domain's. Undefined for any other task. */
export function wrongPortCommand(service: Service, { status }: Task): string | undefined {
  const [route] = domainOf(service)?.routes ?? [];
  return route !== undefined && obstacleOf(status) === 'OBSTACLE_WRONG_PORT' ? traceCommand(service, route) : undefined;
}

/**
 * The command for a task whose health check gets no answer. Undefined for any other task. A restart is not suggested, because the agent
 * replaces a task that stops answering. The list of tasks shows whether their replacements hang too, and on which nodes.
 */
export function hungCheckCommand({ spec }: Service, { status }: Task): string | undefined {
  return isCheckTimeout(status) ? tsctl('service', 'ps', '--no-trunc', spec.name) : undefined;
}

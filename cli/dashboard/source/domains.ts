import type { FloatingIpStatus } from '../../../proto/gen/tallship/v1/FloatingIpStatus.ts';
import type { RouteStatus } from '../../../proto/gen/tallship/v1/RouteStatus.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import type { Health } from '../api.ts';
import type { Domain, FloatingIp } from '../tables-api.ts';

/** The health that the page shows for each state of a route, a certificate or a floating IP. */
const healthOfState: Readonly<Record<string, Health>> = {
  healthy: 'ok',
  valid: 'ok',
  active: 'ok',
  degraded: 'degraded',
  inactive: 'degraded',
  maintenance: 'degraded',
  expiring: 'degraded',
  unavailable: 'degraded',
  down: 'failed',
  expired: 'failed',
  failing: 'failed',
  unassigned: 'failed',
};

export function describeDomain(status: RouteStatus): Domain {
  const { serviceId, service, stack, health: state, readyTasks, desiredTasks, port, options } = status;
  const { state: text = 'HTTP only', issuer = '', expiresAtMs = 0, error = '' } = status.certificate ?? {};
  const route = {
    state,
    text: `${state}, ${readyTasks}/${desiredTasks} tasks`,
    health: healthOfState[state] ?? 'unknown',
  };
  const certificate = { text, health: healthOfState[text] ?? 'unknown', issuer, expiresAtMs: expiresAtMs || undefined };
  return {
    name: formatRoute(status),
    serviceId,
    service,
    stack,
    route,
    options: [...(port === 0 ? [] : [`port ${port}`]), ...options],
    certificate,
    error: [status.error, error].filter(Boolean).join('; '),
  };
}

export function describeFloatingIp(status: FloatingIpStatus): FloatingIp {
  const { address, node: holder, sinceMs, state: text, standbys, obstacles, hookError } = status;
  const reasons = [...(hookError === '' ? [] : [[holder, hookError]]), ...Object.entries(obstacles)];
  return {
    address,
    holder,
    sinceMs,
    state: { text, health: hookError === '' ? (healthOfState[text] ?? 'unknown') : 'failed' },
    standbys,
    reasons: reasons.map((pair) => pair.join(': ')),
  };
}

import { matchRoute, parseRoute, wildcardOf } from '../../../proto/model/routes/domain-name.ts';
import { activeRoutes } from '../../../proto/model/routes/routes.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { lastRelease } from '../../deployments/index.ts';
import type { View } from '../../store/index.ts';
import { covered, flapMs, suggest, type Check } from '../check.ts';
import { dayMs, namesText, risk } from './risk.ts';

function isServed(view: View, name: string): boolean {
  const route = parseRoute(name);
  if ('problem' in route) return true;
  const services = new Set([route.host, wildcardOf(route.host)].flatMap((host) => view.routedServices(host)));
  return matchRoute(activeRoutes([...services]), route.host, route.path) !== undefined;
}

/** Detects a deploy or rollback that has taken a visited domain away. That may be intended, so it is a risk and not a problem. */
export const domainRemoved: Check = {
  kind: 'domain-removed',
  subjects: (view) => view.list('DEPLOYMENT').map(({ status }) => status.stack),
  affected({ kind, object, previous }) {
    if (kind === 'DEPLOYMENT') return object.status.state === previous?.status.state ? [] : [object.status.stack];
    return kind === 'SERVICE' ? [stackOf(object.spec) ?? []].flat() : [];
  },
  judge(view, stack, { nowMs }) {
    const last = lastRelease(view, stack);
    if (last === undefined || view.lookup('SERVICE', 'stack', stack).length === 0)
      return { state: 'removed', cause: 'the stack was removed' };
    if (last.status.state === 'DEPLOYMENT_RUNNING') return covered;
    const lost = (last.workingRoutes?.visited ?? []).filter((name) => !isServed(view, name));
    if (lost.length === 0)
      return { state: 'ok', cause: 'the domain is served again, or a later deploy has left it out too' };
    const expiresAtMs = last.updatedAtMs + dayMs;
    if (nowMs >= expiresAtMs) return { state: 'removed', cause: 'the domain was removed a day ago' };
    // The history names the way back. A rollback may need more than one command can say, such as a checkpoint.
    const description = {
      object: stack,
      stack,
      title: `no service serves ${namesText(lost)} any more`,
      cause: `before the last deploy or rollback of stack ${stack}, a service with visitors served it; if that was a mistake, deploy the Compose file that has the domain`,
      remedy: suggest('stack history', stack),
    };
    // No event of this stack tells that another one has taken the domain.
    return risk(description, { expiresAtMs: Math.min(expiresAtMs, nowMs + flapMs) });
  },
};

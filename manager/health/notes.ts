import { formatRoute } from '../../proto/model/routes/domain-name.ts';
import { ingressSettingsId } from '../../proto/model/routes/ingress-settings.ts';
import { coversRoute } from '../../proto/model/routes/maintenance.ts';
import { activeRoutes, ownerOf } from '../../proto/model/routes/routes.ts';
import type { View } from '../store/index.ts';
import { commandOf, nameOf, timeText, tsctl } from './check.ts';
import { outageText } from './checks/services.ts';
import { startRemedy } from './remedies/start-advice.ts';
import { namesText } from './risks/risk.ts';

/** How long the status mentions a reboot, which is long enough for someone whom an alert has called. */
const rebootShownMs = 3600_000;

/** Names the hosts that have lately rebooted without notice. That explains an outage whose entries have ended. */
export function rebootNotes(view: View, nowMs: number): string[] {
  return rebootsSince(view, nowMs - rebootShownMs);
}

/** A sentence about the hosts that have come back from an unannounced reboot since a time, if there are any. */
export function rebootsSince(view: View, sinceMs: number): string[] {
  const nodes = view.list('NODE').filter(({ unannouncedRebootAtMs = -Infinity }) => unannouncedRebootAtMs > sinceMs);
  if (nodes.length === 0) return [];
  const backMs = Math.max(...nodes.map(({ unannouncedRebootAtMs = 0 }) => unannouncedRebootAtMs));
  const names = namesText(nodes.map(nameOf).toSorted());
  return [`${names} rebooted without notice, as after a power cut or a crash, and had rejoined by ${timeText(backMs)}`];
}

/** One reminder for each domain in maintenance: in the cluster, or in one stack. */
export function maintenanceNotes(view: View, stack: string): string[] {
  return (view.get('INGRESS_SETTINGS', ingressSettingsId)?.maintenance ?? []).flatMap((scope) => {
    const routes = activeRoutes(view.routedServices(scope.host)).filter((route) => coversRoute(scope, route));
    if (stack !== '' && !routes.some(({ service }) => ownerOf(service.spec) === stack)) return [];
    const name = formatRoute(scope);
    return [`${name} is in maintenance; end that with \`${tsctl('ingress', 'maintenance', 'off', name)}\``];
  });
}

/** One reminder for each service that a user has stopped, and whose domains are down for that reason. */
export function stoppedNotes(view: View, isShown: (stack: string) => boolean = () => true): string[] {
  return view.routedServices().flatMap((service) => {
    const remedy = service.stopped === true && isShown(ownerOf(service.spec)) && startRemedy(view, service);
    const outage = remedy ? outageText(view, service) : '';
    if (!remedy || outage === '') return [];
    return [`service ${service.spec.name} is stopped${outage}; start it with \`${commandOf(remedy)}\``];
  });
}

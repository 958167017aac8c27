import { ingressSettingsOf, isIngressNode } from '../../../proto/model/routes/ingress-settings.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { noIngressNode, proxyErrorOf } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { covered, flapMs, nameOf, need, suggest, type Check, type Remedy, type Verdict } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { memberOf } from './nodes.ts';

/** The placeholder node ID under which the problem `proxy-failed` is reported while there is no ingress node. */
const anyNode = 'any';

export const routedIds = (view: View): string[] => view.routedServices().map(({ id }) => id);

/** Detects ingress nodes whose proxy fails, and a cluster without an ingress node. Its subjects are nodes. */
export function proxyFailed({ proxies }: Facts): Check {
  const subjects = (view: View): string[] => [anyNode, ...view.list('NODE').map(({ id }) => id)];
  return {
    kind: 'proxy-failed',
    delayMs: () => flapMs,
    subjects,
    affected({ kind, object, previous }, view) {
      if (kind === 'NODE') return [anyNode, object.id];
      const isRouted = kind === 'SERVICE' && [object, previous].some((one) => one && domainOf(one));
      return isRouted || kind === 'INGRESS_SETTINGS' ? subjects(view) : [];
    },
    affectedByProxy: (_, nodeId) => [nodeId],
    judge(view, id) {
      const settings = ingressSettingsOf(view);
      const verdict = (object: string, title: string, cause: string, remedy: Remedy): Verdict => {
        const scope = { serviceIds: routedIds(view), nodeIds: id === anyNode ? [] : [id], isCritical: true };
        const needs = [need('node', id)];
        if (scope.serviceIds.length === 0) return { state: 'removed', cause: 'no service has a domain' };
        return { state: 'failing', description: { object, title, cause, remedy, needs, ...scope } };
      };
      if (id === anyNode)
        return view.list('NODE').some((node) => isIngressNode(node, settings))
          ? { state: 'ok', cause: 'there is an ingress node again' }
          : verdict('ingress', 'no node serves the domains', noIngressNode, suggest('ingress configure'));
      const node = memberOf(view, id);
      if (node === undefined || !isIngressNode(node, settings))
        return { state: 'removed', cause: 'the node no longer serves domains' };
      if (node.status.state === 'DOWN') return covered;
      const cause = proxyErrorOf(node, proxies.get(id));
      if (cause === '') return { state: 'ok', cause: 'the proxy works again' };
      return verdict(nameOf(node), `the proxy of node ${nameOf(node)} fails`, cause, suggest('doctor', nameOf(node)));
    },
  };
}

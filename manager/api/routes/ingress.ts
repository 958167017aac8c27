import type { Input } from '../../../proto/base/index.ts';
import type { IngressOverview } from '../../../proto/gen/tallship/v1/IngressOverview.ts';
import type { ListProblemsResponse } from '../../../proto/gen/tallship/v1/ListProblemsResponse.ts';
import type { IngressNodeState } from '../../../proto/model/routes/ingress-nodes.ts';
import { withVerdicts } from '../../../proto/model/routes/route-verdict.ts';
import type { CallContext, Implementation } from '../../../proto/rpc/index.ts';
import type { DnsHook } from '../../certificates/index.ts';
import type { Render } from '../../health/index.ts';
import {
  configureIngress,
  ingressOverview,
  setMaintenance,
  settingsAfter,
  warningsOfSettings,
} from '../../routes/index.ts';
import type { Store } from '../../store/index.ts';
import { renderFor } from '../rights/conceal.ts';
import { actorOf } from '../rights/require-operator.ts';
import { checkIngressHosts } from './ingress-hosts.ts';
import { watchIngress } from './watch-ingress.ts';
import type { OpenTunnel } from '../tunnel.ts';

type Ingress = Implementation<'Ingress'>;

export interface IngressOptions {
  readonly store: Store;
  readonly openTunnel: OpenTunnel;
  readonly dnsHook: Pick<DnsHook, 'check'>;
  readonly proxies: () => readonly IngressNodeState[];
  /** Announces the changes of `proxies`. */
  readonly proxyChanges?: () => Input | undefined;
  readonly healthList?: (render?: Render) => Pick<ListProblemsResponse, 'problems' | 'acknowledged'> | undefined;
}

export function createIngress({
  store,
  openTunnel,
  dnsHook,
  proxies,
  proxyChanges,
  healthList,
}: IngressOptions): Ingress {
  const overview = ({ credential }: CallContext): IngressOverview => {
    const { problems = [], acknowledged = [] } = healthList?.(renderFor(store.view(), credential)) ?? {};
    const found = ingressOverview(store.view(), proxies(), Date.now(), [...problems, ...acknowledged]);
    // An acknowledged entry does not make a working route seem faulty.
    return { ...found, routes: withVerdicts(found.routes, problems) };
  };
  return {
    GetIngress: async (_, context) => overview(context),
    WatchIngress: (_, context) => watchIngress(store, proxyChanges?.(), () => overview(context), context.signal),
    async ConfigureIngress(request, context) {
      const view = store.view();
      const change = { before: view, after: view, settings: settingsAfter(view, request) };
      const { errors, warnings } = await checkIngressHosts(openTunnel, change);
      if (errors[0] !== undefined) throw errors[0];
      const cautions = warningsOfSettings(store.view(), change.settings);
      const hook = request.fields.includes('acmeDnsHook') ? change.settings.acmeDnsHook : '';
      if (hook !== '') cautions.push(...(await dnsHook.check(hook, context.signal)));
      await store.update((tx) => configureIngress(tx, request), actorOf(context));
      return { warnings: [...warnings, ...cautions] };
    },
    async SetMaintenance(request, context) {
      await store.update((tx) => setMaintenance(tx, request), actorOf(context));
      return {};
    },
  };
}

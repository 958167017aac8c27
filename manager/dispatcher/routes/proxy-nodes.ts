import { Notifier, untilAborted, type Input } from '../../../proto/base/index.ts';
import type { ProxyStatus } from '../../../proto/gen/tallship/v1/ProxyStatus.ts';
import { runsProxy, type IngressNodeState } from '../../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf } from '../../../proto/model/routes/ingress-settings.ts';
import { ingressFeed } from '../../../proto/rpc/feed-page.ts';
import type { Store } from '../../store/index.ts';
import type { ProxyFeed } from './proxy-feed.ts';
import type { SessionIndex } from '../session-index.ts';

export interface ProxyNodesOptions {
  readonly store: Store;
  readonly sessions: SessionIndex;
  readonly proxies: () => ProxyFeed;
  /** Returns the store version up to which the proxy configuration that agents are sent is current. */
  readonly upTo: () => number;
  /** Announces that `upTo` has advanced, or that a session has ended. */
  readonly progress: Input;
}

/** Exposes the state of the ingress nodes to the leader's other components. */
export class ProxyNodes {
  /** Notifies with a node's ID when that node reports its proxy's status, applies a configuration or ends its session. */
  readonly changes = new Notifier<string>();
  readonly #options: ProxyNodesOptions;

  constructor(options: ProxyNodesOptions) {
    this.#options = options;
  }

  /** Returns the state of each ingress node. The list is empty while no service has a domain. */
  nodes(): IngressNodeState[] {
    const { store, sessions, proxies } = this.#options;
    const view = store.view();
    const ids = proxies().hasRoutes ? view.list('NODE').flatMap(({ id }) => (this.includes(id) ? id : [])) : [];
    return ids.map((nodeId) => {
      const session = sessions.get(nodeId);
      return {
        nodeId,
        connected: session !== undefined,
        current: (session?.acknowledgedVersion(ingressFeed) ?? 0) >= proxies().feed.version,
        status: session?.proxyStatus ?? { serving: false, error: '', refused: {} },
      };
    });
  }

  statusOf(nodeId: string): ProxyStatus | undefined {
    return this.#options.sessions.get(nodeId)?.proxyStatus;
  }

  /** Whether the node should currently run the proxy. Only such nodes are sent TLS certificates. */
  includes(nodeId: string): boolean {
    const view = this.#options.store.view();
    const node = view.get('NODE', nodeId);
    return this.#options.proxies().hasRoutes && node !== undefined && runsProxy(node, ingressSettingsOf(view));
  }

  /**
   * Resolves when every connected ingress node has applied the state of the given store version. It keeps waiting for as long as a node's
   * proxy is failing.
   */
  async applied(storeVersion: number, signal: AbortSignal): Promise<void> {
    const { sessions, proxies, upTo } = this.#options;
    while (upTo() < storeVersion) await this.nextChange(signal);
    const { version } = proxies().feed;
    const isBehind = (): boolean =>
      [...sessions.values()].some(
        (session) => session.acknowledgedVersion(ingressFeed) < version && this.includes(session.nodeId),
      );
    while (isBehind()) await this.nextChange(signal);
  }

  /** Resolves when the result of `nodes` may have changed. */
  async nextChange(signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const subscriptions = [this.changes, this.#options.progress].map((input) => input.subscribe(() => resolve()));
    try {
      await untilAborted(promise, signal);
    } finally {
      for (const unsubscribe of subscriptions) unsubscribe();
    }
  }
}

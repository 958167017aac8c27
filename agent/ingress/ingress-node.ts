import { join } from 'node:path';
import type { Clock } from '../../proto/base/index.ts';
import { Reconciler, type ReconcilerOptions } from '../../proto/base/reconciler.ts';
import type { IngressConfig } from '../../proto/gen/tallship/v1/IngressConfig.ts';
import type { NetworkVersion } from '../../proto/gen/tallship/v1/NetworkVersion.ts';
import type { ProxyStatus } from '../../proto/gen/tallship/v1/ProxyStatus.ts';
import { isEqual } from '../../proto/model/index.ts';
import { ingressDrained, ingressFeed } from '../../proto/rpc/feed-page.ts';
import { toAppError } from '../../proto/rpc/index.ts';
import type { HostNetwork } from '../network/index.ts';
import type { DesiredIngress } from './config-replica.ts';
import { peerProxiesOf } from './peer-proxies.ts';
import { Proxy, proxyFiles, type OwnNode, type Standing } from './proxy/index.ts';
import { ProxyNetwork } from './proxy-network.ts';
import { ProxyRequests, type LogShipping } from './requests/index.ts';
import { reachOf, type OwnTask } from './reach.ts';
import { SavedConfig, type SavedConfigOptions } from './saved-config.ts';

export interface IngressNodeOptions extends SavedConfigOptions {
  readonly runDirectory: string;
  readonly stateDirectory: string;
  readonly shipper?: LogShipping;
  readonly network: HostNetwork;
  /** Whether this host's own tests have found a fault that bars all tasks. */
  readonly isSick: () => boolean;
  readonly ownTasks: () => readonly OwnTask[];
  readonly clock: Clock;
  readonly onChange: () => void;
}

/** How often the configuration is applied again without a change. */
const repairPeriodMs = 30_000;
const retryMs = 5000;
/** How often the node's standing is judged. That is as often as its links are probed. */
const standingPeriodMs = 1000;

/**
 * Reconciles this node's proxy, its network namespace and the saved configuration. It also tracks which versions of the ingress
 * configuration the node may acknowledge to the leader as applied and as drained.
 */
export class IngressNode {
  readonly requests: ProxyRequests;
  readonly #options: IngressNodeOptions;
  readonly #namespace: ProxyNetwork;
  readonly #proxy: Proxy;
  readonly #saved: SavedConfig;
  readonly #applying: Reconciler;
  readonly #draining: Reconciler;
  readonly #saving: Reconciler;
  readonly #judging: Reconciler;
  /** The standing with which the last run of `#applying` began. */
  #standing: Standing | undefined;
  #desired: DesiredIngress | undefined;
  #appliedVersion = 0;
  #drainedVersion = 0;
  #error = '';
  #isApplying = false;
  /** Why the proxy cannot reach a service's tasks, by service ID. */
  #unreachable: Record<string, string> = {};

  constructor(options: IngressNodeOptions) {
    const { clock, log, network } = options;
    const reconciler = (what: string, rest: Omit<ReconcilerOptions, 'clock' | 'onError'>): Reconciler =>
      new Reconciler({ clock, onError: (err) => log.warn({ err }, `failed to ${what}; retrying`), ...rest });
    this.#options = options;
    this.#namespace = new ProxyNetwork(network);
    this.#saved = new SavedConfig(options);
    const runDirectory = join(options.runDirectory, 'ingress');
    this.requests = new ProxyRequests({
      ...options,
      files: proxyFiles(runDirectory),
      namespacePath: this.#namespace.path,
      onSelection: () => this.#applying.markDirty(),
      onSilence: () => {
        // Applying the configuration finds a proxy that hangs. A proxy that is known to fail is left to the reconciler's backoff.
        const { serving, error } = this.#proxy.status();
        if (serving && error === '' && !this.#isApplying) this.#applying.markDirty();
      },
    });
    this.#proxy = new Proxy({
      clock,
      log,
      runDirectory,
      onWorker: () => this.requests.counter.read(),
      namespacePath: this.#namespace.path,
      onChange: () => {
        // Apply the configuration again if HAProxy has died. A failed start is left to the reconciler, which retries with backoff.
        if (!this.#proxy.status().serving && !this.#isApplying) this.#applying.markDirty();
        options.onChange();
      },
    });
    this.#applying = reconciler('configure the ingress proxy', {
      inputs: [this.#namespace.changes],
      reconcile: () => this.#apply(),
    });
    this.#draining = reconciler('drain the ingress proxy', { reconcile: (signal) => this.#drain(signal) });
    this.#saving = reconciler('save the ingress configuration', {
      inputs: [network.model.changes.cluster],
      reconcile: () => this.#save(),
    });
    this.#judging = reconciler("judge this node for the load balancer's check", {
      reconcile: () => this.#judge(),
      periodMs: standingPeriodMs,
    });
  }

  async restore(): Promise<void> {
    const desired = await this.#saved.restore();
    if (desired !== undefined) this.serve(desired);
  }

  serve(desired: DesiredIngress): void {
    this.#desired = desired;
    this.#applying.markDirty();
    this.#judging.markDirty();
  }

  acknowledged(): NetworkVersion[] {
    return [
      { networkId: ingressFeed, version: this.#appliedVersion },
      { networkId: ingressDrained, version: this.#drainedVersion },
    ];
  }

  status(): ProxyStatus {
    const { serving, error, refused } = this.#proxy.status();
    const tasks = this.requests.tasks.findings();
    return { serving, error: this.#error || error, refused: { ...this.#unreachable, ...refused }, tasks };
  }

  /** Makes the proxy fail its health check, so that load balancers stop using it. It still serves the requests that arrive. */
  async failHealthCheck(): Promise<void> {
    this.#proxy.withdraw();
    await this.#applying.run();
  }

  /**
   * Ends the proxy once its open requests have finished. The node still acknowledges configuration changes, because the leader waits for
   * that before it stops a task.
   */
  close(): Promise<void> {
    return this.#proxy.close();
  }

  /** Stops managing the proxy. HAProxy itself keeps serving. */
  async stop(): Promise<void> {
    await Promise.all(
      [this.#applying, this.#draining, this.#saving, this.#judging].map((reconciler) => reconciler.stop()),
    );
    await this.#proxy.stop();
    await this.requests.stop();
  }

  /**
   * Removes the proxy and its saved configuration. The network namespace is removed last, so that after a crash its presence tells the next
   * agent that the removal is unfinished.
   */
  async remove(): Promise<void> {
    await this.stop();
    await this.requests.update([]);
    await this.#saved.remove();
    await this.#proxy.remove();
    await this.#namespace.remove();
  }

  async #apply(): Promise<number | undefined> {
    if (this.#desired === undefined) return undefined;
    const { version, config, networks } = this.#desired;
    this.#isApplying = true;
    const standing = (this.#standing = this.#standingFor(config));
    try {
      const errors = await this.#namespace.attach(networks);
      const servers = config.servers.filter(({ networkId }) => !errors.has(networkId));
      const reasons = config.servers.map(
        ({ serviceId, networkId }) => [serviceId, errors.get(networkId) ?? ''] as const,
      );
      this.#unreachable = Object.fromEntries(reasons.filter(([, reason]) => reason !== ''));
      await this.#proxy.apply({
        ...config,
        servers: this.requests.tasks.select(servers),
        node: this.#ownNode(config, standing),
      });
      const services = config.services.map((one) => ({ ...one, routes: one.standby?.routes ?? one.routes }));
      this.requests.tasks.update({ ...config, services, servers });
      await this.requests.update(config.services);
      [this.#appliedVersion, this.#error] = [version, ''];
      this.#draining.markDirty();
      const isComplete = servers.length === config.servers.length && this.#proxy.status().serving;
      return isComplete ? repairPeriodMs : retryMs;
    } catch (error) {
      this.#error = toAppError(error).message;
      // If the proxy is not running, report that it has no open requests to removed tasks in this configuration version, so that a broken
      // proxy does not hold up every deploy.
      if (!this.#proxy.status().serving) this.#drainedVersion = version;
      throw error;
    } finally {
      this.#isApplying = false;
      this.#saving.markDirty();
      this.#options.onChange();
    }
  }

  #ownNode({ servers }: IngressConfig, standing: Standing): OwnNode {
    const { model } = this.#options.network;
    const endpoints = [...model.sandboxes.values()].flatMap((sandbox) => sandbox.endpoints);
    const own = new Set(endpoints.map(({ endpoint }) => `${endpoint.networkId} ${endpoint.ipv4.replace(/\/.*/, '')}`));
    return {
      taskIds: new Set(servers.flatMap(({ id, networkId, address }) => (own.has(`${networkId} ${address}`) ? id : []))),
      standing,
      peerAddresses: peerProxiesOf(model),
    };
  }

  #standingFor(config: IngressConfig): Standing {
    const { network, isSick, ownTasks } = this.#options;
    return { isSick: isSick(), ...reachOf(config, network.model, ownTasks) };
  }

  #judge(): void {
    const config = this.#desired?.config;
    if (config !== undefined && !isEqual(this.#standingFor(config), this.#standing)) this.#applying.markDirty();
  }

  async #drain(signal: AbortSignal): Promise<void> {
    const version = this.#appliedVersion;
    // Compare the versions for equality only, because they decrease when a cluster is restored from a snapshot.
    if (version === this.#drainedVersion) return;
    // Save the configuration before reporting that the requests to removed tasks have drained. An agent that starts after a crash serves
    // the saved copy, which must not name a stopped task.
    await Promise.all([this.#proxy.drained(signal), this.#saving.run().catch(() => undefined)]);
    this.#drainedVersion = version;
    this.#options.onChange();
  }

  async #save(): Promise<void> {
    if (this.#desired !== undefined && this.#desired.version > 0) await this.#saved.save(this.#desired);
  }
}

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Notifier, Reconciler } from '../../proto/base/index.ts';
import type { Assignments } from '../../proto/gen/tallship/v1/Assignments.ts';
import type { NetworkVersion } from '../../proto/gen/tallship/v1/NetworkVersion.ts';
import type { ProxyStatus } from '../../proto/gen/tallship/v1/ProxyStatus.ts';
import { isEqual } from '../../proto/model/index.ts';
import { proxySandboxId } from '../network/index.ts';
import type { Session } from '../session/index.ts';
import { ConfigReplica } from './config-replica.ts';
import type { IngressNode, IngressNodeOptions } from './ingress-node.ts';

export type IngressOptions = Omit<IngressNodeOptions, 'savedPath' | 'onChange'>;

/** Removing a proxy needs no facts for the load balancer's check. */
type RemovalOptions = Omit<IngressOptions, 'isSick' | 'ownTasks'>;

/** Runs an `IngressNode` while the leader has made this node an ingress node. The module is loaded only then. */
export class IngressLink {
  /** Notifies when the proxy's status or the acknowledged versions may have changed. */
  readonly changes = new Notifier();
  readonly #options: IngressOptions;
  readonly #replica = new ConfigReplica();
  readonly #reconciler: Reconciler;
  #node: IngressNode | undefined;
  #endReports: (() => void) | undefined;

  constructor(options: IngressOptions) {
    this.#options = options;
    this.#reconciler = new Reconciler({
      reconcile: () => this.#reconcile(),
      onError: (err) => options.log.warn({ err }, 'failed to start or remove the ingress proxy; retrying'),
      clock: options.clock,
    });
  }

  /**
   * Serves the saved configuration, if there is one. Call it before the session with the leader starts, because the saved networks would
   * otherwise overwrite the newer ones from the leader.
   */
  async start(): Promise<void> {
    if (!existsSync(savedPathOf(this.#options))) return;
    this.#node = await openNode(this.#options, () => this.changes.notify());
    await this.#node.restore();
  }

  receive(assignments: Assignments): void {
    if (this.#replica.receive(assignments)) this.#reconciler.markDirty();
  }

  digests(): Record<string, number> {
    return this.#replica.digests();
  }

  acknowledged(): readonly NetworkVersion[] {
    return this.#node?.acknowledged() ?? [];
  }

  /** Sends the proxy's status and the acknowledged versions to a new session, and sends them again whenever they change. */
  report(session: Pick<Session, 'send' | 'acknowledge'>): void {
    let sent: { status?: ProxyStatus | undefined; versions?: readonly NetworkVersion[] } = { versions: [] };
    const send = (): void => {
      const [status, versions] = [this.status(), this.acknowledged()];
      if (status !== undefined && !isEqual(status, sent.status)) session.send({ proxy: status });
      if (!isEqual(versions, sent.versions)) session.acknowledge();
      sent = { status, versions };
    };
    this.#endReports?.();
    this.#endReports = this.changes.subscribe(send);
    send();
  }

  /** Returns the proxy's status, or undefined if this is not an ingress node. */
  status(): ProxyStatus | undefined {
    return this.#node?.status();
  }

  /** The proxy's shutdown controls, or undefined if this is not an ingress node. */
  get proxy(): Pick<IngressNode, 'failHealthCheck' | 'close'> | undefined {
    return this.#node;
  }

  get requestCounter(): IngressNode['requests']['counter'] | undefined {
    return this.#node?.requests.counter;
  }

  /** Stops managing the proxy. HAProxy itself keeps serving. */
  async stop(): Promise<void> {
    await this.#reconciler.stop();
    await this.#node?.stop();
  }

  async leave(): Promise<void> {
    await this.stop();
    await discardIngress(this.#options);
  }

  async #reconcile(): Promise<void> {
    const { desired } = this.#replica;
    if (typeof desired === 'object') {
      this.#node ??= await openNode(this.#options, () => this.changes.notify());
      return this.#node.serve(desired);
    }
    await this.#node?.stop();
    this.#node = undefined;
    this.changes.notify();
    await removeLeftovers(this.#options);
  }
}

/** Ends the proxy and deletes the certificates of a node that leaves its cluster. A failure does not keep it from leaving. */
export async function discardIngress(options: RemovalOptions): Promise<void> {
  await removeLeftovers(options).catch((err: unknown) => options.log.warn({ err }, 'cannot remove the ingress proxy'));
}

/** Ends the proxy of a host whose agent has stopped. The next agent starts it again. */
export async function endProxy({ runDirectory, clock }: Pick<IngressOptions, 'runDirectory' | 'clock'>): Promise<void> {
  const { Master, proxyFiles } = await import('./proxy/index.ts');
  await Master.find(proxyFiles(join(runDirectory, 'ingress')))?.terminate(clock);
}

async function removeLeftovers(options: RemovalOptions): Promise<void> {
  if (!existsSync(savedPathOf(options)) && !options.network.model.sandboxes.has(proxySandboxId)) return;
  const node = await openNode({ ...options, isSick: () => false, ownTasks: () => [] }, () => undefined);
  await node.remove();
}

async function openNode(options: IngressOptions, onChange: () => void): Promise<IngressNode> {
  const module = await import('./ingress-node.ts');
  return new module.IngressNode({ ...options, savedPath: savedPathOf(options), onChange });
}

function savedPathOf({ stateDirectory }: RemovalOptions): string {
  return join(stateDirectory, 'agent/ingress');
}

import type { Clock, Log } from '../../proto/base/index.ts';
import type { ProxyStatus } from '../../proto/gen/tallship/v1/ProxyStatus.ts';
import { withSeen, type Seen } from '../../proto/model/cluster/with-seen.ts';
import { hookDirectory } from '../../proto/model/routes/provider-hooks.ts';
import type { Credentials } from '../../proto/rpc/index.ts';
import { hooksIn } from '../host/index.ts';
import { uptimeMs } from '../runtime/index.ts';
import { ManagerClients } from '../session/index.ts';
import { FloatingIps } from './floating-ips.ts';
import { LinuxKernel } from './kernel.ts';

export interface OpenOptions {
  readonly nodeId: string;
  readonly managers: () => readonly string[];
  readonly credentials: () => Credentials;
  readonly seen?: Seen;
  /** Returns the status of the ingress proxy, or undefined while the node needs no proxy. */
  readonly proxyStatus: () => ProxyStatus | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

export type NodeFloatingIps = Pick<FloatingIps, 'wake' | 'stop' | 'leave'>;

const requestTimeoutMs = 3000;

export function openFloatingIps(options: OpenOptions): NodeFloatingIps {
  const clients = new ManagerClients('FloatingLeases', options.credentials);
  const floating = new FloatingIps({
    ...options,
    uptimeMs,
    proxyError: () => proxyErrorOf(options.proxyStatus()),
    kernel: new LinuxKernel(options.clock),
    hooks: hooksIn(hookDirectory, options.nodeId),
    renew: (manager, renewal, signal) =>
      clients.of(manager).renew(withSeen(renewal, options.seen), { signal, timeoutMs: requestTimeoutMs }),
  });
  const close = (): void => clients.close();
  return {
    wake: () => floating.wake(),
    stop: () => floating.stop().finally(close),
    leave: () => floating.leave().finally(close),
  };
}

function proxyErrorOf(status: ProxyStatus | undefined): string | undefined {
  return status?.serving === false ? `its proxy is not serving${status.error && `: ${status.error}`}` : undefined;
}

import type { Clock } from '../../proto/base/index.ts';
import type { NameServers, NameServerOptions } from '../network/index.ts';
import type { LookupCounter } from './lookup-counter.ts';
import { NameServer, stopSocketHolder } from './server.ts';

export { LookupCounter } from './lookup-counter.ts';
export { lookUp, testUpstream } from './diagnostics.ts';
export { serversBehindStub } from './upstream-monitor.ts';

/** Name servers for containers, each in its container's network namespace, all answered by this process. */
export function createNameServers(lookups: LookupCounter | undefined, clock: Clock): NameServers {
  const servers = new Map<string, NameServer>();
  return {
    async start(request: NameServerOptions) {
      servers.get(request.containerId)?.close();
      const server = new NameServer(request, clock, lookups);
      servers.set(request.containerId, server);
      return server.handle;
    },
    stop(containerId, previous) {
      const server = servers.get(containerId);
      const known = server?.handle ?? previous;
      servers.delete(containerId);
      if (known !== undefined) stopSocketHolder(known);
      server?.close();
    },
    leave() {
      for (const server of servers.values()) server.close();
      servers.clear();
    },
  };
}

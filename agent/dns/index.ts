import type { NameServers, NameServerOptions } from '../network/index.ts';
import type { LookupCounter } from './lookup-counter.ts';
import { NameServer, stopSocketHolder } from './server.ts';

export { LookupCounter } from './lookup-counter.ts';
export { lookUp } from './look-up.ts';
export { testUpstream } from './test-upstream.ts';

/** Name servers for containers, each in its container's network namespace, all answered by this process. */
export function createNameServers(lookups?: LookupCounter): NameServers {
  const servers = new Map<string, NameServer>();
  return {
    async start(request: NameServerOptions) {
      servers.get(request.containerId)?.close();
      const server = new NameServer(request, lookups);
      servers.set(request.containerId, server);
      return server.place;
    },
    stop(containerId, place) {
      const server = servers.get(containerId);
      const known = server?.place ?? place;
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

import type { NameServers, NameServerOptions } from '../network/index.ts';
import { NameServer, stopSocketHolder } from './server.ts';

export { lookUp } from './look-up.ts';

/** Name servers for containers, each in its container's network namespace, all answered by this process. */
export function createNameServers(): NameServers {
  const servers = new Map<string, NameServer>();
  return {
    async start(request: NameServerOptions) {
      servers.get(request.containerId)?.close();
      const server = new NameServer(request);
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

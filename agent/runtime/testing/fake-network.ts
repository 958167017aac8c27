import { join } from 'node:path';
import { createNamespace, deleteNamespace } from '../../host/index.ts';
import type { ContainerNetwork, Sandbox } from '../../network/types.ts';
import { AppError } from '../../../proto/rpc/error.ts';

/** Gives every container an empty network namespace of its own. */
export function loopbackNetwork(directory: string): ContainerNetwork {
  const sandboxes = new Map<string, Sandbox>();
  return {
    async setUp(request) {
      const namespacePath = request.mode === 'host' ? '' : join(directory, request.containerId);
      if (namespacePath !== '' && !sandboxes.has(request.containerId)) {
        deleteNamespace(namespacePath);
        createNamespace(namespacePath);
      }
      const texts = { resolvConf: 'nameserver 127.0.0.11\n', hosts: '127.0.0.1 localhost\n' };
      const sandbox = { namespacePath, endpoints: [], ports: request.ports, ...texts };
      sandboxes.set(request.containerId, sandbox);
      return sandbox;
    },
    async tearDown(id) {
      sandboxes.delete(id);
      deleteNamespace(join(directory, id));
    },
    connect: () => Promise.reject(new AppError('unsupported', 'no networks here')),
    disconnect: () => Promise.reject(new AppError('unsupported', 'no networks here')),
    limitBandwidth: () => Promise.reject(new AppError('unsupported', 'no networks here')),
    rename: () => Promise.resolve(),
    sandbox: (id) => sandboxes.get(id),
  };
}

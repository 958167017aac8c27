import { setImmediate } from 'node:timers/promises';
import type { Client } from '../../proto/rpc/client.ts';
import { withDefaults } from './defaults.ts';

/**
 * A process's first call and first message of each type cost more than a round trip, because gRPC sets up its channel and codecs are
 * compiled. This does that work while a login is under way, the most common first, and stops when the login has ended.
 */
export async function warmUpUntil(login: Promise<unknown>, api: Pick<Client<'Control'>, 'list'>): Promise<void> {
  const steps = [
    () => api.list({ kind: 'CLUSTER' }, { signal: AbortSignal.abort() }).catch(() => undefined),
    () => withDefaults('ObjectList', { objects: [{ node: { manager: {} } }] }),
    () => withDefaults('ObjectList', { objects: [{ service: { ports: [{}], taskCounts: {} } }] }),
    () => withDefaults('ObjectList', { objects: [{ task: {} }, { network: {} }, { cluster: {} }] }),
    () => withDefaults('SubmitDeploymentRequest', { desired: {} }),
    () => withDefaults('DeploymentStatus', { progress: [{}] }),
  ];
  let hasEnded = false;
  const end = (): void => void (hasEnded = true);
  login.then(end, end);
  for (const step of steps) {
    await setImmediate();
    if (hasEnded) break;
    void step();
  }
  await login;
}

import { hostNames } from '../../deploy/lab/index.ts';
import { boxImage, type System } from './two-systems.ts';

/** Containers without limits that use up one resource of every host. */

const forever = (script: string): string => `while :; do ${script}; done`;
const times = (count: number, script: string): string => `for n in $(seq ${count}); do ${script} & done; wait`;

export const loads = {
  cpu: times(4, forever(':')),
  // Each writer replaces one file, so the disk does not fill.
  disk: times(4, forever('dd if=/dev/zero of=/load$n bs=1M count=128 conv=fsync 2>/dev/null')),
  // tail keeps a line that never ends. It grows gradually, like a leak, until the kernel kills it.
  memory: forever('while dd if=/dev/zero bs=16M count=1 2>/dev/null; do sleep 0.02; done | tail'),
} as const;

/** Runs `work` while every host has `containersPerHost` containers that run `script`. */
export async function underLoad<T>(
  system: System,
  { script, containersPerHost }: { readonly script: string; readonly containersPerHost: number },
  work: () => Promise<T>,
): Promise<T> {
  const hosts = hostNames(system.lab.spec).map((host) => system.api(host));
  await Promise.all(hosts.map((api) => api.follow('POST', `/images/create?fromImage=${boxImage}`)));
  const started = await Promise.all(
    hosts
      .flatMap((api) => Array.from({ length: containersPerHost }, () => api))
      .map(async (api) => {
        const body = { Image: boxImage, Cmd: ['sh', '-c', script], HostConfig: { NetworkMode: 'none' } };
        const { Id } = await api.call<{ Id: string }>('POST', '/containers/create', body);
        await api.call('POST', `/containers/${Id}/start`);
        return { api, path: `/containers/${Id}` };
      }),
  );
  const result = await work();
  for (const { api, path } of started) {
    const { State } = await api.call<{ State: { Running: boolean } }>('GET', `${path}/json`);
    if (!State.Running) console.log('a container of the load has ended early');
  }
  await Promise.all(started.map(({ api, path }) => api.call('DELETE', `${path}?force=1`)));
  return result;
}

import { exec, execResult, registryAddress, until, type Lab } from '../../deploy/lab/index.ts';

/** Where Docker listens on a host of a lab. */
export const dockerSocket = '/run/docker.sock';

/** Starts Docker on a host of a lab, in the host's own namespaces, and waits until it answers. `config` is its `daemon.json`. */
export async function startDocker(
  lab: Lab,
  host: string,
  programs: readonly string[],
  config: object = {},
): Promise<void> {
  const folders = '--data-root /var/lib/tallship/docker --exec-root /run/docker --pidfile /run/docker.pid';
  const daemon = `dockerd -H unix://${dockerSocket} ${folders} --config-file /run/docker.json --insecure-registry ${registryAddress}`;
  const path = `PATH=${programs.join(':')}:$PATH`;
  await exec(lab, host, ['tee', '/run/docker.json'], { input: JSON.stringify(config) });
  await exec(lab, host, ['sh', '-c', `${path} setsid ${daemon} >/run/docker.log 2>&1 </dev/null &`]);
  const answers = async (): Promise<true | undefined> => {
    const asked = ['curl', '-sS', '--fail', '--unix-socket', dockerSocket, 'http://docker/_ping'];
    return (await execResult(lab, host, asked)).code === 0 ? true : undefined;
  };
  await until(`dockerd of ${host} answers`, answers, { timeoutMs: 60_000, pauseMs: 200 }).catch(
    async (cause: unknown) => {
      throw new Error(`dockerd did not start on ${host}:\n${await exec(lab, host, ['tail', '/run/docker.log'])}`, {
        cause,
      });
    },
  );
}

import { request } from 'node:http';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../deploy/lab/index.ts';

/** Exits at once on SIGTERM, so that no grace period is measured. */
export const idleCommand: readonly string[] = ['sh', '-c', 'trap "exit 0" TERM; while :; do sleep 3600 & wait; done'];

interface NodeView {
  readonly ID: string;
  readonly Description: { readonly Hostname: string };
  readonly Status: { readonly State: string };
  readonly ManagerStatus?: { readonly Leader?: boolean; readonly Reachability: string };
}

/** The same small client for both systems: they speak the same API, so they are measured from the same place. */
export class DockerClient {
  readonly socketPath: string;

  constructor(socketPath: string) {
    this.socketPath = socketPath;
  }

  /** The daemon's components, as it reports them. */
  async versions(): Promise<string> {
    const { Components } = await this.call<{ Components: { Name: string; Version: string }[] }>('GET', '/version');
    return Components.filter(({ Version }) => Version !== '')
      .map(({ Name, Version }) => `${Name} ${Version}`)
      .join(', ');
  }

  nodes(): Promise<readonly NodeView[]> {
    return this.call('GET', '/nodes');
  }

  /** `docker run --rm IMAGE true`. */
  async runAndRemove(image: string): Promise<void> {
    const body = { Image: image, Cmd: ['true'], HostConfig: { AutoRemove: true } };
    const { Id } = await this.call<{ Id: string }>('POST', '/containers/create', body);
    await Promise.all([
      this.call('POST', `/containers/${Id}/wait?condition=removed`),
      this.call('POST', `/containers/${Id}/start`),
    ]);
  }

  /** The parsed answer. Throws with the API's own message. */
  async call<Answer>(method: string, path: string, body?: object): Promise<Answer> {
    const text = (await this.read(method, path, body)).toString('utf8');
    return (text.trim() === '' ? undefined : JSON.parse(text)) as Answer;
  }

  /** Creates or joins something, also if an overloaded machine causes an election. A conflict shows that an earlier attempt was applied. */
  async callPatiently(method: string, path: string, body: object): Promise<void> {
    let isRetry = false;
    const attempt = async (): Promise<true | undefined> => {
      try {
        await this.call(method, path, body);
        return true;
      } catch (error) {
        if (isRetry && /: 409 |already part of/.test(String(error))) return true;
        if (!/: 50[34] /.test(String(error))) throw error;
        isRetry = true;
        return undefined;
      }
    };
    await until(`${method} ${path} is accepted`, attempt, { timeoutMs: waitLimitMs, pauseMs: 1000 });
  }

  /**
   * Follows the progress of a pull, load or build to its end. Throws what it failed with: that stands in the last line
   * of a good answer.
   */
  async follow(method: string, path: string, archive?: Readable): Promise<void> {
    const text = (await this.read(method, path, archive)).toString('utf8');
    const failure = /"error":"([^"]*)"/.exec(text);
    if (failure !== null) throw new Error(`${method} ${path}: ${failure[1]}`);
  }

  /** The whole answer as it came. A stream is sent as an archive, an object as JSON. */
  async read(method: string, path: string, body?: object | Readable): Promise<Buffer> {
    const { promise, resolve, reject } = Promise.withResolvers<{ status: number; data: Buffer }>();
    const archive = body !== undefined && 'pipe' in body ? body : undefined;
    const headers = { 'content-type': archive === undefined ? 'application/json' : 'application/x-tar' };
    const sent = request({ socketPath: this.socketPath, method, path: `/v1.41${path}`, headers }, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, data: Buffer.concat(chunks) }));
      response.on('error', reject);
    });
    sent.on('error', reject);
    if (archive !== undefined) await pipeline(archive, sent);
    else sent.end(body === undefined ? undefined : JSON.stringify(body));
    const { status, data } = await promise;
    if (status >= 400) throw new Error(`${method} ${path}: ${status} ${data.toString('utf8').trim()}`);
    return data;
  }
}

interface TaskView {
  readonly ID: string;
  readonly NodeID: string;
  readonly Status: { readonly State: string; readonly ContainerStatus?: { readonly ContainerID?: string } };
}

interface ServiceView {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly Mode: { readonly Replicated: { readonly Replicas: number } } };
}

const waitLimitMs = 180_000;

/** One replicated service, driven and watched through the API. Times are in milliseconds. */
export class Replicas {
  readonly #docker: DockerClient;
  readonly #id: string;

  private constructor(docker: DockerClient, id: string) {
    this.#docker = docker;
    this.#id = id;
  }

  /** Creates an overlay network, and on it a service without replicas. */
  static async create(docker: DockerClient, image: string, taskTemplate: object = {}): Promise<Replicas> {
    await docker.call('POST', '/networks/create', { Name: 'bench', Driver: 'overlay', Attachable: true });
    const { ID } = await docker.call<{ ID: string }>('POST', '/services/create', {
      Name: `bench-${Date.now()}`,
      TaskTemplate: {
        ContainerSpec: { Image: image, Args: idleCommand },
        Networks: [{ Target: 'bench' }],
        ...taskTemplate,
      },
      Mode: { Replicated: { Replicas: 0 } },
      // Swarm's virtual addresses need a kernel module that many kernels lack.
      EndpointSpec: { Mode: 'dnsrr' },
    });
    return new Replicas(docker, ID);
  }

  static async find(docker: DockerClient, name: string): Promise<Replicas> {
    return new Replicas(docker, (await docker.call<ServiceView>('GET', `/services/${name}`)).ID);
  }

  /** From the command until so many tasks run and no other container is left. */
  async scale(replicas: number, pollMs = 20, limitMs: number = waitLimitMs): Promise<number> {
    const start = performance.now();
    const { Version, Spec } = await this.#docker.call<ServiceView>('GET', `/services/${this.#id}`);
    const wanted = { ...Spec, Mode: { Replicated: { Replicas: replicas } } };
    await this.#docker.call('POST', `/services/${this.#id}/update?version=${Version.Index}`, wanted);
    while (!(await this.#isSettled(replicas))) {
      if (performance.now() - start > limitMs) throw new Error(`${replicas} replicas did not start in time`);
      await sleep(pollMs);
    }
    return performance.now() - start;
  }

  async remove(): Promise<void> {
    await this.#docker.call('DELETE', `/services/${this.#id}`);
  }

  tasks(): Promise<readonly TaskView[]> {
    return this.#docker.call('GET', `/tasks?filters=${encodeURIComponent(JSON.stringify({ service: [this.#id] }))}`);
  }

  async #isSettled(replicas: number): Promise<boolean> {
    const live = (await this.tasks()).filter(
      ({ Status }) => !['complete', 'shutdown', 'failed', 'rejected', 'remove'].includes(Status.State),
    );
    return live.length === replicas && live.every(({ Status }) => Status.State === 'running');
  }
}

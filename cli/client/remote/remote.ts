import type { Duplex } from 'node:stream';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { note, type Io } from '../../io.ts';
import { formatEndpoint, type Endpoint } from '../endpoint.ts';
import { saveRotatedRoot, type Target } from '../target.ts';
import type { Link } from './link.ts';
import { openSocketLink } from './socket-link.ts';
import { openSshLink } from './ssh-link.ts';
import { openTlsLink } from './tls-link.ts';

/** The links to a target's endpoints, opened on demand, and the choice between them. */
export class Remote {
  readonly #target: Target;
  readonly #io: Io;
  readonly #closing = new AbortController();
  readonly #links = new Map<Endpoint, Promise<Link>>();
  /** Position of the endpoint that answered last. */
  #position = 0;
  #hasDialedManager = false;
  #host: Promise<Endpoint> | undefined;

  constructor(target: Target, io: Io) {
    this.#target = target;
    this.#io = io;
  }

  /** Connects to a manager. A second call means that the first one failed, so it starts with the next endpoint. */
  dialManager(): Promise<Duplex> {
    const start = this.#position + Number(this.#hasDialedManager);
    this.#hasDialedManager = true;
    return this.#firstWorking(start, async (endpoint) => (await this.#link(endpoint)).manager());
  }

  /** The link to a host, preferably a manager. It stays the same host for the whole command, which may leave files there. */
  async anyHost(): Promise<Link> {
    this.#host ??= this.#chooseHost();
    return this.#link(await this.#host);
  }

  /** The link to the first endpoint. `volume prune` must not act on another host because this one is down. */
  async primaryHost(): Promise<Link> {
    const [primary, ...others] = this.#target.endpoints;
    if (primary === undefined || others.length === 0) return this.anyHost();
    return this.#link(primary).catch((error: unknown) => {
      const { code, message } = endpointError(primary, error);
      const hint = 'This command acts on one host and does not fail over; select another with --node or -H.';
      throw new AppError(code, `${message}\n${hint}`, error);
    });
  }

  close(): void {
    this.#closing.abort();
  }

  /** The first manager, or else the first host that answers. */
  async #chooseHost(): Promise<Endpoint> {
    let fallback: Endpoint | undefined;
    try {
      return await this.#firstWorking(this.#position, async (endpoint) => {
        if ((await this.#link(endpoint)).hasManager) return endpoint;
        fallback ??= endpoint;
        throw new AppError('failedPrecondition', 'this host is not a manager, or is locked');
      });
    } catch (error) {
      if (fallback === undefined || this.#io.signal.aborted) throw error;
      if (this.#target.endpoints.length > 1)
        note(this.#io, `warning: no endpoint is a working manager; using ${formatEndpoint(fallback)}`);
      return fallback;
    }
  }

  async #firstWorking<T>(start: number, attempt: (endpoint: Endpoint) => Promise<T>): Promise<T> {
    const { endpoints } = this.#target;
    const failures: AppError[] = [];
    for (const endpoint of [...endpoints.slice(start), ...endpoints.slice(0, start)]) {
      try {
        const result = await attempt(endpoint);
        this.#position = endpoints.indexOf(endpoint);
        for (const { message } of failures) note(this.#io, `warning: ${message}; using ${formatEndpoint(endpoint)}`);
        return result;
      } catch (error) {
        this.#io.signal.throwIfAborted();
        failures.push(endpointError(endpoint, error));
      }
    }
    const heading = failures.length > 1 ? ['cannot use any endpoint:'] : [];
    const text = [...heading, ...failures.map(({ message }) => message)].join('\n  ');
    throw new AppError(failures[0]?.code ?? 'unavailable', text);
  }

  /** Concurrent callers share one attempt. A link that failed or closed is opened again. */
  async #link(endpoint: Endpoint): Promise<Link> {
    const known = this.#links.get(endpoint);
    if (known === undefined) {
      const opening = this.#open(endpoint);
      this.#links.set(endpoint, opening);
      opening.catch(() => this.#links.delete(endpoint));
      return opening;
    }
    if (!(await known).isClosed()) return known;
    if (this.#links.get(endpoint) === known) this.#links.delete(endpoint);
    return this.#link(endpoint);
  }

  async #open(endpoint: Endpoint): Promise<Link> {
    const { signal } = this.#closing;
    const link = await this.#connect(endpoint, AbortSignal.any([this.#io.signal, signal]));
    if (signal.aborted) link.close();
    else signal.addEventListener('abort', () => link.close());
    return link;
  }

  #connect(endpoint: Endpoint, signal: AbortSignal): Promise<Link> {
    const { credential, sshOptions = [] } = this.#target;
    if (endpoint.kind === 'unix') return openSocketLink(endpoint.path, signal);
    if (endpoint.kind === 'ssh') return openSshLink(endpoint, sshOptions, { env: this.#io.env, signal });
    if (credential === undefined) throw new AppError('invalid', 'a credential is required');
    return openTlsLink(endpoint, credential, signal, (root) => saveRotatedRoot(this.#io, this.#target, root));
  }
}

function endpointError(endpoint: Endpoint, error: unknown): AppError {
  const { code, message } = toAppError(error);
  return new AppError(code, `${formatEndpoint(endpoint)}: ${message}`, error);
}

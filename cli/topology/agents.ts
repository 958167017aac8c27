import { randomInt } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { PassThrough } from 'node:stream';
import { json } from 'node:stream/consumers';
import type {
  CaptureResult,
  HopObservation,
  HostAudit,
  Listener,
  PathHealth,
  PathQuality,
  ProbeResult,
  ProbeTarget,
  TcpMeasurement,
  TcpMeasureRequest,
  TracerRequest,
} from '../../proto/model/index.ts';
import { toListening, type Listening } from '../../proto/model/network/observation.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import type { Engine, Query } from '../client/engine.ts';
import type { Context } from '../context.ts';
import { captureResultOf } from '../legacy/observations.ts';
import { hostNamed, supportsDiagnosis, type Topology } from './model.ts';
import { judgeOf, type Judge } from './policy.ts';
import type { TraceEndpoint } from './trace/trace-path.ts';
import { noWorkloads, type Workloads } from './workloads.ts';

/** The query of `/tallship/network/watch`. */
export type CaptureQuery = {
  readonly from: string;
  readonly to: string;
  readonly token: number | undefined;
  readonly drops: boolean;
  readonly network?: string;
  /** The IDs of the overlay networks whose gateways to watch. */
  readonly gateway?: readonly string[];
  readonly container?: readonly string[];
  readonly peer: readonly string[];
};

/** The results of packet captures, by hostname. */
export type Captures = ReadonlyMap<string, CaptureResult>;

export interface TcpRoute extends Pick<ProbeTarget, 'address' | 'port'> {
  readonly from: TraceEndpoint;
  /** The node that forwards the connection. */
  readonly entry?: string;
  /** The servers that may accept the connection, each with the destination address that the connection has there. */
  readonly servers: readonly (TraceEndpoint & { readonly address: string })[];
}

/** The path quality that each end of a TCP connection measured for the packets that it sent. */
export interface TcpResult {
  readonly requests?: PathQuality | undefined;
  readonly replies?: PathQuality | undefined;
  readonly server?: TraceEndpoint | undefined;
}

export interface TcpOptions {
  readonly token: number;
  readonly samples: number;
  /** Whether the quality that the server's end measured for its replies is enough, so that the client's measurement can be skipped. */
  readonly isEnough: (replies: PathQuality | undefined) => boolean;
}

/**
 * An agent request whose response headers have arrived, but whose own body has not been sent yet. `end` sends the body and returns the
 * result.
 */
interface OpenRequest<Body, Result> {
  readonly headers: IncomingHttpHeaders;
  end(body: Body): Promise<Result>;
}

/**
 * The range of tokens. A token is a number that identifies a probe's packets and serves as its source port. The range lies above the
 * kernel's ephemeral ports and below those of the IPv6 relay.
 */
const tokens = { first: 61_000, count: 3000 };
const probesPerRequest = 100;

/** Sends diagnostic requests to the agents of a topology's hosts, which are addressed by hostname. */
export class Agents {
  readonly topology: Topology;
  readonly judge: Judge;
  /** Whether the cluster's services are known. False on a worker, where `judge` therefore cannot evaluate network policies. */
  readonly knowsServices: boolean;
  readonly #context: Context;
  #token = randomInt(tokens.count);

  constructor(context: Context, topology: Topology, workloads: Workloads = noWorkloads) {
    this.knowsServices = workloads.services.length > 0;
    this.judge = judgeOf(topology, workloads);
    this.#context = context;
    this.topology = topology;
  }

  nextToken(): number {
    return tokens.first + (this.#token++ % tokens.count);
  }

  async probe(from: TraceEndpoint, target: ProbeTarget): Promise<ProbeResult> {
    const [result] = await this.probeAll(from, [target]);
    if (result === undefined) throw new AppError('internal', `${from.host} returned no probe result`);
    return result;
  }

  async probeAll({ host, containerId }: TraceEndpoint, targets: readonly ProbeTarget[]): Promise<ProbeResult[]> {
    const results: ProbeResult[] = [];
    for (let start = 0; start < targets.length; start += probesPerRequest) {
      const body = { container: containerId, targets: targets.slice(start, start + probesPerRequest) };
      results.push(...(await this.#post<ProbeResult[]>(host, 'probe', body)));
    }
    return results;
  }

  testPaths(host: string, nodeIds: readonly string[]): Promise<PathHealth[]> {
    return this.#post(host, 'paths', { nodeIds });
  }

  /** Has a host send marked packets to another node. Resolves to the error message if the host cannot send them. */
  sendTracers(host: string, request: TracerRequest): Promise<string | undefined> {
    return this.#post(host, 'tracers', request).then(
      () => undefined,
      (error: unknown) => toAppError(error).message,
    );
  }

  /** Audits one container, or the whole host if `containerId` is empty. The upstream DNS servers are asked for `name`, if given. */
  async audit({ host, containerId }: TraceEndpoint, name?: string): Promise<HostAudit> {
    if (!supportsDiagnosis(this.topology, host)) return { resolvers: [], problems: [] };
    return this.#post(host, 'audit', { container: containerId, name });
  }

  async resolve({ host, containerId }: TraceEndpoint, name: string): Promise<string[]> {
    const query = { container: containerId };
    return (await this.#engine(host)).json('GET', `/tallship/network/names/${encodeURIComponent(name)}`, { query });
  }

  async listening({ host, containerId }: TraceEndpoint): Promise<Listening> {
    const [engine, query] = [await this.#engine(host), { history: '1' }];
    return toListening(await engine.json('GET', `/tallship/network/listeners/${containerId}`, { query }));
  }

  async listeners(endpoint: TraceEndpoint): Promise<readonly Listener[]> {
    return (await this.listening(endpoint)).listeners;
  }

  /**
   * Captures packets on the given hosts while `send` runs. On older agents, which cannot filter by a probe's token, the `localPort` that
   * `send` returns selects the connection.
   */
  async capture<Result extends { readonly localPort: number }>(
    queries: ReadonlyMap<string, CaptureQuery>,
    send: () => Promise<Result>,
  ): Promise<{ result: Result; captures: Captures }> {
    const opening = [...queries].map(([host, query]) => this.#watch(host, query));
    try {
      const watches = await Promise.all(opening);
      const result = await send();
      return { result, captures: new Map(await Promise.all(watches.map((end) => end(result.localPort)))) };
    } catch (error) {
      await Promise.allSettled(opening.map(async (watch) => (await watch)(0)));
      throw error;
    }
  }

  /** Resolves once the host is capturing, to a function that ends the capture. */
  async #watch(host: string, query: CaptureQuery): Promise<(port: number) => Promise<[string, CaptureResult]>> {
    const request = await this.#open<{ port: number }, CaptureResult | HopObservation[]>(host, 'watch', query);
    return async (port) => [host, captureResultOf(await request.end({ port }))];
  }

  /** Opens one connection and measures it from the server's end, then from the client's. Throws `notFound` if the client's agent is too old. */
  async measureTcp(
    { from, address, port, servers }: TcpRoute,
    { token, samples, isEnough }: TcpOptions,
  ): Promise<TcpResult> {
    const opened: OpenRequest<TcpMeasureRequest, TcpMeasurement[]>[] = [];
    const open = async (host: string, route: string, query: Query): Promise<(typeof opened)[number]> => {
      const request = await this.#open<TcpMeasureRequest, TcpMeasurement[]>(host, route, { token, ...query });
      opened.push(request);
      return request;
    };
    try {
      const watches = await Promise.allSettled(
        Array.from(
          Map.groupBy(servers, ({ host }) => host),
          async ([host, own]) => {
            const query = {
              container: own.map(({ containerId }) => containerId),
              address: own.map((one) => one.address),
            };
            return { own, request: await open(host, 'tcp-server', query) };
          },
        ),
      );
      const client = await open(from.host, 'tcp-client', { container: from.containerId, address, port });
      const header = client.headers['tallship-sequence'];
      if (header === undefined) return {};
      const found = await Promise.all(
        // Skip the servers whose agent could not be reached. The path of their replies then goes untested, but the client's measurement
        // still runs.
        watches
          .flatMap((watch) => (watch.status === 'fulfilled' ? watch.value : []))
          .map(async ({ own, request }) =>
            (await request.end({ samples, sequence: Number(header) })).map(({ containerId, quality }) => ({
              replies: quality,
              server: own.find((one) => one.containerId === containerId),
            })),
          ),
      );
      const [result] = found.flat();
      if (isEnough(result?.replies)) return { ...result };
      return { ...result, requests: (await client.end({ samples }))[0]?.quality };
    } finally {
      await Promise.allSettled(opened.map((request) => request.end({ samples: 0 })));
    }
  }

  async #open<Body, Result>(host: string, route: string, query: Query): Promise<OpenRequest<Body, Result>> {
    const stream = new PassThrough();
    const headers = { 'content-type': 'application/json' };
    const engine = await this.#engine(host);
    const response = await engine
      .stream('POST', `/tallship/network/${route}`, { query, headers, stream })
      .catch((error: unknown) => {
        stream.end();
        throw error;
      });
    let result: Promise<unknown> | undefined;
    return {
      headers: response.headers,
      end(body) {
        if (!stream.writableEnded) stream.end(JSON.stringify(body));
        return (result ??= json(response)) as Promise<Result>;
      },
    };
  }

  async #post<Result>(host: string, route: string, body: object): Promise<Result> {
    return (await this.#engine(host)).json('POST', `/tallship/network/${route}`, { body });
  }

  #engine(host: string): Promise<Engine> {
    // Without a manager, use the local agent directly. A worker has a node ID, but no manager through which to reach itself.
    return this.#context.engine(this.#context.hasManager ? hostNamed(this.topology, host)?.nodeId : undefined);
  }
}

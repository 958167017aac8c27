import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import {
  createServer,
  request,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import { request as requestTls, type RequestOptions } from 'node:https';
import type { Server as TcpServer, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { WebSocket, WebSocketServer } from 'ws';
import { createLog, systemClock } from '../../../../proto/base/index.ts';
import type { IngressServer } from '../../../../proto/gen/tallship/v1/IngressServer.ts';
import { findProgram, skipUnless } from '../../../../proto/testing/requirements.ts';
import { createNamespace, deleteNamespace, openSocket, runOrThrow } from '../../../host/index.ts';
import { proxyFiles } from '../files.ts';
import { Proxy, type ProxyOptions } from '../proxy.ts';
import { listWorkers, type Workers } from '../runtime-api.ts';

export const skip = skipUnless(process.getuid?.() === 0 && findProgram('haproxy'), 'needs root and haproxy');

/** More than the proxy passes. */
export const maxHeaderSize = 128 * 1024;

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** What a task answers by default. */
export interface Echo {
  readonly task: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
}

export interface TestTask {
  readonly server: IngressServer;
  readonly http: Server;
  /** Resolves with the response to the next request for `/hold`, which the test must end. */
  held(): Promise<ServerResponse>;
}

/** A proxy on the ports of the test's own network namespace, and a namespace with tasks behind a veth pair. */
export class TestNode implements AsyncDisposable {
  readonly directory = mkdtempSync(join(tmpdir(), 'proxy-'));
  readonly files = proxyFiles(join(this.directory, 'run'));
  readonly namespace = join(this.directory, 'proxy');
  readonly #tasksNamespace = join(this.directory, 'tasks');
  readonly #tasks: TcpServer[] = [];
  readonly #connections = new Set<Socket>();
  onChange: () => void = () => undefined;
  proxy = this.newProxy();

  static async create(): Promise<TestNode> {
    const node = new TestNode();
    createNamespace(node.#tasksNamespace);
    await node.createProxyNamespace();
    return node;
  }

  newProxy(options: Partial<ProxyOptions> = {}): Proxy {
    return new Proxy({
      runDirectory: join(this.directory, 'run'),
      namespacePath: this.namespace,
      clock: systemClock,
      log: createLog({ component: 'test', level: 'silent' }),
      onChange: () => this.onChange(),
      ...options,
    });
  }

  /** Replaces an earlier one. */
  async createProxyNamespace(): Promise<void> {
    deleteNamespace(this.namespace);
    createNamespace(this.namespace);
    await ip(this.#tasksNamespace, 'link del eth0').catch(() => undefined);
    await ip(
      this.namespace,
      `link add eth0 type veth peer name eth0 netns ${this.#tasksNamespace}`,
      'address add 10.9.0.1/24 dev eth0',
      'link set eth0 up',
    );
    await ip(this.#tasksNamespace, 'link set lo up', 'link set eth0 up', 'route add 10.9.0.0/24 dev eth0');
  }

  async startTask(serviceId: string, id: string, weight = 1): Promise<TestTask> {
    const http = createServer({ keepAliveTimeout: 0, maxHeaderSize }, (incoming, response) => {
      if (incoming.url === '/hold') return void http.emit('hold', response);
      const echo: Echo = { task: id, url: incoming.url ?? '', headers: incoming.headers };
      incoming.resume().on('end', () => response.end(JSON.stringify(echo)));
    });
    new WebSocketServer({ server: http }).on('connection', (socket) => socket.on('message', () => socket.send(id)));
    const server = { ...(await this.listen(serviceId, id, http)), weight };
    return { server, http, held: async () => (await once(http, 'hold'))[0] };
  }

  /** Makes any server a task with an address of its own. */
  async listen(serviceId: string, id: string, task: TcpServer, port = 8000): Promise<IngressServer> {
    const address = `10.9.0.${9 + this.#tasks.push(task)}`;
    task.on('connection', (socket) =>
      this.#connections.add(socket.on('close', () => this.#connections.delete(socket))),
    );
    await ip(this.#tasksNamespace, `address add ${address}/32 dev lo`);
    const { descriptor } = openSocket({ namespace: this.#tasksNamespace, protocol: 'tcp', address, port });
    await once(task.listen({ fd: descriptor }), 'listening');
    return { id, serviceId, weight: 1, networkId: 'network', address, port };
  }

  /** Like a power failure: its packets vanish, and nothing is closed. */
  async silence({ server }: TestTask): Promise<void> {
    await ip(this.#tasksNamespace, `rule add from ${server.address} blackhole`);
  }

  workers(): Promise<Workers> {
    return listWorkers(this.files);
  }

  masterPid(): number {
    return Number(readFileSync(this.files.pid, 'utf8'));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const task of this.#tasks) task.close();
    for (const socket of this.#connections) socket.destroy();
    await this.proxy.remove();
    for (const namespace of [this.namespace, this.#tasksNamespace]) deleteNamespace(namespace);
    rmSync(this.directory, { recursive: true });
  }
}

async function ip(networkNamespace: string, ...commands: string[]): Promise<void> {
  await runOrThrow('ip', ['-batch', '-'], { networkNamespace, input: commands.join('\n') });
}

export type SendOptions = Omit<RequestOptions, 'headers'> & {
  readonly body?: string | Buffer;
  readonly headers?: Record<string, string>;
};

/** Sends a request for `url` to the proxy, on a new connection unless an agent is given. */
export async function open(url: string, { body, headers, ...options }: SendOptions = {}): Promise<IncomingMessage> {
  const { protocol, host, hostname, pathname, search } = new URL(url);
  const tls = { servername: hostname, rejectUnauthorized: false };
  const all = {
    host: '127.0.0.1',
    path: pathname + search,
    agent: false,
    maxHeaderSize,
    ...tls,
    ...options,
    headers: { host, ...headers },
  };
  const outgoing = (protocol === 'https:' ? requestTls : request)(all).end(body);
  return (await once(outgoing, 'response'))[0];
}

export async function send(url: string, options: SendOptions = {}): Promise<Answer> {
  const response = await open(url, options);
  return { status: response.statusCode ?? 0, headers: response.headers, body: await text(response) };
}

export async function echo(url: string, options: SendOptions = {}): Promise<Echo> {
  const { status, body } = await send(url, options);
  if (status !== 200) throw new Error(`${url}: ${status} ${body}`);
  return JSON.parse(body);
}

/** The task that answers, or the status of any other answer. */
export async function reached(url: string, options: SendOptions = {}): Promise<string | number> {
  const { status, body } = await send(url, options);
  return status === 200 ? JSON.parse(body).task : status;
}

export async function openWebSocket(
  url: string,
): Promise<Disposable & { ping(): Promise<string>; closed: Promise<unknown> }> {
  const { protocol, host } = new URL(url);
  const socket = new WebSocket(`${protocol}//127.0.0.1/`, { headers: { host }, rejectUnauthorized: false });
  await once(socket, 'open');
  const closed = new Promise((resolve) => socket.on('close', resolve));
  const ping = (): Promise<string> => {
    socket.send('ping');
    return Promise.race([once(socket, 'message').then(([data]) => String(data)), closed.then(() => 'closed')]);
  };
  return { ping, closed, [Symbol.dispose]: () => socket.terminate() };
}

import { once } from 'node:events';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { duplexOf } from '../../../proto/base/streams/duplex.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { ApiContext } from '../context.ts';
import type { Exchange } from '../http/exchange.ts';
import { bindRoutes, type Routes } from '../http/bind-routes.ts';
import { guarded } from '../http/streams.ts';
import { PendingRegistry } from './pending-registry.ts';
import { addBuildCalls, serveSession } from './control.ts';
import type { BuildKit } from './control.ts';
import { addGatewayCalls } from './gateway.ts';
import { GrpcService } from './grpc-service.ts';
import { HttpBuilds } from './http-build.ts';
import { ClientSession } from './session.ts';
import { addWorkerCalls } from './worker.ts';

export { readAttributes } from './attributes.ts';
export { attributesOf, limitsOf } from './query.ts';
export { remoteContext } from './files.ts';
export { cacheFields, parseCacheFilters } from './cache-filter.ts';

interface BuildKitApi {
  /** Handles `POST /build?version=2`. */
  readonly build: (exchange: Exchange) => Promise<void>;
  readonly routes: Routes;
}

export function openBuildKit(context: ApiContext): BuildKitApi {
  const { clock } = context;
  const kit: BuildKit = {
    context,
    sessions: new PendingRegistry('session', clock),
    jobs: new PendingRegistry('build', clock),
  };
  const builds = new HttpBuilds(kit);
  const injector = grpcServer(kit).createConnectionInjector(ServerCredentials.createInsecure());
  const routes = bindRoutes(kit, {
    'POST /build/cancel': (_, exchange) => builds.cancel(exchange),
    // Both routes upgrade the connection to gRPC. The Docker client is the gRPC server on `/session`, and the agent is the server on
    // `/grpc`.
    'POST /session': async ({ sessions }, exchange) => {
      const header = (name: string): string => exchange.header(`x-docker-expose-session-${name}`);
      await serveSession(sessions, header('uuid'), new ClientSession(upgrade(exchange), header('sharedkey')));
    },
    'POST /grpc': async (_, exchange) => {
      const connection = upgrade(exchange);
      const closed = once(connection, 'close');
      injector.injectConnection(connection);
      await closed;
    },
  });
  return { build: (exchange) => builds.build(exchange), routes };
}

function upgrade(exchange: Exchange): ReturnType<Exchange['hijack']> {
  const { upgrade: protocol } = exchange.headers;
  if (protocol === undefined) throw new AppError('invalid', 'this endpoint requires an upgrade to h2c');
  if (protocol !== 'h2c') throw new AppError('invalid', `cannot upgrade to ${protocol}: only h2c is supported`);
  const connection = exchange.hijack('application/grpc');
  // Close the socket when the client ends its side, because the API's sockets allow half-closed connections and HTTP/2 does not.
  connection.once('end', () => connection.destroy());
  if (connection.readableLength === 0) return connection;
  // Wrap a socket that has buffered data in a plain stream. Node's HTTP/2 reads a socket's buffered data one tick later, and throws an
  // uncaught error if the session has ended by then. Other streams do not have this problem.
  return guarded(duplexOf({ readable: connection, writable: connection }));
}

const messageBytesMax = 16 << 20;

function grpcServer(kit: BuildKit): Server {
  const server = new Server({ 'grpc.max_receive_message_length': messageBytesMax });
  const onError = (error: unknown): void => kit.context.log.warn({ error }, 'builder request failed');
  const control = new GrpcService(server, 'moby.buildkit.v1.Control', onError);
  addBuildCalls(control, kit);
  addWorkerCalls(control, kit.context);
  addGatewayCalls(new GrpcService(server, 'moby.buildkit.v1.frontend.LLBBridge', onError), kit);
  const serving = { status: 1 };
  new GrpcService(server, 'grpc.health.v1.Health', onError).add('unary', 'Check', ['Empty', 'Health'], () => serving);
  return server;
}

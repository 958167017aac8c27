export { connect, type CallOptions, type Client, type ClientDuplex, type ConnectOptions, type Sink } from './client.ts';
export { AppError, errorCodes, toAppError, UntrustedError, type ErrorCode } from './error.ts';
export { identityOf, serverName, type Credentials, type Identity } from './tls/identity.ts';
export { TlsListener } from './listener.ts';
export { decode, encode, withDefaults, type ServiceName } from './protocol.ts';
export {
  serve,
  type CallContext,
  type Duplex,
  type Implementation,
  type Implementations,
  type RpcServer,
} from './server.ts';
export { leaderKey, NotLeaderError } from './status.ts';

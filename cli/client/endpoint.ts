import { AppError } from '../../proto/rpc/error.ts';

export interface SshEndpoint {
  readonly kind: 'ssh';
  /** A host name, an alias from the SSH configuration, or an IP address without brackets. */
  readonly host: string;
  readonly user?: string | undefined;
  readonly port?: number | undefined;
}

export interface TcpEndpoint {
  readonly kind: 'tcp';
  readonly host: string;
  readonly port: number;
}

export type Endpoint = SshEndpoint | TcpEndpoint | { readonly kind: 'unix'; readonly path: string };

const managerPort = 2377;
/** Neither user nor host may start with a dash or contain shell syntax: ssh substitutes both into ProxyCommand. */
const urlPattern = /^(ssh|tcp):\/\/(?:(\w[\w.@+-]*)@)?(?:\[([\da-fA-F:.]+)\]|(\w[\w.-]*))(?::(\d{1,5}))?\/?$/;

/** Parses `ssh://[user@]host[:port]`, `tcp://host[:port]` or `unix:///path`. Throws `invalid`. */
export function parseEndpoint(url: string): Endpoint {
  if (/^unix:\/\/\/./.test(url)) return { kind: 'unix', path: url.slice('unix://'.length) };
  if (/^\w+:\/\/[^@]*:.*@/.test(url)) throw new AppError('invalid', 'an endpoint must not contain a password');
  const [, scheme, user, ipv6, host = ipv6, digits] = urlPattern.exec(url) ?? [];
  if (host === undefined || (scheme === 'tcp' && user !== undefined)) {
    throw new AppError(
      'invalid',
      `invalid endpoint ${JSON.stringify(url)}: expected ssh://[USER@]HOST[:PORT], tcp://HOST[:PORT] or unix:///PATH`,
    );
  }
  const port = digits === undefined ? undefined : Number(digits);
  if (port !== undefined && (port < 1 || port > 65_535)) {
    throw new AppError('invalid', `invalid endpoint "${url}": the port must be between 1 and 65535`);
  }
  return scheme === 'ssh' ? { kind: 'ssh', host, user, port } : { kind: 'tcp', host, port: port ?? managerPort };
}

/** Parses `[user@]host[:port]`, with or without `ssh://`. Throws `invalid`. */
export function parseSshEndpoint(destination: string): SshEndpoint {
  const endpoint = parseEndpoint(destination.includes('://') ? destination : `ssh://${destination}`);
  if (endpoint.kind !== 'ssh') throw new AppError('invalid', `"${destination}" is not an SSH destination`);
  return endpoint;
}

export function formatEndpoint(endpoint: Endpoint): string {
  if (endpoint.kind === 'unix') return `unix://${endpoint.path}`;
  const user = endpoint.kind === 'ssh' && endpoint.user !== undefined ? `${endpoint.user}@` : '';
  const host = endpoint.host.includes(':') ? `[${endpoint.host}]` : endpoint.host;
  return `${endpoint.kind}://${user}${host}${endpoint.port === undefined ? '' : `:${endpoint.port}`}`;
}

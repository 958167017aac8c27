import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { AppError } from '../../proto/rpc/error.ts';
import type { Io } from '../base/io.ts';
import { formatEndpoint, parseSshEndpoint } from '../client/endpoint.ts';
import type { Login } from './host.ts';
import { LoginStore } from './logins.ts';
import { listVms } from './vm.ts';

/** The login for a destination on the command line. A local VM takes precedence over a host of the same name. */
export function parseLogin(io: Io, destination: string, identity?: string): Login {
  const endpoint = parseSshEndpoint(destination);
  const sshOptions = listVms(io).find(({ name }) => name === endpoint.host)?.login.sshOptions ?? [];
  if (identity === undefined) return { endpoint, sshOptions };
  const key = resolve(io.cwd, identity);
  if (!existsSync(key)) throw new AppError('invalid', `--identity: no such file: ${identity}`);
  return { endpoint, sshOptions: [...sshOptions, '-i', key] };
}

/** A machine's hostname in the context, or else an SSH destination. */
export function resolveLogin(io: Io, context: string | undefined, reference: string, identity?: string): Login {
  const given = formatEndpoint(parseSshEndpoint(reference));
  const saved = new LoginStore(io)
    .inContext(context)
    .find(({ hostname, endpoint }) => hostname === reference || formatEndpoint(endpoint) === given);
  if (saved !== undefined && identity === undefined) return saved;
  return parseLogin(io, saved === undefined ? given : formatEndpoint(saved.endpoint), identity);
}

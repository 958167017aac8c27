import { quoteForShell } from '../../../proto/base/text/command-line.ts';
import type { SshEndpoint } from '../endpoint.ts';

/**
 * Arguments for the system's `ssh`. Authentication and host key checking are left to the user's configuration.
 * `command` is quoted for the remote shell; empty starts a login shell. `options` take precedence over the defaults.
 */
export function sshArguments(
  { host, user, port }: SshEndpoint,
  command: readonly string[],
  options: readonly string[] = [],
): string[] {
  const settings = command.length === 0 ? [] : ['RemoteCommand=none', 'ClearAllForwardings=yes'];
  return [
    ...options,
    ...settings.flatMap((setting) => ['-o', setting]),
    ...(user === undefined ? [] : ['-l', user]),
    ...(port === undefined ? [] : ['-p', String(port)]),
    '--',
    host,
    ...command.map(quoteForShell),
  ];
}

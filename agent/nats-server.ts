import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { missingNatsServer } from '../proto/rpc/nats-server.ts';

/** Only managers run nats-server, and some distributions have no package of it. */
export function hasNatsServer(): boolean {
  return (process.env['PATH'] ?? '').split(':').some((directory) => existsSync(join(directory, 'nats-server')));
}

/** Call before this host becomes a manager. */
export function requireNatsServer(): void {
  if (!hasNatsServer()) throw missingNatsServer(hostname(), process.arch);
}

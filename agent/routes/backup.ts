import { once } from 'node:events';
import type { Writable } from 'node:stream';
import { isWithin } from '../../proto/model/content.ts';
import { describeSource, normalizeSource } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Exchange } from '../engine-api/index.ts';
import type { Runtime } from '../runtime/index.ts';
import { backUp, restore, type VolumeStore } from '../volume/index.ts';
import { route, type AgentRoute } from './route.ts';

export interface BackupParts {
  readonly volumes: VolumeStore;
  readonly runtime: Runtime;
}

/** The endpoints of `volume backup` and `volume restore`. Docker has neither. */
export function backupRoutes(parts: BackupParts): AgentRoute[] {
  return [
    route('admin', 'POST', '/volume-data/backup', (exchange) => sendArchive(parts, exchange)),
    route('admin', 'POST', '/volume-data/restore', (exchange) => receiveArchive(parts, exchange)),
  ];
}

function runningUsers({ runtime }: BackupParts, source: string): string {
  return runtime
    .list()
    .filter(({ status }) => ['running', 'paused', 'restarting'].includes(status))
    .filter(({ mounts }) =>
      mounts.some((mount) => (mount.type === 'volume' && mount.name === source) || isWithin(mount.source, source)),
    )
    .map(({ name }) => name)
    .join(', ');
}

async function sendArchive(parts: BackupParts, exchange: Exchange): Promise<void> {
  const source = normalizeSource(exchange.text('source'));
  const { signal } = exchange;
  let body: Writable | undefined;
  const write = async (data: Buffer): Promise<void> => {
    body ??= exchange.stream('application/x-tar', 200, {
      'Tallship-In-Use': String(runningUsers(parts, source) !== ''),
    });
    if (!body.write(data)) await once(body, 'drain', { signal });
  };
  try {
    await backUp(parts.volumes, source, { write, signal });
    body?.end();
  } catch (error) {
    // Only a broken connection can still tell the client that the archive is incomplete.
    body?.destroy();
    throw error;
  }
}

async function receiveArchive(parts: BackupParts, exchange: Exchange): Promise<void> {
  const source = normalizeSource(exchange.text('source'));
  const requireUnused = (): void => {
    const users = runningUsers(parts, source);
    if (users === '') return;
    throw new AppError(
      'conflict',
      `${describeSource(source)} is in use by ${users}; stop it or scale its service to 0 first`,
    );
  };
  const { body: input, signal } = exchange;
  await restore(parts.volumes, source, { input, signal, force: exchange.flag('force'), requireUnused });
  exchange.send(204);
}

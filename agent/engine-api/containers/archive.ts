import { PassThrough, Readable } from 'node:stream';
import { AppError } from '../../../proto/rpc/error.ts';
import { plainArchive } from '../../image/index.ts';
import type { PathStat } from '../../runtime/index.ts';
import type { ApiContext } from '../context.ts';
import type { Exchange } from '../exchange.ts';
import type { Route } from '../router.ts';
import type { Handler } from '../server.ts';
import { guarded } from '../streams.ts';

export function archiveRoutes(context: ApiContext): Route<Handler>[] {
  const { runtime } = context;
  const pattern = '/containers/{id}/archive';
  return [
    {
      method: 'HEAD',
      pattern,
      handler: async (exchange) => {
        const stat = await runtime.statPath(exchange.parameter('id'), pathOf(exchange));
        exchange.send(200, undefined, statHeader(stat));
      },
    },
    {
      method: 'GET',
      pattern,
      handler: async (exchange) => {
        const [id, path] = [exchange.parameter('id'), pathOf(exchange)];
        const { stat, archive } = await runtime.copyOut(id, path);
        context.events.emitContainer(runtime.get(id), 'archive-path', { path });
        await exchange.pipe(archive, 'application/x-tar', statHeader(stat));
      },
    },
    {
      method: 'PUT',
      pattern,
      handler: async (exchange) => {
        const [id, path] = [exchange.parameter('id'), pathOf(exchange)];
        await runtime.copyIn(id, path, guarded(Readable.from(plainArchive(exchange.body))), {
          noOverwriteDirNonDir: exchange.flag('noOverwriteDirNonDir'),
          copyUidGid: exchange.flag('copyUIDGID'),
        });
        context.events.emitContainer(runtime.get(id), 'extract-to-dir', { path });
        exchange.send(200);
      },
    },
    {
      method: 'GET',
      pattern: '/containers/{id}/export',
      handler: async (exchange) => {
        const container = runtime.get(exchange.parameter('id'));
        const archive = new PassThrough();
        const writing = context.images
          .exportRoot(container.id, archive)
          .catch((error: Error) => archive.destroy(error));
        await exchange.pipe(archive, 'application/octet-stream');
        await writing;
        context.events.emitContainer(container, 'export');
      },
    },
  ];
}

function pathOf(exchange: Exchange): string {
  const path = exchange.text('path');
  if (path === '') throw new AppError('invalid', 'bad parameter: path cannot be empty');
  return path;
}

/** Facts about the path travel beside the archive, as base64 of a JSON object. */
function statHeader({ name, size, mode, mtime, linkTarget }: PathStat): Record<string, string> {
  const text = JSON.stringify({ name, size, mode, mtime, linkTarget });
  return { 'X-Docker-Container-Path-Stat': Buffer.from(text).toString('base64') };
}

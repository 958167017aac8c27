import { once } from 'node:events';
import { Command, InvalidArgumentError } from 'commander';
import type { Context } from '../context.ts';
import { note, print } from '../base/io.ts';

export function dashboardCommand(context: Context): Command {
  return new Command('dashboard')
    .description('Serve a live, read-only map of the cluster on this computer, and print its URL')
    .option('-p, --port <port>', 'port on 127.0.0.1 (default: a free one)', parsePort)
    .action(async ({ port = 0 }: { port?: number }) => {
      const { io } = context;
      const { startDashboard } = await import('../dashboard/index.ts');
      const server = await startDashboard(context, port);
      print(io, server.url);
      note(io, 'Open this URL in a browser. It contains an access token, so keep it private. Press Ctrl-C to stop.');
      if (!io.signal.aborted) await once(io.signal, 'abort');
      server.close();
    });
}

function parsePort(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('Use a number from 0 to 65535.');
}

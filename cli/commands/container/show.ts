import { Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import { show } from '../../client/console.ts';
import type { Context } from '../../context.ts';
import { print } from '../../base/io.ts';
import { renderTable } from '../../output/table.ts';
import { onContainerNode } from '../shared/task-container.ts';

interface LogsFlags {
  readonly follow?: boolean;
  readonly tail: string;
  readonly since?: string;
  readonly until?: string;
  readonly timestamps?: boolean;
  readonly details?: boolean;
}

export function logsCommand(context: Context): Command {
  return new Command('logs')
    .description('Show the logs of a container')
    .argument('<container>')
    .option('-f, --follow', 'stream new log output')
    .option('-n, --tail <lines>', 'show only this many of the last lines', 'all')
    .option('--since <time>', 'show logs after this time, e.g. 10m or 2026-01-02T10:00:00Z')
    .option('--until <time>', 'show logs before this time, e.g. 10m or 2026-01-02T10:00:00Z')
    .option('-t, --timestamps', 'prefix each line with a timestamp')
    .option('--details', 'include the labels and environment variables selected by the log options')
    .action(async (container: string, flags: LogsFlags) => {
      const { follow, tail, since, until, timestamps, details } = flags;
      const query = { stdout: true, stderr: true, follow, tail, since, until, timestamps, details };
      const response = await onContainerNode(context, container, (engine) =>
        engine.stream('GET', `/containers/${container}/logs`, { query }),
      );
      await show(
        response,
        context.io,
        response.headers['content-type'] === 'application/vnd.docker.multiplexed-stream',
      );
    });
}

export function topCommand(context: Context): Command {
  return new Command('top')
    .description('List the processes of a container')
    .argument('<container>')
    .argument('[ps arguments...]')
    .passThroughOptions()
    .action(async (container: string, args: string[]) => {
      const engine = await context.engine();
      const { Titles: titles, Processes: processes } = await engine.json<{ Titles: string[]; Processes: string[][] }>(
        'GET',
        `/containers/${container}/top`,
        {
          query: { ps_args: args.length === 0 ? undefined : args.join(' ') },
        },
      );
      for (const line of renderTable(titles, processes)) print(context.io, line);
    });
}

const changeKinds = ['C', 'A', 'D'];

export function diffCommand(context: Context): Command {
  return new Command('diff')
    .description('List files that a container has changed (C), added (A) or deleted (D)')
    .argument('<container>')
    .action(async (container: string) => {
      const engine = await context.engine();
      const changes = await engine.json<{ Path: string; Kind: number }[] | null>(
        'GET',
        `/containers/${container}/changes`,
      );
      for (const { Path: path, Kind: kind } of changes ?? []) print(context.io, `${changeKinds[kind] ?? '?'} ${path}`);
    });
}

type Bindings = Readonly<Record<string, readonly { HostIp: string; HostPort: string }[] | null>>;

export function portCommand(context: Context): Command {
  return new Command('port')
    .description('List the published ports of a container')
    .argument('<container>')
    .argument('[port]', 'container port, e.g. 80 or 80/udp')
    .action(async (container: string, port?: string) => {
      const engine = await context.engine();
      const path = `/containers/${container}/json`;
      const { NetworkSettings: settings } = await engine.json<{ NetworkSettings: { Ports: Bindings } }>('GET', path);
      const wanted = port === undefined || port.includes('/') ? port : `${port}/tcp`;
      const entries = Object.entries(settings.Ports).filter(([name]) => wanted === undefined || name === wanted);
      const lines = entries.flatMap(([name, bindings]) =>
        (bindings ?? []).map(({ HostIp: ip, HostPort: host }) => {
          const address = `${ip.includes(':') ? `[${ip}]` : ip}:${host}`;
          return wanted === undefined ? `${name} -> ${address}` : address;
        }),
      );
      if (wanted !== undefined && lines.length === 0)
        throw new AppError('notFound', `port ${wanted} of ${container} is not published`);
      for (const line of lines) print(context.io, line);
    });
}

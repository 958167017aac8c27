import { Command } from 'commander';
import type { Context } from '../../context.ts';
import { note, print, printMessage } from '../../base/io.ts';
import { renderTable } from '../../output/table.ts';
import { follow, withWaitFlags, type WaitFlags } from './create.ts';

interface RebalanceFlags extends WaitFlags {
  readonly dryRun?: boolean;
}

export function rebalanceCommand(context: Context): Command {
  const command = new Command('rebalance')
    .description('Redistribute tasks after nodes join or return, one task per service at a time')
    .argument('[service...]', 'services to rebalance (default: all)')
    .option('--dry-run', 'print the moves without making them');
  return withWaitFlags(command).action(async (services: string[], flags: RebalanceFlags) => {
    const control = await context.control();
    const { io } = context;
    const { signal } = io;
    // List the nodes first, because that call waits out an election, and the next one must not be repeated.
    const nodes = new Map((await control.list('NODE')).map(({ id, description }) => [id, description.hostname]));
    const { moves } = await control.api.rebalance({ services, dryRun: flags.dryRun ?? false }, { signal });
    const nameOf = (id: string): string => nodes.get(id) ?? id;
    const [staying, leaving] = [moves.filter(({ stays }) => stays !== ''), moves.filter(({ stays }) => stays === '')];
    if (moves.length === 0) printMessage(io, 'nothing to move: all services are balanced within their constraints');
    else if (leaving.length === 0) printMessage(io, 'nothing to move: the tasks that would move have to stay');
    else {
      const rows = leaving.map((move) => [
        `${move.serviceName}.${move.slot}`,
        nameOf(move.fromNodeId),
        nameOf(move.toNodeId),
      ]);
      for (const line of renderTable(['TASK', 'FROM', 'TO'], rows)) print(io, line);
    }
    for (const { serviceName, slot, fromNodeId, stays } of staying)
      note(io, `${serviceName}.${slot} stays on ${nameOf(fromNodeId)}: ${stays}`);
    if (flags.dryRun || leaving.length === 0) return;
    const names = [...new Set(leaving.map(({ serviceName }) => serviceName))];
    await follow(context, await control.list('SERVICE', { names }), flags);
  });
}

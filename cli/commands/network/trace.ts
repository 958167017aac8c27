import { Command, Option } from 'commander';
import type { Context } from '../../context.ts';
import { print } from '../../base/io.ts';
import { printDrawing } from '../../output/paint.ts';
import { drawTrace, hasFailed } from '../../topology/draw-trace.ts';
import { runTrace } from '../../topology/run-trace.ts';

export function traceCommand(context: Context): Command {
  return new Command('trace')
    .description('Trace a connection hop by hop and report where and why packets are dropped')
    .argument('<from>', 'a container, a task (shop_web.1), a service (shop_web) or a node')
    .argument('<to>', 'destination name, address or node, with an optional TCP port, such as api:8080')
    .addOption(new Option('-o, --output <format>', 'output format').choices(['picture', 'json']).default('picture'))
    .action(async (from: string, to: string, { output }: { output: string }) => {
      const report = await runTrace(context, from, to);
      const { io } = context;
      if (output === 'json') print(io, JSON.stringify(report, undefined, 2));
      else printDrawing(io, report, drawTrace);
      context.exitCode = hasFailed(report) ? 1 : 0;
    });
}

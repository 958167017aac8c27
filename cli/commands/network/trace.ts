import { Command, Option } from 'commander';
import { getIngress } from '../../client/ingress.ts';
import { problemsIfKnown, warnOfProblems } from '../shared/problems.ts';
import type { Context } from '../../context.ts';
import { print } from '../../base/io.ts';
import { printDrawing } from '../../output/paint.ts';
import { drawTrace, hasFailed } from '../../topology/trace/draw-trace.ts';
import { runTrace } from '../../topology/trace/run-trace.ts';

export function traceCommand(context: Context): Command {
  return new Command('trace')
    .description('Trace a connection hop by hop, or a URL to its task, and report where and why it fails')
    .argument('<from>', 'a container, a task (shop_web.1), a service (shop_web), a node, or a URL')
    .argument('[to]', 'destination name, address or node, with an optional TCP port, such as api:8080; not for a URL')
    .addOption(new Option('-o, --output <format>', 'output format').choices(['picture', 'json']).default('picture'))
    .action(async (from: string, to: string | undefined, { output }: { output: string }, command: Command) => {
      if (from.includes('://')) {
        if (to !== undefined) command.error('error: a URL is traced from this machine, and takes no second argument');
        return showUrlTrace(context, from, output);
      }
      if (to === undefined) command.error("error: missing required argument 'to'; a URL starts with https://");
      const report = await runTrace(context, from, to);
      const { io } = context;
      if (output === 'json') print(io, JSON.stringify(report, undefined, 2));
      else printDrawing(io, report, drawTrace);
      if (!hasFailed(report)) return;
      context.exitCode = 1;
      const problems = await problemsIfKnown(context);
      warnOfProblems(
        context,
        problems.filter(({ kind }) => /^(node-down|link-|network-fault|kernel-table-full)/.test(kind)),
      );
    });
}

async function showUrlTrace(context: Context, text: string, output: string): Promise<void> {
  const { drawUrlTrace, parseUrl, traceUrl } = await import('../../topology/trace/url-trace.ts');
  const { io } = context;
  const url = parseUrl(text);
  const trace = await traceUrl(url, await getIngress(await context.control()), io.signal);
  if (output === 'json') print(io, JSON.stringify(trace, undefined, 2));
  else printDrawing(io, trace, drawUrlTrace);
  context.exitCode = trace.checks.some(({ advice }) => advice !== undefined) ? 1 : 0;
}

import { Command } from 'commander';
import { sleep, type Clock } from '../../proto/base/index.ts';
import type { ListProblemsResponse } from '../../proto/gen/tallship/v1/ListProblemsResponse.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { quorumLostKind } from '../../proto/model/health/quorum.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { columnsOf, note, print } from '../base/io.ts';
import { serviceCall } from '../client/call-service.ts';
import { ProblemFinder } from '../client/find-problems.ts';
import type { Context } from '../context.ts';
import { listClientDirectory } from '../machine/client-path.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../output/list.ts';
import { printDrawing } from '../output/paint.ts';
import { ago } from '../output/units.ts';
import { Replacements } from './machine/replace/replacement.ts';
import { drawStatus } from './shared/draw-status.ts';
import { forEachArgument } from './shared/for-each.ts';
import { readEvidence } from './shared/evidence.ts';

/** How long `tsctl status` waits for a complete list of problems. The limit is longer than a new leader takes to catch up. */
const waitMsMax = 35_000;
const pollPeriodMs = 250;

function listing(clock: Clock): Listing<OpenProblem> {
  return {
    id: ({ id }) => id,
    columns: [
      { title: 'KIND', value: ({ kind }) => kind },
      { title: 'SEVERITY', value: ({ severity }) => severity },
      { title: 'STACK', value: ({ stack }) => stack, wide: true },
      { title: 'OBJECT', value: ({ object }) => object },
      { title: 'SINCE', value: ({ sinceMs }) => ago(sinceMs, clock.now()) },
      { title: 'TITLE', value: ({ title }) => title, detail: true },
      { title: 'CAUSE', value: ({ cause }) => cause, detail: true },
      { title: 'COMMAND', value: ({ command }) => command, detail: true },
    ],
  };
}

interface StatusFlags extends ListFlags {
  readonly strict?: boolean;
  readonly all?: boolean;
}

export function statusCommand(context: Context): Command {
  const command = new Command('status')
    .description(
      "List the cluster's problems and risks, each with its cause and what to do next; exit with 1 if there is a problem",
    )
    .option(
      '--strict',
      'count risks and checks that could not run as problems: exit with 1, and include risks in formatted output',
    )
    .option(
      '-a, --all',
      'list every entry in full, even acknowledged ones, and include those and risks in formatted output',
    )
    .addCommand(acknowledgeCommand(context));
  return withListFlags(command).action(async (flags: StatusFlags) => {
    const { io } = context;
    const { strict = false, all = false } = flags;
    const list = await awaitVerdict(context);
    const { problems, risks, acknowledged, unchecked, gap, notes } = list;
    if (gap !== '') note(io, `note: the list may be incomplete: ${gap}`);
    for (const text of notes) note(io, `note: ${text}`);
    for (const text of unchecked) note(io, `not checked: ${text}`);
    context.exitCode = problems.length > 0 || (strict && risks.length + unchecked.length > 0) ? 1 : 0;
    if ((flags.output ?? flags.format ?? flags.quiet) === undefined) {
      // Read the clock last, because a log may take long to answer, and the ages would lag by that time.
      const evidence = await readEvidence(context, problems);
      const style = { all, strict, evidence, nowMs: io.clock.now(), width: columnsOf(io.stdout) };
      return printDrawing(io, list, (data, paint) => drawStatus(data, { ...style, paint }));
    }
    const accepted = all ? acknowledged.map((entry) => ({ ...entry, acknowledged: true })) : [];
    return printList(io, listing(context.io.clock), [...problems, ...(strict || all ? risks : []), ...accepted], flags);
  });
}

function acknowledgeCommand(context: Context): Command {
  const acknowledge = serviceCall('Notifications', 'to acknowledge a problem or risk');
  return new Command('ack')
    .alias('acknowledge')
    .description('Take problems or risks off the list until they get worse, or end and start again')
    .argument('<name...>', 'KIND/OBJECT, as in `tsctl status --all -o table`, or an ID from `tsctl status --all -q`')
    .option('--undo', 'list them again')
    .action((names: string[], { undo = false }: { undo?: boolean }) =>
      forEachArgument(context.io, names, async (name) => {
        await acknowledge(context, (api, options) => api.acknowledge({ name, undo }, options));
        print(context.io, name);
      }),
    );
}

/**
 * Polls the cluster's problems until the list either has an entry or is complete. An empty but incomplete list says nothing about the
 * cluster's health.
 */
async function awaitVerdict(context: Context): Promise<ListProblemsResponse> {
  const deadlineMs = context.io.clock.now() + waitMsMax;
  using finder = new ProblemFinder(context);
  for (let polls = 0; ; polls += 1) {
    const list = await finder.list();
    if (list.problems.length > 0 || list.gap === '')
      return { ...list, notes: [...list.notes, ...(await replacementNotes(context, finder, list))] };
    if (context.io.clock.now() >= deadlineMs)
      throw new AppError('unavailable', `cannot tell whether there are problems: ${list.gap}; see \`tsctl node ls\``);
    if (polls === 4) note(context.io, `waiting: ${list.gap}`);
    await sleep(context.io.clock, pollPeriodMs, context.io.signal);
  }
}

/** Describes the unfinished runs of `machine replace`, which only the computer that began them knows. None can resume without a quorum. */
async function replacementNotes(
  { io }: Context,
  finder: ProblemFinder,
  { problems }: ListProblemsResponse,
): Promise<string[]> {
  if (problems.some(({ kind }) => kind === quorumLostKind)) return [];
  try {
    if (listClientDirectory(io, 'replacements').length === 0) return [];
    const [cluster] = await (await finder.control()).list('CLUSTER');
    return new Replacements(io, cluster?.id ?? '').describe();
  } catch (error) {
    io.signal.throwIfAborted();
    return [`cannot look for unfinished replacements: ${toAppError(error).message}`];
  }
}

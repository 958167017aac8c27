import { Command } from 'commander';
import type { Clock } from '../../../proto/base/clock.ts';
import type { StackRevision } from '../../../proto/gen/tallship/v1/StackRevision.ts';
import type { Context } from '../../context.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import type { Column } from '../../output/table.ts';
import { ago, shorten } from '../../output/units.ts';
import { loadStack } from './deploy/changes.ts';
import { listRevisions, requireHistory } from './revisions.ts';
import { noStack, resolveStack, stackArgument, withStackFlags, type StackFlags } from './select.ts';

const textLengthMax = 50;

function listing(clock: Clock): Listing<StackRevision> {
  return {
    id: ({ revision }) => String(revision),
    columns: [
      { title: 'REVISION', value: ({ revision }) => String(revision) },
      { title: 'CREATED', value: ({ createdAtMs }) => ago(createdAtMs, clock.now()) },
      { title: 'ACTOR', spare: 1, value: ({ actor }) => actor },
      { title: 'ACTION', value: ({ action, restored }) => (restored === 0 ? action : `${action} to ${restored}`) },
      { title: 'STATUS', value: ({ status }) => status },
      { title: 'MESSAGE', value: ({ message }, full) => shorten(message, textLengthMax, full) },
      { title: 'ERROR', detail: true, value: ({ error }, full) => shorten(error, textLengthMax, full) },
    ],
  };
}

function checkpointColumn(clock: Clock, isTemplate: boolean): Column<StackRevision> {
  return {
    title: 'CHECKPOINT',
    value({ checkpoint, checkpointLoss }) {
      if (checkpoint === undefined)
        return checkpointLoss === undefined || isTemplate ? '' : `unavailable: ${checkpointLoss}`;
      return `${ago(checkpoint.takenAtMs, clock.now())}${checkpoint.isPartial === true && !isTemplate ? ' (partial)' : ''}`;
    },
  };
}

export function historyCommand(context: Context): Command {
  const command = new Command('history').description('List the revisions of a stack').argument(...stackArgument);
  return withStackFlags(withListFlags(command)).action(
    async (given: string | undefined, flags: ListFlags & StackFlags) => {
      const stack = await resolveStack(context, flags, given);
      const revisions = requireHistory(await listRevisions(context, stack));
      if (revisions.length === 0 && (await loadStack(await context.control(), stack)).services.length === 0)
        throw await noStack(context, flags, stack);
      // The column comes last, and a table has it only if a revision has a checkpoint, so that the other columns keep their places.
      const hasColumn =
        flags.format !== undefined || revisions.some((one) => (one.checkpoint ?? one.checkpointLoss) !== undefined);
      const { clock } = context.io;
      const usual = listing(clock);
      const columns = hasColumn
        ? [...usual.columns, checkpointColumn(clock, flags.format !== undefined)]
        : usual.columns;
      await printList(context.io, { ...usual, columns }, revisions, flags);
    },
  );
}

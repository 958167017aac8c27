import { Command, Option } from 'commander';
import { sleep, systemClock } from '../../proto/base/clock.ts';
import { hasEnded, type Operation } from '../../proto/model/operations.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { note, print } from '../base/io.ts';
import { serviceCall } from '../client/call-service.ts';
import type { Context } from '../context.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../output/list.ts';
import { ago, shortId } from '../output/units.ts';
import { followRestoreById } from './backup/restore.ts';
import { requireComplete, waitForRun } from './backup/run.ts';
import { followMoveById } from './volume/move.ts';
import { waitForRestart } from './volume/update.ts';
import { followPromotionById } from './volume/promote.ts';

interface OutputFlags {
  readonly output?: 'json';
}

const call = serviceCall('Operations', 'to list operations');
const pollPeriodMs = 200;
/** The leader goes on cleaning up after the command has returned. */
const cleanUpPollsMax = 100;

const listing: Listing<Operation> = {
  id: ({ id }, full) => shortId(id, full),
  columns: [
    { title: 'ID', value: ({ id }, full) => shortId(id, full) },
    { title: 'KIND', value: ({ kind }) => kind },
    { title: 'SUBJECT', value: ({ subject }) => subject },
    { title: 'PHASE', value: ({ phase }) => phase },
    { title: 'STARTED', value: ({ startedAtMs }) => (startedAtMs === undefined ? '' : ago(startedAtMs, Date.now())) },
    { title: 'ERROR', value: ({ error }) => error },
  ],
};

export function operationCommand(context: Context): Command {
  const list = withListFlags(new Command('ls').alias('list').description('List the operations that have not ended'));
  return new Command('operation')
    .description('List, follow and cancel moves, promotions, conversions, backups and restores')
    .addCommand(
      list.action(async (flags: ListFlags) => {
        const { operations } = await call(context, (api, options) => api.listOperations({}, options));
        await printList(context.io, listing, operations, flags);
      }),
    )
    .addCommand(
      commandOnOne('wait', 'Follow an operation to its end; fails if the operation does').action(
        (id: string, flags: OutputFlags) => wait(context, id, flags),
      ),
    )
    .addCommand(
      commandOnOne('cancel', 'Cancel an operation, or say why that is not possible').action(
        (id: string, flags: OutputFlags) => cancel(context, id, flags),
      ),
    );
}

function commandOnOne(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .argument('<operation>', 'its ID')
    .addOption(new Option('-o, --output <format>', 'print the operation instead of its ID').choices(['json']));
}

function get(context: Context, id: string): Promise<Operation> {
  return call(context, (api, options) => api.getOperation({ id }, options));
}

async function wait(context: Context, reference: string, { output }: OutputFlags): Promise<void> {
  const operation = await get(context, reference);
  const printJson = async (): Promise<void> =>
    print(context.io, JSON.stringify(await get(context, operation.id), undefined, 2));
  await follow(context, operation).catch(async (error: unknown) => {
    // The record must not hide the error.
    if (output === 'json') await printJson().catch(() => undefined);
    throw error;
  });
  if (output === 'json') await printJson();
  else print(context.io, shortId(operation.id));
}

async function follow(context: Context, { id, kind, sources: [source = ''] }: Operation): Promise<void> {
  switch (kind) {
    case 'move':
      return followMoveById(context, id, {});
    case 'restore':
      return followRestoreById(context, id);
    case 'promotion':
      return followPromotionById(context, id, source);
    case 'backup':
      return requireComplete(context, await waitForRun(context, id));
    case 'conversion':
      await waitForRestart(context, source);
      // The wait also ends when the owner goes down, or when the label is removed.
      if (await get(context, id).then(hasEnded, () => false)) return;
      throw new AppError('failedPrecondition', `volume ${source} was not converted; see \`tsctl volume ls --cluster\``);
    default:
      throw new AppError('unsupported', `this tsctl is too old to follow a ${kind}; upgrade it`);
  }
}

async function cancel(context: Context, id: string, { output }: OutputFlags): Promise<void> {
  const { io } = context;
  let operation = await call(context, (api, options) => api.cancelOperation({ id }, options));
  // Until the nodes have cleaned up, the next operation on the same data would be refused.
  for (let polls = 0; !hasEnded(operation) && polls < cleanUpPollsMax; polls += 1) {
    await sleep(systemClock, pollPeriodMs, io.signal);
    operation = await get(context, operation.id);
  }
  note(io, `cancelled the ${operation.kind} of ${operation.subject}`);
  print(io, output === 'json' ? JSON.stringify(operation, undefined, 2) : shortId(operation.id));
}

import type { Revisions } from '../../../proto/model/stacks/revisions.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { callIfSupported, noStackHistory } from '../../legacy/managers.ts';
import { loadStack } from './deploy/changes.ts';
import { resolveStack, type StackFlags } from './select.ts';

/** Lists a stack's revisions. Returns undefined if the managers are too old to keep a stack history. */
export async function listRevisions(context: Context, stack: string): Promise<Revisions | undefined> {
  return (await callIfSupported(await context.control(), 'listStackRevisions', { stack }))?.revisions;
}

export function requireHistory(revisions: Revisions | undefined): Revisions {
  if (revisions !== undefined) return revisions;
  throw new AppError('failedPrecondition', noStackHistory);
}

/** Reads the arguments `[stack] [revision]`. The revision is 0 if none is given. */
export async function resolveRevision(
  context: Context,
  flags: StackFlags,
  [first, second]: readonly [string | undefined, string | undefined],
): Promise<{ stack: string; revision: number }> {
  const [given, text] =
    second === undefined && (await isRevision(context, first)) ? [undefined, first] : [first, second];
  const stack = await resolveStack(context, flags, given);
  return { stack, revision: parseRevision(stack, text) };
}

/** Whether the only argument is a revision number. A number counts as a revision unless a stack has that name. */
async function isRevision(context: Context, text = ''): Promise<boolean> {
  return /^\d+$/.test(text) && (await loadStack(await context.control(), text)).services.length === 0;
}

function parseRevision(stack: string, text: string | undefined): number {
  if (text === undefined || /^[1-9]\d{0,8}$/.test(text)) return Number(text ?? 0);
  throw new AppError('invalid', `'${text}' is not a revision number; see \`tsctl stack history ${stack}\``);
}

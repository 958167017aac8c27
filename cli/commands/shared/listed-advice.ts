/**
 * Brings the advice in a task's or a volume's message into line with the leader's list. Those messages are worded from the store alone,
 * which records neither whether a host answers nor whether the backup repository can be read.
 */
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { deferRestore, downFactOf, offersRestore } from '../../../proto/model/data/recovery-advice.ts';
import type { Context } from '../../context.ts';
import { isOfRepository, listIfKnown } from './problems.ts';

/** Rewrites a message. `fact` is the message without its advice, if the caller has that. */
export type Advise = (message: string, fact?: string) => string;

/** Reads the list only if one of the messages has advice that depends on it. Without a list, the messages stay as they are. */
export async function readAdvice(
  context: Context,
  messages: readonly { readonly message: string; readonly fact?: string | undefined }[],
): Promise<Advise> {
  const isNeeded = messages.some(({ message, fact }) => (fact ?? downFactOf(message)) || offersRestore(message));
  const list = isNeeded ? await listIfKnown(context) : undefined;
  if (list?.acknowledged === undefined) return (message) => message;
  const entries = [...list.problems, ...list.risks, ...list.acknowledged];
  return (message, fact) => adviseAsListed(entries, message, fact);
}

/** Pure. A message keeps its ways to give up a node only once the list has that node, and has no step that brings it back. */
export function adviseAsListed(entries: readonly OpenProblem[], message: string, fact = downFactOf(message)): string {
  const hostname = /(\S+?)(?:, which)? is down$/.exec(fact ?? '')?.[1];
  if (fact !== undefined && hostname !== undefined && message.startsWith(fact)) {
    const entry = entries.find(({ kind, object }) => kind === 'node-down' && object === hostname);
    if (entry === undefined) return `${fact}; see \`tsctl status\``;
    if (entry.wait !== undefined) return `${fact}; ${entry.wait}`;
    if (entry.isHostUp === true) return `${fact}; its host still answers, so run \`${entry.command}\``;
  }
  return entries.some(isOfRepository) ? deferRestore(message) : message;
}

import { jointIndex, jointVote } from '../../manager/raft/core/quorum.ts';
import { checkOptions, type Argument, type Directive } from './format.ts';
import type { Output } from './output.ts';

/** `committed` and `vote`: voters `cfg`, optionally joint with `cfgj`, and one value per voter in that order. */
export function runQuorumDirective(directive: Directive, output: Output): boolean {
  if (directive.command !== 'committed' && directive.command !== 'vote') return false;
  checkOptions(directive, ['cfg', 'cfgj', directive.command === 'vote' ? 'votes' : 'idx']);
  const incoming = readIds(find(directive.args, 'cfg'));
  const outgoing = readIds(find(directive.args, 'cfgj'));
  const ids = [...new Set([...incoming, ...outgoing])];
  if (directive.command === 'committed') {
    const indexes = assign(ids, find(directive.args, 'idx'), readIndex);
    output.print(
      describeIndexes(ids, indexes) + formatIndex(jointIndex(incoming, outgoing, (id) => indexes.get(id) ?? 0)),
    );
  } else {
    const votes = assign(ids, find(directive.args, 'votes'), readVote);
    const names = { won: 'VoteWon', lost: 'VoteLost', pending: 'VotePending' };
    output.print(names[jointVote(incoming, outgoing, (id) => votes.get(id))]);
  }
  return true;
}

function find(args: readonly Argument[], key: string): readonly string[] {
  return args.find((argument) => argument.key === key)?.values ?? [];
}

function readIds(values: readonly string[]): readonly number[] {
  return values.filter((value) => value !== 'zero').map(Number);
}

function readIndex(value: string): number {
  const index = Number(value);
  if (!Number.isSafeInteger(index) || index < 1) throw new Error(`invalid index ${value}: use _ for none`);
  return index;
}

function readVote(value: string): boolean {
  if (value !== 'y' && value !== 'n') throw new Error(`invalid vote ${value}: use y, n or _`);
  return value === 'y';
}

/** `_` leaves a voter without a value. */
function assign<Value>(
  ids: readonly number[],
  values: readonly string[],
  read: (value: string) => Value,
): ReadonlyMap<number, Value> {
  if (values.length !== ids.length) throw new Error(`${ids.length} voters, but ${values.length} values`);
  const known = new Map<number, Value>();
  for (const [position, id] of ids.entries()) {
    const value = values[position] ?? '_';
    if (value !== '_') known.set(id, read(value));
  }
  return known;
}

function formatIndex(index: number): string {
  return index === Infinity ? '∞' : String(index);
}

/** A table with a bar per voter, as long as the number of voters that are behind it. */
function describeIndexes(ids: readonly number[], indexes: ReadonlyMap<number, number>): string {
  if (ids.length === 0) return '<empty majority quorum>';
  const width = ids.length;
  const rows = ids
    .toSorted((left, right) => left - right)
    .map((id) => {
      const index = indexes.get(id);
      const behind = ids.filter((other) => (indexes.get(other) ?? 0) < (index ?? 0)).length;
      const bar = index === undefined ? '?' : `${'x'.repeat(behind)}>`;
      return `${bar.padEnd(width + 1)} ${String(index ?? 0).padStart(5)}    (id=${id})`;
    });
  return [`${' '.repeat(width)}    idx`, ...rows, ''].join('\n');
}

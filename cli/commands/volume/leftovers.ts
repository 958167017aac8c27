/** Finds and removes the data that no service needs any more, on all nodes. */
import { command } from '../../../proto/base/text/command-line.ts';
import { listSome } from '../../../proto/base/text/list-some.ts';
import type { Leftover } from '../../../proto/gen/tallship/v1/Leftover.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { isOlderThan } from '../../../proto/model/cluster/format-version.ts';
import { leftoverPath, notCreated, type LeftoverUsage } from '../../../proto/model/data/set-aside.ts';
import { describeSource, isBindSource, normalizeSource, sourceOnNode } from '../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { isTerminal, note, print } from '../../base/io.ts';
import { askYesNo } from '../../base/prompt.ts';
import type { Context } from '../../context.ts';
import { printableCell } from '../../output/table.ts';
import { decimalSize } from '../../output/units.ts';
import { forEachArgument } from '../shared/for-each.ts';
import { copiesIfAvailable, listVolumeCopies } from './cluster.ts';
import { removeVolume } from './remove.ts';

type LeftoverCopy = VolumeCopy & { readonly leftover: Leftover };

/** A leftover with what its node says about it. `error` is why the node has not answered. */
export type Row = LeftoverCopy & Partial<LeftoverUsage> & { readonly error?: string };

const keyOf = ({ nodeId, source }: VolumeCopy): string => `${nodeId} ${source}`;

/** Groups the copies that one operation has kept. */
export function byOperation(rows: readonly Row[]): Row[][] {
  return [...Map.groupBy(rows, (row) => row.leftover.operation?.id ?? row).values()];
}

/** What the copies of one operation are, such as `wiki before the rollback to revision 4`. */
export function titleOf(rows: readonly Row[]): string {
  const stacks = rows.flatMap(({ stack, leftover: { operation } }) => operation?.stack ?? stack ?? []);
  const subjects = new Set(
    stacks.length > 0 ? stacks : rows.flatMap(({ leftover }) => leftover.operation?.subject ?? []),
  );
  return `${listSome([...subjects], 3)} ${rows[0]?.leftover.operation?.description}`;
}

function isSelected({ node }: Context, { hostname, nodeId }: VolumeCopy): boolean {
  return node === undefined || node === hostname || node === nodeId;
}

function leftoversAmong(context: Context, copies: readonly VolumeCopy[]): LeftoverCopy[] {
  return copies.filter((copy): copy is LeftoverCopy => copy.leftover !== undefined && isSelected(context, copy));
}

function leftoversAt(context: Context, name: string, copies: readonly VolumeCopy[]): LeftoverCopy[] {
  return leftoversAmong(context, copies).filter((copy) =>
    [copy.source, sourceOnNode(copy.source, copy)].includes(normalizeSource(name)),
  );
}

/** The copies that a name in `volume ls --leftover` stands for: those of a volume or directory, or else those of an operation. */
function leftoversNamed(context: Context, name: string, all: readonly VolumeCopy[]): LeftoverCopy[] {
  const own = leftoversAt(context, name, all);
  return own.length > 0 ? own : leftoversAmong(context, all).filter(({ leftover }) => leftover.operation?.id === name);
}

/** Throws unless the name stands for exactly one copy. */
export function onlyLeftoverNamed(context: Context, name: string, all: readonly VolumeCopy[]): VolumeCopy {
  const copies = leftoversNamed(context, name, all);
  const [copy, other] = copies;
  if (copy === undefined) throw notLeftover(context, name, all);
  if (other === undefined) return copy;
  if (copies.every(({ source }) => source === copy.source)) {
    const places = copies.map(({ hostname }) => hostname).join(', ');
    throw new AppError('failedPrecondition', `${name} is left over on ${places}; select a node with --node`);
  }
  const choices = copies.map(({ source, hostname, leftover }) => `${source} on ${hostname} (${leftover.origin})`);
  const problem = `operation ${name} has left ${copies.length} copies; name one of them:`;
  throw new AppError('failedPrecondition', [problem, ...choices.map(printableCell)].join('\n  '));
}

function notLeftover(context: Context, name: string, all: readonly VolumeCopy[]): AppError {
  const copy = all.find((one) => one.source === normalizeSource(name) && isSelected(context, one));
  const list = 'see `tsctl volume ls --leftover`';
  if (copy === undefined) return new AppError('notFound', `no such leftover: ${name}; ${list}`);
  const users = copy.services.length > 0 ? `, for ${copy.services.join(', ')}` : '';
  const state = `its copy on ${copy.hostname} is ${copy.status}${users}`;
  const reason =
    copy.status === 'unassigned' || copy.status === 'stale' ? 'a service or an operation may need it' : state;
  return new AppError('conflict', `${describeSource(name)} is not a leftover: ${reason}; ${list}`);
}

/** Throws if the managers are too old to report leftovers, because their answer would look like a cluster without any. */
async function listCopies(context: Context): Promise<VolumeCopy[]> {
  const control = await context.control();
  const old = (await control.list('NODE')).find((node) => node.manager?.leader === true && isOlderThan(node, 5));
  if (old !== undefined)
    throw new AppError('unsupported', `${old.description.hostname} is too old to list leftovers; upgrade the managers`);
  return listVolumeCopies(control);
}

/** Asks the nodes about their leftovers. Each node measures one at a time, to spare its disk. */
async function withUsage(context: Context, copies: readonly LeftoverCopy[]): Promise<Row[]> {
  const nodes = await (await context.control()).list('NODE');
  const rows = new Map<string, Row>();
  const ask = async (copy: LeftoverCopy): Promise<Row> => {
    const node = nodes.find(({ id }) => id === copy.nodeId);
    if (node?.status.state !== 'READY') return { ...copy, error: `${copy.hostname} is down` };
    if (isOlderThan(node, 5)) return { ...copy, error: `${copy.hostname} is too old; upgrade it` };
    try {
      const query = { source: sourceOnNode(copy.source, copy) };
      const engine = await context.engine(copy.nodeId);
      return { ...copy, ...(await engine.json<LeftoverUsage>('GET', leftoverPath, { query })) };
    } catch (error) {
      context.io.signal.throwIfAborted();
      return { ...copy, error: `${copy.hostname}: ${toAppError(error).message}` };
    }
  };
  await Promise.all(
    [...Map.groupBy(copies, ({ nodeId }) => nodeId).values()].map(async (own) => {
      for (const copy of own) rows.set(keyOf(copy), await ask(copy));
    }),
  );
  return copies.flatMap((copy) => rows.get(keyOf(copy)) ?? []);
}

/** Why a leftover cannot be removed now. */
function obstacleTo({ hostname, error, owner, containers: [container] = [] }: Row): string | undefined {
  if (error !== undefined) return error;
  if (container !== undefined) return `container ${container} on ${hostname} mounts it`;
  return owner === 'host' ? notCreated : undefined;
}

/** Whether a leftover is a directory whose node cannot tell who has created it. */
function isInDoubt({ source, leftover, error, owner = 'unknown' }: Row): boolean {
  return error === undefined && owner === 'unknown' && isBindSource(source) && leftover.kind !== 'set-aside';
}

export function warningsOf(row: Row): readonly string[] {
  return [...row.leftover.warnings, ...(isInDoubt(row) ? [notCreated] : [])];
}

/** Whether `volume rm --leftover` may be suggested for a copy. */
export async function isRemovable(context: Context, copy: VolumeCopy): Promise<boolean> {
  const [row] = copy.leftover ? await withUsage(context, [{ ...copy, leftover: copy.leftover }]) : [];
  return row !== undefined && obstacleTo(row) === undefined && !isInDoubt(row);
}

/** The leftovers of all nodes, or of the node that `--node` selects, without the host's own paths and what a standalone container mounts. */
export async function findLeftovers(context: Context): Promise<Row[]> {
  if (context.node !== undefined) await (await context.control()).get('NODE', context.node);
  const rows = await withUsage(context, leftoversAmong(context, await listCopies(context)));
  return rows.filter(({ containers = [], owner }) => containers.length === 0 && owner !== 'host');
}

/** Says what a plain `volume rm` is about to give up, such as the way back to a revision. */
export async function warnOfLeftovers(context: Context, names: readonly string[]): Promise<void> {
  const all = names.length === 0 ? [] : await copiesIfAvailable(context);
  for (const copy of names.flatMap((name) => leftoversAt(context, name, all))) noteWarnings(context, copy);
}

function noteWarnings({ io }: Context, row: Row): void {
  for (const warning of warningsOf(row))
    note(io, printableCell(`warning: ${describeSource(row.source)} on ${row.hostname}: ${warning}`));
}

/**
 * Removes the named leftovers, or offers to remove all. It always asks first, because the managers cannot know that the current data
 * has all that a leftover has. `force` ignores names that do not exist.
 */
export async function removeLeftovers(
  context: Context,
  names: readonly string[],
  { force, yes }: { readonly force: boolean; readonly yes: boolean },
): Promise<void> {
  const { io } = context;
  const rows = names.length === 0 ? await chooseAll(context) : await chooseNamed(context, names, force);
  if (rows.length === 0) return names.length === 0 ? note(io, 'there is nothing to remove') : undefined;
  for (const group of byOperation(rows)) announce(context, group, yes ? 'deleting' : 'this deletes');
  if (!yes) {
    if (!isTerminal(io.stdin)) throw new AppError('failedPrecondition', 'nothing was removed; confirm with --yes');
    if (!(await askYesNo(io, 'This data cannot be recovered. Continue?')))
      throw new AppError('cancelled', 'nothing was removed');
  }
  const confirmed = await listVolumeCopies(await context.control());
  // Remove stale copies first, because one would count as the only copy once the current one is gone.
  const ordered = rows.toSorted((a, b) => Number(b.leftover.kind === 'stale') - Number(a.leftover.kind === 'stale'));
  const byKey = new Map(ordered.map((row) => [keyOf(row), row]));
  await forEachArgument(io, [...byKey.keys()], async (key) => {
    const row = byKey.get(key);
    if (row !== undefined) await removeLeftover(context, row, confirmed);
  });
}

/** Names each copy of an operation, and gives each of their warnings once. */
function announce(context: Context, rows: readonly Row[], verb: string): void {
  const describe = ({ source, hostname, leftover, sizeBytes }: Row): string =>
    `${describeSource(source)} on ${hostname} (${leftover.origin}${sizeBytes === undefined ? '' : `, ${decimalSize(sizeBytes)}`})`;
  const [first, second] = rows;
  if (first !== undefined && second === undefined) {
    note(context.io, printableCell(`${verb} ${describe(first)}`));
    return noteWarnings(context, first);
  }
  const warnings = [...new Set(rows.flatMap(warningsOf))].map((warning) => `warning: ${warning}`);
  for (const line of [`${verb} ${titleOf(rows)}:`, ...rows.map((row) => `  ${describe(row)}`), ...warnings])
    note(context.io, printableCell(line));
}

/** Why only its own name removes a leftover: programs of its host may use a directory that is unused or in doubt. */
function reasonToName(row: Row): string | undefined {
  const { source, hostname, leftover } = row;
  if (row.owner === 'host' || isInDoubt(row)) return notCreated;
  if (!isBindSource(source) || leftover.kind !== 'unused') return undefined;
  return `to remove it, run ${command('--node', hostname, 'volume', 'rm', '--leftover', source)}`;
}

/** All leftovers that can be removed now. */
async function chooseAll(context: Context): Promise<Row[]> {
  return (await findLeftovers(context)).filter((row) => {
    const reason = obstacleTo(row) ?? reasonToName(row);
    if (reason !== undefined) noteKept(context, row, reason);
    return reason === undefined;
  });
}

function noteKept({ io }: Context, { source, hostname }: Row, reason: string): void {
  note(io, printableCell(`keeping ${describeSource(source)} on ${hostname}: ${reason}`));
}

/** Throws, so that nothing is removed, unless all names and operations' IDs stand for leftovers that can be removed now. */
async function chooseNamed(context: Context, names: readonly string[], force: boolean): Promise<Row[]> {
  const all = await listCopies(context);
  const named = names.flatMap((name) => leftoversAt(context, name, all));
  const copies = names.flatMap((name) => {
    const own = leftoversNamed(context, name, all);
    const error = own.length === 0 ? notLeftover(context, name, all) : undefined;
    if (error !== undefined && !(force && error.code === 'notFound')) throw error;
    return own;
  });
  const namedKeys = new Set(named.map(keyOf));
  const rows = (await withUsage(context, [...new Set(copies)])).filter((row) => {
    const reason = namedKeys.has(keyOf(row)) ? undefined : reasonToName(row);
    if (reason !== undefined) noteKept(context, row, reason);
    return reason === undefined;
  });
  for (const row of rows) {
    const reason = obstacleTo(row);
    if (reason !== undefined) throw new AppError('conflict', `cannot remove ${describeSource(row.source)}: ${reason}`);
  }
  return rows;
}

/** `confirmed` are the copies as they were listed between the user's answer and the first removal. */
async function removeLeftover(context: Context, row: Row, confirmed: readonly VolumeCopy[]): Promise<void> {
  // Ask the managers again, because a deploy or a rollback may have begun to need the data since the user saw it.
  const all = await listVolumeCopies(await context.control());
  const [first, now] = [confirmed, all].map((copies) => copies.find((copy) => keyOf(copy) === keyOf(row)));
  const seen = row.leftover.warnings;
  const wasAsSeen = first?.leftover?.warnings.every((one) => seen.includes(one)) === true;
  // Compare only the number of warnings, because the removal of one part of a checkpoint rewords those of its other parts.
  if (now !== undefined && (!wasAsSeen || (now.leftover?.warnings.length ?? Infinity) > seen.length))
    throw new AppError('conflict', `${describeSource(row.source)} on ${row.hostname} is now needed, so it was kept`);
  // A leftover that is no longer listed was inside a directory that has just been removed.
  if (now !== undefined) {
    const source = sourceOnNode(row.source, row);
    if (!isBindSource(source)) await removeVolume(context, source, row);
    else await (await context.engine(row.nodeId)).json('DELETE', leftoverPath, { query: { source } });
  }
  print(context.io, row.source);
}

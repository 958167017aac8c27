import type { ListProblemsResponse } from '../../../proto/gen/tallship/v1/ListProblemsResponse.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { concernsService } from '../../../proto/model/health/problem-scope.ts';
import type { RemedyKind } from '../../../proto/model/health/remedy.ts';
import type { Service } from '../../../proto/model/index.ts';
import { remedyArguments } from '../../../proto/model/legacy/remedy-command.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { columnsOf, note } from '../../base/io.ts';
import { isTransient } from '../../client/retry.ts';
import type { Context } from '../../context.ts';
import type { ListFlags } from '../../output/list.ts';
import { drawEntries } from './draw-status.ts';
import type { ShowFlags } from './show-list.ts';

const timeoutMs = 5000;

/** `acknowledged` and `pending` are absent if the list could not be read. */
type Known = Pick<ListProblemsResponse, 'problems' | 'risks' | 'notes'> &
  Partial<Pick<ListProblemsResponse, 'acknowledged' | 'pending'>>;

/**
 * Reads the leader's list for a command that can succeed without it. It asks once and never throws. With older managers, the list is empty.
 */
export async function listIfKnown(context: Context, stack = ''): Promise<Known> {
  try {
    const control = await context.control();
    const options = { signal: control.signal, timeoutMs };
    return await control.service('Notifications').listProblems({ stack }, options);
  } catch (error) {
    return withoutList(context, error);
  }
}

/**
 * Reads the leader's list for a command that reports health, which would call a failing service healthy without it. Like the command's other
 * reads, it waits for a leader, and throws if none answers.
 */
export async function readList(context: Context, stack: string): Promise<Known> {
  const control = await context.control();
  try {
    return await control.call((_, options) => control.service('Notifications').listProblems({ stack }, options));
  } catch (error) {
    if (isTransient(error, control.signal) || control.signal.aborted) throw error;
    return withoutList(context, error);
  }
}

function withoutList({ io }: Context, error: unknown): Known {
  const { code, message } = toAppError(error);
  if (code !== 'unsupported') note(io, `note: problems were not checked: ${message}; see \`tsctl status\``);
  return { problems: [], risks: [], notes: [] };
}

export async function problemsIfKnown(context: Context, stack = ''): Promise<OpenProblem[]> {
  return (await listIfKnown(context, stack)).problems;
}

/** Prints entries of the leader's list to standard error, as `tsctl status` draws them. */
export function noteEntries(
  { io, command }: Context,
  entries: readonly OpenProblem[],
  evidence?: ReadonlyMap<string, readonly string[]>,
): void {
  const style = {
    paint: (_: string, text: string): string => text,
    width: columnsOf(io.stderr) || 80,
    nowMs: io.clock.now(),
    all: false,
    evidence,
    suggestsItself: (entry: OpenProblem): boolean => suggests(entry, command),
  };
  for (const line of drawEntries(entries, style).slice(0, -1)) note(io, line);
}

/** The commands that print entries, and that an entry may suggest without arguments. */
const overviews: readonly string[] = ['backup ls', 'ingress ip ls', 'node ls'] satisfies RemedyKind[];

/**
 * Whether an entry says to run a command, and not only to watch with it. `doctor` prints only the entries of the hosts that it has examined,
 * so the host that an entry names makes no difference.
 */
export function suggests(entry: OpenProblem, name: string): boolean {
  const args = remedyArguments(entry, name);
  if (entry.wait !== undefined || args === undefined) return false;
  return name === 'doctor' || (overviews.includes(name) && args.length === 0);
}

/** Prints the problems and risks that a view selects from the leader's list. */
export async function noteListed(context: Context, isWanted: (entry: OpenProblem) => boolean): Promise<void> {
  const { problems, risks } = await listIfKnown(context);
  noteEntries(context, [...problems, ...risks].filter(isWanted));
}

/** Whether a list is printed as a table for a person, and not in a form that scripts read. */
export function isForReading({ output = 'table', format, quiet }: ListFlags): boolean {
  return (output === 'table' || output === 'wide') && format === undefined && quiet !== true;
}

/** Prints the selected problems, each under the problem that causes it. */
export function noteSelected(
  context: Context,
  problems: readonly OpenProblem[],
  isWanted: (entry: OpenProblem) => boolean,
): void {
  const own = problems.filter(isWanted);
  noteEntries(
    context,
    problems.filter((entry) => own.some((one) => one === entry || one.causedBy === entry.id)),
  );
}

/** Prints the problems that belong to a table, so that its rows do not seem healthy while `tsctl status` says otherwise. */
export async function noteProblems(
  context: Context,
  flags: ListFlags,
  isWanted: (entry: OpenProblem) => boolean,
): Promise<void> {
  if (isForReading(flags)) noteEntries(context, (await problemsIfKnown(context)).filter(isWanted));
}

/** Selects the entries about services, and about the nodes and disks that they use. */
export function concerning(services: readonly Service[]): (entry: OpenProblem) => boolean {
  const scopes = services.map(({ id, spec, update }) => ({
    id,
    stack: stackOf(spec),
    isPaused: update.state.endsWith('_PAUSED'),
  }));
  return (entry) => scopes.some((scope) => concernsService(entry, scope));
}

/** Prints the problems of services, each under the problem that causes it. */
export async function noteProblemsOfServices(
  context: Context,
  flags: ShowFlags,
  services: readonly Service[],
): Promise<void> {
  if (isForReading(flags) && flags.watch !== true)
    noteSelected(context, await problemsIfKnown(context), concerning(services));
}

/** Whether an entry says that no backup can be made or restored. A stack's own list has the backups that failed. */
export function isOfRepository({ kind }: OpenProblem): boolean {
  return kind === 'backup-unreachable';
}

export function isOfNetwork({ kind }: OpenProblem): boolean {
  return /^(node-down|link-|network-|kernel-table-|connections-|dns-|lookups-|port-|proxy-blocked)/.test(kind);
}

/** Whether an entry is about the nodes' own networks and links, and not about the traffic on them. */
export function isOfUnderlay({ kind }: OpenProblem): boolean {
  return /^(node-down|link-|network-fault)/.test(kind);
}

export function warningOfProblem({ title, cause, command, wait }: OpenProblem): string {
  return `${title}: ${cause}; ${wait === undefined ? `run \`${command}\`` : `wait: ${wait}`}`;
}

export function warnOfProblems({ io }: Context, problems: readonly OpenProblem[]): void {
  for (const problem of problems) note(io, `warning: ${warningOfProblem(problem)}`);
}

import type { ListRequestInput } from '../../../proto/gen/tallship/v1/ListRequest.ts';
import type { Service } from '../../../proto/model/index.ts';
import { previewStackOf, problemOfPreviewName } from '../../../proto/model/stacks/preview-names.ts';
import { inStack, stackLabel, stackOf } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Io } from '../../base/io.ts';
import { findLocalProject, fullServiceName, isInProject, localStackName } from '../../client/local-project.ts';
import type { Context } from '../../context.ts';
import { callIfSupported } from '../../legacy/managers.ts';
import { hasProjectFlags, type ComposeFlags } from './read-compose.ts';

export { hasProjectFlags, withStackFlags } from './read-compose.ts';

export type StackFlags = ComposeFlags;

export const stackArgument = ['[stack]', 'stack name (default: the Compose project name)'] as const;

/** The stack that the command line names, as an argument or with `-p`. */
export function namedStack({ projectName }: StackFlags, given: string | undefined): string | undefined {
  if (projectName === '') throw new AppError('invalid', '--project-name is empty');
  if (given === undefined || projectName === undefined || given === projectName) return given ?? projectName;
  throw new AppError('invalid', `the argument names stack ${given}, but --project-name names ${projectName}`);
}

/**
 * The stack that a command acts on: the named one, or else the one that `stack deploy` would deploy from here. With `--preview`, it is that
 * stack's preview, which must exist unless `mayBeNew` is set.
 */
export async function resolveStack(
  context: Context,
  flags: StackFlags,
  given?: string,
  { mayBeNew = false } = {},
): Promise<string> {
  const original = await projectStack(context, flags, given);
  const stack = flags.preview === undefined ? original : await previewStack(context, original, flags.preview, mayBeNew);
  if (namedStack(flags, given) === undefined) context.noteInferredStack(stack);
  return stack;
}

/** Throws `notFound` rather than return an ordinary stack, or another stack's preview, that happens to have the preview's name. */
async function previewStack(context: Context, original: string, name: string, mayBeNew: boolean): Promise<string> {
  const problem = problemOfPreviewName(name);
  if (problem !== undefined) throw new AppError('invalid', problem);
  const stack = previewStackOf(original, name);
  const control = await context.control();
  const previews = (await callIfSupported(control, 'listPreviews', {}))?.previews;
  if (previews?.[stack]?.settings.original === original) return stack;
  if (mayBeNew && (await control.list('SERVICE', inStack(stack))).length === 0) return stack;
  throw new AppError('notFound', `stack ${original} has no preview ${name}; see \`tsctl stack ls\``);
}

async function projectStack({ io }: Context, flags: StackFlags, given?: string): Promise<string> {
  try {
    return namedStack(flags, given) ?? (await localStackName(io, flags));
  } catch (error) {
    if (!(error instanceof AppError) || flags.projectName !== undefined) throw error;
    throw new AppError(
      error.code,
      `${error.message}\nto name the stack instead, use -p; see \`tsctl stack ls\``,
      error,
    );
  }
}

export interface Selection {
  readonly stack: string;
  /** The named services, or all if none was named. */
  readonly services: Service[];
  readonly areNamed: boolean;
}

/** Finds deployed services by their short or full names. Throws `notFound`. `isInferred` says that `given` is not from the command line. */
export async function selectServices(
  context: Context,
  flags: StackFlags,
  names: readonly string[],
  given?: string,
  { isInferred = false } = {},
): Promise<Selection> {
  const stack = await resolveStack(context, flags, given);
  if (isInferred) context.noteInferredStack(stack);
  const listed = await (await context.control()).list('SERVICE', inStack(stack));
  const all = listed.filter(({ removing }) => !removing).toSorted((a, b) => a.spec.name.localeCompare(b.spec.name));
  if (all.length === 0) throw await noStack(context, flags, stack);
  const byName = new Map(all.map((service) => [service.spec.name, service]));
  const named = names.map((name) => pickService(stack, byName, name));
  return { stack, areNamed: names.length > 0, services: names.length === 0 ? all : [...new Set(named)] };
}

/**
 * Selects the services that a command's arguments name. The first argument may name the stack instead, as in `stack ps`, but only where it
 * cannot mean a service: outside a project, or if it is the project's own name and none of its services has that name.
 */
export async function selectByArguments(
  context: Context,
  flags: StackFlags,
  words: readonly string[],
): Promise<Selection> {
  const [first, ...rest] = words;
  if (first === undefined || flags.projectName !== undefined) return selectServices(context, flags, words);
  const exists = async (narrow: ListRequestInput): Promise<boolean> =>
    (await (await context.control()).list('SERVICE', narrow)).length > 0;
  const isStack = (): Promise<boolean> => exists(inStack(first));
  const stack = await projectStack(context, flags).catch(async (error: unknown) => {
    if (!hasProjectFlags(flags) && !isInProject(context.io) && (await isStack())) return undefined;
    throw error;
  });
  // Check the Compose file as well as the cluster, because a service in the file need not be deployed.
  const isService = async (): Promise<boolean> =>
    (await exists({ names: [fullServiceName(first, first)] })) ||
    ((await peekProject(context.io, flags))?.keys.includes(first) ?? hasProjectFlags(flags));
  if (stack === undefined || (stack === first && !(await isService())))
    return selectServices(context, flags, rest, first);
  return selectServices(context, flags, words, stack, { isInferred: true });
}

/** The entry for a short or full service name. Throws `notFound`. */
export function pickService<T>(stack: string, byName: ReadonlyMap<string, T>, name: string): T {
  const found = byName.get(fullServiceName(stack, name)) ?? byName.get(name);
  if (found !== undefined) return found;
  const known = [...byName.keys()].map((full) => shortName(stack, full)).join(', ');
  throw new AppError('notFound', `no such service: ${name}; stack ${stack} has ${known}`);
}

export function shortName(stack: string, name: string): string {
  return name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name;
}

/**
 * The error for a stack that does not exist. It suggests stacks with the same services, because the project may have been deployed under
 * another name. Such a stack is never chosen automatically, as it may be the production copy of a staging checkout.
 */
export async function noStack(context: Context, flags: StackFlags, stack: string): Promise<AppError> {
  const local = await peekProject(context.io, flags);
  const keys = local?.stack === stack ? local.keys : [];
  const services = keys.length === 0 ? [] : await (await context.control()).list('SERVICE', { labels: [stackLabel] });
  const similar = [...Map.groupBy(services, ({ spec }) => stackOf(spec) ?? '')]
    .filter(([other, own]) => own.every(({ spec }) => keys.some((key) => fullServiceName(other, key) === spec.name)))
    .flatMap(([other]) => (other === stack ? [] : other));
  const hint =
    similar.length === 0
      ? 'see `tsctl stack ls`'
      : `services with the same names run in stack ${similar.join(' and ')}; if that is this project, use -p ${similar[0]}`;
  return new AppError('notFound', `no such stack: ${stack}; ${hint}`);
}

/** Finds the local Compose project for use in a hint. Returns undefined instead of throwing or reading standard input. */
export async function peekProject(
  io: Io,
  flags: StackFlags,
): Promise<Awaited<ReturnType<typeof findLocalProject>> | undefined> {
  const readsInput = [...(flags.composeFile ?? []), ...(flags.file ?? [])].includes('-');
  return readsInput ? undefined : findLocalProject(io, flags).catch(() => undefined);
}

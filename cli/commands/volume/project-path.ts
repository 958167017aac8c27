/** Translates a project's relative path, such as `./data`, into the path under which the cluster knows that data. */
import { resolve } from 'node:path';
import { isKeyWithin } from '../../../proto/model/data/project-data.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import { keyOf } from '../../content/sources.ts';
import type { Context } from '../../context.ts';
import { callIfSupported } from '../../legacy/managers.ts';

interface Match {
  readonly source: string;
  /** Such as `./data of stack shop`. */
  readonly label: string;
  /** False for another stack's data, and for a directory that only contains the path. */
  readonly isExact: boolean;
}

/** Whether an argument can be neither a volume's name nor a path on a node. */
function isRelativePath(text: string): boolean {
  return !text.startsWith('/') && (text.startsWith('.') || text.includes('/'));
}

/** Returns the nodes' path for a relative path, and any other argument as it is. Throws `notFound` unless the meaning is certain. */
export async function resolveProjectPath(context: Context, text: string): Promise<string> {
  if (!isRelativePath(text)) return text;
  const matches = await findMatches(context, text);
  const [match, other] = matches;
  if (!match?.isExact || other !== undefined) throw relativePathError(text, matches);
  note(context.io, describeMatch(match));
  return match.source;
}

/** For commands that replace data or give it up, which must not infer the stack. The error names the path to use. */
export async function refuseProjectPath(context: Context, text: string): Promise<void> {
  if (isRelativePath(text)) throw relativePathError(text, await findMatches(context, text));
}

/** Explains an unknown argument such as `data` or `$PWD/data`, if it is the local path of data that has another path on the nodes. */
export async function explainLocalPath(context: Context, text: string): Promise<AppError | undefined> {
  const matches = (await findMatches(context, text)).filter(({ isExact }) => isExact);
  if (matches.length === 0) return undefined;
  return new AppError('notFound', `${text} is a path in your project; ${adviceFor(matches)}`);
}

async function findMatches(context: Context, text: string): Promise<Match[]> {
  if (!context.hasManager) return [];
  const { io } = context;
  const { copies = [] } = (await callIfSupported(await context.control(), 'listVolumes', {})) ?? {};
  if (copies.some(({ source }) => source === text)) return [];
  // Imported here, because the Compose loader is large.
  const { findLocalProject } = await import('../../client/local-project.ts');
  const project = await findLocalProject(io, {}).catch(() => undefined);
  const matches = copies.flatMap(({ source, projectKey, status }) => {
    const [stack = ''] = projectKey.split('/');
    const key = keyOf(stack, project?.directory ?? io.cwd, resolve(io.cwd, text));
    if (stack === '' || !isKeyWithin(key, projectKey)) return [];
    const label = `.${projectKey.slice(stack.length)} of stack ${stack}`;
    return [{ source, label, status, isExact: stack === project?.stack && key === projectKey }];
  });
  const exact = matches.filter(({ isExact }) => isExact);
  const best = [exact.filter(({ status }) => status !== 'stale'), exact].find(({ length }) => length > 0) ?? matches;
  return [...new Map(best.map((match) => [match.source, match])).values()];
}

function relativePathError(text: string, matches: readonly Match[]): AppError {
  return new AppError('notFound', `${text} is a relative path; ${adviceFor(matches)}`);
}

function adviceFor(matches: readonly Match[]): string {
  if (matches.length === 0)
    return 'if containers write to it, use the absolute path that `tsctl volume ls --cluster` shows';
  return ["repeat the command with the data's path on its node:", ...matches.map(describeMatch)].join('\n  ');
}

function describeMatch({ label, source }: Match): string {
  return `${label} is ${source}`;
}

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { joinDirectory } from '../dockerfile/config.ts';
import { heredocWords, isHeredoc } from '../dockerfile/parse.ts';
import type { Heredoc, Instruction } from '../dockerfile/parse.ts';
import { execForm, expandWord } from '../dockerfile/words.ts';
import type { WordRules } from '../dockerfile/words.ts';
import { runFileStep } from '../file-step.ts';
import type { StepRoot } from '../file-step.ts';
import { ownerIn } from '../owner.ts';
import { recordInput, requireFetchAllowed, scratchDirectory } from '../session.ts';
import type { Session } from '../session.ts';
import { wordRules } from '../state.ts';
import type { StageState } from '../state.ts';
import type { MountContext } from './mounts.ts';
import { cloneRepository, isRepository } from './git.ts';
import { downloadFile, isAddress } from './remote.ts';
import { escapeGlob, imageFrom } from './sources.ts';

/** The files of one COPY or ADD source. ADD unpacks archives from the context by default, and downloaded archives only with `--unpack`. */
interface Origin {
  readonly root: string;
  readonly paths: readonly string[];
  readonly ignore: readonly string[];
  readonly unpack: boolean;
}

interface CopyFlags {
  readonly from: string | undefined;
  readonly chown: string;
  readonly mode: string | undefined;
  readonly exclude: readonly string[];
  readonly parents: boolean;
  readonly checksum: string | undefined;
  readonly keepGitDirectory: boolean;
  /** The value of `--unpack`. If undefined, the kind of source decides whether an archive is unpacked. */
  readonly unpack: boolean | undefined;
}

/** Runs COPY or ADD. The cache key covers the content of the copied files, wherever they come from. */
export async function copyStep(context: MountContext, instruction: Instruction, step: number): Promise<StageState> {
  const { session, state } = context;
  const { keyword, original } = instruction;
  const rules = wordRules(session, state);
  const flags = readFlags(instruction, rules);
  const { text, heredocs } = instruction;
  const words = (execForm(text) ?? (heredocs.length > 0 ? heredocWords(text) : text.split(/\s+/)))
    .filter((word) => !isHeredoc(word))
    .map((word) => expandWord(word, rules));
  const destination = words.at(-1) ?? '';
  if (words.length + instruction.heredocs.length < 2)
    throw new Error(
      `${keyword} requires at least two arguments, but only one was provided. Destination could not be determined`,
    );
  const origins = await findOrigins(context, words.slice(0, -1), instruction, flags, rules);
  const digests = await Promise.all(
    origins.map(({ root, paths, ignore }) =>
      session.images.digestFiles(
        { root, paths, ignore, owners: flags.from !== undefined, parents: flags.parents },
        session.signal,
      ),
    ),
  );
  for (const origin of flags.from === undefined ? origins : [])
    await recordInput(session, original, { ...origin, parents: flags.parents });
  const to = destinationOf(state, destination);
  // With `--parents`, add the source paths as written to the cache key. A `/./` in a path selects which parent directories are kept, and
  // the file digests do not include its position.
  const pivots = flags.parents ? [words] : [];
  // Keep the key of a step that may unpack apart from those of releases before 0.4.0, whose cached layers lack the archives' owners.
  const unpacking = origins.some(({ unpack }) => unpack) ? ['archive owners'] : [];
  return await runFileStep(session, state, {
    step,
    inputs: [keyword, digests, to, flags, ...pivots, ...unpacking],
    createdBy: original,
    work: (root) => copyOrigins(session, root, origins, to, flags),
  });
}

/**
 * Resolves the destination of COPY or ADD. The result ends in a slash if the destination ends in `/`, `.` or `..`, to mark it as a
 * directory.
 */
function destinationOf({ settings }: StageState, destination: string): string {
  const path = joinDirectory(settings.config.WorkingDir, destination);
  const isDirectory = /(?:^|\/)\.{0,2}$/.test(destination);
  return isDirectory && path !== '/' ? `${path}/` : path;
}

function readFlags({ keyword, flags }: Instruction, rules: WordRules): CopyFlags {
  const allowed = [
    'chown',
    'chmod',
    'link',
    'exclude',
    ...(keyword === 'COPY' ? ['from', 'parents'] : ['checksum', 'keep-git-dir', 'unpack']),
  ];
  const unknown = flags.find(({ name }) => !allowed.includes(name));
  if (unknown !== undefined) throw new Error(`unknown flag: ${unknown.name}`);
  const values = (name: string): string[] =>
    flags.flatMap((flag) => (flag.name === name ? [expandWord(flag.value, rules)] : []));
  const isSet = (name: string): boolean =>
    flags.some((flag) => flag.name === name && flag.value.toLowerCase() !== 'false');
  return {
    from: values('from').find((value) => value !== ''),
    chown: values('chown')[0] ?? '',
    mode: values('chmod').find((value) => value !== ''),
    exclude: values('exclude'),
    parents: isSet('parents'),
    checksum: values('checksum').find((value) => value !== ''),
    keepGitDirectory: isSet('keep-git-dir'),
    unpack: flags.some(({ name }) => name === 'unpack') ? isSet('unpack') : undefined,
  };
}

/** Fetches the sources of COPY or ADD concurrently. They are awaited together, so that no rejection goes unhandled. */
async function findOrigins(
  context: MountContext,
  paths: readonly string[],
  { keyword, heredocs }: Instruction,
  flags: CopyFlags,
  rules: WordRules,
): Promise<Origin[]> {
  const { session } = context;
  const isAdd = keyword === 'ADD';
  const remote = isAdd ? paths.filter(isAddress) : [];
  if (flags.checksum !== undefined && remote.length < paths.length)
    throw new Error('checksum requires HTTP(S) or Git sources');
  const written = heredocs.length === 0 ? [] : [writeHeredocs(session, heredocs, rules)];
  // Keep the sources in their written order, because a later source overwrites the files of an earlier source.
  const found = await Promise.all(
    remote.length === 0 && paths.length > 0
      ? [localOrigin(context, paths, flags, isAdd)]
      : paths.map((path) =>
          isAddress(path) ? remoteOrigin(session, path, flags) : localOrigin(context, [path], flags, isAdd),
        ),
  );
  return [...found, ...written];
}

/** Files of the context, or of the image that `--from` names. */
async function localOrigin(
  { session, sources, stage }: MountContext,
  written: readonly string[],
  flags: CopyFlags,
  isAdd: boolean,
): Promise<Origin> {
  const { context, roots } = session;
  // Reduce `**` to `*` unless `--parents` is set, because `**` spans directories only with that flag.
  const paths = flags.parents ? written : written.map((path) => path.replace(/\*{2,}/g, '*'));
  const excluded = paths.flatMap((path) => flags.exclude.flatMap((rule) => exclusionsOf(path, rule)));
  const unpack = isAdd && flags.unpack !== false;
  if (flags.from !== undefined) {
    const root = await roots.of(await imageFrom(session, sources, stage, flags.from));
    return { root, paths, ignore: excluded, unpack };
  }
  await context.sync(written);
  return { root: context.directory, paths, ignore: [...context.ignore, ...excluded], unpack };
}

async function remoteOrigin(session: Session, address: string, flags: CopyFlags): Promise<Origin> {
  requireFetchAllowed(session.request, address);
  if (isRepository(address)) {
    const root = await cloneRepository(session, address, flags);
    return { root, paths: ['.'], ignore: flags.exclude, unpack: false };
  }
  const { root, name } = await downloadFile(session, address, flags.checksum);
  return { root, paths: [escapeGlob(name)], ignore: [], unpack: flags.unpack ?? false };
}

/**
 * Converts an `--exclude` rule to ignore patterns for one source path. The rule applies inside a source directory, and to files that a
 * wildcard matches.
 */
function exclusionsOf(path: string, rule: string): string[] {
  const clean = joinDirectory('/', path).slice(1);
  if (clean === '') return [rule];
  const beside = clean.includes('/') ? `${clean.slice(0, clean.lastIndexOf('/'))}/${rule}` : rule;
  return [`${clean}/${rule}`, ...(/[*?[]/.test(clean) ? [beside] : [])];
}

function writeHeredocs(session: Session, heredocs: readonly Heredoc[], rules: WordRules): Origin {
  const root = scratchDirectory(session);
  for (const { name, content, expand } of heredocs) {
    // Reject a here-document name that is a path, because it would let a Dockerfile write anywhere on the host.
    if (name.includes('/') || name === '.' || name === '..') throw new Error(`invalid file name "${name}"`);
    writeFileSync(join(root, name), expand ? expandText(content, rules) : content, { mode: 0o644 });
  }
  return { root, paths: heredocs.map(({ name }) => escapeGlob(name)), ignore: [], unpack: false };
}

/** Expands the variables in a here-document, where quotes are literal. */
function expandText(content: string, rules: WordRules): string {
  return expandWord(content, { ...rules, escape: '\\', keepsQuotes: true });
}

async function copyOrigins(
  session: Session,
  root: StepRoot,
  origins: readonly Origin[],
  to: string,
  flags: CopyFlags,
): Promise<void> {
  // Without `--chown`, files from the build context are owned by root. Files from `--from` or from an archive keep their owners.
  const fallback = flags.from === undefined ? { owner: { uid: 0, gid: 0 }, keepsArchiveOwners: true } : {};
  const owner = flags.chown === '' ? fallback : { owner: ownerIn(root.path, flags.chown) };
  const mode = flags.mode === undefined ? {} : { mode: flags.mode };
  for (const origin of origins) {
    await session.images.copyFiles(root.id, {
      ...origin,
      ...owner,
      ...mode,
      to,
      parents: flags.parents,
      signal: session.signal,
    });
  }
}

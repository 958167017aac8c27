import { createReadStream } from 'node:fs';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { Readable } from 'node:stream';
import { Command } from 'commander';
import { canonicalRegistry, defaultRegistryKey, dockerHub } from '../../../proto/model/registry.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { textOf } from '../../client/engine.ts';
import type { Context } from '../../context.ts';
import { isTerminal, note, print, type Io } from '../../io.ts';
import { writeArchive } from '../container/copy.ts';
import { repeated } from '../repeated.ts';
import { authHeader, encodeAuth, eraseCredentials, storeCredentials } from './credentials.ts';
import { splitTag, withTag } from './names.ts';
import { showProgress, type ProgressLine } from './pull.ts';

/** Images on their way: to and from registries and archives. */

export function pushCommand(context: Context): Command {
  return new Command('push')
    .description('Send images to their registries')
    .argument('<image...>')
    .option('-a, --all-tags', 'all tags of the repository')
    .option('-q, --quiet', 'print only the name')
    .action(async (images: string[], flags: { allTags?: boolean; quiet?: boolean }) => {
      for (const image of images) {
        await pushImage(context, flags.allTags ? image : withTag(image), flags.quiet);
        if (flags.quiet) print(context.io, image);
      }
    });
}

/** Sends one tag, or all of a repository for a name without one. */
export async function pushImage(context: Context, image: string, quiet = false): Promise<void> {
  const [name, tag] = splitTag(image);
  // The API wants a login even where nobody has one.
  const headers = {
    'x-registry-auth': encodeAuth('', { username: '', password: '' }),
    ...authHeader(context.io, image),
  };
  const engine = await context.engine();
  const lines = engine.lines<ProgressLine>('POST', `/images/${name}/push`, { query: { tag }, headers });
  await showProgress(context, lines, quiet);
}

export function tagCommand(context: Context): Command {
  return new Command('tag')
    .description('Give an image one more name')
    .argument('<image>')
    .argument('<name>')
    .action(async (image: string, name: string) => {
      const [repo, tag] = splitTag(withTag(name));
      await (await context.engine()).json('POST', `/images/${image}/tag`, { query: { repo, tag } });
    });
}

export function removeCommand(context: Context, name = 'rmi'): Command {
  return new Command(name)
    .description('Remove images')
    .argument('<image...>')
    .option('-f, --force', 'also when stopped containers use it, or it has several names')
    .option('--no-prune', 'keep parents without a name')
    .action(async (images: string[], { force = false, prune }: { force?: boolean; prune: boolean }) => {
      const engine = await context.engine();
      for (const image of images) {
        const query = { force, noprune: !prune };
        const removed = await engine.json<{ Untagged?: string; Deleted?: string }[]>('DELETE', `/images/${image}`, {
          query,
        });
        for (const { Untagged: untagged, Deleted: deleted } of removed) {
          print(context.io, untagged === undefined ? `Deleted: ${deleted}` : `Untagged: ${untagged}`);
        }
      }
    });
}

export function saveCommand(context: Context): Command {
  return new Command('save')
    .description('Write images with all their layers as an archive')
    .argument('<image...>')
    .option('-o, --output <file>', 'standard output when absent')
    .action(async (images: string[], { output }: { output?: string }) => {
      const archive = await (await context.engine()).stream('GET', '/images/get', { query: { names: images } });
      await writeArchive(context, archive, output);
    });
}

function inputOf({ stdin, cwd }: Io, file: string | undefined): Readable {
  if (file !== undefined && file !== '-') return createReadStream(resolve(cwd, file));
  if (isTerminal(stdin)) throw new AppError('invalid', 'name the archive, or send it through a pipe');
  return Readable.from(stdin);
}

export function loadCommand(context: Context): Command {
  return new Command('load')
    .description('Read images from an archive of `save`')
    .option('-i, --input <file>', 'standard input when absent')
    .option('--platform <platform>', 'as linux/arm64')
    .option('-q, --quiet', 'no progress')
    .action(async (flags: { input?: string; platform?: string; quiet?: boolean }) => {
      const stream = inputOf(context.io, flags.input);
      const query = { quiet: flags.quiet ?? false, platform: flags.platform };
      const lines = (await context.engine()).lines<ProgressLine>('POST', '/images/load', { query, stream });
      await showProgress(context, lines, false);
    });
}

interface ImportFlags {
  readonly change?: string[];
  readonly message?: string;
  readonly platform?: string;
}

export function importCommand(context: Context): Command {
  return new Command('import')
    .description('Make an image of an archive of files')
    .argument('<file>', '- reads standard input')
    .argument('[image]', 'name of the image')
    .addOption(repeated('-c, --change <instruction>', 'Dockerfile instruction, as \'CMD ["web"]\''))
    .option('-m, --message <text>')
    .option('--platform <platform>', 'as linux/arm64')
    .action(async (file: string, image: string | undefined, { change, message, platform }: ImportFlags) => {
      const [repo, tag] = splitTag(image ?? '');
      const query = { fromSrc: '-', repo, tag, message, changes: change, platform };
      const stream = inputOf(context.io, file);
      await showProgress(context, (await context.engine()).lines('POST', '/images/create', { query, stream }), false);
    });
}

interface LoginFlags {
  readonly username?: string;
  readonly password?: string;
  readonly passwordStdin?: boolean;
}

export function loginCommand(context: Context): Command {
  return new Command('login')
    .description('Log in to a registry; Docker shares the login')
    .argument('[registry]', "registry address (default: Docker Hub, or the agent's defaultRegistry)")
    .option('-u, --username <name>')
    .option('-p, --password <password>', 'others on this host can read it: better use --password-stdin')
    .option('--password-stdin', 'read the password from standard input')
    .action(async (registry: string | undefined, flags: LoginFlags) => {
      const { io } = context;
      const name = registry === undefined ? await defaultLoginKey(context) : canonicalRegistry(registry);
      const username = flags.username ?? (await ask(io, 'Username: ', false));
      const password = flags.passwordStdin
        ? (await textOf(Readable.from(io.stdin))).replace(/\r?\n$/, '')
        : (flags.password ?? (await ask(io, 'Password: ', true)));
      const body = { username, password, serveraddress: name === defaultRegistryKey ? '' : name };
      const { Status: status } = await (await context.engine()).json<{ Status: string }>('POST', '/auth', { body });
      storeCredentials(io, name, { username, password });
      // A login for an earlier default registry would take precedence over this one.
      if (registry === undefined && name !== defaultRegistryKey) eraseCredentials(io, defaultRegistryKey);
      print(io, status);
    });
}

/** Docker Hub, unless the agent has another default registry. */
async function defaultLoginKey(context: Context): Promise<string> {
  const info = await (await context.engine()).json<{ IndexServerAddress?: string }>('GET', '/info');
  return canonicalRegistry(info.IndexServerAddress ?? '') || defaultRegistryKey;
}

async function ask(io: Io, question: string, isSecret: boolean): Promise<string> {
  if (!isTerminal(io.stdin))
    throw new AppError('invalid', 'name the user with -u and the password with --password-stdin');
  // Readline echoes what it gets through its output: a secret gets none.
  if (isSecret) io.stderr.write(question);
  const reader = createInterface({ input: io.stdin, ...(isSecret ? {} : { output: io.stderr }), terminal: true });
  const answer = await reader.question(isSecret ? '' : question, { signal: io.signal });
  reader.close();
  if (isSecret) note(io, '');
  return answer;
}

export function logoutCommand(context: Context): Command {
  return new Command('logout')
    .description('Forget the login to a registry')
    .argument('[registry]', "registry address (default: Docker Hub, or the agent's defaultRegistry)")
    .action((registry: string | undefined) => {
      const candidates = registry === undefined ? [defaultRegistryKey, dockerHub.name] : [registry];
      const removed = candidates.find((name) => eraseCredentials(context.io, name));
      print(
        context.io,
        removed === undefined ? `Not logged in to ${registry ?? dockerHub.name}` : `Removed the login for ${removed}`,
      );
    });
}

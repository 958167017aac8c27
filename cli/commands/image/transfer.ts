import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { Command } from 'commander';
import { canonicalRegistry, defaultRegistryKey, dockerHub } from '../../../proto/model/images/registry.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { isTerminal, print, type Io } from '../../base/io.ts';
import { streamNamed } from '../../base/read-file.ts';
import { readLine, readSecret } from '../../base/prompt.ts';
import { repeated } from '../shared/repeated-option.ts';
import { writeArchive } from '../shared/write-archive.ts';
import { authHeader, encodeAuth, eraseCredentials, storeCredentials } from './credentials.ts';
import { splitTag, withTag } from './names.ts';
import { showProgress, type ProgressLine } from './pull.ts';

export function pushCommand(context: Context): Command {
  return new Command('push')
    .description('Push images to a registry')
    .argument('<image...>')
    .option('-a, --all-tags', 'push all tags of the repository')
    .option('-q, --quiet', 'print only the name')
    .action(async (images: string[], flags: { allTags?: boolean; quiet?: boolean }) => {
      for (const image of images) {
        await pushImage(context, flags.allTags ? image : withTag(image), flags.quiet);
        if (flags.quiet) print(context.io, image);
      }
    });
}

/** Pushes one tag, or all tags of the repository if the name has no tag. Returns the digest of the last pushed manifest. */
export async function pushImage(context: Context, image: string, quiet = false): Promise<string | undefined> {
  const [name, tag] = splitTag(image);
  // The API requires the header even without a login.
  const headers = {
    'x-registry-auth': encodeAuth('', { username: '', password: '' }),
    ...authHeader(context.io, image),
  };
  const engine = await context.engine();
  let digest: string | undefined;
  async function* lines(): AsyncGenerator<ProgressLine> {
    for await (const line of engine.lines<ProgressLine>('POST', `/images/${name}/push`, { query: { tag }, headers })) {
      digest = line.aux?.Digest ?? digest;
      yield line;
    }
  }
  await showProgress(context, lines(), quiet);
  return digest;
}

export function tagCommand(context: Context): Command {
  return new Command('tag')
    .description('Add a tag to an image')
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
    .option('-f, --force', 'remove even if the image has several tags or stopped containers use it')
    .option('--no-prune', 'keep untagged parent images')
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
    .description('Save images to a tar archive')
    .argument('<image...>')
    .option('-o, --output <file>', 'write to a file (default: standard output)')
    .action(async (images: string[], { output }: { output?: string }) => {
      const archive = await (await context.engine()).stream('GET', '/images/get', { query: { names: images } });
      await writeArchive(context.io, archive, output);
    });
}

function inputOf({ stdin, cwd }: Io, file: string | undefined): Readable {
  if (file !== undefined && file !== '-') return streamNamed(resolve(cwd, file));
  if (isTerminal(stdin)) throw new AppError('invalid', 'specify an archive file, or pipe one to standard input');
  return Readable.from(stdin);
}

export function loadCommand(context: Context): Command {
  return new Command('load')
    .description('Load images from a tar archive')
    .option('-i, --input <file>', 'read from a file (default: standard input)')
    .option('--platform <platform>', 'image platform, such as linux/arm64')
    .option('-q, --quiet', 'suppress progress output')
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
    .description('Create an image from a file system archive')
    .argument('<file>', 'tar archive, or - for standard input')
    .argument('[image]', 'name of the image')
    .addOption(repeated('-c, --change <instruction>', 'apply a Dockerfile instruction, such as \'CMD ["web"]\''))
    .option('-m, --message <text>', 'commit message')
    .option('--platform <platform>', 'image platform, such as linux/arm64')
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
    .description('Log in to a registry (the login is shared with Docker)')
    .argument('[registry]', "registry address (default: Docker Hub, or the agent's defaultRegistry)")
    .option('-u, --username <name>', 'username')
    .option('-p, --password <password>', 'password; visible to other users, so prefer --password-stdin')
    .option('--password-stdin', 'read the password from standard input')
    .action(async (registry: string | undefined, flags: LoginFlags) => {
      const { io } = context;
      const name = registry === undefined ? await defaultLoginKey(context) : canonicalRegistry(registry);
      const username = flags.username ?? (await ask(io, 'Username: ', false));
      const password = flags.passwordStdin
        ? (await buffer(io.stdin)).toString().replace(/\r?\n$/, '')
        : (flags.password ?? (await ask(io, 'Password: ', true)));
      const body = { username, password, serveraddress: name === defaultRegistryKey ? '' : name };
      const { Status: status } = await (await context.engine()).json<{ Status: string }>('POST', '/auth', { body });
      storeCredentials(io, name, { username, password });
      // Remove any login stored for an earlier default registry, because it would take precedence over the new login.
      if (registry === undefined && name !== defaultRegistryKey) eraseCredentials(io, defaultRegistryKey);
      print(io, status);
    });
}

/** The key under which a login without a registry argument is stored: Docker Hub's, unless the agent has another default registry. */
async function defaultLoginKey(context: Context): Promise<string> {
  const info = await (await context.engine()).json<{ IndexServerAddress?: string }>('GET', '/info');
  return canonicalRegistry(info.IndexServerAddress ?? '') || defaultRegistryKey;
}

async function ask(io: Io, question: string, isSecret: boolean): Promise<string> {
  if (!isTerminal(io.stdin))
    throw new AppError('invalid', 'specify the username with -u and the password with --password-stdin');
  return (isSecret ? readSecret : readLine)(io, question);
}

export function logoutCommand(context: Context): Command {
  return new Command('logout')
    .description('Log out of a registry')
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

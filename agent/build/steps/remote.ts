import { createHash } from 'node:crypto';
import { createWriteStream, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { download, runOrThrow } from '../../host/index.ts';
import { resolveInRoot, scratchDirectory } from '../session.ts';
import type { Session } from '../session.ts';

/** Where to put what is fetched, and when to stop. */
type Place = Pick<Session, 'scratch' | 'signal'>;

export function isUrl(text: string): boolean {
  return /^https?:\/\//i.test(text);
}

/** `https://…/x.git#ref:folder`, `git@host:x.git`, `git://…`, `ssh://…`. */
export function isRepository(text: string): boolean {
  return /^(?:git:\/\/|ssh:\/\/|git@)/i.test(text) || /^https?:\/\/[^#]+\.git(?:#|$)/i.test(text);
}

export function isAddress(text: string): boolean {
  return isUrl(text) || isRepository(text);
}

/** Fetches one file for ADD; gives the directory that holds it, and its name. */
export async function downloadFile(
  session: Place,
  url: string,
  checksum: string | undefined,
): Promise<{ root: string; name: string }> {
  const name = decodeURIComponent(new URL(url).pathname.split('/').at(-1) ?? '');
  if (name === '' || name === '.' || name === '..' || name.includes('/'))
    throw new Error(`cannot determine filename from url: ${url}`);
  const { body, modifiedMs } = await download(url, session.signal);
  const root = scratchDirectory(session);
  const path = join(root, name);
  const hash = createHash('sha256');
  async function* hashed(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of source) {
      hash.update(chunk);
      yield chunk;
    }
  }
  await pipeline(body, hashed, createWriteStream(path, { mode: 0o600 }), { signal: session.signal });
  const digest = `sha256:${hash.digest('hex')}`;
  if (checksum !== undefined && checksum !== digest)
    throw new Error(`digest mismatch for ${url}: ${digest}, expected ${checksum}`);
  if (modifiedMs !== undefined) utimesSync(path, modifiedMs / 1000, modifiedMs / 1000);
  return { root, name };
}

/** Fetches one commit of a repository for ADD, if possible without its history; gives the directory that was asked for. */
export async function cloneRepository(session: Place, text: string, keepGitDirectory: boolean): Promise<string> {
  const [url = '', fragment = ''] = text.split('#');
  const [reference = '', folder = ''] = fragment.split(':');
  if (url.startsWith('-') || reference.startsWith('-')) throw new Error(`invalid repository URL: ${text}`);
  const cwd = scratchDirectory(session);
  const git = async (...args: readonly string[]): Promise<void> => {
    const env = { ...process.env, GIT_TERMINAL_PROMPT: '0', LC_ALL: 'C' };
    await runOrThrow('git', args, { cwd, signal: session.signal, env });
  };
  const wanted = [url, reference === '' ? 'HEAD' : reference];
  await git('init', '--quiet');
  await git('fetch', '--quiet', '--depth', '1', ...wanted).catch(async (error: unknown) => {
    // A repository that lies on a plain web server comes only as a whole.
    if (!String(error).includes('dumb http transport')) throw error;
    await git('fetch', '--quiet', ...wanted);
  });
  await git('checkout', '--quiet', 'FETCH_HEAD');
  if (!keepGitDirectory) rmSync(join(cwd, '.git'), { recursive: true });
  return resolveInRoot(cwd, folder === '' ? '.' : folder);
}

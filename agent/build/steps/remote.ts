import { utimesSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { addAbortSignal } from 'node:stream';
import { digestOfStream, download } from '../../host/index.ts';
import { scratchDirectory } from '../session.ts';
import type { Session } from '../session.ts';
import { isRepository } from './git.ts';

type Workspace = Pick<Session, 'scratch' | 'signal'>;

export function isUrl(text: string): boolean {
  return /^https?:\/\//i.test(text);
}

export function isAddress(text: string): boolean {
  return isUrl(text) || isRepository(text);
}

/** Downloads a file for ADD, and returns its directory and name. */
export async function downloadFile(
  session: Workspace,
  url: string,
  checksum: string | undefined,
): Promise<{ root: string; name: string }> {
  const name = decodeURIComponent(new URL(url).pathname.split('/').findLast((part) => part !== '') ?? '__unnamed__');
  if (name === '.' || name === '..' || name.includes('/'))
    throw new Error(`cannot determine filename from url: ${url}`);
  const { body, modifiedMs } = await download(url, session.signal);
  const root = scratchDirectory(session);
  const path = join(root, name);
  await using file = await open(path, 'w', 0o600);
  const digest = await digestOfStream(addAbortSignal(session.signal, body), (chunk) => file.writeFile(chunk));
  if (checksum !== undefined && checksum !== digest)
    throw new Error(`digest mismatch for ${url}: ${digest}, expected ${checksum}`);
  if (modifiedMs !== undefined) utimesSync(path, modifiedMs / 1000, modifiedMs / 1000);
  return { root, name };
}

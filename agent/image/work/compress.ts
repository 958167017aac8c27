import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { digestOfStream } from '../../host/index.ts';
import { chunkBytes, gzipped } from './compression.ts';
import type { JobContext } from './layer.ts';

export interface CompressJob {
  readonly path: string;
  readonly blobPath: string;
}

export async function compress(
  { path, blobPath }: CompressJob,
  { signal }: JobContext,
): Promise<{ digest: string; size: number }> {
  await using output = await open(blobPath, 'wx', 0o600);
  const source = createReadStream(path, { highWaterMark: chunkBytes, signal });
  const digest = await digestOfStream(gzipped(source), (chunk) => output.writeFile(chunk));
  return { digest, size: (await output.stat()).size };
}

export async function hashFile({ path }: { readonly path: string }, { signal }: JobContext): Promise<string> {
  return await digestOfStream(createReadStream(path, { highWaterMark: chunkBytes, signal }));
}

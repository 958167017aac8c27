import { createHash, randomBytes, randomInt } from 'node:crypto';
import { createReadStream, mkdirSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { run } from '../../deploy/lab/run.ts';

/** An image as `docker save` writes it: its layers are files of one folder. */
export interface ImagePlan {
  readonly name: string;
  readonly layers: readonly string[];
}

/** Calls the work with a folder that goes afterwards. */
export async function withDirectory<T>(work: (folder: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'tallship-bench-'));
  try {
    return await work(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Writes images into one archive; `folder` holds their layers. Each has a configuration of its own, and so an id of its own. */
export async function writeArchive(folder: string, images: readonly ImagePlan[], archive: string): Promise<void> {
  const digests = new Map<string, string>();
  for (const layer of new Set(images.flatMap(({ layers }) => layers)))
    digests.set(layer, await digestOf(join(folder, layer)));
  const manifest = await Promise.all(
    images.map(async ({ name, layers }, index) => {
      const config = {
        architecture: process.arch === 'arm64' ? 'arm64' : 'amd64',
        os: 'linux',
        created: '1970-01-01T00:00:00Z',
        config: { Cmd: ['true'], Labels: { name } },
        rootfs: { type: 'layers', diff_ids: layers.map((layer) => digests.get(layer)) },
        history: layers.map((layer) => ({ created: '1970-01-01T00:00:00Z', created_by: layer })),
      };
      await writeFile(join(folder, `config-${index}.json`), JSON.stringify(config));
      return { Config: `config-${index}.json`, RepoTags: [name], Layers: layers };
    }),
  );
  await writeFile(join(folder, 'manifest.json'), JSON.stringify(manifest));
  await run('tar', ['-C', folder, '-cf', archive, '--exclude=./*.d', '--exclude', archive, '.']);
}

async function digestOf(path: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(path), hash);
  return `sha256:${hash.digest('hex')}`;
}

const fileBytes = 40_000;
const filesInDirectory = 50;
let text: Buffer | undefined;

/** Packs a layer of many small files, as a distribution's packages are, of text that gzip halves. */
export async function writeLayer(folder: string, name: string, bytes: number): Promise<void> {
  text ??= makeText(8_000_000);
  const root = join(folder, `${name}.d`);
  for (let index = 0; index * fileBytes < bytes; index++) {
    const place = join(root, name, `${Math.floor(index / filesInDirectory)}`);
    if (index % filesInDirectory === 0) mkdirSync(place, { recursive: true });
    const from = (index * fileBytes) % (text.length - fileBytes);
    writeFileSync(join(place, `${index}.txt`), text.subarray(from, from + fileBytes));
  }
  await run('tar', ['-C', root, '--owner=0', '--group=0', '-cf', join(folder, name), name]);
  await rm(root, { recursive: true });
}

/** Words of a small language, in an order of chance. */
function makeText(bytes: number): Buffer {
  const words = Array.from({ length: 4096 }, () => `${randomBytes(2 + randomInt(6)).toString('base64url')} `);
  const picked = Array.from({ length: bytes / 4 }, () => words[randomInt(words.length)] ?? '');
  return Buffer.from(picked.join('')).subarray(0, bytes);
}

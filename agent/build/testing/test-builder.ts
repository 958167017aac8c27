import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { after, before, beforeEach } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import { openImageStore } from '../../image/index.ts';
import type { Image, ImageStore } from '../../image/index.ts';
import { busyboxLayer } from '../../image/testing/images.ts';
import { openBuilder } from '../index.ts';
import type { Builder, BuildProgress, BuildRequest } from '../index.ts';
import { runStepWithCrun } from './step-runner.ts';

/* Gives the test file that imports it a builder with the image `base`, and each test an empty context. Needs root. */

export const directory = mkdtempSync(join(tmpdir(), 'build-test-'));
export const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
export let images: ImageStore;
export let builder: Builder;
export let context: string;
let progress: BuildProgress[] = [];

before(async () => {
  images = await openImageStore({ clock: systemClock, root: join(directory, 'images') });
  await images.import(Readable.from([busyboxLayer()]), {
    reference: 'base',
    config: { Cmd: ['inherited'], Env: ['FROM_BASE=1'] },
  });
  await restartBuilder();
});

beforeEach(() => {
  context = mkdtempSync(join(directory, 'context-'));
  progress = [];
});

after(async () => {
  await images.close();
  rmSync(directory, { recursive: true, force: true });
});

export function write(files: Readonly<Record<string, string>>): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(context, name)), { recursive: true });
    writeFileSync(join(context, name), content);
  }
}

export async function build(dockerfile: string, request: Partial<BuildRequest> = {}): Promise<Image> {
  write({ Dockerfile: dockerfile });
  progress = [];
  const id = await builder.buildImage({ context, onProgress: (line) => void progress.push(line), ...request });
  return images.inspect(id);
}

export const output = (): string =>
  progress.map((line) => (line.kind === 'output' ? line.data.toString() : '')).join('');
export const cachedSteps = (): number[] => progress.flatMap((line) => (line.kind === 'cached' ? [line.step] : []));

/** The contents of an image's files; undefined for a missing one. */
export async function filesOf(image: Image, ...names: string[]): Promise<(string | undefined)[]> {
  const { path } = await images.prepareRoot('look', image.id);
  try {
    return names.map((name) => (existsSync(join(path, name)) ? readFileSync(join(path, name), 'utf8') : undefined));
  } finally {
    await images.removeRoot('look');
  }
}

export async function restartBuilder(): Promise<void> {
  builder = await openBuilder({ clock: systemClock, root: join(directory, 'build'), images, runStep: runStepWithCrun });
}

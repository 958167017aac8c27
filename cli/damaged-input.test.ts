import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { after, describe, it } from 'node:test';
import * as fc from 'fast-check';
import { bounded, checkDamaged, chunksOf, damage, edits } from '../proto/testing/damage.ts';
import { show } from './client/console.ts';
import { packFiles, unpackFiles } from './client/tar.ts';
import { readEnvFile } from './commands/shared/env-file.ts';
import { LoadContext } from './compose/context.ts';
import { readEnvFiles } from './compose/dotenv.ts';

const directory = mkdtempSync(join(tmpdir(), 'ts-damaged-'));
after(() => rmSync(directory, { recursive: true }));

describe('a damaged env file', () => {
  const sample = '# note\nA=one # two\nB="${A:-x}\\n$$"\r\nC=\'$A\'\nD\n';
  const damages = edits(['${A:+', '${', '}', '$A', '"', "'", '\\', ' ', '=', 'export ', '\r', '\xff\xfe']);

  function load(value: Buffer, raw = false): void {
    const context = new LoadContext(() => ({ ok: true, value }));
    const result = context.run(() => readEnvFiles([{ path: '.env', raw }], () => undefined, context));
    if (!result.ok) throw new Error(result.problems.map(({ at, message }) => `${at.file}:${at.line}: ${message}`)[0]);
  }

  it('gives an error with its line in Compose', async () => {
    load(Buffer.from(sample));
    await checkDamaged(
      fc.tuple(damages, fc.boolean()),
      ([list, raw]) => load(damage(sample, list), raw),
      /^\.env:[1-9]/,
    );
  });

  it('gives an error with its name for --env-file', async () => {
    const path = join(directory, 'env');
    await checkDamaged(
      damages,
      (list) => {
        writeFileSync(path, damage(sample, list));
        for (const line of readEnvFile(path)) assert.match(line, /^[^\s=]/);
      },
      /\/env(:\d+: the variable name| is not UTF-8)/,
    );
  });

  it('cannot expand or nest without limit', async () => {
    const parse = (text: string): Promise<void> => bounded(() => load(Buffer.from(text)));
    await assert.rejects(parse(`A=a\n${'A=$A$A\n'.repeat(60)}`), /32 MiB/);
    await assert.rejects(parse(`A=${'${B:-'.repeat(20_000)}${'}'.repeat(20_000)}`), /nesting exceeds/);
    await assert.rejects(parse(`export${' '.repeat(1 << 20)}A="${'\\'.repeat(1 << 20)}`), /no closing quote/);
  });
});

it("a damaged archive gives tar's error", async () => {
  const out = join(directory, 'out');
  mkdirSync(out);
  writeFileSync(join(directory, 'file'), 'text'.repeat(200));
  const sample = (await buffer(packFiles({ directory, names: ['file'] }))).subarray(0, 1536);
  await checkDamaged(edits(), (list) => unpackFiles(Readable.from([damage(sample, list)]), out), /^tar failed: ./);
  // tar gives up on this one while most of it is still unwritten.
  const compressed = Buffer.alloc(4 << 20, '\x1f\x8b', 'latin1');
  await assert.rejects(unpackFiles(Readable.from(chunksOf(compressed, 65_536)), out), /tar failed: ./);
});

it("damaged frames of a container's output give a clear error", async () => {
  const sample = Buffer.from('\x01\0\0\0\0\0\0\x03out\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\x03err');
  const read = async (bytes: Buffer, size: number): Promise<string[]> => {
    const open = (): PassThrough => new PassThrough({ highWaterMark: 1 << 20, encoding: 'utf8' });
    const io = { stdout: open(), stderr: open() };
    await show(Readable.from(chunksOf(bytes, size)), io, true);
    return [String(io.stdout.read()), String(io.stderr.read())];
  };
  for (const size of [1, 5, 100]) assert.deepEqual(await read(sample, size), ['out', 'err']);
  await checkDamaged(edits(), (list) => read(damage(sample, list), 100), /^the container's output /);
});

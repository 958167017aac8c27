import assert from 'node:assert/strict';
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { fc } from '../../../proto/testing/fast-check.ts';
import type { Entry } from '../core/index.ts';
import { openLog } from './open-log.ts';
import type { LogContents, LogRecord } from './record.ts';

const folders: string[] = [];
const segmentBytes = 8 * 1024;

async function newDirectory(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'ts-raft-log-'));
  folders.push(folder);
  return folder;
}

after(async () => {
  for (const folder of folders) await rm(folder, { recursive: true, force: true });
});

const optionsOf = (directory: string) => ({ directory, segmentBytes, onFull: () => undefined });

/** What a log should hold, told in the simplest way. */
interface Model {
  readonly commit: number;
  readonly texts: readonly string[];
}

/** One write: entries from `from` on (cut to where the log ends), each of `size` bytes. */
interface Step {
  readonly back: number;
  readonly count: number;
  readonly size: number;
}

const step: fc.Arbitrary<Step> = fc.record({
  back: fc.integer({ min: 0, max: 3 }),
  count: fc.integer({ min: 0, max: 5 }),
  size: fc.integer({ min: 1, max: 3000 }),
});

function play(model: Model, { back, count, size }: Step, term: number): { model: Model; record: LogRecord } {
  const kept = model.texts.slice(0, Math.max(0, model.texts.length - back));
  const entries = Array.from({ length: count }, (_, position): Entry => {
    const index = kept.length + position + 1;
    return { type: 'normal', term, index, data: Buffer.from(`${term}/${index} `.padEnd(size, 'x')) };
  });
  const texts = count === 0 ? model.texts : [...kept, ...entries.map(({ data }) => Buffer.from(data).toString())];
  return { model: { commit: term, texts }, record: { entries, hardState: { term, vote: 1, commit: term } } };
}

function modelOf({ hardState, entries }: LogContents): Model {
  return { commit: hardState.commit, texts: entries.map(({ data }) => Buffer.from(data).toString()) };
}

/** The disk after a crash: of the files that were being written, each sector is old or new. */
async function mixSectors(before: string, now: string, pick: (sector: number) => boolean): Promise<void> {
  const known = new Set(await readdir(before));
  for (const name of (await readdir(now)).filter((file) => /^log-\d+$/.test(file))) {
    const fresh = await readFile(join(now, name));
    // A file that is new to the disk was filled with zeros first.
    const old = known.has(name) ? await readFile(join(before, name)) : Buffer.alloc(fresh.length);
    if (!known.has(name)) fresh.copy(old, 0, 0, 24);
    for (let at = 0; at < fresh.length; at += 512) if (pick(at / 512)) old.copy(fresh, at, at, at + 512);
    await writeFile(join(now, name), fresh);
  }
}

async function writeAll(directory: string, steps: readonly Step[]): Promise<Model> {
  const opened = await openLog(optionsOf(directory));
  const file = await opened.start();
  let model = modelOf(opened.contents);
  for (const one of steps) {
    const played = play(model, one, model.commit + 1);
    const isWritten = model.commit % 2 === 0 && file.tryWriteSync([played.record]);
    if (!isWritten) await file.write([played.record]);
    model = played.model;
  }
  await file.close();
  return model;
}

describe('the Raft log on disk', () => {
  it('blocks the event loop for a write only right after a fast one', async (t) => {
    let nowMs = 0;
    t.mock.method(performance, 'now', () => nowMs);
    const file = await (await openLog(optionsOf(await newDirectory()))).start();
    const records = [{ entries: [], hardState: { term: 1, vote: 0, commit: 0 } }];
    await file.write(records);
    assert.equal(file.tryWriteSync(records), true);
    nowMs += 1000;
    assert.equal(file.tryWriteSync(records), false);
    await file.close();
  });

  it('is not changed by a probe, wherever in a segment the log ends', async () => {
    const directory = await newDirectory();
    const options = { ...optionsOf(directory), segmentBytes: 256 };
    const file = await (await openLog(options)).start();
    const entries = Array.from({ length: 12 }, (_, at) => ({
      index: at + 1,
      term: 1,
      type: 'normal' as const,
      data: Buffer.alloc(25 * at, 1),
    }));
    for (const entry of entries) {
      await file.write([{ entries: [entry] }]);
      await file.probe();
    }
    await file.close();
    const { contents, tornBytes } = await openLog(options);
    assert.deepEqual(
      [contents.entries.map(({ data }) => data.length), tornBytes],
      [entries.map(({ data }) => data.length), 0],
    );
  });

  it('holds everything that was synced after a crash that tears the last write', async () => {
    const property = fc.property(
      fc.array(step, { maxLength: 8 }),
      step,
      fc.iterator(fc.boolean(), { minLength: Infinity }),
      async (steps, last, coins) => {
        const directory = await newDirectory();
        const safe = await writeAll(directory, steps);
        // Opened once more, so that the copy below differs by one write only.
        const file = await (await openLog(optionsOf(directory))).start();
        await file.write([{ entries: [] }]);
        const before = await newDirectory();
        await cp(directory, before, { recursive: true });
        const { model, record } = play(safe, last, safe.commit + 1);
        await file.write([record]);
        await file.close();
        await mixSectors(before, directory, () => coins.next().value === true);
        const found = modelOf((await openLog(optionsOf(directory))).contents);
        assert.deepEqual(found, found.commit === model.commit ? model : safe);
        // And it goes on from there, also the next time.
        const more = await writeAll(directory, [last, last]);
        assert.deepEqual(modelOf((await openLog(optionsOf(directory))).contents), more);
      },
    );
    await fc.assert(property, { numRuns: 25 });
  });

  it('refuses to start when something that was safe is damaged, and names the place', async () => {
    const directory = await newDirectory();
    await writeAll(
      directory,
      Array.from({ length: 5 }, () => ({ back: 0, count: 2, size: 1000 })),
    );
    const names = (await readdir(directory)).toSorted();
    const path = join(directory, names[0] ?? '');
    const bytes = await readFile(path);
    for (const at of [30, 60, 2500]) {
      const damaged = Buffer.from(bytes);
      damaged[at] = (damaged[at] ?? 0) ^ 1;
      await writeFile(path, damaged);
      await assert.rejects(openLog(optionsOf(directory)), (error: Error) => {
        assert.match(error.message, /log-0000000001 is damaged at byte \d+.*rejoin it/);
        return true;
      });
    }
    await writeFile(path, bytes);
    await openLog(optionsOf(directory));
  });

  it('refuses to start when the last write has changed: a torn one lacks a part', async () => {
    const directory = await newDirectory();
    await writeAll(directory, [{ back: 0, count: 1, size: 3000 }]);
    const path = join(directory, 'log-0000000001');
    const bytes = await readFile(path);
    const at = bytes.indexOf('xxx');
    bytes[at] = 0x79;
    await writeFile(path, bytes);
    await assert.rejects(openLog(optionsOf(directory)), /the last write is corrupt/);
    // The same write without its middle.
    bytes.fill(0, 1024, 1536);
    await writeFile(path, bytes);
    assert.deepEqual((await openLog(optionsOf(directory))).contents.entries, []);
  });

  it('notices a file that is gone', async () => {
    const directory = await newDirectory();
    await writeAll(
      directory,
      Array.from({ length: 20 }, () => ({ back: 0, count: 2, size: 1000 })),
    );
    const names = (await readdir(directory)).toSorted();
    assert.ok(names.length > 3);
    await rm(join(directory, names[1] ?? ''));
    await assert.rejects(openLog(optionsOf(directory)), /log-0000000002 is damaged at byte 0: the file is missing/);
  });

  it('drops old files, but never the hard state', async () => {
    const directory = await newDirectory();
    const file = await (await openLog(optionsOf(directory))).start();
    let model: Model = { commit: 0, texts: [] };
    for (let index = 1; index <= 40; index += 1) {
      const played = play(model, { back: 0, count: 1, size: 1000 }, index);
      model = played.model;
      await file.write([played.record]);
      await file.compact(index - 5);
    }
    await file.close();
    assert.ok((await readdir(directory)).length <= 4);
    const { contents } = await openLog(optionsOf(directory));
    assert.deepEqual(contents.hardState, { term: 40, vote: 1, commit: 40 });
    assert.deepEqual(
      contents.entries.slice(-5).map(({ index }) => index),
      [36, 37, 38, 39, 40],
    );
  });

  it('takes a write that is larger than a file', async () => {
    const directory = await newDirectory();
    const model = await writeAll(directory, [
      { back: 0, count: 1, size: 10 },
      { back: 0, count: 3, size: 10_000 },
      { back: 0, count: 1, size: 10 },
    ]);
    assert.deepEqual(modelOf((await openLog(optionsOf(directory))).contents), model);
  });
});

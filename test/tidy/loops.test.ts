import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findClockUses, findDoublings, findPromiseChains, realTimeFiles } from './loops.ts';
import { isTest } from './rules.ts';
import { readSources, type SourceFile } from './sources.ts';

type Finder = (text: string) => string[];

const product = readSources().filter(({ path }) => !isTest(path));
const except = (exempt: string): SourceFile[] => product.filter(({ path }) => path !== exempt);

function violations(files: readonly SourceFile[], find: Finder): string[] {
  return files.flatMap(({ path, text }) => [...new Set(find(text))].map((match) => `${path}: ${match}`));
}

function assertFinds(find: Finder, { bad, good }: { bad: string[]; good: string[] }): void {
  for (const text of bad) assert.notDeepEqual(find(text), [], text);
  for (const text of good) assert.deepEqual(find(text), [], text);
}

test('the agent reads the time and sets timers only through its Clock', () => {
  const files = product.filter(({ path }) => path.startsWith('agent/') && !(path in realTimeFiles));
  assert.deepEqual(violations(files, findClockUses), []);
});

test('every file that may use real time still does', () => {
  const users = product.filter(({ path, text }) => path in realTimeFiles && findClockUses(text).length > 0);
  assert.deepEqual(users.map(({ path }) => path).toSorted(), Object.keys(realTimeFiles).toSorted());
});

test('tasks are serialized by SerialQueue, not by a promise chain', () => {
  assert.deepEqual(violations(except('proto/base/serial-queue.ts'), findPromiseChains), []);
});

test('retry delays come from Backoff, not from doubling', () => {
  assert.deepEqual(violations(except('proto/base/backoff.ts'), findDoublings), []);
});

test('the rules find each pattern, and ignore similar code', () => {
  assertFinds(findClockUses, {
    bad: [
      'const now = Date.now;',
      'new Date().toISOString()',
      'performance.now()',
      "import { setTimeout as delay } from 'node:timers/promises';",
      'setInterval(poll, 5)',
      'AbortSignal.timeout(5)',
      'const { clock = systemClock } = options;',
    ],
    good: ['new Date(clock.now())', 'Date.parse(text)', 'request.setTimeout(5)', 'setImmediate(next)', '// Date.now()'],
  });
  assertFinds(findPromiseChains, {
    bad: [
      'this.#last = this.#last\n.then(task);',
      'let tail = Promise.resolve();\nconst result = tail.then(task);',
      '  #tail: Promise<unknown> = Promise.resolve();\nconst result = this.#tail.then(task);',
      '(tails.get(key) ?? Promise.resolve()).then(task)',
    ],
    good: ['const result = work.then(parse);', 'let done = Promise.resolve();\nawait done;'],
  });
  assertFinds(findDoublings, {
    bad: [
      'firstMs * 2 ** (attempt - 1)',
      'waitMs *= 2;',
      'Math.min(waitMs * 2, maxMs)',
      'Math.min(maxMs, 2 * this.#delayMs)',
    ],
    good: ['128 * 2 ** 30', 'const timeoutMs = 2 * periodMs;', 'backoffMs(options, failures)'],
  });
});

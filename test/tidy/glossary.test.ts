import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readSection, readText } from './manual.ts';
import { listFiles } from './sources.ts';

/** The words in the first column of the table under a heading of the glossary. */
function explained(heading: string): string[] {
  const words = readSection('deploy/docs/reference/glossary.md', heading).match(/(?<=^\| `)[^`]+/gm) ?? [];
  return words.map((word) => word.toLowerCase()).toSorted();
}

/** The distinct matches of `word` within the matches of `declaration`, in the source file of that name. */
function declared(file: RegExp, declaration: RegExp, word: RegExp): string[] {
  const texts = listFiles()
    .filter((path) => file.test(path))
    .map(readText);
  const words = texts.flatMap((text) => text.match(declaration) ?? []).flatMap((text) => text.match(word) ?? []);
  assert.notDeepEqual(words, [], `${file} no longer declares ${declaration}`);
  return [...new Set(words.map((one) => one.toLowerCase()))].toSorted();
}

const quotedWord = /(?<=')[a-z]+(?=')/g;

test('the glossary explains exactly the statuses that a copy of a volume can have', () => {
  const declaration = /^function statusOf\(.*?^\}|const status = [^\n]*/gms;
  assert.deepEqual(
    explained('Volume statuses'),
    declared(/^manager\/volumes\/.*\bcopies\.ts$/, declaration, quotedWord),
  );
});

test("the glossary explains exactly the words for a service's health", () => {
  const health = declared(/^cli\/.*\/service-state\.ts$/, /readonly health:[^;]*/g, quotedWord);
  assert.deepEqual(explained('Service health'), health);
});

test("the glossary explains exactly a task's states", () => {
  const states = declared(/^proto\/tallship\/.*\.proto$/, /^enum TaskState \{.*?^\}/gms, /[A-Z]+(?= = \d)/g);
  assert.deepEqual(explained('Task states'), states);
});

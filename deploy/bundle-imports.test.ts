import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dropRepeatedImports } from './bundle-imports.ts';

const chunks = { 'chunk-A.js': 'import{b}from"./chunk-B.js";', 'chunk-B.js': 'import"./chunk-C.js";' };
const shorten = (text: string): string | undefined =>
  dropRepeatedImports(new Map(Object.entries({ ...chunks, 'main.js': text }))).get('main.js');

test('drops an import that an earlier one has loaded', () => {
  assert.equal(shorten('import"./chunk-A.js";import"./chunk-C.js";run()'), 'import"./chunk-A.js";run()');
});

test('keeps imports that bind names, decide the order, or follow a lazy one', () => {
  for (const text of [
    'import"./chunk-A.js";import{b}from"./chunk-B.js";',
    'import"./chunk-C.js";import"./chunk-A.js";',
    'import("./chunk-A.js");import"./chunk-B.js";',
  ]) {
    assert.equal(shorten(text), text);
  }
});

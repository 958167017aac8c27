import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { allLabels, findLabel } from '../../proto/model/labels/table.ts';
import { labelReferencePath, renderLabelReference } from '../labels/reference.ts';
import { isTest } from './rules.ts';
import { readSources } from './sources.ts';

/** A string that is a whole key, or that builds one from the prefix or from another key. */
const declaration = /(?<=')tallship\.(?!v\d)[a-z][\w.-]*(?=')|`(tallship\.\$\{|\$\{\w+Label\}\.[\w.-]+`)/g;
const eventAttributes = new Set(['tallship.actor', 'tallship.reason']);

test('labels are declared only in the table', () => {
  for (const text of ["const key = 'tallship.new';", 'labels[`${domainLabel}.new`]', 'labels[`tallship.${name}`]'])
    assert.equal(text.match(declaration)?.length, 1, text);
  const found = readSources()
    .filter(({ path }) => !isTest(path) && path !== 'proto/model/labels/table.ts')
    .flatMap(({ path, text }) =>
      (text.match(declaration) ?? []).filter((key) => !eventAttributes.has(key)).map((key) => `${path}: ${key}`),
    );
  assert.deepEqual(found, []);
});

test('each label is declared once, with a valid default, and refers only to declared labels', () => {
  for (const one of allLabels) {
    assert.equal(findLabel(one.holder, one.key), one);
    assert.equal(one.fallback === undefined, one.default === undefined, one.key);
    for (const key of [one.needs ?? [], one.tunes ?? []].flat()) assert.ok(findLabel(one.holder, key), key);
  }
});

test('the label reference is current (run `npm run docs`)', () => {
  assert.equal(readFileSync(labelReferencePath, 'utf8'), renderLabelReference());
});

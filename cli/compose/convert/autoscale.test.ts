import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadText } from './testing/load-text.ts';

const load = (keys: string): ReturnType<typeof loadText> => loadText(`services: {a: {image: i, ${keys}}}`);
const label = 'tallship.autoscale: "max=4,cpu=60"';

test('the label moves from the container to the service', () => {
  const result = load(`labels: {${label}, a: b}`);
  assert.ok(result.ok);
  const { labels, task } = result.project.services[0]?.spec ?? assert.fail();
  assert.equal(labels?.['tallship.autoscale'], 'max=4,cpu=60');
  assert.equal(task?.container?.labels?.['tallship.autoscale'], undefined);
  assert.equal(task?.container?.labels?.['a'], 'b');
});

test('mistakes are reported with the file', () => {
  for (const [keys, expected] of [
    ['deploy: {labels: {tallship.autoscale: "max=4,cpus=60"}}', /unknown setting/],
    ['deploy: {labels: {tallship.autoscale: max=4,cpu=60,min=2}}', /YAML reads cpu=60 as a label; put quotes/],
    ['deploy: {labels: [tallship.autoscale=max=4,cpu=60,min=2]}', /put quotes/],
    [`labels: {${label}}, deploy: {labels: {tallship.autoscale: "max=5,cpu=60"}}`, /has another value/],
    [`environment: {${label}}`, /has no effect here/],
  ] as const)
    assert.match(JSON.stringify(load(keys)), expected);
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { overlay, type Json } from './mapping.ts';

it("merges keys that are named like an object's built-in properties as any others", () => {
  const parts = ['{"__proto__":{"a":1},"toString":{"a":1}}', '{"__proto__":{"b":2},"constructor":3}'];
  const merged = overlay(...parts.map((text) => JSON.parse(text) as Json));
  assert.equal(JSON.stringify(merged), '{"__proto__":{"a":1,"b":2},"toString":{"a":1},"constructor":3}');
  assert.equal(Object.getPrototypeOf(merged), Object.prototype);
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { decodeFeedPage, encodeFeedPage } from './feed-page.ts';

it('an encoded page holds no more memory than its own bytes', () => {
  const page = encodeFeedPage({ removedIds: ['a'] });
  assert.equal(page.buffer.byteLength, page.length);
  assert.deepEqual(decodeFeedPage(page).removedIds, ['a']);
});

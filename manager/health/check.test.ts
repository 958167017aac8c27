import assert from 'node:assert/strict';
import { test } from 'node:test';
import { suggest } from '../../proto/model/health/remedy.ts';
import { asText, endWithAdvice } from './check.ts';

const causeOf = (cause: string): string =>
  asText({ object: 'web', title: 'fails', cause, remedy: suggest('status') }).cause;

test('a cause that is too long is never cut inside a command', () => {
  const finding = 'x'.repeat(370);
  assert.equal(causeOf(`${finding}; look for them in \`tsctl service logs --since 1h web\``), `${finding}…`);
  assert.match(causeOf(`see \`tsctl ps\`; ${finding}${finding}`), /^see `tsctl ps`; x+…$/);
});

test('a long cause makes room for advice that is longer than half of the limit', () => {
  const advice = `${'y'.repeat(230)}; run \`tsctl stack rollback shop 1\``;
  assert.ok(causeOf(endWithAdvice('x'.repeat(370), advice)).endsWith(`x…; ${advice}`));
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { version } from '../../../proto/base/version.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { describeRollback, requireWayBack } from './rollback-outcome.ts';

/** Each word is a host: `old`, `kept` with a previous release, `joined` without one, `repaired` by this command, or `left`. */
function hostsOf(words: string, previous = { version: '0.4.0', commit: 'a' }) {
  return words.split(' ').map((name) => {
    const build = ['old', 'repaired'].includes(name) ? previous : { version, commit: 'b' };
    const fields = { description: { hostname: name, ...build }, status: { hasLeft: name === 'left' } };
    const node = decode('Node', encode('Node', fields));
    return { name, node, hasPreviousRelease: name === 'kept', isRolledBack: name === 'repaired' };
  });
}

for (const words of ['old old', 'kept old', 'repaired old', 'repaired kept old']) {
  test(`a rollback goes ahead: ${words}`, () => {
    assert.doesNotThrow(() => requireWayBack(hostsOf(words), undefined));
    if (words !== 'old old')
      assert.doesNotThrow(() => requireWayBack(hostsOf(words, { version, commit: 'a' }), undefined));
  });
}

for (const words of ['joined', 'kept joined', 'repaired joined', 'repaired kept joined old']) {
  test(`a rollback that would leave the new release on a host fails: ${words}`, () => {
    assert.throws(() => requireWayBack(hostsOf(words), undefined), { message: /^joined runs .* release\nA host/ });
  });
}

test('the rollback of the other hosts uses the same SSH key', () => {
  assert.throws(() => requireWayBack(hostsOf('kept joined'), 'key'), /--rollback --identity key kept`/);
});

test('a node that has left does not count in the result', () => {
  const nodes = hostsOf('old left').map(({ node }) => node);
  assert.equal(describeRollback(nodes, 1), 'The upgrade is rolled back. The cluster runs 0.4.0+a on old.');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TransientError } from '../../proto/http/retry.ts';
import { resticError } from './restic-error.ts';

const opening = (cause: string) => resticError(1, `Fatal: unable to open config file: ${cause}\n`, 'there');

test('only a missing file or bucket means that there is no repository', () => {
  for (const cause of [
    'The specified key does not exist.',
    'The specified bucket does not exist',
    'stat /r/config: no such file or directory',
  ])
    assert.equal(opening(cause).code, 'notFound');
  for (const cause of [
    'The AWS Access Key Id you provided does not exist in our records.',
    'This access key does not exist.',
  ]) {
    assert.ok(opening(cause).message.endsWith(cause));
    assert.ok(!(opening(cause) instanceof TransientError));
  }
  assert.ok(opening('dial tcp 127.0.0.1:9: connect: connection refused') instanceof TransientError);
});

test('a read-only file system is told apart from missing rights', () => {
  const saving = (cause: string): string => resticError(1, `Save(<lock/d9cb1fa5c6>): ${cause}\n`, '/mnt/b').message;
  for (const cause of ['unexpected HTTP response (500): 500 EROFS', 'open /mnt/b/locks/d9: read-only file system'])
    assert.equal(saving(cause), 'cannot write to /mnt/b, because its file system is read-only; mount it read-write');
  assert.match(saving('unexpected HTTP response (500): 500 EACCES'), /was denied .*the rights to list/);
});

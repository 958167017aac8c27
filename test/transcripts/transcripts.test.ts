import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { skipUnless } from '../../proto/testing/requirements.ts';
import { checkTranscript } from './session.ts';

/** Test data of etcd-io/raft (Apache-2.0). It is not part of this repository. */
const recorded =
  process.env['TALLSHIP_RAFT_TRANSCRIPTS'] ?? join(import.meta.dirname, '../../../shared/raft-transcripts');
const skip = skipUnless(
  existsSync(recorded),
  'the transcripts of etcd-io/raft were not found; set TALLSHIP_RAFT_TRANSCRIPTS to their directory',
);

function checkAll(directory: string): void {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.txt'));
  assert.ok(names.length > 0, `no transcripts in ${directory}`);
  for (const name of names) {
    it(name, () => assert.equal(checkTranscript(readFileSync(join(directory, name), 'utf8')), undefined));
  }
}

describe('transcripts of this project', () => checkAll(join(import.meta.dirname, 'own')));

describe('transcripts of the reference', { skip }, () => checkAll(recorded));

describe('the comparison', () => {
  const transcript = (output: string): string => `committed cfg=(1) idx=(12)\n----\n${output}\n`;
  const right = '     idx\n>     12    (id=1)\n12';

  it('accepts the same output', () => assert.equal(checkTranscript(transcript(right)), undefined));

  it('names the first line that differs', () => {
    const difference = checkTranscript(transcript(right.replace(/12$/, '13')));
    assert.deepEqual(difference, { line: 1, command: 'committed', expected: '13', actual: '12' });
  });

  it('notices missing and additional lines', () => {
    assert.notEqual(checkTranscript(transcript(right.replace(/\n12$/, ''))), undefined);
    assert.notEqual(checkTranscript(transcript(`${right}\n12`)), undefined);
  });

  it('takes any sentence for an error, but nothing else', () => {
    assert.equal(checkTranscript("leave-joint\n----\ncan't leave a non-joint config\n"), undefined);
    assert.notEqual(checkTranscript('leave-joint\n----\nvoters=(1)\n'), undefined);
    assert.notEqual(checkTranscript('leave-joint\n----\nok\n'), undefined);
  });

  it('fails on a directive that it does not know', () => {
    assert.notEqual(checkTranscript('fly\n----\nok\n'), undefined);
  });
});

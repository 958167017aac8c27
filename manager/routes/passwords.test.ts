import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mistakesInPasswords, possibleHashesIn, problemsOfPasswords } from './passwords.ts';

function findings(text: string): string {
  const data = Buffer.from(text);
  return [...problemsOfPasswords('users', data), ...mistakesInPasswords('users', data)].join('\n');
}

const refused = {
  'has a comment': ['ada:hunter2 # the boss', 'ada:hunter2\t#x', 'ada:hunter2 // boss', 'ada:hunter2 ; boss'],
  'starts like a comment': ['// ada:hunter2', ';ada:hunter2'],
  'starts with a list marker': ['- ada:hunter2'],
  'has quotes': ['ada:"hunter2"', "ada:'hunter2'", '"ada:hunter2" ', '"ada":hunter2', 'ada:“hunter2”'],
  'has the prefix': ['ada:{PLAIN}hunter2'],
  'has a (password )?hash': [
    '$2y$05$hunter2',
    '$argon2id$v=19$hunter2',
    '$$argon2i$$v=19$$hunter2',
    '$7$hunter2',
    '$gy$hunter2',
    '$P$hunter2',
    '$pbkdf2-sha256$29000$hunter2',
    '{SSHA}hunter2',
    '{SHA256}hunter2',
    'pbkdf2_sha256$600000$hunter2',
    'scrypt:32768:8:1$hunter2',
    Buffer.from(`$2a$14$${'x'.repeat(53)}`).toString('base64'),
    `realm:${'0a'.repeat(16)}`,
  ].map((hash) => `ada:${hash}`),
};

for (const [cause, lines] of Object.entries(refused)) {
  test(`names the line that ${cause}, without its content`, () => {
    for (const line of lines) {
      const found = findings(`\ufeff# staff\r\nbob:plain\r\n${line}\r\n`);
      assert.match(found, new RegExp(`^line 3 of secret users ${cause}[^\\n]*$`), line);
      assert.doesNotMatch(found, /hunter2/);
    }
  });
}

test('accepts passwords that merely contain such characters', () => {
  const passwords = ['a#b', '#1', 'two words', "it's", '"open', 'a:b', '$ecret$', '{x}y', 'a//b;c', '0a'.repeat(16)];
  for (const password of passwords) assert.equal(findings(`o'neil:${password}`), '', password);
});

test('suspects a DES hash, but no password of another length, alphabet or ending', () => {
  const isSuspect = (password: string): boolean => possibleHashesIn('users', Buffer.from(`ada:${password}`)).length > 0;
  assert.deepEqual(['abJnggxhB/yWI', 'xyAjYtmfRYx/.'].map(isSuspect), [true, true]);
  for (const password of ['abJnggxhB/yW', 'abJnggxhB/yWIA', 'abJnggxhB-yWI', 'abJnggxhB/yWJ', 'Correcthorses'])
    assert.equal(isSuspect(password), false, password);
});

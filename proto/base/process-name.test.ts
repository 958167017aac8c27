import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setProcessName } from './process-name.ts';

test('the process name changes and the command line does not', () => {
  const commandLine = readFileSync('/proc/self/cmdline', 'utf8');
  setProcessName('renamed');
  assert.match(readFileSync('/proc/self/status', 'utf8'), /^Name:\trenamed$/m);
  assert.equal(readFileSync('/proc/self/cmdline', 'utf8'), commandLine);
});

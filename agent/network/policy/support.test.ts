import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runOrThrow } from '../../host/index.ts';

/* Needs root. */

/** Probes in a namespace of its own, and then prints the tables that are left there. */
async function probe(path: string): Promise<string> {
  const script = `process.env.PATH = process.argv[1];
    const { findMissingPolicySupport, findRejectFamily } = await import(${JSON.stringify(join(import.meta.dirname, 'support.ts'))});
    console.log(await findMissingPolicySupport(), await findRejectFamily().catch(() => 'failed'));`;
  const command = [
    'sh',
    '-ec',
    '"$@"; nft list tables',
    'sh',
    process.execPath,
    '--input-type=module',
    '-e',
    script,
    path,
  ];
  return (await runOrThrow('unshare', ['--net', ...command])).stdout.trim();
}

test('the probe names what is missing, finds the family that can reject, and leaves no table', async (t) => {
  const [directory, path] = [mkdtempSync(join(tmpdir(), 'ts-probe-')), process.env['PATH'] ?? ''];
  t.after(() => rmSync(directory, { recursive: true }));
  assert.match(await probe(path), /^undefined (bridge|netdev)$/);
  assert.equal(await probe(directory), 'the nft program failed');
  for (const [unsupported, expected] of [
    ['netdev', 'undefined bridge'],
    ['bridge .* reject', 'undefined netdev'],
    ['(bridge|netdev) .* reject', 'undefined none'],
    ['table bridge', 'kernel support, which "tsctl doctor" lists (nft: add table bridge tallship-probe) netdev'],
  ]) {
    writeFileSync(join(directory, 'nft'), `#!/bin/sh\n! grep -E '${unsupported}' >&2`, { mode: 0o755 });
    assert.equal(await probe(`${directory}:${path}`), expected);
  }
});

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
    const { findMissingPolicySupport } = await import(${JSON.stringify(join(import.meta.dirname, 'support.ts'))});
    console.log(await findMissingPolicySupport());`;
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

test('the probe names what is missing, and leaves no table', async (t) => {
  const [directory, path] = [mkdtempSync(join(tmpdir(), 'ts-probe-')), process.env['PATH'] ?? ''];
  t.after(() => rmSync(directory, { recursive: true }));
  assert.equal(await probe(path), 'undefined');
  assert.equal(await probe(directory), 'the nft program');
  writeFileSync(join(directory, 'nft'), '#!/bin/sh\ncase $(cat) in *netdev*) exit 1; esac', { mode: 0o755 });
  assert.equal(await probe(`${directory}:${path}`), 'kernel support: CONFIG_NFT_REJECT_NETDEV (Linux 5.11)');
});

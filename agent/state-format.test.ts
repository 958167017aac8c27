import assert from 'node:assert/strict';
import { mkdir, mkdtempDisposable, readdir, rename, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { claimStateDirectory } from './state-format.ts';

test('unmarked state gets a marker; a newer or damaged marker is refused and kept', async () => {
  await using state = await mkdtempDisposable(join(tmpdir(), 'ts-format-'));
  const marker = join(state.path, 'format-version');
  await claimStateDirectory(state.path);
  assert.equal(await readFile(marker, 'utf8'), '7\n');
  for (const [text, error] of [
    ['8\n', /has format version 8/],
    ['', /no version number/],
  ] as const) {
    await writeFile(marker, text);
    await assert.rejects(claimStateDirectory(state.path), error);
    assert.equal(await readFile(marker, 'utf8'), text);
  }
});

async function upgradedHost(version: number, files: readonly string[] = []) {
  const host = await mkdtempDisposable(join(tmpdir(), 'ts-format-'));
  const [release, previous] = [join(host.path, 'release'), join(host.path, 'release.previous')];
  for (const directory of [release, previous]) await mkdir(directory);
  for (const file of files) await writeFile(join(previous, file), '');
  await writeFile(join(host.path, 'format-version'), `${version}\n`);
  return {
    ...host,
    format: await claimStateDirectory(host.path, release),
    state: async () => [await readFile(join(host.path, 'format-version'), 'utf8'), ...(await readdir(host.path))],
  };
}

for (const [files, capability] of [
  [[], 'upgrade-reversible'],
  [['trial'], 'upgrade-trial'],
] as const) {
  test(`a host keeps and reports the previous format version until the upgrade is finished: ${capability}`, async () => {
    await using host = await upgradedHost(6, files);
    const reports = [host.format.capabilities().slice(-2)];
    host.format.subscribe(() => reports.push(host.format.capabilities().slice(-2)));
    assert.deepEqual(await host.state(), ['6\n', 'format-version', 'release', 'release.previous']);
    await Promise.all([host.format.finishUpgrade(), host.format.finishUpgrade()]);
    assert.deepEqual(await host.state(), ['7\n', 'format-version', 'release']);
    assert.deepEqual(reports, [
      ['format-6', capability],
      ['format-6', 'format-7'],
    ]);
  });
}

test('an upgrade that skips a format version keeps no release to roll back to', async () => {
  await using host = await upgradedHost(5);
  assert.deepEqual(await host.state(), ['7\n', 'format-version', 'release']);
  assert.equal(host.format.capabilities().at(-1), 'format-7');
});

test('deleting a damaged marker keeps the way back', async () => {
  await using host = await upgradedHost(6, ['trial']);
  await rm(join(host.path, 'format-version'));
  const format = await claimStateDirectory(host.path, join(host.path, 'release'));
  assert.deepEqual(format.capabilities().slice(-2), ['format-6', 'upgrade-trial']);
  assert.deepEqual(await readdir(host.path), ['release', 'release.previous']);
});

test('an upgrade is not finished once a rollback has replaced the programs', async () => {
  await using host = await upgradedHost(6);
  await rename(join(host.path, 'release'), join(host.path, 'release.old'));
  await mkdir(join(host.path, 'release'));
  await assert.rejects(host.format.finishUpgrade(), /another release is being installed/);
  assert.deepEqual(await host.state(), ['6\n', 'format-version', 'release', 'release.old', 'release.previous']);
});

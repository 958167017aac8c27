import assert from 'node:assert/strict';
import { chmodSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { quietIo } from '../../../machine/testing/quiet-io.ts';
import { DockerHost } from './docker-host.ts';
import { readDaemon } from './survey.ts';

/** Runs `use` on this machine, with shell scripts in place of some programs. */
async function withPrograms(scripts: Record<string, string>, use: (host: DockerHost) => Promise<void>): Promise<void> {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'tallship-import-'));
  for (const [name, script] of Object.entries(scripts)) {
    writeFileSync(join(directory.path, name), `#!/bin/sh\n${script}\n`);
    chmodSync(join(directory.path, name), 0o755);
  }
  const io = quietIo({ PATH: `${directory.path}:/usr/bin:/bin`, HOME: directory.path });
  await use(new DockerHost(io, undefined, 'shop'));
}

for (const option of ['name=userns', 'name=rootless']) {
  test(`an import refuses a Docker daemon with ${option}`, () => {
    const docker = `case $3 in *json*) echo '{"SecurityOptions":["${option}"]}';; *) echo /;; esac`;
    return withPrograms({ docker }, (host) => assert.rejects(readDaemon(host, 'shop', 'cluster'), /remaps user IDs/));
  });
}

test("an import's scripts and their child shells prefer GNU's coreutils", () =>
  withPrograms({ gnusort: 'echo "GNU $1"' }, async (host) => {
    assert.equal(await host.run(`sort 'a b'; bash --norc -c 'sort c'`), 'GNU a b\nGNU c');
  }));

test('an import says that a node with only the docker shim has no Docker', () =>
  withPrograms({ docker: 'exit 127' }, (host) =>
    assert.rejects(readDaemon(host, 'shop', 'cluster'), /Docker is not installed$/),
  ));

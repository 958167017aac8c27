import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { findDockerCopies } from './imported-projects.ts';

const ofProject = (project: string, ...Names: string[]) => ({
  Names,
  State: 'running',
  Labels: { 'com.docker.compose.project': project },
});

test('a running Docker is asked for the containers of the projects that have left it', async () => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'tallship-copies-'));
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(join(root.path, name)), { recursive: true });
    writeFileSync(join(root.path, name), text);
  };
  const containers = [
    ...['shop', 'wiki'].map((name) => ({ ...ofProject(name, '/web'), State: 'exited' })),
    ofProject('shop', '/web/db', '/db'),
    ofProject('blog', '/blog'),
    { Names: ['/x'], Labels: null },
  ];
  mkdirSync(join(root.path, 'run'));
  await using docker = createServer((_, response) => response.end(JSON.stringify(containers)));
  await once(docker.listen(join(root.path, 'run/docker.sock')), 'listening');

  assert.deepEqual(await findDockerCopies(root.path), []);
  for (const [stack, phase] of Object.entries({ shop: 'done', wiki: 'done', blog: 'stopped' }))
    write(`var/lib/tallship-import/${stack}/phase`, `${phase} import-1\n`);
  write('var/lib/tallship-import/returned/lock', '');
  assert.deepEqual(await findDockerCopies(root.path), []);
  write('run/docker.pid', '99999999');
  assert.deepEqual(await findDockerCopies(root.path), []);
  write('run/docker.pid', String(process.pid));
  assert.deepEqual(await findDockerCopies(root.path), [{ stack: 'shop', containers: ['db', 'web'] }]);
});

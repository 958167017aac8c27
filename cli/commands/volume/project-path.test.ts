import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { AppError } from '../../../proto/rpc/error.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';

const copies = [
  ...['shop/data', 'staging/data', 'staging/logs'].map((projectKey) => ({ projectKey, source: `/p/${projectKey}` })),
  { projectKey: 'shop/data', source: '/old/data', status: 'stale' },
].map((copy) => ({ nodeId: 'n1', hostname: 'h1', status: 'missing', ...copy }));
const manager = await FakeManager.start({
  methods: {
    ListVolumes: async () => ({ copies }),
    MergeVolume: ({ source }) => Promise.reject(new AppError('failedPrecondition', `${source} has one copy`)),
    async MoveVolume({ source, node }) {
      if (node !== 'h2') throw new AppError('notFound', 'no such node');
      if (!source.startsWith('/p/')) throw new AppError('notFound', 'no current copy');
      return { id: 'm1', phase: 'copying' };
    },
  },
});
after(() => manager.stop());
const project = join(manager.directory, 'shop');
await mkdir(join(project, 'src'), { recursive: true });
await writeFile(join(project, 'compose.yaml'), 'services: { web: { image: web } }');

async function run(line: string, cwd = project): Promise<string> {
  const { code, out, err } = await runTsctl(line, { env: manager.env, cwd });
  return `${code} ${out}${err}`;
}

test("a move, a merge and a backup take a relative path in the project's directory", async () => {
  const moved = /^0 \/p\/shop\/data\n\.\/data of stack shop is \/p\/shop\/data\n/;
  for (const path of ['./data', 'data/']) assert.match(await run(`volume move -d ${path} h2`), moved);
  assert.match(await run('volume move -d ../data h2', join(project, 'src')), moved);
  assert.match(await run('volume merge ./data'), /\/p\/shop\/data has one copy/);
  assert.match(await run('volume backup ./data'), /\/p\/shop\/data is missing on h1/);
});

test('a path whose meaning is uncertain moves nothing, and gets the candidates', async () => {
  assert.match(await run('volume move ./logs h2'), /^3 .*\n +\.\/logs of stack staging is \/p\/staging\/logs\n$/);
  for (const path of ['./data/inner', 'data', `${project}/data`])
    assert.match(await run(`volume move ${path} h2`), /^3 .*\n +\.\/data of stack shop is \/p\/shop\/data\n/);
  assert.match(await run('volume move ./data h2', manager.directory), /^3 .*stack shop.*stack staging/s);
  assert.match(await run('volume move ./html h2'), /^3 .*if containers write to it/);
  assert.match(await run('volume move ./data h9'), /^3 .*no such node/s);
});

test('a command that replaces data or gives it up only names the path', async () => {
  for (const line of [
    'volume forget ./data h1',
    'volume adopt ./data h1',
    'volume promote ./data',
    'volume restore ./data',
    'volume rm ./data',
    'backup restore ./data',
  ])
    assert.match(await run(line), /^3 .*repeat the command.*\n +\.\/data of stack shop is \/p\/shop\/data\n$/, line);
});

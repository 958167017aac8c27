import assert from 'node:assert/strict';
import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { shopImages } from '../../deploy/stacks/shop/images.ts';
import { closeCluster, listServices, onHost, openCluster, tsctl } from './cluster.ts';

test('the commands of the getting-started page work as written', async (context) => {
  // The shared cluster has the quickstart's hosts, so only the sample stack is missing.
  const cluster = await openCluster();
  context.after(() => closeCluster(cluster));
  const deploy = join(import.meta.dirname, '../../deploy');
  await Promise.all(shopImages.map((image) => pushImage(cluster.lab, image)));
  await tsctl(cluster, ['stack', 'deploy', '-c', join(deploy, 'stacks/shop/compose.yaml'), 'shop']);

  const page = await readFile(join(deploy, 'docs/getting-started.md'), 'utf8');
  const script = [...page.matchAll(/^```sh\n(.*?)^```/gms)].map((block) => block[1]).join('');
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'tallship-tour-'));
  const command = ['env', `TMPDIR=${scratch.path}`, 'bash', '--norc', '-exc', script];
  const output = await onHost(cluster, 'h1', command, { timeoutMs: 240_000 });

  assert.match(output, /^Hello$.*^GREETING=hi$.*^Hello again$/ms);
  const left = (await listServices(cluster)).map(({ spec }) => spec.name);
  assert.deepEqual(left.sort(), ['shop_api', 'shop_redis', 'shop_web']);
});

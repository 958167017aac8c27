import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError } from '../../proto/rpc/error.ts';
import { build, builder, cachedSteps, images, output } from './testing/test-builder.ts';
import type { BuildScope } from './types.ts';

function scopeOf(owner: string): BuildScope {
  const denied = (action: string): Error => new AppError('forbidden', `cannot ${action}`);
  return { owner, mayUseImage: (name) => name === 'base', denied };
}

const scope = scopeOf('shop');

test('only builds of one scope share cached steps and cache mounts', async () => {
  const dockerfile = 'FROM base\nRUN --mount=type=cache,target=/cache ls /cache; touch /cache/token';
  for (const request of [{}, { scope: scopeOf('blog') }, { scope }]) {
    await build(dockerfile, request);
    assert.deepEqual([cachedSteps(), output()], [[], '']);
  }
  const { id } = await build(dockerfile, { scope });
  assert.deepEqual(cachedSteps(), [2]);
  assert.deepEqual([builder.hasBuilt('shop', id), builder.hasBuilt('other', id)], [true, false]);
  await build(dockerfile, { scope, noCache: true });
  assert.equal(output(), 'token\n');
});

test("a scoped build cannot read the node's other images", async () => {
  await images.tag('base', 'blog-web');
  const contexts = new Map([['alias', 'blog-web']]);
  // A short ID can consist of digits alone, which `--from` takes for the number of a stage.
  for (const name of ['blog-web', 'alias', images.inspect('base').id.slice(7, 55)]) {
    for (const dockerfile of [
      `FROM ${name}`,
      `FROM base\nCOPY --from=${name} /etc/passwd /`,
      `FROM base\nRUN --mount=from=${name},target=/other true`,
      `FROM base\nRUN --mount=type=cache,from=${name},target=/other true`,
    ])
      await assert.rejects(build(dockerfile, { scope, contexts }), /without --grant image:/, dockerfile);
  }
});

test("a scoped build gets neither the host's network nor its privileges, and the node fetches nothing for it", async () => {
  const [url, repository] = ['http://127.0.0.1:1/a.tar', 'http://127.0.0.1:1/a.git'];
  for (const [line, request, reason] of [
    ['RUN --network=host true', {}, /cannot build in the network host/],
    ['RUN true', { network: 'host' }, /cannot build in the network host/],
    ['RUN true', { network: 'blog_default' }, /cannot build in the network blog_default/],
    ['RUN --security=insecure true', {}, /cannot build with RUN --security=insecure/],
    [`ADD ${url} /`, {}, /cannot make the node fetch/],
    [`ADD ${repository} /`, {}, /cannot make the node fetch/],
    ['COPY --from=other / /', { contexts: new Map([['other', repository]]) }, /cannot make the node fetch/],
    ['', { context: repository }, /cannot make the node fetch/],
  ] as const)
    await assert.rejects(build(`FROM base\n${line}`, { scope, ...request }), reason, line);
});

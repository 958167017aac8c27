import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../proto/base/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Image, PullOptions } from '../image/index.ts';
import { ImageFetcher, type FetchPolicy } from './image-fetcher.ts';

const { signal } = new AbortController();
const hourMs = 3_600_000;
const clock = new VirtualClock(10 * hourMs);
const pulled: Image = {
  id: 'sha256:1',
  repoTags: ['web:1'],
  repoDigests: ['web@sha256:2'],
  layers: [],
  size: 0,
  parent: '',
  hidden: false,
  config: { os: 'linux', architecture: 'amd64', rootfs: { type: 'layers', diff_ids: [] } },
  lastTaggedMs: clock.now() - 2 * hourMs,
};
const built: Image = { ...pulled, repoDigests: [] };

function setUp(stored?: Image, errors: AppError[] = []): { fetcher: ImageFetcher; pulls: PullOptions[] } {
  const pulls: PullOptions[] = [];
  const pull = (_: string, options: PullOptions = {}): Promise<Image> => {
    const error = errors[pulls.push(options) - 1];
    return error === undefined ? Promise.resolve(pulled) : Promise.reject(error);
  };
  return { fetcher: new ImageFetcher({ pull, resolve: () => stored }, clock), pulls };
}

test('the pull policy and the stored image decide whether to pull', async () => {
  const cases: [Image | undefined, FetchPolicy, number][] = [
    [pulled, {}, 1],
    [built, {}, 0],
    [built, { pullPolicy: 'always' }, 1],
    [pulled, { pullPolicy: 'never' }, 0],
    [pulled, { pullPolicy: 'missing' }, 0],
    [undefined, { pullPolicy: 'missing' }, 1],
    [pulled, { pullPolicy: 'refresh', pullRefreshMs: hourMs }, 1],
    [pulled, { pullPolicy: 'refresh', pullRefreshMs: 3 * hourMs }, 0],
  ];
  for (const [stored, policy, count] of cases) {
    const { fetcher, pulls } = setUp(stored);
    await Promise.all([1, 2].map(() => fetcher.fetch('web:1', undefined, signal, policy)));
    assert.equal(pulls.length, count, JSON.stringify(policy));
  }
  await assert.rejects(setUp().fetcher.fetch('web:1', undefined, signal, { pullPolicy: 'never' }), /not on this node/);
});

test('a stored digest is pulled again only for another platform', async () => {
  const { fetcher, pulls } = setUp(pulled);
  for (const platform of ['', 'linux/amd64', 'linux/arm64'])
    await fetcher.fetch('web@sha256:2', undefined, signal, { platform });
  assert.deepEqual(
    pulls.map(({ platform }) => platform?.architecture),
    ['arm64'],
  );
});

test('the stored image is used when the registry is down, unless the policy is always', async () => {
  const down = [new AppError('unavailable', 'registry is down')];
  const { fetcher, pulls } = setUp(pulled, down);
  await fetcher.fetch('web:1', undefined, signal);
  assert.equal(pulls[0]?.isOptional, true);
  await assert.rejects(
    setUp(pulled, down).fetcher.fetch('web:1', undefined, signal, { pullPolicy: 'always' }),
    /is down/,
  );
});

test("an expired service login falls back to the node's own", async () => {
  const [login, denied] = [{ username: 'expired' }, new AppError('unauthenticated', 'denied')];
  const { fetcher, pulls } = setUp(undefined, [denied]);
  await fetcher.fetch('web:1', login, signal);
  assert.deepEqual(pulls, [{ auth: login }, { auth: undefined }]);
  await assert.rejects(setUp(undefined, [denied, denied]).fetcher.fetch('web:1', login, signal), {
    fault: { kind: 'pull-failed', params: { image: 'web:1', error: 'denied', login: 'rejected' } },
  });
});

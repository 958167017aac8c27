import assert from 'node:assert/strict';
import { statfsSync } from 'node:fs';
import { test } from 'node:test';
import { bindUsage } from './bind-usage.ts';

const space = (free: number) => ({ type: 1, blocks: 100, bsize: 10, bfree: free, bavail: free, files: 0, ffree: 0 });

test("each disk with a bind mount is reported, unless it is one of the node's own", () => {
  const disks: Record<string, number> = { '/': 1, '/srv': 20, '/media': 60 };
  const read = (path: string) => space(disks[path] ?? assert.fail());
  const binds = [
    { path: '/home/app', mountPoint: '/' },
    { path: '/media/films', mountPoint: '/media' },
    { path: '/srv/pg', mountPoint: '/srv' },
  ];
  const { bindDisks, ...fullest } = bindUsage(binds, [space(2)], read) ?? assert.fail();
  assert.deepEqual(fullest, { bindPath: '/srv/pg', bindBytes: 800, bindTotalBytes: 1000 });
  assert.deepEqual(bindDisks?.disks, [
    { paths: ['/srv/pg'], usedBytes: 800, totalBytes: 1000 },
    { paths: ['/media/films'], usedBytes: 400, totalBytes: 1000 },
  ]);
  assert.equal(bindUsage(binds.slice(0, 1), [space(2)], read), undefined);
});

test('a real file system is measured', () => {
  const binds = [{ path: '/data', mountPoint: import.meta.dirname }];
  assert.equal(bindUsage(binds, [])?.bindPath, '/data');
  assert.equal(bindUsage(binds, [statfsSync(import.meta.dirname)]), undefined);
});

test('every written path on the fullest disk is reported once', () => {
  const binds = ['/srv/b', '/srv/a', '/srv/b', '/media/c'].map((path) => ({ path, mountPoint: path.slice(0, -2) }));
  const usage = bindUsage(binds, [], (path) => space(path === '/srv' ? 1 : 50));
  assert.deepEqual([usage?.bindPath, usage?.otherBinds], ['/srv/a', { paths: ['/srv/b'] }]);
});

test('a disk without inodes is reported before one that has fewer free bytes', () => {
  const binds = ['/srv', '/media'].map((path) => ({ path, mountPoint: path }));
  const usage = bindUsage(binds, [], (path) => (path === '/srv' ? { ...space(90), files: 256 } : space(5)));
  assert.deepEqual([usage?.bindPath, usage?.bindDisks?.disks[0]?.freeInodes], ['/srv', 0]);
});

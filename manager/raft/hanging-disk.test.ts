import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { TestCluster, until } from './testing/cluster.ts';

describe('a manager whose disk hangs (needs root: freezes a small disk)', () => {
  it('transfers leadership although nothing is written, and catches up once the disk answers', async (test) => {
    const cluster = await TestCluster.create();
    const [disk, image] = [join(cluster.folder, 'n1'), join(cluster.folder, 'n1.img')];
    mkdirSync(disk);
    execFileSync('sh', ['-ec', 'truncate -s 16M "$1"; mkfs.ext4 -q "$1"; mount -o loop "$1" "$0"', disk, image]);
    test.after(async () => {
      await Promise.all(cluster.hosts.map((host) => host.stop({ handOver: false })));
      execFileSync('umount', [disk]);
      await cluster.stop();
    });
    await cluster.start(3);
    const [first] = cluster.hosts;
    assert.ok(first);
    if (!first.raft.status().leading) await (await cluster.leader()).raft.transferLeader(first.raft.raftId);
    await until(() => first.raft.status().leading);
    // All members share this event loop, which a write would block if it came right after another.
    await sleep(200);
    execFileSync('fsfreeze', ['--freeze', disk]);
    // Another process thaws the disk, even if this one is blocked or killed.
    const thaw = spawn('sh', ['-c', 'timeout 120 cat; fsfreeze --unfreeze "$0"', disk], { detached: true });
    const thawed = once(thaw, 'exit');
    try {
      await until(() => !first.raft.status().leading);
      const next = await cluster.leader();
      await next.raft.propose(Buffer.from('last'));
      await until(() => first.raft.status().cannotWrite === true);
      assert.notEqual(next, first);
      assert.deepEqual(first.journal.texts, []);
    } finally {
      thaw.stdin.end();
      await thawed;
    }
    await cluster.settle('last');
    await until(() => first.raft.status().cannotWrite === undefined);
    assert.deepEqual(first.failures, []);
  });
});

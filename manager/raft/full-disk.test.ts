import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { TestCluster, until } from './testing/cluster.ts';

describe('a manager whose disk is full (needs root: mounts a small disk)', () => {
  it('refuses writes, transfers leadership, and resumes once there is space', async (test) => {
    const cluster = await TestCluster.create();
    const disk = join(cluster.folder, 'n1');
    mkdirSync(disk);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=2m', 'tmpfs', disk]);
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
    const ballast = join(disk, 'ballast');
    try {
      writeFileSync(ballast, Buffer.alloc(4 * 1024 * 1024));
    } catch {
      // That is all there was.
    }
    const written: string[] = [];
    const write = async (): Promise<void> => {
      const text = `${written.length}`.padEnd(50_000, '.');
      await first.raft.propose(Buffer.from(text));
      written.push(text);
    };
    const fill = async (): Promise<void> => {
      for (;;) await write();
    };
    // The last one was taken before the disk was seen to be full, or after another manager took the lead.
    const reasons = /no space left on|the leader is|has not been elected|leadership was lost/;
    await assert.rejects(fill(), (error: Error) => reasons.test(error.message));
    assert.ok(first.raft.status().diskFull);
    await until(() => !first.raft.status().leading);
    const next = await cluster.leader();
    // More than fits on what is left of the small disk.
    for (let number = 0; number < 20; number += 1) await next.raft.propose(Buffer.alloc(50_000, 'y'));
    await next.raft.propose(Buffer.from('last'));
    rmSync(ballast);
    await cluster.settle('last');
    assert.equal(first.raft.status().diskFull, false);
    assert.deepEqual(first.journal.texts, next.journal.texts);
    assert.deepEqual(first.failures, []);
  });
});

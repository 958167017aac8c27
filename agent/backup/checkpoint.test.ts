import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock, type Clock } from '../../proto/base/index.ts';
import { cheapCheckpoint, type CheckpointCopy } from '../../proto/model/data/checkpoint-steps.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Container } from '../runtime/index.ts';
import { makeHost, signal, skip } from '../worker/replica/testing/test-node.ts';
import { capture, type CaptureParts } from './capture.ts';
import { CheckpointSteps } from './checkpoint.ts';

/** A node on which the container `db` writes to the replicated volume `data`, and `app` to the plain volumes `media` and `keys`. */
async function start(t: TestContext, clock: Clock = systemClock) {
  const host = makeHost(t);
  const node = await host.start();
  const { volumes } = node;
  await node.create();
  for (const name of ['media', 'keys']) await node.create(name, {});
  for (const name of ['data', 'media', 'keys']) node.sh(`echo ${name} >row`, name);
  const containers = Object.entries({ db: ['data'], app: ['media', 'keys'] }).map(([id, names]) => {
    const mounts = names.map((name) => ({ type: 'volume', name, source: volumes.inspect(name).path }));
    return { id, status: 'running', mounts } as object as Container;
  });
  const freezes: string[] = [];
  const faults = { onFreeze: async (_ids: readonly string[]): Promise<void> => undefined };
  const parts: CaptureParts = {
    stateDirectory: host.path,
    volumes,
    clock,
    disk: { minFree: '10m' },
    runtime: {
      list: () => containers,
      async whileFrozen(ids, { timeoutMs }, work) {
        freezes.push(`${ids.join('+')} ${timeoutMs}`);
        await faults.onFreeze(ids);
        return work(signal);
      },
    },
  };
  const steps = new CheckpointSteps(parts);
  return {
    node,
    parts,
    freezes,
    faults,
    staged: () => readdirSync(join(host.path, 'volumes')).filter((name) => name.startsWith('.new-')),
    rows: () =>
      volumes.checkpoints
        .list()
        .map((name) => readFileSync(join(volumes.checkpoints.pathOf(name), '_data/row'), 'utf8').trim()),
    keep: (own: Record<string, Partial<CheckpointCopy>> = {}) => {
      const copies = ['media', 'keys', 'data'].map((name) => ({ source: name, name, services: [], ...own[name] }));
      return steps.run({ type: 'keep', copies, isRequired: false, freezeTimeoutMs: 2000 }, signal);
    },
  };
}

describe("a node's checkpoint", { skip }, () => {
  it('has all data at one instant, in a freeze that every service allows', async (t) => {
    const { keep, freezes, rows } = await start(t);
    const { obstacles } = await keep({ data: { freezeTimeoutMs: 900 } });
    assert.deepEqual([obstacles, freezes, rows()], [{}, ['db+app 900'], ['data', 'keys', 'media']]);
  });

  it('has the database although a directory cannot be copied in a freeze', async (t) => {
    const { keep, faults, rows, staged } = await start(t);
    faults.onFreeze = async (ids) => {
      if (ids.includes('app')) throw new AppError('timeout', 'thawed');
    };
    const { obstacles = {}, tooCostly } = await keep();
    assert.deepEqual([Object.keys(obstacles), tooCostly, rows(), staged()], [['media', 'keys'], [], ['data'], []]);
  });

  it('has the directories although a snapshot fails, and freezes each service for as long as it allows', async (t) => {
    const { node, keep, rows, freezes, staged } = await start(t);
    t.mock.method(node.volumes, 'snapshot', () => Promise.reject(new Error('read-only file system')));
    const { obstacles = {} } = await keep({ media: { isRequired: true, freezeTimeoutMs: 60_000 } });
    assert.deepEqual([Object.keys(obstacles), rows(), staged()], [['data'], ['keys', 'media'], []]);
    assert.deepEqual(freezes, ['db+app 2000', 'app 60000']);
  });

  it("has none of a container's data if one copy cannot get its name", async (t) => {
    const { node, keep, rows, staged } = await start(t);
    const { checkpoints } = node.volumes;
    const add = checkpoints.add.bind(checkpoints);
    t.mock.method(checkpoints, 'add', (name: string, path: string) =>
      name === 'keys' ? Promise.reject(new Error('no space left on device')) : add(name, path),
    );
    const { obstacles = {} } = await keep();
    assert.deepEqual([Object.keys(obstacles), rows(), staged()], [['media', 'keys'], ['data'], []]);
  });

  it('has the database although the disk fills up during the copy', async (t) => {
    const { node, keep, faults, rows, staged } = await start(t);
    faults.onFreeze = async () => {
      node.sh('fallocate -l $(($(stat -f -c %a .) * 4))K ../../../other || true; echo more >>row || true', 'media');
      await sleep(50);
    };
    const { obstacles = {} } = await keep();
    assert.deepEqual([Object.keys(obstacles), rows(), staged()], [['media', 'keys'], ['data'], []]);
  });

  it('has the database although the disk has no room for an unchanged directory of its service', async (t) => {
    const { keep, rows, parts } = await start(t);
    t.mock.method(parts.volumes.driver, 'measure', async () => ({ bytes: 2 ** 50, inodes: 1 }));
    for (const isUnchanged of [false, true]) {
      await keep({ data: { services: ['db'] }, keys: { services: ['db'], isUnchanged } });
      assert.deepEqual(rows(), isUnchanged ? ['data'] : []);
    }
  });

  it('makes way for the local copy of a backup', async (t) => {
    const { node, parts, keep, rows } = await start(t);
    node.sh('head -c 60M /dev/urandom >large; sync -f .', 'media');
    await keep();
    node.sh('fallocate -l $(($(stat -f -c %a .) * 4 - 80000))K ../../../other', 'media');
    const options = { sources: ['media'], freezeTimeoutMs: 2000, advice: '', mayRepeat: false, signal };
    assert.equal(await capture(parts, options, async ({ method }) => method), 'freeze');
    assert.deepEqual(rows(), ['data', 'keys']);
  });

  it("is reported before the leader's time limit although a copy hangs", async (t) => {
    // Time passes only while a copy hangs, and then up to that copy's limit.
    let nowMs = 0;
    let expire = (): void => undefined;
    const clock: Clock = {
      now: () => nowMs,
      after(delayMs, callback) {
        if (delayMs <= cheapCheckpoint.measureMs) return systemClock.after(delayMs, callback);
        const atMs = nowMs + delayMs;
        expire = () => ((nowMs = atMs), callback());
        return () => undefined;
      },
    };
    const { keep, faults, rows } = await start(t, clock);
    const released = Promise.withResolvers<void>();
    faults.onFreeze = () => (expire(), released.promise);
    const { tooCostly, capturedAfterMs = Infinity } = await keep();
    assert.deepEqual([tooCostly, rows()], [['media', 'keys'], ['data']]);
    assert.ok(capturedAfterMs < nowMs && nowMs < cheapCheckpoint.totalMs);
  });
});

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { getAttribute, setAttribute } from '../../host/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { awkwardFiles, data, describeFiles, makeHost, skip, type TestNode } from './testing/test-node.ts';

const convert = (node: TestNode, isFinal: boolean): Promise<unknown> =>
  node.run({ type: 'convert', volume: data, isFinal });
const entriesOf = (node: TestNode, path = ''): string[] => readdirSync(join(node.stateDirectory, 'volumes', path));

if (skip !== false || inOwnMounts(import.meta.filename)) {
  test('copies a volume while it is in use, and switches once it is not', { skip }, async (t) => {
    const node = await makeHost(t).start();
    await node.create('data', { team: 'a' });
    node.sh(awkwardFiles);
    const row = join(node.volumes.inspect('data').path, 'row');
    setAttribute(row, 'user.note', Buffer.from('kept'));
    node.addContainer('db', 'running');
    await convert(node, false);
    await assert.rejects(convert(node, true), /in use by container db/);
    await assert.rejects(node.snapshot('s1'), /is not in the pool/);
    // Neither the size nor the time shows this change.
    node.sh('touch -r row ../stamp; printf t | dd of=row conv=notrunc; touch -r ../stamp row; rm ../stamp; touch late');
    const [files, volume] = [node.sh(describeFiles), node.volumes.inspect('data')];
    node.containers.pop();
    for (const _ of [1, 2]) await convert(node, true);
    assert.equal((await node.state())?.volume, 'pooled');
    assert.deepEqual([node.sh(describeFiles), node.volumes.inspect('data')], [files, volume]);
    assert.equal(getAttribute(row, 'user.note')?.toString(), 'kept');
    await node.volumes.close();
    assert.deepEqual(entriesOf(node), ['.pool', '.pool.img', 'data']);
  });

  test('a kill at any point of a conversion leaves the data whole, and nothing else', { skip }, async (t) => {
    const host = makeHost(t);
    let node = await host.start();
    await node.create('data', {});
    node.sh(awkwardFiles);
    for (const point of ['first', 'before the switch', 'after the switch']) {
      const files = node.sh(`echo '${point}' >>row; ${describeFiles}`);
      await node.volumes.close();
      const program = join(import.meta.dirname, 'testing/crashing-conversion.ts');
      assert.equal(spawnSync(process.execPath, [program, host.path, point], { stdio: 'ignore' }).signal, 'SIGKILL');
      node = await host.start();
      const isSwitched = point === 'after the switch';
      assert.deepEqual([node.sh(describeFiles), node.volumes.isPooled('data')], [files, isSwitched]);
      assert.deepEqual(entriesOf(node), ['.pool', '.pool.img', 'data']);
      assert.equal(entriesOf(node, '.pool/volumes').length, Number(isSwitched));
    }
  });

  test('refuses a volume that does not fit or is not a plain directory, and changes nothing', { skip }, async (t) => {
    const node = await makeHost(t, 600).start();
    await node.create('data', {});
    node.sh('fallocate -l 300M big; mkdir inner');
    await assert.rejects(convert(node, false), /not enough space for the pool .*: \d+ MiB needed, \d+ MiB available/);
    node.sh('rm big; mount -t tmpfs inner inner');
    await assert.rejects(convert(node, false), /a file system is mounted at .*inner/);
    node.sh('umount inner; cd ..; mv _data ../../elsewhere; ln -s ../../elsewhere _data');
    await assert.rejects(convert(node, false), /_data is a symbolic link/);
    assert.deepEqual(entriesOf(node), ['data']);
  });

  test('says that btrfs-progs or the kernel module is missing, and creates ordinary volumes', { skip }, async (t) => {
    const host = makeHost(t, 600);
    const node = await host.start();
    const hidden = [
      ['/dev/null', execFileSync('which', ['btrfs'], { encoding: 'utf8' }).trim(), /install btrfs-progs/],
      ['/dev/null', '/proc/filesystems', /the kernel of this node has no btrfs/],
    ] as const;
    for (const [empty, path, message] of hidden) {
      execFileSync('mount', ['--bind', empty, path]);
      try {
        await node.create();
        assert.match((await node.run({ type: 'inspect', names: ['data'] })).obstacle ?? '', message);
        await assert.rejects(convert(node, true), message);
      } finally {
        execFileSync('umount', [path]);
      }
    }
    assert.deepEqual(
      [entriesOf(node), (await node.run({ type: 'inspect', names: ['data'] })).obstacle],
      [['data'], undefined],
    );
  });
}

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createLog, VirtualClock } from '../proto/base/index.ts';
import { inOwnMounts } from '../proto/testing/own-mounts.ts';
import { probeDirectory } from './backup/probe.ts';
import { parseConfig } from './config.ts';
import { requestMountFor } from './host/index.ts';
import { waitForStateDisks, watchStateDisks } from './state-disks.ts';
import { directoryDriver } from './volume/directory-driver.ts';
import { StorageInspector } from './worker/storage/inspect.ts';

const shell = (script: string): unknown => execFileSync('sh', ['-ec', script]);
const mountDisk = (path: string): unknown => shell(`mount --mkdir -t tmpfs disk '${path}'; mkdir '${path}/data'`);
const fstab = (path: string): string => `echo 'LABEL=data ${path} ext4 nofail 0 2' >/etc/fstab`;
const units = '/etc/systemd/system/multi-user.target.wants';

/** Each layout's set-up, and the mount point that is late. The state directory is /mnt/lib/state. */
const layouts: Record<string, readonly [string, string]> = {
  'at the directory': [fstab('/mnt/lib/state/'), '/mnt/lib/state'],
  'above it': [fstab('/mnt/lib'), '/mnt/lib'],
  'below it': [fstab('/mnt/lib/state/volumes'), '/mnt/lib/state/volumes'],
  'below it that is mounted by hand': [
    fstab('/mnt/lib/state/volumes').replace('nofail', 'noauto'),
    '/mnt/lib/state/volumes',
  ],
  'behind a link': [`${fstab('/mnt/disk')}; mkdir -p /mnt/disk/data; ln -s ../disk/data /mnt/lib/state`, '/mnt/disk'],
  'behind a link below it': ['mkdir /mnt/lib/state; ln -s /mnt/disk/data /mnt/lib/state/volumes', '/mnt/disk'],
  'of a mount unit': [`mkdir -p ${units}; echo Where=/mnt/lib >${units}/mnt-lib.mount`, '/mnt/lib'],
};

if (inOwnMounts(import.meta.filename)) {
  const log = createLog({ component: 'test', level: 'silent' });
  const config = parseConfig('stateDirectory: /mnt/lib/state', 'agent.yaml');
  // An empty /run also hides the machine's systemd.
  beforeEach(() => shell('for path in /etc /mnt /run; do mount -t tmpfs empty $path; done; mkdir /mnt/lib'));
  afterEach(() => shell('umount --lazy /etc /mnt /run'));

  for (const [name, [setUp, mountPoint]] of Object.entries(layouts)) {
    test(`the agent waits for a disk ${name}, and tells clients why`, { timeout: 60_000 }, async () => {
      shell(setUp);
      const clock = new VirtualClock();
      let status = '';
      const waiting = waitForStateDisks(config, clock, log, (message) => (status = message)).then(() => true);
      while (!existsSync('/run/tallship/locked')) assert.ok(!(await Promise.race([waiting, setImmediate()])));
      await clock.advance(200_000);
      const response = Promise.withResolvers<IncomingMessage>();
      get({ socketPath: '/run/tallship/agent.sock' }, response.resolve);
      for (const message of [await text(await response.promise), readFileSync('/run/tallship/locked', 'utf8'), status])
        assert.match(message, new RegExp(`waiting for its state directory: .*${mountPoint}`));
      mountDisk(mountPoint);
      await clock.advance(1000);
      await waiting;
      assert.ok(!existsSync('/run/tallship/locked'));
    });
  }

  test('the agent needs neither an entry above its mounted disk nor a share for cluster snapshots', async () => {
    mountDisk('/mnt/lib/state');
    for (const setUp of [
      fstab('/mnt/lib'),
      fstab('/mnt/lib/state/snapshots'),
      'ln -s /mnt/gone /mnt/lib/state/snapshots',
    ]) {
      shell(setUp);
      const waiting = waitForStateDisks(config, new VirtualClock(), log);
      assert.ok(await Promise.race([waiting.then(() => true), setImmediate(false)]), setUp);
    }
  });

  for (const path of ['/mnt/lib', '/mnt/lib/state', '/mnt/lib/state/volumes']) {
    test(`the agent notices a disk that is mounted on ${path} after its start`, async () => {
      shell('mkdir -p /mnt/lib/state/volumes');
      const clock = new VirtualClock();
      const errors: Error[] = [];
      watchStateDisks(config.stateDirectory, clock, (error) => errors.push(error));
      mountDisk('/mnt/lib/state/volumes/.pool');
      await clock.advance(5000);
      assert.equal(errors.length, 0);
      mountDisk(path);
      await clock.advance(1000);
      assert.match(String(errors), /was mounted, unmounted or replaced/);
    });
  }

  test('a bind source waits for a disk below it, unless that is mounted by hand or the source is the root', () => {
    shell(`${fstab('/mnt/lib/data')}; echo '/dev/sr0 /mnt/lib/cdrom iso9660 user,noauto' >>/etc/fstab`);
    assert.match(requestMountFor('/mnt/lib') ?? '', /^\/mnt\/lib\/data is in \/etc\/fstab, but is not mounted/);
    assert.equal(new StorageInspector(directoryDriver).pathState('/mnt/lib', undefined), 'STORAGE_UNMOUNTED');
    assert.deepEqual([requestMountFor('/'), requestMountFor('/mnt/lib/other')], [undefined, undefined]);
    mountDisk('/mnt/lib/data');
    assert.equal(requestMountFor('/mnt/lib'), undefined);
  });

  test(
    'systemd is asked once to retry a failed mount, but not one that was unmounted or is noauto',
    { timeout: 60_000 },
    async (t) => {
      const { PATH } = process.env;
      t.after(() => void (process.env['PATH'] = PATH));
      process.env['PATH'] = `/run:${PATH}`;
      // Only /mnt/unmounted has been active since the boot.
      const script = 'case "$*" in show*/mnt/unmounted) echo 5 ;; show*) echo 0 ;; esac; echo "$*" >>/run/calls';
      writeFileSync('/run/systemctl', `#!/bin/sh\n${script}\n`, { mode: 0o755 });
      writeFileSync('/run/calls', '');
      writeFileSync(
        '/etc/fstab',
        'a /mnt/unmounted ext4 nofail\nb /mnt/manual ext4 noauto\nc /mnt/failed ext4 nofail\n',
      );
      const calls = (): string => readFileSync('/run/calls', 'utf8');
      for (const path of ['/mnt/unmounted', '/mnt/manual']) requestMountFor(path);
      while (calls() === '') await setImmediate();
      for (const path of ['/mnt/failed', '/mnt/failed/data']) requestMountFor(path);
      while (!calls().includes('start')) await setImmediate();
      assert.deepEqual(
        calls()
          .trim()
          .split('\n')
          .map((line) => line.replace(/ .* /, ' ')),
        ['show /mnt/unmounted', 'show /mnt/failed', 'start /mnt/failed'],
      );
    },
  );

  test('a bare mount point gets neither a task nor a backup repository', async () => {
    writeFileSync(
      '/etc/fstab',
      '# /dev/sdc /mnt/lib ext4\nUUID=1 / ext4 defaults\nLABEL=usb /mnt/my\\040usb/ ext4 nofail\n',
    );
    const path = '/mnt/my usb/data';
    shell(`mkdir -p '${path}'`);
    const stateOf = (source: string): string => new StorageInspector(directoryDriver).pathState(source, undefined);
    const probe = () => probeDirectory({ action: 'probe', path, token: 'a', mode: 'write' }, directoryDriver, '/mnt');
    assert.deepEqual([stateOf(path), stateOf('/mnt/lib')], ['STORAGE_UNMOUNTED', 'STORAGE_EMPTY']);
    await assert.rejects(probe(), /is not mounted/);
    mountDisk('/mnt/my usb');
    assert.equal(stateOf(path), 'STORAGE_EMPTY');
    assert.equal((await probe()).directory, 'marked');
  });
}

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { mountInfo } from '../host/index.ts';
import { startEngine } from './testing/test-engine.ts';

if (inOwnMounts(import.meta.filename)) {
  const engine = await startEngine('2', ['memory', 'cpu', 'cpuset', 'io']);
  after(() => engine.close());
  const post = async (path: string, body: object): Promise<Record<string, unknown>> => {
    const options = {
      socketPath: engine.socketPath,
      method: 'POST',
      path,
      headers: { 'content-type': 'application/json' },
    };
    const response = await new Promise<IncomingMessage>((resolve) =>
      request(options, resolve).end(JSON.stringify(body)),
    );
    return Object(await json(response));
  };
  const warningsOf = async (path: string, body: object): Promise<string> =>
    String((await post(path, body))['Warnings']);

  test('options without effect cause a warning, or are refused if they promise protection', async () => {
    const secured = (option: string): Promise<string> =>
      warningsOf('/containers/create', { Image: 'box', HostConfig: { SecurityOpt: [option] } });
    assert.match(await secured('label=type:web_t'), /label=type:web_t has no effect: .*SELinux/);
    assert.equal(await secured('label=disable'), '');
    const Options = { 'com.docker.network.bridge.host_binding_ipv4': '127.0.0.1' };
    assert.match(String((await post('/networks/create', { Name: 'a', Options }))['message']), /on every address/);
    const Labels = { 'com.docker.compose.project': 'shop' };
    assert.match(
      String((await post('/networks/create', { Name: 'c', Options, Labels }))['Warning']),
      /on every address/,
    );
    const { Warning } = await post('/networks/create', { Name: 'b', Options: { icc: 'false', mtu: '1400' } });
    assert.equal(Warning, 'option icc has no effect: the bridge driver has no such option');
  });

  test('on cgroup v2, create and update warn of v1-only limits and of labels that do nothing', async () => {
    const HostConfig = { MemorySwappiness: 0, OomKillDisable: true };
    assert.match(
      await warningsOf('/containers/create?name=db', { Image: 'box', HostConfig }),
      /swappiness.*OOM killer/,
    );
    assert.match(await warningsOf('/containers/db/update', { CpuRealtimePeriod: 100_000 }), /real-time CPU limits/);
    const unset = { MemorySwappiness: -1, OomKillDisable: false, PidsLimit: -1 };
    assert.equal(await warningsOf('/containers/create', { Image: 'box', HostConfig: unset }), '');
    const Labels = { 'tallship.allow-from': 'web' };
    assert.match(
      await warningsOf('/containers/create', { Image: 'box', Labels }),
      /has no effect on a container; put it on the service/,
    );
  });

  test('create and update drop a limit whose cgroup controller is missing, with a warning', async () => {
    const HostConfig = { PidsLimit: 10, Memory: 64 * 1024 * 1024 };
    const warning = 'this host has no pids cgroup controller; process limits are discarded';
    assert.equal(await warningsOf('/containers/create?name=small', { Image: 'box', HostConfig }), warning);
    assert.equal(await warningsOf('/containers/small/update', { PidsLimit: 20 }), warning);
    const { limits } = engine.runtime.get('small').config;
    assert.deepEqual([limits?.pids, limits?.memoryBytes], [undefined, HostConfig.Memory]);
  });

  test('a volume label without the one that it tunes is refused, or causes a warning where there is room for one', async () => {
    const Labels = { 'tallship.copies.interval': '1m' };
    const { message } = await post('/volumes/create', { Name: 'idle', Labels });
    assert.match(String(message), /no effect without the label tallship.copies/);
    assert.equal(engine.volumes.find('idle'), undefined);
    const Mounts = [{ Type: 'volume', Source: 'idle', Target: '/data', VolumeOptions: { Labels } }];
    assert.equal(await warningsOf('/containers/create', { Image: 'box', HostConfig: { Mounts } }), message);
  });

  test('ReadOnlyForceRecursive reaches the runtime', async () => {
    const BindOptions = { ReadOnlyForceRecursive: true };
    const Mounts = [{ Type: 'bind', Source: tmpdir(), Target: '/host', ReadOnly: true, BindOptions }];
    await post('/containers/create?name=forced', { Image: 'box', HostConfig: { Mounts } });
    assert.partialDeepStrictEqual(engine.runtime.get('forced').config.mounts, [{ forceRecursive: true }]);
  });

  test('files are copied out of and into the device of a volume while its container is stopped', async (t) => {
    const device = mkdtempSync(join(tmpdir(), 'ts-device-'));
    t.after(() => rmSync(device, { recursive: true }));
    writeFileSync(join(device, 'row'), 'kept');
    const { runtime, volumes } = engine;
    const mounts = [
      { source: 'disk', driverOptions: { type: 'none', o: 'bind', device } },
      { source: 'memory', driverOptions: { type: 'tmpfs', device: 'tmpfs' } },
    ].map((mount) => ({ type: 'volume' as const, target: `/${mount.source}`, ...mount }));
    const { id } = await runtime.create({ name: '', image: 'box', mounts });
    assert.equal((await runtime.statPath(id, '/disk/row')).size, 4);
    await runtime.copyIn(id, '/disk', (await runtime.copyOut(id, '/etc/group')).archive);
    assert.equal(readFileSync(join(device, 'group'), 'utf8'), 'root:x:0:\n');
    await assert.rejects(runtime.copyIn(id, '/memory', Readable.from([])), /is a tmpfs/);
    const { path } = volumes.inspect('disk');
    while (mountInfo().some(({ mountPoint }) => mountPoint === path)) await sleep(10, undefined, { signal: t.signal });
  });
}

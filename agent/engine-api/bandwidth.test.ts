import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { after, before, test } from 'node:test';
import Docker from 'dockerode';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { runOrThrow } from '../host/index.ts';
import { shaperOf } from '../network/bandwidth/shaper.ts';
import { startEngine, type TestEngine } from './testing/test-engine.ts';

if (inOwnMounts(import.meta.filename)) {
  let engine: TestEngine;
  let docker: Docker;
  before(async () => {
    engine = await startEngine();
    docker = new Docker({ socketPath: engine.socketPath });
  });
  after(() => engine.close());

  const create = (HostConfig: object): Promise<Docker.Container> =>
    docker.createContainer({ Image: 'box', Cmd: ['sleep', '1000'], HostConfig });
  const start = async (HostConfig: object): Promise<Docker.Container> => {
    const container = await create(HostConfig);
    await container.start();
    return container;
  };
  const shown = async (container: Docker.Container): Promise<object> =>
    Object.fromEntries(Object.entries((await container.inspect()).HostConfig).filter(([key]) => /BitsPer/.test(key)));
  const shaper = async (container: Docker.Container): Promise<string> =>
    shaperOf((await container.inspect()).NetworkSettings.SandboxKey);
  const rates = async (container: Docker.Container): Promise<string[]> => {
    const { stdout } = await runOrThrow('nsenter', [`--net=${await shaper(container)}`, 'tc', 'qdisc']);
    return [...stdout.matchAll(/tbf .* dev (\w+) .* rate (\w+)/g)].map(([, queue, rate]) => `${queue} ${rate}`);
  };

  test('limits are applied, shown, updated and kept across restarts', async () => {
    assert.equal((await docker.info()).BandwidthLimit, true);
    const container = await start({ InboundBitsPerSecond: 2e6, OutboundBitsPerSecond: 1e6 });
    assert.deepEqual(await rates(container), ['inbound 2Mbit', 'outbound 1Mbit']);
    await container.update({ OutboundBitsPerSecond: 3e6 });
    // This is how the docker CLI changes another limit.
    await container.update({ CpuShares: 512, Memory: 0 });
    assert.deepEqual(await rates(container), ['inbound 2Mbit', 'outbound 3Mbit']);
    await container.update({ InboundBitsPerSecond: 0 });
    assert.deepEqual(await shown(container), { OutboundBitsPerSecond: 3e6 });
    await container.restart({ t: 0 });
    assert.deepEqual(await rates(container), ['outbound 3Mbit']);
    await container.update({ OutboundBitsPerSecond: 0 });
    await container.restart({ t: 0 });
    assert.deepEqual([await shown(container), existsSync(await shaper(container))], [{}, false]);
  });

  test('a stopped container takes a limit for its next start, even without a network', async () => {
    const container = await create({ NetworkMode: 'none' });
    await container.update({ InboundBitsPerSecond: 1e6 });
    await container.start();
    assert.deepEqual(await rates(container), ['inbound 1Mbit']);
  });

  test('an update that the kernel rejects leaves the limit as it was', async () => {
    const container = await start({ InboundBitsPerSecond: 2e6 });
    await assert.rejects(container.update({ InboundBitsPerSecond: 5e6, CpusetMems: '999' }));
    assert.deepEqual(
      [await rates(container), await shown(container)],
      [['inbound 2Mbit'], { InboundBitsPerSecond: 2e6 }],
    );
  });

  test('absurd limits, the host network and shared namespaces are refused', async () => {
    const owner = await start({});
    const limit = { OutboundBitsPerSecond: 1e6 };
    for (const [NetworkMode, refusal] of [
      ['host', /bandwidth cannot be limited on the host network/],
      [`container:${owner.id}`, /network namespace of another container; limit that container/],
    ] as const) {
      await assert.rejects(create({ NetworkMode, ...limit }), refusal);
      await assert.rejects((await start({ NetworkMode })).update(limit), refusal);
    }
    for (const [InboundBitsPerSecond, refusal] of [
      [10, /the bandwidth limit 10bit is outside the range from 100kbit to 100gbit/],
      [-1, /InboundBitsPerSecond/],
      ['10mbit', /InboundBitsPerSecond/],
    ] as const) {
      await assert.rejects(create({ InboundBitsPerSecond }), refusal);
      await assert.rejects(owner.update({ InboundBitsPerSecond }), refusal);
    }
    assert.deepEqual(await shown(owner), {});
  });
}

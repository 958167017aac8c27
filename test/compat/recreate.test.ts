import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import Docker from 'dockerode';
import { startEngine } from '../../agent/engine-api/testing/test-engine.ts';
import type { TestEngine } from '../../agent/engine-api/testing/test-engine.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';

/* Watchtower and Portainer recreate a container by sending what inspect shows to create. Needs root. */

if (inOwnMounts(import.meta.filename)) {
  let engine: TestEngine;
  let docker: Docker;

  before(async () => {
    engine = await startEngine();
    docker = new Docker({ socketPath: engine.socketPath });
    const base = await docker.createContainer({ Image: 'box', Entrypoint: ['echo'], Cmd: ['true'] });
    await base.commit({ repo: 'echoing' });
    const db = {
      name: 'db',
      Image: 'box',
      Cmd: ['sleep', '9999'],
      ExposedPorts: { '80/tcp': {} },
      Volumes: { '/data': {} },
    };
    await (await docker.createContainer(db)).start();
  });
  after(() => engine.close());

  /** Asserts that a copy has the same settings, and returns the copy. */
  async function recreate(request: Docker.ContainerCreateOptions): Promise<Docker.ContainerInspectInfo> {
    const first = await docker.createContainer({ name: 'web', Image: 'echoing', ...request });
    const { Config, HostConfig, NetworkSettings, Path, Args } = await first.inspect();
    await first.remove();
    const NetworkingConfig = { EndpointsConfig: NetworkSettings.Networks };
    const second = await docker.createContainer({ name: 'web', ...Config, HostConfig, NetworkingConfig });
    const copy = await second.inspect();
    await second.remove();
    assert.deepEqual([copy.Config, copy.HostConfig, copy.Path, copy.Args], [Config, HostConfig, Path, Args]);
    return copy;
  }

  test("the entry point and command are merged with the image's by Docker's rules", async () => {
    const cases: [Docker.ContainerCreateOptions, string][] = [
      [{}, 'echo true'],
      [{ Cmd: [] }, 'echo true'],
      [{ Cmd: ['id'] }, 'echo id'],
      [{ Entrypoint: [] }, 'true'],
      [{ Entrypoint: ['id'] }, 'id'],
      [{ Entrypoint: [''], Cmd: ['id'] }, 'id'],
    ];
    for (const [request, command] of cases) {
      const { Path, Args } = await recreate(request);
      assert.equal([Path, ...Args].join(' '), command);
    }
    await assert.rejects(docker.createContainer({ Image: 'echoing', Entrypoint: [''] }), /no command/i);
  });

  test('links are accepted in every form', async () => {
    for (const link of ['db:store', '/db:/web/store', '/db:store'])
      assert.deepEqual((await recreate({ HostConfig: { Links: [link] } })).HostConfig.Links, ['/db:/web/store']);
  });

  test('mounts, ports, limits and shared namespaces survive the round trip', async () => {
    const cases: Docker.HostConfig[] = [
      { Binds: ['named:/a:ro', '/tmp:/b'], Tmpfs: { '/c': 'size=1m' }, VolumesFrom: ['db:ro'] },
      { Mounts: [{ Type: 'volume', Source: '', Target: '/d' }], PortBindings: { '80/tcp': [{ HostPort: '8080' }] } },
      { Memory: 64 << 20, NanoCpus: 5e8, PidsLimit: 50, RestartPolicy: { Name: 'on-failure', MaximumRetryCount: 2 } },
      { Privileged: true, NetworkMode: 'host', PidMode: 'host' },
      { NetworkMode: 'none', CapDrop: ['ALL'], SecurityOpt: ['no-new-privileges'], IpcMode: 'shareable' },
    ];
    for (const HostConfig of cases) await recreate({ HostConfig });
  });
}

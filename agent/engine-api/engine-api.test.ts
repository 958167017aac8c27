import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { after, before, test } from 'node:test';
import { buffer, json, text } from 'node:stream/consumers';
import { PassThrough, Readable } from 'node:stream';
import type { Duplex } from 'node:stream';
import Docker from 'dockerode';
import { WebSocket } from 'ws';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { tarOf } from '../image/testing/images.ts';
import { startEngine } from './testing/test-engine.ts';
import type { TestEngine } from './testing/test-engine.ts';

if (inOwnMounts(import.meta.filename)) {
  let engine: TestEngine;
  let docker: Docker;
  before(async () => {
    engine = await startEngine();
    docker = new Docker({ socketPath: engine.socketPath });
  });
  after(() => engine.close());

  /** Status and message of a request that is expected to fail. */
  const call = (method: string, path: string, body?: object): Promise<{ status: number; message: string }> =>
    new Promise((resolve, reject) => {
      const headers = { 'Content-Type': 'application/json' };
      request({ socketPath: engine.socketPath, method, path, headers }, (response) => {
        const finish = async (): Promise<void> => {
          const answer: unknown = (await text(response).then((all) => (all === '' ? {} : JSON.parse(all)))) ?? {};
          const message =
            typeof answer === 'object' && answer !== null && 'message' in answer ? String(answer.message) : '';
          resolve({ status: response.statusCode ?? 0, message });
        };
        finish().catch(reject);
      })
        .on('error', reject)
        .end(body === undefined ? '' : JSON.stringify(body));
    });

  const run = async (Cmd: string[], options: object = {}): Promise<{ code: number; output: string }> => {
    const container = await docker.createContainer({ Image: 'box', Cmd, ...options });
    const stream = await container.attach({ stream: true, stdout: true, stderr: true });
    await container.start();
    const output = frames(await buffer(stream));
    const { StatusCode: code }: { StatusCode: number } = await container.wait();
    await container.remove({ v: true });
    return { code, output };
  };

  const frames = (data: Buffer): string => {
    let result = '';
    for (let at = 0; at < data.length; at += 8 + data.readUInt32BE(at + 4)) {
      result += data.toString('utf8', at + 8, at + 8 + data.readUInt32BE(at + 4));
    }
    return result;
  };

  test('volumes are in use while their container is still being created', async (context) => {
    const users: (readonly string[])[] = [];
    context.after(engine.volumes.subscribe((_, { name }) => users.push(engine.volumes.users(name))));
    const mounts = { Volumes: { '/anonymous': {} }, HostConfig: { Binds: ['reserved:/named'] } };
    const container = await docker.createContainer({ Image: 'box', ...mounts });
    assert.deepEqual(users, [[container.id], [container.id]]);
    await container.remove({ v: true });
    await engine.volumes.remove('reserved', { mustExist: true });
  });

  test('a commit merges the request into the settings of the container, and skips zero values', async () => {
    const settings = { User: 'root', Env: ['A=1', 'B=1'], StopSignal: 'SIGINT', ExposedPorts: { '80/tcp': {} } };
    const container = await docker.createContainer({ Image: 'box', ...settings });
    const added = { Volumes: { '/v': {} }, OnBuild: ['USER 1'], Shell: ['ash'], Healthcheck: { Test: ['NONE'] } };
    const body = {
      Image: '',
      User: '',
      StopSignal: '',
      Cmd: null,
      Env: ['B=2'],
      ExposedPorts: { '81/tcp': {} },
      ...added,
    };
    assert.equal((await call('POST', `/commit?container=${container.id}&repo=merged`, body)).status, 201);
    assert.partialDeepStrictEqual((await docker.getImage('merged').inspect()).Config, {
      ...settings,
      ...added,
      Cmd: ['sh'],
      Env: ['B=2', 'A=1', 'PATH=/bin'],
      ExposedPorts: { '80/tcp': {}, '81/tcp': {} },
    });
    await container.remove();
    await docker.getImage('merged').remove();
  });

  test('an image is shown, saved, loaded and removed only for its own platform', async () => {
    await docker.getImage('box').tag({ repo: 'native' });
    const { Architecture } = await docker.getImage('native').inspect();
    const [own = '', other = ''] = [Architecture, 's390x'].map((architecture) =>
      JSON.stringify({ os: 'linux', architecture }),
    );
    const archive = await buffer(await docker.getImage('native').get());
    const load = async (platform: string): Promise<string> =>
      text(await docker.loadImage(Readable.from([archive]), { platform }));
    await assert.rejects(load(other), /contains no image for linux\/s390x/);
    assert.match(await load(own), /Loaded image: native:latest/);
    assert.equal((await call('GET', `/images/native/get?platform=${other}`)).status, 404);
    assert.equal((await call('GET', '/images/native/json?platform={')).status, 400);
    for (const [method, path] of [
      ['GET', '/json?platform'],
      ['GET', '/history?platform'],
      ['DELETE', '?platforms'],
    ] as const) {
      assert.equal((await call(method, `/images/native${path}=${other}`)).status, 404);
      assert.equal((await call(method, `/images/native${path}=${own}`)).status, 200);
    }
  });

  test("a container's Shell runs its health check, and an exec has the size that it was created with", async () => {
    const Healthcheck = { Test: ['CMD-SHELL', 'probe'], Interval: 1e8 };
    const container = await docker.createContainer({
      Image: 'box',
      Cmd: ['sleep', '999'],
      Healthcheck,
      Shell: ['echo', 'via'],
    });
    await container.start();
    const Cmd = ['sh', '-c', 'read line; stty size'];
    const exec = await container.exec({ Cmd, Tty: true, AttachStdin: true, AttachStdout: true, ConsoleSize: [21, 31] });
    const stream = await exec.start({ hijack: true, stdin: true, Tty: true });
    stream.write('\n');
    assert.match(await text(stream), /21 31/);
    let probe;
    while (probe === undefined) probe = (await container.inspect()).State.Health?.Log?.[0];
    assert.equal(probe.Output, 'via probe\n');
    await container.remove({ force: true });
  });

  test('a field is refused where the rest of the request leaves it without effect', async () => {
    const Mounts = [{ Type: 'bind', Source: '/tmp', Target: '/t', VolumeOptions: { Subpath: 'a' } }];
    for (const [path, body, message] of [
      ['/containers/create', { Image: 'box', HostConfig: { Mounts } }, /Subpath applies only to volumes/],
      ['/networks/create', { Name: 'n', IPAM: { Config: [{ Gateway: '10.9.0.1' }] } }, /requires a Subnet/],
      ['/build?outputs=[{"Type":"local"}]', {}, /use BuildKit/],
    ] as const)
      assert.match((await call('POST', path, body)).message, message);
  });

  test('a prune succeeds when its containers are removed while it runs', async (context) => {
    const create = (): Promise<Docker.Container> => docker.createContainer({ Image: 'box', Labels: { pruned: '' } });
    const [first, second] = [await create(), await create()];
    const remove = engine.runtime.remove.bind(engine.runtime);
    context.mock.method(engine.runtime, 'remove', (id: string) => remove(second.id).then(() => remove(id)), {
      times: 1,
    });
    const { ContainersDeleted } = await docker.pruneContainers({ filters: { label: ['pruned'] } });
    assert.deepEqual(ContainersDeleted, [first.id]);
  });

  test('input reaches a process that a client has attached to, with an upgrade and without', async () => {
    for (const hijack of [true, false]) {
      const container = await docker.createContainer({ Image: 'box', Cmd: ['head', '-n', '1'], OpenStdin: true });
      const stream = await container.attach({ stream: true, stdin: true, stdout: true, hijack });
      await container.start();
      stream.write('hello\n');
      assert.equal(frames(await buffer(stream.pipe(new PassThrough()))), 'hello\n');
      await container.remove({ force: true });
    }
  });

  test('who names a protocol without Connection: Upgrade gets it, if there is such a one', async () => {
    const { id } = await docker.createContainer({ Image: 'box', Cmd: ['head', '-n', '1'], OpenStdin: true });
    const path = `/containers/${id}/attach?stream=1&stdin=1&stdout=1`;
    const ask = (target: string, Upgrade: string): Promise<{ answer: IncomingMessage; stream: Duplex }> =>
      new Promise((resolve, reject) => {
        request({ socketPath: engine.socketPath, method: 'POST', path: target, headers: { Upgrade } })
          .on('upgrade', (answer, stream) => resolve({ answer, stream }))
          .on('response', (answer) => resolve({ answer, stream: answer.socket }))
          .on('error', reject)
          .end();
      });
    const { stream } = await ask(path, 'tcp');
    await docker.getContainer(id).start();
    stream.write('hello\n');
    assert.equal(frames(await buffer(stream)), 'hello\n');
    await docker.getContainer(id).remove({ force: true });
    const session = await ask('/session', 'h2c');
    assert.deepEqual([session.answer.statusCode, session.answer.headers.upgrade], [101, 'h2c']);
    session.stream.destroy();
    const refusal = await ask('/session', 'foo');
    assert.match(await text(refusal.answer), /cannot upgrade to foo/);
  });

  test('a client learns whom it talks to', async () => {
    assert.equal(String(await docker.ping()), 'OK');
    const { ApiVersion, MinAPIVersion } = await docker.version();
    assert.deepEqual([ApiVersion, MinAPIVersion], ['1.50', '1.24']);
  });

  test('errors have the status and the words that clients look for', async () => {
    const create = (body: object) => call('POST', '/containers/create?name=xx', body);
    const endpoint = { EndpointsConfig: { bridge: { IPAMConfig: { LinkLocalIPs: ['169.254.1.1'] } } } };
    const rows: readonly (readonly [Promise<{ status: number; message: string }>, number, RegExp])[] = [
      [call('GET', '/nothing'), 404, /^page not found$/],
      [call('GET', '/v1.99/info'), 400, /client version 1.99 is too new. Maximum supported API version is 1.50/],
      [call('GET', '/v1.12/info'), 400, /client version 1.12 is too old. Minimum supported API version is 1.24/],
      [call('GET', '/containers/nope/json'), 404, /^No such container: nope$/],
      [call('POST', '/containers/nope/start'), 404, /^No such container: nope$/],
      [call('GET', '/containers/json?filters={"no":["x"]}'), 400, /invalid filter 'no'/],
      [call('GET', '/containers/json?filters=x'), 400, /invalid filter/],
      [create({}), 400, /config cannot be empty/],
      [create({ Image: 'none' }), 404, /^No such image: none:latest$/],
      [create({ Image: 'box', Env: 5 }), 400, /invalid JSON: Env/],
      [create({ Image: 'box', HostConfig: { Memory: 100 } }), 400, /Minimum memory limit allowed is 6MB/],
      [create({ Image: 'box', HostConfig: { Binds: ['a b:/x'] } }), 400, /invalid characters for a local volume name/],
      [create({ Image: 'box', HostConfig: { RestartPolicy: { Name: 'maybe' } } }), 400, /unknown policy 'maybe'/],
      [
        create({ Image: 'box', NetworkingConfig: endpoint }),
        400,
        /^NetworkingConfig.EndpointsConfig.\*.IPAMConfig.LinkLocalIPs is not supported/,
      ],
      [create({ Image: 'box', HostConfig: { NetworkMode: 'bridge', CapAdd: ['FLY'] } }), 201, /^$/],
      [call('POST', '/images/create?fromImage=127.0.0.1:1/x&tag=1'), 500, /cannot reach registry 127.0.0.1:1/],
      [call('POST', '/build/prune?min-free-space=much'), 400, /parsing "much"/],
      [call('GET', '/images/none/json'), 404, /^No such image: none:latest$/],
      [call('GET', '/volumes/none'), 404, /no such volume/],
      [call('GET', '/networks/nonet'), 404, /^network nonet not found$/],
      [call('GET', '/exec/none/json'), 404, /^No such exec instance: none$/],
    ];
    for (const [answer, status, message] of rows) {
      const got = await answer;
      assert.equal(got.status, status, got.message);
      assert.match(got.message, message);
    }
    const apart = await call('POST', '/networks/host/disconnect', { Container: 'xx' });
    assert.match(`${apart.status} ${apart.message}`, /^500 container \w{64} is not connected to the network host$/);
    assert.equal((await call('POST', '/containers/xx/start')).status, 400);
    assert.equal((await call('DELETE', '/containers/xx')).status, 204);
  });

  test('a container is run, watched and asked about', async () => {
    assert.deepEqual(await run(['sh', '-c', 'echo out; echo err >&2; exit 3']), { code: 3, output: 'out\nerr\n' });
    const { output } = await run(['sh', '-c', 'id -u; pwd; hostname; echo $A'], {
      User: '7',
      WorkingDir: '/tmp',
      Hostname: 'box1',
      Env: ['A=b'],
    });
    assert.equal(output, '7\n/tmp\nbox1\nb\n');
  });

  test("a task's container is found by its Compose container_name", async () => {
    const named = { name: '', image: 'box', taskId: 't1', labels: { 'tallship.container-name': 'shop-db' } };
    await engine.runtime.create(named);
    const newest = await engine.runtime.create(named);
    assert.equal((await docker.getContainer('shop-db').inspect()).Id, newest.id);
  });

  test('the container of a task that the node does not run cannot start, and can be renamed once it has exited', async () => {
    const { id } = await engine.runtime.create({ name: 'left', image: 'box', command: ['sleep', '99'], taskId: 't2' });
    await engine.runtime.start(id);
    assert.match((await call('POST', `/containers/${id}/rename?name=kept`)).message, /its service decides that/);
    await engine.runtime.kill(id);
    assert.match((await call('POST', `/containers/${id}/start`)).message, /node no longer has its task/);
    assert.equal((await call('POST', `/containers/${id}/rename?name=kept`)).status, 204);
    assert.equal((await call('DELETE', '/containers/kept')).status, 204);
  });

  test("a locked node starts and restarts a task's container that has run, and does not prune it", async (t) => {
    const config = { name: 'held', image: 'box', command: ['sleep', '99'], taskId: 't3', labels: { locked: '' } };
    const { id } = await engine.runtime.create(config);
    const prune = () => docker.pruneContainers({ filters: { label: ['locked'] } });
    engine.node.isLocked = true;
    t.after(() => void (engine.node.isLocked = false));
    assert.match((await call('POST', `/containers/${id}/start`)).message, /has never run, and this node is locked/);
    await engine.runtime.start(id);
    const { pid } = engine.runtime.get(id);
    assert.equal((await call('POST', `/containers/${id}/restart?t=0`)).status, 204);
    assert.deepEqual([engine.runtime.get(id).status, engine.runtime.get(id).pid === pid], ['running', false]);
    for (const command of ['start', 'restart']) {
      assert.equal((await call('POST', `/containers/${id}/stop?t=0`)).status, 204);
      assert.equal((await prune()).ContainersDeleted, null);
      assert.equal((await call('POST', `/containers/${id}/${command}`)).status, 204);
      assert.equal(engine.runtime.get(id).status, 'running');
    }
    await call('POST', `/containers/${id}/stop?t=0`);
    engine.node.isLocked = false;
    assert.deepEqual((await prune()).ContainersDeleted, [id]);
  });

  test('states answer with 304 when nothing is to be done', async () => {
    const { id } = await docker.createContainer({ Image: 'box', Cmd: ['sleep', '1000'], name: 'states' });
    const statuses: number[] = [];
    for (const action of ['start', 'start', 'pause', 'pause', 'unpause', 'stop?t=0', 'stop', 'kill']) {
      statuses.push((await call('POST', `/containers/${id}/${action}`)).status);
    }
    assert.deepEqual(statuses, [204, 304, 204, 409, 204, 204, 304, 409]);
    assert.equal((await call('DELETE', '/containers/states')).status, 204);
  });

  test('an announced stop timeout replaces the configured one until it expires', async () => {
    // As PID 1, sleep ignores SIGTERM, so only the shorter of the two timeouts ends it.
    for (const [StopTimeout, query] of [
      [3600, 't=0&valid=3600'],
      [0, 't=3600&valid=0'],
    ] as const) {
      const container = await docker.createContainer({ Image: 'box', Cmd: ['sleep', '3600'], StopTimeout });
      await container.start();
      assert.equal((await call('POST', `/containers/${container.id}/stop-timeout?${query}`)).status, 204);
      await container.stop();
      assert.equal((await container.inspect()).State.ExitCode, 137);
      await container.remove();
    }
  });

  test('an anonymous volume goes with the last container that took it over', async () => {
    const first = await docker.createContainer({ Image: 'box', Volumes: { '/data': {} } });
    const heir = await docker.createContainer({ Image: 'box', HostConfig: { VolumesFrom: [first.id] } });
    const volumes = async (): Promise<number> => (await docker.listVolumes()).Volumes.length;
    const before = await volumes();
    await first.remove({ v: true });
    assert.equal(await volumes(), before);
    await heir.remove({ v: true });
    assert.equal(await volumes(), before - 1);
  });

  test('a command in a container gets input and tells its exit code', async () => {
    const container = await docker.createContainer({ Image: 'box', Cmd: ['sleep', '1000'] });
    await container.start();
    const exec = await container.exec({ Cmd: ['sh', '-c', 'cat; exit 5'], AttachStdin: true, AttachStdout: true });
    const stream: Duplex = await exec.start({ hijack: true, stdin: true });
    stream.end('typed');
    assert.equal(frames(await buffer(stream)), 'typed');
    assert.deepEqual([(await exec.inspect()).ExitCode, (await exec.inspect()).Running], [5, false]);
    await container.remove({ force: true });
  });

  test('a browser talks to a container through a WebSocket', async () => {
    const { id } = await docker.createContainer({ Image: 'box', Cmd: ['cat'], OpenStdin: true, StdinOnce: true });
    const client = new WebSocket(`ws+unix:${engine.socketPath}:/v1.50/containers/${id}/attach/ws?stream=1`);
    await once(client, 'open');
    await docker.getContainer(id).start();
    client.send('echo');
    assert.equal(String((await once(client, 'message'))[0]), 'echo');
    client.close();
    await docker.getContainer(id).remove({ force: true });
  });

  test('logs come framed, by stream, with times, and from the end', async () => {
    const container = await docker.createContainer({
      Image: 'box',
      Cmd: ['sh', '-c', 'echo e >&2; sleep 0.1; seq 1 3'],
    });
    await container.start();
    await container.wait();
    const logs = async (options: object): Promise<string> =>
      frames(await container.logs({ stdout: true, follow: false, ...options }));
    assert.equal(await logs({}), '1\n2\n3\n');
    assert.equal(await logs({ tail: 1 }), '3\n');
    assert.match(await logs({ timestamps: true, tail: 1 }), /^20\d\d-\d\d-\d\dT[\d:.]{18}Z 3\n$/);
    assert.equal(await logs({ stdout: false, stderr: true }), 'e\n');
    await container.remove();
  });

  test('lists filter as Docker does', async () => {
    const container = await docker.createContainer({ Image: 'box', name: 'listed', Labels: { a: 'b' } });
    const names = async (filters: object): Promise<string[]> =>
      (await docker.listContainers({ all: true, filters: JSON.stringify(filters) })).flatMap(({ Names }) => Names);
    assert.deepEqual(await names({ label: ['a=b'], status: ['created'], ancestor: ['box'] }), ['/listed']);
    assert.deepEqual(await names({ label: { 'a=c': true } }), []);
    assert.deepEqual(await names({ name: ['^/list'] }), ['/listed']);
    await container.remove();
  });

  test('containers of a network find each other by name, and a published port answers', async () => {
    await docker.createNetwork({ Name: 'lan' });
    const server = await docker.createContainer({
      Image: 'box',
      name: 'web',
      Cmd: ['sh', '-c', 'echo page > /tmp/f; exec httpd -f -p 80 -h /tmp'],
      ExposedPorts: { '80/tcp': {} },
      HostConfig: { NetworkMode: 'lan', PortBindings: { '80/tcp': [{ HostIp: '', HostPort: '' }] } },
    });
    await server.start();
    const fetch = ['sh', '-c', 'until wget -qO- http://web/f; do sleep 0.1; done'];
    assert.equal((await run(fetch, { HostConfig: { NetworkMode: 'lan' } })).output.split('\n').at(-2), 'page');
    const { NetworkSettings } = await server.inspect();
    assert.ok(Number(NetworkSettings.Ports['80/tcp']?.[0]?.HostPort) > 0);
    await server.remove({ force: true });
    await docker.getNetwork('lan').remove();
  });

  test('a named volume keeps its content and cannot be removed while it is used', async () => {
    const bind = { HostConfig: { Binds: ['kept:/data'] } };
    await run(['sh', '-c', 'echo 1 > /data/f'], bind);
    assert.equal((await run(['cat', '/data/f'], bind)).output, '1\n');
    const user = await docker.createContainer({ Image: 'box', ...bind });
    assert.equal((await call('DELETE', '/volumes/kept')).status, 409);
    await user.remove();
    assert.equal((await call('DELETE', '/volumes/kept')).status, 204);
  });

  test('an image is committed, described, named and removed', async () => {
    const container = await docker.createContainer({ Image: 'box', Cmd: ['sh', '-c', 'echo new > /made'] });
    await container.start();
    await container.wait();
    assert.deepEqual(await container.changes(), [{ Path: '/made', Kind: 1 }]);
    await container.commit({ repo: 'my/box', tag: '2', changes: 'CMD cat /made' });
    await container.remove();
    const made = await docker.createContainer({ Image: 'my/box:2' });
    const stream = await made.attach({ stream: true, stdout: true });
    await made.start();
    assert.equal(frames(await buffer(stream)), 'new\n');
    await made.remove({ force: true });
    const filters = encodeURIComponent('{"dangling":["false"],"until":["1h"]}');
    await call('POST', `/images/prune?filters=${filters}`);
    await docker.getImage('my/box:2').remove();
    assert.equal((await call('GET', '/images/my/box:2/json')).status, 404);
  });

  test('a build says which caches it neither reads nor writes', async () => {
    const context = Readable.from([tarOf([{ path: 'Dockerfile', content: 'FROM box' }])]);
    const options = { cachefrom: '["other"]', buildargs: { BUILDKIT_INLINE_CACHE: '1' } };
    const output = await text(await docker.buildImage(context, options));
    assert.match(output, /--cache-from has no effect.*inline cache is not supported.*Successfully built/s);
  });

  test('events tell the life of a container in order', async () => {
    const since = Math.floor(Date.now() / 1000);
    await run(['true'], { name: 'seen' });
    const filters = JSON.stringify({ container: ['seen'], type: ['container'] });
    const stream = await docker.getEvents({ since, until: Math.floor(Date.now() / 1000) + 1, filters });
    const actions = (await text(stream))
      .split('\n')
      .filter(Boolean)
      .map((line) => String(JSON.parse(line).Action));
    assert.deepEqual(actions, ['create', 'attach', 'start', 'die', 'destroy']);
  });

  test('statistics have what clients compute percentages from', async () => {
    const container = await docker.createContainer({ Image: 'box', Cmd: ['sleep', '1000'] });
    await container.start();
    const usage = await container.stats({ stream: false });
    assert.ok(usage.cpu_stats.system_cpu_usage > usage.precpu_stats.system_cpu_usage);
    assert.ok(usage.memory_stats.limit > 0);
    assert.equal(usage.pids_stats?.current, 1);
    await container.remove({ force: true });
  });

  test('the host describes itself and its disk', async () => {
    const info: unknown = await docker.info();
    assert.ok(typeof info === 'object' && info !== null && 'Driver' in info && info.Driver === 'overlay2');
    const usage: unknown = await docker.df();
    assert.ok(typeof usage === 'object' && usage !== null && 'LayersSize' in usage && Number(usage.LayersSize) > 0);
    assert.deepEqual(
      await json(await stream('/networks?filters={"name":["host"]}')).then((all) => Array.isArray(all)),
      true,
    );
  });

  const stream = (path: string): Promise<IncomingMessage> =>
    new Promise((resolve, reject) => {
      request({ socketPath: engine.socketPath, path }, resolve).on('error', reject).end();
    });
}

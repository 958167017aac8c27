import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { FakeEngine, frame, type Received } from '../../testing/fake-engine.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

const containers = [
  {
    Id: 'c'.repeat(64),
    Names: ['/web'],
    Image: 'nginx:1',
    ImageID: 'sha256:1',
    Command: 'nginx -g daemon off;',
    Created: 0,
    State: 'running',
    Status: 'Up 3 hours',
    Ports: [{ IP: '0.0.0.0', PrivatePort: 80, PublicPort: 8080, Type: 'tcp' }],
    Labels: { a: 'b' },
    Mounts: [{ Name: 'data', Source: '/v', Driver: 'local' }, { Source: '/host' }],
  },
];

describe('tsctl on one host', () => {
  let engine: FakeEngine;
  /** Resolved by `start`, because the real engine responds to a wait only after the container exits. */
  let started = Promise.withResolvers<void>();
  let isPulled = false;
  const tsctl = (line: string, stdin?: string): Promise<Outcome> =>
    runTsctl(line, { env: engine.env, cwd: engine.directory, ...(stdin === undefined ? {} : { stdin }) });
  const bodyOf = (request: string): Record<string, unknown> =>
    JSON.parse(engine.received(request)?.body.toString() ?? '{}') as Record<string, unknown>;

  before(async () => {
    engine = await FakeEngine.start(
      {
        'GET /containers/json': containers,
        'GET /containers/web/stats': {
          id: 'c'.repeat(64),
          name: '/web',
          cpu_stats: { cpu_usage: { total_usage: 50 }, system_cpu_usage: 100 },
          precpu_stats: { cpu_usage: { total_usage: 0 } },
          memory_stats: { usage: 1024, limit: 4096 },
        },
        'POST /containers/create': (request: Received, response: ServerResponse) => {
          const { Image: image } = JSON.parse(request.body.toString()) as { Image: string };
          if (image !== 'new' || isPulled) return { Id: 'c1' };
          response.writeHead(404).end(JSON.stringify({ message: 'No such image: new:latest' }));
          return undefined;
        },
        'POST /images/create': (_request: Received, response: ServerResponse) => {
          isPulled = true;
          response.end(
            `${JSON.stringify({ status: 'Pulling', id: 'layer' })}\n${JSON.stringify({ status: 'Done' })}\n`,
          );
        },
        'POST /containers/c1/start': () => started.resolve(),
        'POST /containers/c1/wait': async (_request: Received, response: ServerResponse) => {
          response.flushHeaders();
          await started.promise;
          response.end(JSON.stringify({ StatusCode: 7 }));
        },
        'POST /containers/web/exec': { Id: 'e1' },
        'GET /exec/e1/json': { ExitCode: 3 },
        'POST /containers/web/stop': undefined,
        'HEAD /containers/web/archive': (_request: Received, response: ServerResponse) => {
          const stat = Buffer.from(JSON.stringify({ name: 'tmp', mode: 2 ** 31 })).toString('base64');
          response.writeHead(200, { 'x-docker-container-path-stat': stat }).end();
        },
        'PUT /containers/web/archive': undefined,
        'POST /build': (_request: Received, response: ServerResponse) => {
          response.end(`${JSON.stringify({ stream: 'Step 1/1 : FROM x\n' })}\n${JSON.stringify({ error: 'no x' })}\n`);
        },
      },
      {
        'POST /containers/c1/attach': (socket) => {
          void started.promise.then(() => socket.end(Buffer.concat([frame(1, 'out\n'), frame(2, 'err\n')])));
        },
        'POST /exec/e1/start': (socket) => {
          // Echoes the input, split at arbitrary offsets.
          socket.on('data', (chunk: Buffer) => {
            const text = frame(1, chunk.toString().replace(/^.*\r\n\r\n/s, ''));
            socket.write(text.subarray(0, 5));
            socket.write(text.subarray(5));
          });
          socket.on('end', () => socket.end());
        },
      },
    );
  });
  after(() => engine.stop());

  it('lists containers with ports and names', async () => {
    const { out, code } = await tsctl('ps');
    assert.equal(code, 0);
    assert.match(out, /^CONTAINER ID {2,}IMAGE/);
    assert.match(
      out,
      /cccccccccccc {2,}nginx:1 {2,}"nginx -g daemon off…?;?" .*Up 3 hours {2,}0\.0\.0\.0:8080->80\/tcp {2,}web/,
    );
    assert.equal((await tsctl('ps -q --no-trunc')).out, `${'c'.repeat(64)}\n`);
    assert.equal((await tsctl("ps --format '{{.Names}}: {{.Image}}'")).out, 'web: nginx:1\n');
  });

  it("accepts Docker's template fields in ps and stats", async () => {
    const ps = await tsctl(`ps --format '{{.ID}}|{{.CreatedAt}}|{{.LocalVolumes}}|{{.Label "a"}}|{{.RunningFor}}'`);
    assert.match(ps.out, /^c{12}\|1970-01-01 00:00:00 \+0000 UTC\|1\|b\|\d+ \w+ ago\n$/);
    const fields = ['ID', 'Container', 'CPUPerc', 'MemUsage', 'MemPerc', 'NetIO', 'BlockIO', 'PIDs'];
    const stats = await tsctl(`stats web --format '${fields.map((name) => `{{.${name}}}`).join('|')}'`);
    assert.equal(stats.out, 'cccccccccccc|web|50.00%|1KiB / 4KiB|25.00%|0B / 0B|0B / 0B|0\n', stats.err);
  });

  it('run pulls a missing image, prints stdout and stderr, and returns the exit code', async () => {
    started = Promise.withResolvers();
    const { code, out, err } = await tsctl('run --rm -e A=b -p 8080:80 -v /data:/data:ro -m 64m new sh -c "exit 7"');
    assert.equal(code, 7, err);
    assert.equal(out, 'out\n');
    assert.match(err, /Unable to find image 'new' locally[\s\S]*err\n$/);
    const body = bodyOf('POST /containers/create');
    assert.deepEqual([body['Cmd'], body['Env']], [['sh', '-c', 'exit 7'], ['A=b']]);
    const host = body['HostConfig'] as Record<string, unknown>;
    assert.deepEqual(host['PortBindings'], { '80/tcp': [{ HostIp: '', HostPort: '8080' }] });
    assert.deepEqual([host['Binds'], host['Memory'], host['AutoRemove']], [['/data:/data:ro'], 67_108_864, true]);
    assert.equal(engine.received('POST /containers/c1/wait')?.query.get('condition'), 'removed');
  });

  it('forwards standard input and returns the exit code', async () => {
    const { code, out } = await tsctl('exec -i web cat', 'hello');
    assert.deepEqual([code, out], [3, 'hello']);
  });

  it('reports a failed container and continues with the others', async () => {
    const { code, out, err } = await tsctl('stop nothing web');
    assert.deepEqual([code, out], [1, 'web\n']);
    assert.match(err, /tsctl: no such thing/);
  });

  it('copies files into a directory of a container', async () => {
    writeFileSync(join(engine.directory, 'a.txt'), 'content');
    const { code, err } = await tsctl('cp a.txt web:/tmp');
    assert.equal(code, 0, err);
    const archive = engine.received('PUT /containers/web/archive')?.body;
    assert.equal(execFileSync('tar', ['-xO', 'a.txt'], { input: archive }).toString(), 'content');
  });

  it('build honours .dockerignore and reports why it failed', async () => {
    const directory = join(engine.directory, 'app');
    mkdirSync(join(directory, 'node_modules/x'), { recursive: true });
    for (const name of ['node_modules/x/big', 'node_modules/keep', 'index.js'])
      writeFileSync(join(directory, name), name);
    writeFileSync(join(directory, '.dockerignore'), 'node_modules\n!node_modules/keep\nDockerfile\n');
    writeFileSync(join(directory, 'Dockerfile'), 'FROM x\n');
    const { code, out, err } = await tsctl('build -t app --build-arg V=1 app');
    assert.deepEqual([code, out, err], [1, 'Step 1/1 : FROM x\n', 'tsctl: no x\n']);
    const request = engine.received('POST /build');
    const names = execFileSync('tar', ['-t'], { input: request?.body }).toString().trim().split('\n');
    assert.deepEqual(names.toSorted(), [
      '.dockerignore',
      'Dockerfile',
      'index.js',
      'node_modules/',
      'node_modules/keep',
    ]);
    assert.equal(request?.query.get('buildargs'), '{"V":"1"}');
  });

  it('adds a Dockerfile from standard input to the context', async () => {
    await tsctl('build -f - app', 'FROM y\n');
    const request = engine.received('POST /build');
    const name = request?.query.get('dockerfile') ?? '';
    assert.equal(execFileSync('tar', ['-xO', name], { input: request?.body }).toString(), 'FROM y\n');
  });

  it('reports an unreachable agent', async () => {
    const { code, err } = await runTsctl('ps', { env: { ...engine.env, TALLSHIP_AGENT_SOCKET: '/nowhere.sock' } });
    assert.equal(code, 4);
    assert.match(err, /cannot connect to the agent on this host/);
  });

  it('keeps logins in the file that Docker reads', async () => {
    writeFileSync(
      join(engine.directory, 'config.json'),
      JSON.stringify({ auths: { 'r.example': { auth: btoa('a:b:c') } } }),
    );
    const env = { ...engine.env, DOCKER_CONFIG: engine.directory };
    await runTsctl('pull -q r.example/web', { env });
    const header = engine.received('POST /images/create')?.headers['x-registry-auth'];
    assert.match(Buffer.from(String(header), 'base64url').toString(), /"username":"a","password":"b:c"/);
    await runTsctl('logout r.example', { env });
    assert.deepEqual(JSON.parse(readFileSync(join(engine.directory, 'config.json'), 'utf8')), { auths: {} });
  });
});

it('`ps` shows neighbouring ports as a range, and a template lists each', async (t) => {
  const published = [80, 81].flatMap((port) =>
    ['0.0.0.0', '::'].map((IP) => ({ IP, PrivatePort: port, PublicPort: 8000 + port, Type: 'udp' })),
  );
  const exposed = [82, 83].map((port) => ({ PrivatePort: port, Type: 'udp' }));
  const engine = await FakeEngine.start({
    'GET /containers/json': [{ ...containers[0], Ports: [...published, ...exposed] }],
  });
  t.after(() => engine.stop());
  const ps = async (line: string): Promise<string> => (await runTsctl(line, { env: engine.env })).out;
  assert.match(await ps('ps'), / 0\.0\.0\.0:8080-8081->80-81\/udp, \[::\]:8080-8081->80-81\/udp, 82-83\/udp /);
  assert.equal(
    await ps('ps --format {{.Ports}}'),
    '0.0.0.0:8080->80/udp, [::]:8080->80/udp, 0.0.0.0:8081->81/udp, [::]:8081->81/udp, 82/udp, 83/udp\n',
  );
});

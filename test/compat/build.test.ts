import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import Docker from 'dockerode';
import * as z from 'zod';
import { runResult } from '../../deploy/lab/run.ts';
import type { RunResult } from '../../deploy/lab/index.ts';
import { startEngine } from '../../agent/engine-api/testing/test-engine.ts';
import type { TestEngine } from '../../agent/engine-api/testing/test-engine.ts';
import { tarOf } from '../../agent/image/testing/images.ts';
import { startRegistry } from '../../agent/image/testing/registry.ts';
import { inOwnMounts } from '../../agent/runtime/testing/own-mounts.ts';
import { fetchPrograms } from '../bench/peer-programs.ts';
import { BuildClient } from './build-client.ts';

/*
 * The two ways in which people build today: Debian's command line with a session, and buildx, which is not in Debian 12 and has a client of our
 * own in its place. Needs root.
 */

/** Fetched out here: the namespaces have no way to a mirror. */
const docker = join(fetchPrograms(['docker.io']).at(-1) ?? '', 'docker');

if (inOwnMounts(import.meta.filename)) {
  const folder = mkdtempSync(join(tmpdir(), 'ts-build-'));
  const context = join(folder, 'context');
  let engine: TestEngine;
  let client: BuildClient;

  before(async () => {
    engine = await startEngine();
    client = await BuildClient.connect(engine.socketPath);
  });
  after(async () => {
    // The engine does not wait for clients that are still there.
    await engine.close();
    client.close();
    rmSync(folder, { recursive: true, force: true });
  });

  /** Makes the context anew. */
  function write(files: Readonly<Record<string, string | Buffer>>): void {
    rmSync(context, { recursive: true, force: true });
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(context, name)), { recursive: true });
      writeFileSync(join(context, name), content);
    }
  }

  /** Runs a line of shell in the context, where `docker` is Debian's with BuildKit. */
  async function run(line: string): Promise<RunResult & { readonly text: string }> {
    const environment = [`DOCKER_HOST=unix://${engine.socketPath}`, 'DOCKER_BUILDKIT=1', `HOME=${folder}`];
    const shell = `exec 2>&1; docker() { ${docker} "$@"; }; ${line}`;
    const result = await runResult('env', ['-C', context, ...environment, 'bash', '--norc', '-c', shell], {
      timeoutMs: 60_000,
    });
    return { ...result, text: `${result.stdout}${result.stderr}` };
  }

  async function expect(line: string, output: RegExp, code = 0): Promise<string> {
    const { text, code: got } = await run(line);
    assert.equal(got, code, text);
    assert.match(text, output);
    return text;
  }

  test('the command line builds with a session: only needed files cross, and none twice', async () => {
    write({
      Dockerfile: [
        'FROM box AS tools',
        'RUN echo tool > /tool',
        'FROM box',
        'WORKDIR /app',
        'COPY src src',
        'COPY --from=tools /tool .',
        'RUN --mount=type=secret,id=key cat /run/secrets/key; ls src',
      ].join('\n'),
      '.dockerignore': '**/*.log',
      'src/kept': Buffer.alloc(2_000_000, 'k'),
      'src/not.log': Buffer.alloc(9_000_000),
      unused: Buffer.alloc(9_000_000),
      key: 's3cret',
    });
    const build = 'docker build --progress=plain --secret id=key,src=key -t app:1 .';
    const first = await expect(build, /\[stage-1 2\/5\] WORKDIR \/app[^]* s3cret/);
    assert.match(first, /load build context[^]*transferring: 2\.00MB/);
    assert.match(first, /\[tools 2\/2\] RUN echo tool > \/tool/);
    assert.doesNotMatch(first, /not\.log/);
    const second = await expect(build, /\[stage-1 5\/5\] RUN[^\n]*\n[^\n]*\n#\d+ CACHED/);
    assert.doesNotMatch(second, /MB/);
    await expect('docker run --rm app:1 ls -R /app', /^\/app:\nsrc\ntool\n\n\/app\/src:\nkept\n$/);
    await expect('docker build -q .', /^sha256:[0-9a-f]{64}\n$/);
  });

  test('the command line says where a Dockerfile is wrong and what a command has said', async () => {
    write({ Dockerfile: 'FROM box\nRUN echo why; exit 3' });
    const line = 'docker build --progress=plain .';
    await expect(line, /why\n[^]*Dockerfile:2:1: .* returned a non-zero code: 3\n2 \| RUN echo why; exit 3/, 3);
    write({ Dockerfile: 'FROM box\nCOPY nothing /' });
    await expect(line, /Dockerfile:2:1: "\/nothing": not found/, 1);
  });

  test('the command line gets results as files, and gives a context as an archive', async () => {
    write({ Dockerfile: 'FROM scratch\nCOPY a b/ /out/', a: 'A', 'b/c': 'C' });
    await expect(
      'docker build -o type=local,dest=files . && find files -type f | sort',
      /files\/out\/a\nfiles\/out\/c\n$/,
    );
    await expect('docker build -o type=tar,dest=files.tar . && tar -tf files.tar', /out\/a\n/);
    await expect('tar -c Dockerfile a b | docker build -t stdin - && docker image ls -q stdin', /\n[0-9a-f]{12}\n$/);
    await expect('printf "FROM box\\nRUN echo alone" | docker build --progress=plain -', / alone\n/);
  });

  test("the command line lends the user's SSH agent", async () => {
    // In the agents' protocol: which keys are there? None.
    const [question, answer] = [Buffer.from('000000010b', 'hex'), Buffer.from('000000050c00000000', 'hex')];
    const agent = createServer((socket) =>
      socket.on('data', (asked) => asked.equals(question) && socket.write(answer)),
    );
    agent.listen(join(folder, 'agent'));
    // The only program of a minimal Debian that talks to a socket by itself.
    const talk =
      'socket S,1,1,0;connect S,pack"Sa*x",1,$ENV{SSH_AUTH_SOCK}or die$!;syswrite S,pack"NC",1,11;read S,$_,9;print unpack"H*",$_';
    write({
      Dockerfile: `FROM scratch\nCOPY . /\nRUN --mount=type=ssh,mode=0666 ["/usr/bin/perl","-e",${JSON.stringify(talk)}]`,
    });
    const libraries = execFileSync('ldd', ['/usr/bin/perl'], { encoding: 'utf8' }).match(/\/\S+/g) ?? [];
    for (const path of ['/usr/bin/perl', ...libraries]) {
      mkdirSync(dirname(join(context, path)), { recursive: true });
      copyFileSync(path, join(context, path));
    }
    try {
      await expect(`docker build --progress=plain --ssh default=${folder}/agent .`, / 000000050c00000000/);
    } finally {
      agent.close();
    }
  });

  test('dockerode builds with a session of its own', async () => {
    const rode = new Docker({ socketPath: engine.socketPath });
    const archive = tarOf([{ path: 'Dockerfile', content: 'FROM box\nRUN echo from dockerode' }]);
    const answer = await rode.buildImage(Readable.from([archive]), { t: 'rode:1', version: '2' });
    const lines = (await text(answer)).trim().split('\r\n');
    const ids = lines.map((line) => z.object({ id: z.string() }).parse(JSON.parse(line)).id);
    assert.deepEqual([...new Set(ids)], ['moby.buildkit.trace', 'moby.image.id']);
    assert.ok((await rode.getImage('rode:1').inspect()).Id.startsWith('sha256:'));
  });

  test('a client that steers its build as buildx does gets an image, progress and archives', async () => {
    write({
      Dockerfile: [
        'FROM base',
        'ARG WHO',
        'COPY --from=more f /f',
        'RUN --mount=type=secret,id=s echo $WHO $(cat /run/secrets/s /f); grep -c 10.1.2.3 /etc/hosts',
      ].join('\n'),
      'more/f': ' more',
    });
    const lent = { folders: { context, dockerfile: context, other: join(context, 'more') }, secrets: { s: 'hush' } };
    const attributes = {
      filename: 'Dockerfile',
      'build-arg:WHO': 'me',
      'label:a': 'b',
      'add-hosts': 'db=10.1.2.3',
      'context:base': 'docker-image://box',
      'context:more': 'local:other',
    };
    const moby = { type: 'moby', attributes: { name: 'steered:1' } };
    const { response, statuses } = await client.build({ ...lent, attributes, exporter: moby });
    const id = response['containerimage.digest'] ?? '';
    await expect("docker image inspect -f '{{.ID}} {{.Config.Labels.a}}' steered:1", new RegExp(`^${id} b\n$`));
    const logs = statuses.flatMap((status) => status.logs.map(({ data }) => data.toString()));
    assert.equal(logs.join(''), 'me hush more\n1\n');
    const names = new Set(statuses.flatMap((status) => status.vertexes.map(({ name }) => name)));
    assert.ok(names.has('[2/3] COPY --from=more f /f'), [...names].join('\n'));
    const { file } = await client.build({
      ...lent,
      attributes,
      exporter: { type: 'docker', attributes: { name: 'sent:1' } },
    });
    writeFileSync(join(folder, 'sent.tar'), file);
    await expect('docker image ls -q sent; docker load -i ../sent.tar', /^Loaded image: sent:1\n$/);
  });

  test("a client's own login opens registries, for what it builds from and for what it pushes", async () => {
    // The password is "secret".
    const htpasswd = 'user:$2b$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a';
    const registry = await startRegistry(join(folder, 'registry'), { htpasswd });
    try {
      const name = `${registry.host}/a/b:1`;
      const build = (dockerfile: string, exporter: object, login: readonly [string, string]): Promise<unknown> => {
        write({ Dockerfile: dockerfile });
        return client.build({ folders: { context, dockerfile: context }, attributes: {}, exporter, login });
      };
      const pushed = { type: 'image', attributes: { name, push: 'true' } };
      await assert.rejects(build('FROM box', pushed, ['user', 'wrong']), { code: 'unauthenticated' });
      await build('FROM box', pushed, ['user', 'secret']);
      await expect(`docker rmi ${name}`, /Untagged/);
      await build(`FROM ${name}`, { type: 'moby', attributes: { name: 'pulled' } }, ['user', 'secret']);
      await expect('docker image ls -q pulled', /^[0-9a-f]{12}\n$/);
    } finally {
      await registry.stop();
    }
  });

  test('such a client learns what this builder is, and what it does not do', async () => {
    const [worker] = (await client.workers()).workers;
    assert.equal(worker?.platforms[0]?.os, 'linux');
    assert.equal(worker.version?.version, 'v1.2.3');
    const { records } = await client.ask('DiskUsage', ['FilterRequest', 'DiskUsage'], {});
    assert.ok(records.length > 0);
    const solve = (request: object): Promise<unknown> =>
      client.ask('Solve', ['SolveRequest', 'SolveResponse'], { ref: 'refused', ...request });
    await assert.rejects(
      solve({ definition: { operations: [Buffer.from('x')] } }),
      /LLB definitions are not supported/,
    );
    await assert.rejects(solve({ frontend: 'gateway.v0' }), /only dockerfile\.v0 is available/);
    await assert.rejects(solve({ cache: { exports: [{ type: 'registry' }] } }), /remove --cache-to type=registry/);
    const platforms = { frontend: 'dockerfile.v0', frontendAttributes: { platform: 'linux/amd64,linux/arm64' } };
    await assert.rejects(solve(platforms), /one platform at a time/);
  });
}

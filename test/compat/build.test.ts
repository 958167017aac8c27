import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, watch, writeFileSync } from 'node:fs';
import { createServer as createHttpServer, request } from 'node:http';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import Docker from 'dockerode';
import * as z from 'zod';
import { runResult } from '../../deploy/lab/run.ts';
import type { RunResult } from '../../deploy/lab/index.ts';
import { GrpcConnection } from '../../agent/engine-api/buildkit/connection.ts';
import type { Draft } from '../../agent/engine-api/buildkit/messages.ts';
import { startEngine } from '../../agent/engine-api/testing/test-engine.ts';
import type { TestEngine } from '../../agent/engine-api/testing/test-engine.ts';
import { imageOf, tarOf } from '../../agent/image/testing/images.ts';
import { startRegistry } from '../../agent/image/testing/registry.ts';
import { startScriptedRegistry } from '../../agent/image/testing/scripted-registry.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { runTsctl } from '../../cli/testing/run-tsctl.ts';
import type { Outcome } from '../../cli/testing/run-tsctl.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { fetchPrograms } from '../bench/peer-programs.ts';

/* Builds with Debian's docker CLI, which has its own BuildKit client, and with buildx. Needs root. */

const buildx = findProgram('docker-buildx');
const withBuildx = { skip: skipUnless(buildx, 'docker-buildx is not installed; run test/install-programs') };

/** Fetched out here: the namespaces have no way to a mirror. */
const docker = join(fetchPrograms(['docker.io']).at(-1) ?? '', 'docker');

if (inOwnMounts(import.meta.filename)) {
  const folder = mkdtempSync(join(tmpdir(), 'ts-build-'));
  const context = join(folder, 'context');
  let engine: TestEngine;

  before(async () => {
    engine = await startEngine();
  });
  after(async () => {
    await engine.close();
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
    const shell = `exec 2>&1; docker() { ${docker} "$@"; }; buildx() { ${buildx} "$@"; }; ${line}`;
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
    write({ Dockerfile: 'FROM box\nRUN --mount=type=secret,id=t,required=true true' });
    await expect(line, /Dockerfile:2:1: secret t: not found/, 1);
    write({ Dockerfile: 'FROM box\nWALK' });
    await expect(line, /Dockerfile:2:1: dockerfile parse error on line 2: unknown instruction/, 1);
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
      socket.on('data', (asked: Buffer) => asked.equals(question) && socket.write(answer)),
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

  function reportedDigest(): string {
    const metadata: unknown = JSON.parse(readFileSync(join(folder, 'meta.json'), 'utf8'));
    return z.object({ 'containerimage.digest': z.string() }).parse(metadata)['containerimage.digest'];
  }

  test('buildx gets an image, progress, archives and their digests', withBuildx, async () => {
    write({
      Dockerfile: [
        'FROM base',
        'ARG WHO',
        'COPY --from=more f /f',
        'RUN --mount=type=secret,id=s echo $WHO $(cat /run/secrets/s /f); grep -c 10.1.2.3 /etc/hosts',
      ].join('\n'),
      'more/f': ' more',
      s: 'hush',
    });
    const build = [
      'buildx build --progress plain --build-arg WHO=me --label a=b --add-host db=10.1.2.3 --secret id=s,src=s',
      '--build-context base=docker-image://box --build-context more=more --metadata-file ../meta.json .',
    ].join(' ');
    await expect(`${build} -t app:2 --iidfile ../id`, /\[2\/3\] COPY --from=more f \/f[^]* me hush more\n.* 1\n/);
    const id = readFileSync(join(folder, 'id'), 'utf8');
    await expect("docker image inspect -f '{{.ID}} {{.Config.Labels.a}}' app:2", new RegExp(`^${id} b\n$`));
    await expect(`${build.replace('--progress plain', '-q')}`, new RegExp(`^${id}\n$`));
    await expect(`${build} -t sent:1 -o type=oci,dest=../sent.tar`, /CACHED[^]*exporting to oci image format/);
    await expect('tar -xOf ../sent.tar index.json', new RegExp(reportedDigest()));
    await expect('docker image ls -q sent; docker load -i ../sent.tar', /^Loaded image: sent:1\n$/);
  });

  test('buildx pushes and pulls with its own login, and reports the digest in the registry', withBuildx, async () => {
    // The password is "secret".
    const htpasswd = 'user:$2b$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a';
    const registry = await startRegistry(join(folder, 'registry'), { htpasswd });
    const logIn = (password: string): void => {
      const auths = { [registry.host]: { auth: btoa(`user:${password}`) } };
      mkdirSync(join(folder, '.docker'), { recursive: true });
      writeFileSync(join(folder, '.docker/config.json'), JSON.stringify({ auths }));
    };
    try {
      const name = `${registry.host}/a/b`;
      const push = `buildx build -q --push -t ${name} --metadata-file ../meta.json .`;
      write({ Dockerfile: 'FROM box\nRUN touch /pushed' });
      logIn('wrong');
      await expect(push, /cannot push/, 1);
      logIn('secret');
      await expect(push, /^sha256:/);
      await expect(push.replace('-q', '--progress plain'), /#\d+ naming to \S+a\/b[^]*#\d+ pushing \S+a\/b/);
      const pinned = `${name}@${reportedDigest()}`;
      await expect(`docker image inspect -f '{{.RepoDigests}}' ${name}`, new RegExp(pinned));
      await expect(`docker rmi ${name}`, /Untagged/);
      write({ Dockerfile: `FROM ${pinned}\nRUN ls /pushed` });
      await expect('buildx build --progress plain .', / \/pushed\n/);
    } finally {
      await registry.stop();
    }
  });

  /** Serves the context over HTTP, as plain files, as the repository `app.git` and as the archive `app.tgz` of `svc`. */
  async function serveContext(): Promise<{ readonly url: string } & Disposable> {
    const commit = 'git init -qb main && git add . && git -c user.name=t -c user.email=t@example commit -qm x';
    await expect(`${commit} && git update-server-info && mv .git app.git && tar -czf app.tgz -C svc .`, /^$/);
    const server = createHttpServer(({ url = '' }, response) => {
      const path = join(context, url.replace(/\?.*/, ''));
      response.writeHead(existsSync(path) ? 200 : 404).end(existsSync(path) ? readFileSync(path) : '');
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return {
      url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      [Symbol.dispose]: () => server.close(),
    };
  }

  /** A Dockerfile that prints `name` and the context's file `f`. */
  const printing = (name: string): string => `FROM box\nCOPY f /\nRUN echo ${name}-$(cat /f)`;
  const freshBuild = 'buildx build --progress plain --no-cache';

  test('buildx builds from repositories and URLs', withBuildx, async () => {
    write({
      Dockerfile: printing('top'),
      f: 'root',
      'svc/Dockerfile': printing('svc'),
      'svc/other': printing('other'),
      'svc/f': 'sub',
      alone: 'FROM box\nRUN echo alone-$((6*7))',
      named: 'FROM box\nCOPY --from=git f /a\nCOPY --from=tar f /b\nRUN cat /a /b',
    });
    using server = await serveContext();
    const [git, tar] = [`${server.url}/app.git`, `${server.url}/app.tgz`];
    for (const [args, output] of [
      [git, / top-root\n/],
      [`${git}#main:svc`, / svc-sub\n/],
      [`'${git}?branch=main&subdir=svc'`, / svc-sub\n/],
      [`-f svc/other ${git}`, / other-root\n/],
      [`-f $PWD/Dockerfile ${git}#main:svc`, / top-sub\n/],
      [`-f - ${git} <svc/other`, / other-root\n/],
      [tar, / svc-sub\n/],
      [`-f other ${tar}`, / other-sub\n/],
      [`${server.url}/alone`, / alone-42\n/],
      [`-f ${server.url}/svc/other .`, / other-root\n/],
      [`-f named --build-context git=${git}#main --build-context tar=${tar} .`, / rootsub/],
    ] as const)
      await expect(`${freshBuild} ${args}`, output);
    await expect(`${freshBuild} ${git}#absent`, /couldn't find remote ref absent/, 1);
    await expect(`${freshBuild} ${server.url}/absent.tgz`, /HTTP 404/, 1);
  });

  test('buildx never builds without a policy that it has loaded', withBuildx, async () => {
    const policy = 'package docker\ndefault allow := false\ndecision := {"allow": allow}\n';
    write({ 'svc/Dockerfile': printing('svc'), 'svc/f': 'sub', 'svc/Dockerfile.rego': policy });
    using server = await serveContext();
    const git = `${server.url}/app.git#main:svc`;
    for (const source of [git, `${server.url}/app.tgz`, 'svc'])
      assert.doesNotMatch(await expect(`${freshBuild} ${source}`, /build policies .* are not supported/, 1), /svc-sub/);
    await expect(`${freshBuild} --policy disabled=true ${git}`, / svc-sub\n/);
    write({ Dockerfile: 'FROM box', rules: '{"rules":[{"action":"DENY","selector":{"identifier":"*"}}]}' });
    await expect(`EXPERIMENTAL_BUILDKIT_SOURCE_POLICY=rules ${freshBuild} .`, /source policies are not supported/, 1);
  });

  const tsctlBuild = (args: string): Promise<Outcome> =>
    runTsctl(`-H unix://${engine.socketPath} build ${args} .`, {
      cwd: context,
      env: { HOME: folder, TOKEN: 'variable' },
    });

  test('tsctl build takes secrets from files and variables', async () => {
    const mounts = ['a', 'b', 'c', 'TOKEN', 'key'].map((id) => `--mount=type=secret,id=${id},required=true`);
    write({ Dockerfile: `FROM box\nRUN ${mounts.join(' ')} cd /run/secrets; cat a b c TOKEN key`, key: 'file' });
    const secrets = ['id=a,src=key', 'id=b,env=TOKEN', 'type=env,id=c,source=TOKEN', 'id=TOKEN', 'id=key'];
    const { out, err } = await tsctlBuild(secrets.map((secret) => `--secret ${secret}`).join(' '));
    assert.match(out, /filevariablevariablevariablefile/, err);
    for (const [secret, error] of [
      ['src=key', /id is required/],
      ['id=a,value=hush', /use id=ID,src=FILE or id=ID,env=VARIABLE\n/],
      ['id=a,type=ssh', /invalid type 'ssh'/],
      ['id=a,src=absent', /absent: no such file/],
      ['id=a,env=ABSENT', /ABSENT is not set/],
    ] as const)
      assert.match((await tsctlBuild(`--secret ${secret}`)).err, error);
  });

  test('tsctl build --push pushes the given tags and no others', async () => {
    write({ Dockerfile: 'FROM box' });
    assert.match((await tsctlBuild('--push')).err, /add --tag/);
    const registry = await startRegistry(join(folder, 'open-registry'));
    const name = `${registry.host}/pushed`;
    try {
      await tsctlBuild(`-t ${name}:local`);
      const { code, out, err } = await tsctlBuild(`-q --push -t ${name} -t ${name}:2`);
      assert.equal(code, 0, err);
      assert.match(out, /^sha256:\w+\n$/);
      const listed = await (await fetch(`http://${registry.host}/v2/pushed/tags/list`)).json();
      assert.deepEqual(
        z
          .object({ tags: z.array(z.string()) })
          .parse(listed)
          .tags.toSorted(),
        ['2', 'latest'],
      );
    } finally {
      await registry.stop();
    }
    assert.notEqual((await tsctlBuild(`--push -t ${name}`)).code, 0);
  });

  test('buildx learns what this builder is, and what it does not do', withBuildx, async () => {
    write({ Dockerfile: 'FROM box' });
    await expect('buildx inspect', /v1\.2\.3[^]*Platforms: +linux\//);
    await expect('buildx build --check .', /checks .* are not supported: remove --check/, 1);
    await expect('buildx build --cache-to type=local,dest=../cache .', /remove --cache-to type=local/, 1);
    await expect('buildx build --platform linux/amd64,linux/arm64 .', /one platform at a time/, 1);
    await expect(
      'buildx build --build-arg BUILDKIT_SYNTAX=box .',
      /unsupported frontend "gateway.v0": only dockerfile/,
      1,
    );
  });

  // buildx cannot be told to send these; buildctl and programs that use BuildKit's library do.
  test('raw LLB and other frontends are refused', async () => {
    const headers = { Connection: 'Upgrade', Upgrade: 'h2c' };
    const upgrade = request({ socketPath: engine.socketPath, method: 'POST', path: '/grpc', headers }).end();
    const socket = await new Promise<Duplex>((resolve) =>
      upgrade.on('upgrade', (_, upgraded, head) => {
        upgraded.unshift(head);
        resolve(upgraded);
      }),
    );
    const connection = new GrpcConnection(socket);
    const solve = async (draft: Draft<'SolveRequest'>): Promise<unknown> => {
      const options = { signal: AbortSignal.timeout(60_000) };
      const call = connection.open('/moby.buildkit.v1.Control/Solve', ['SolveRequest', 'SolveResponse'], options);
      call.send(draft);
      call.end();
      return await Array.fromAsync(call);
    };
    try {
      const definition = { operations: [Buffer.from('x')] };
      await assert.rejects(solve({ ref: 'llb', definition }), /LLB definitions are not supported/);
      await assert.rejects(solve({ ref: 'other', frontend: 'gateway.v0' }), /only dockerfile\.v0 is available/);
    } finally {
      connection.close();
    }
  });

  test('an image that exposes port 0 runs and is listed', async () => {
    write({ Dockerfile: 'FROM box\nEXPOSE 0 80' });
    await expect('docker build -q -t zero . && docker run -dP --name zero zero sleep 999', /^sha256:/);
    await expect("docker ps --filter expose=80 --format '{{.Ports}}' && docker rm -f zero", /->80\/tcp\nzero\n$/);
  });

  const buildMounts = (): string[] =>
    readFileSync('/proc/self/mounts', 'utf8').match(/\S*build-(?:export-)?[0-9a-f]{12}\S*/g) ?? [];

  /** Signals buildx at `moment`. The engine runs in this process, so an unhandled error in it fails the test. */
  async function interrupt(
    args: string,
    signal: NodeJS.Signals,
    moment: (child: ChildProcessWithoutNullStreams) => Promise<unknown>,
  ): Promise<void> {
    const env = { DOCKER_HOST: `unix://${engine.socketPath}`, HOME: folder };
    const child = spawn(buildx ?? '', ['build', ...args.split(' '), '.'], { cwd: context, env });
    const [exited, output] = [once(child, 'exit'), text(child.stderr)];
    await Promise.race([moment(child), exited]);
    assert.ok(child.kill(signal), 'buildx ended before it was interrupted');
    child.stdout.resume();
    assert.notEqual((await exited)[0], 0, await output);
    while (buildMounts().length > 0) await sleep(50);
    await expect('buildx du', /Total:/);
  }

  const withLimit = { ...withBuildx, timeout: 300_000 };
  for (const signal of ['SIGINT', 'SIGKILL'] as const) {
    test(`${signal} for buildx during a pull or a push ends the transfer`, withLimit, async () => {
      const image = imageOf([tarOf([{ path: 'f', content: signal }])]);
      const layer = [...image.blobs.keys()].at(-1) ?? '';
      let stalled = Promise.withResolvers<{ closed: Promise<unknown> }>();
      const registry = await startScriptedRegistry(({ method, url = '', socket }, response) => {
        if (method === 'POST') return Boolean(response.writeHead(202, { location: '/v2/a/blobs/uploads/1' }).end());
        if (method === 'GET' && url.endsWith(layer)) response.writeHead(200).flushHeaders();
        else if (method !== 'PUT' && method !== 'PATCH') return false;
        response.req.resume();
        stalled.resolve({ closed: new Promise((resolve) => socket.once('close', resolve)) });
        return true;
      });
      registry.add('1', image);
      try {
        for (const [base, args] of [
          [`${registry.host}/a:1`, '-t pulled'],
          ['box', `--push -t ${registry.host}/a:2`],
        ] as const) {
          write({ Dockerfile: `FROM ${base}` });
          stalled = Promise.withResolvers();
          await interrupt(args, signal, () => stalled.promise);
          await (
            await stalled.promise
          ).closed;
        }
        await expect('docker image ls -q pulled', /^$/);
        assert.ok(!registry.requests.some((line) => /^PUT .*manifests/.test(line)));
      } finally {
        await registry.stop();
      }
    });

    test(`${signal} for buildx during an export leaves no mount or tag`, withLimit, async () => {
      write({
        Dockerfile: 'FROM box AS a\nRUN head -c 40000000 /dev/urandom >/big\nFROM scratch\nCOPY --from=a /big /',
      });
      // Nothing reads the archive, so the export stalls.
      for (const type of ['tar', 'oci'])
        await interrupt(`-t exported -o type=${type},dest=-`, signal, ({ stdout }) => once(stdout, 'readable'));
      await expect('while docker image inspect exported >/dev/null 2>&1; do sleep 0.1; done', /^$/);
      const out = mkdtempSync(join(folder, 'out-'));
      const watcher = watch(out);
      const written = new Promise((resolve) => watcher.on('change', (event) => event === 'change' && resolve(event)));
      await interrupt(`-o type=local,dest=${out}`, signal, () => written).finally(() => watcher.close());
    });
  }

  test('cache mounts are counted, and pruned by filters and space limits', withBuildx, async () => {
    await expect('buildx prune -af && buildx du', /Total:\s+0B\n$/);
    write({ Dockerfile: 'FROM box\nRUN --mount=type=cache,target=/c head -c 3000000 /dev/zero >/c/f; touch /kept' });
    await expect('buildx build -q -t cached .', /^sha256:/);
    const mounts = 'buildx du --verbose --filter type=exec.cachemount';
    await expect(mounts, /Size:\s+3(\.\d+)?MB[^]*cached mount \/c/);
    await expect('docker system df', /Build Cache .* 3(\.\d+)?MB/);
    for (const spare of ['--filter until=1h', '--max-used-space 1gb', '--min-free-space 1', '--reserved-space 1gb'])
      await expect(`buildx prune -f ${spare}`, /^Total:\s+0B\n$/);
    await expect('docker builder prune -f --filter type=regular', /space: 0B/);
    await expect('buildx prune -f --filter colour=red', /invalid build cache filter/, 1);
    await expect('buildx prune -f --max-used-space 1mb', /Total:\s+3(\.\d+)?MB/);
    await expect(mounts, /^$/);
    await expect('docker builder prune -f && buildx build --progress plain .', /CACHED/);
    await expect(
      'docker builder prune -af && docker run --rm cached ls /kept && buildx du',
      /kept\n[^]*Total:\s+0B\n$/,
    );
  });

  test('a running build keeps its cache, and Ctrl-C leaves no process or mount', withBuildx, async () => {
    write({ Dockerfile: 'FROM box\nRUN touch /first\nRUN --mount=type=cache,target=/c echo at-$((6*7)); sleep 98765' });
    const script = [
      // Without job control, background commands ignore SIGINT.
      `set -m; ${buildx} build --progress plain . >../log 2>&1 & build=$!`,
      'until grep -qs at-42 ../log; do sleep 0.1; done',
      'buildx prune -af',
      'kill -INT $build; wait $build',
      'while buildx du | grep -qw false; do sleep 0.1; done',
      "grep -las 'sleep.9876[5]' /proc/[0-9]*/cmdline; echo end",
    ];
    const output = await expect(script.join('\n'), /^Total:\s+0B\n[^]*end\n$/);
    assert.doesNotMatch(output, /\/proc\/\d+/);
    assert.deepEqual(buildMounts(), []);
    await expect('buildx du --verbose', /touch \/first[^]*cached mount/);
  });
}

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import type { Image } from '../image/index.ts';
import { tarOf } from '../image/testing/images.ts';
import type { BuildProgress, RemoteDirectory } from './index.ts';
import {
  build,
  builder,
  cachedSteps,
  context,
  defaultPath,
  filesOf,
  directory,
  images,
  output,
  restartBuilder,
  write,
} from './testing/test-builder.ts';

test('builds an image with files, commands and settings', async () => {
  write({ 'app/run.sh': 'echo hi', 'app/skip.log': 'x', '.dockerignore': '*/*.log' });
  const image = await build(
    [
      'ARG TAG=latest',
      'FROM base:$TAG',
      'ARG NAME=nobody',
      'ENV GREETING="hello $NAME" OTHER=1',
      'WORKDIR /srv',
      'WORKDIR app',
      'COPY app .',
      'RUN echo "$GREETING $FROM_BASE" > out && pwd >> out && id -u',
      'USER user',
      'LABEL a.b="c d"',
      'EXPOSE 80 7000-7001/udp 0 81/',
      'VOLUME /data ["x"]',
      'ENTRYPOINT ["sh"]',
      'HEALTHCHECK --interval=1m30s CMD true',
      'STOPSIGNAL SIGUSR1',
    ].join('\n'),
    { buildArgs: { NAME: 'world' }, tags: ['app:1'], labels: { extra: 'x' } },
  );
  assert.deepEqual(image.repoTags, ['app:1']);
  const { config } = image.config;
  assert.deepEqual(config?.Env, ['FROM_BASE=1', `PATH=${defaultPath}`, 'GREETING=hello world', 'OTHER=1']);
  assert.equal(config?.WorkingDir, '/srv/app');
  assert.equal(config?.User, 'user');
  assert.deepEqual(config?.Labels, { 'a.b': 'c d', extra: 'x' });
  assert.deepEqual(Object.keys(config?.ExposedPorts ?? {}), ['80/tcp', '7000/udp', '7001/udp', '0/tcp', '81/tcp']);
  assert.deepEqual([config?.Entrypoint, config?.Cmd], [['sh'], undefined]);
  assert.deepEqual(config?.Healthcheck, { Test: ['CMD-SHELL', 'true'], Interval: 90e9 });
  assert.equal(config?.StopSignal, 'SIGUSR1');
  const files = await filesOf(image, 'srv/app/run.sh', 'srv/app/out', 'srv/app/skip.log', 'etc/resolv.conf', 'proc/1');
  assert.deepEqual(files, ['echo hi', 'hello world 1\n/srv/app\n', undefined, undefined, undefined]);
  assert.equal(output(), '0\n');
});

test('takes finished steps from the cache, up to the first change', async () => {
  write({ a: '1', b: '1' });
  const dockerfile = ['FROM base', 'COPY a /a', 'RUN cat /a > /first', 'COPY b /b', 'RUN cat /a /b > /second'].join(
    '\n',
  );
  const first = await build(dockerfile);
  assert.deepEqual(cachedSteps(), []);
  assert.equal((await build(dockerfile)).id, first.id);
  assert.deepEqual(cachedSteps(), [2, 3, 4, 5]);
  write({ b: '2' });
  const second = await build(dockerfile);
  assert.deepEqual(cachedSteps(), [2, 3]);
  assert.deepEqual(await filesOf(second, 'second'), ['12']);
  await build(dockerfile, { noCache: true });
  assert.deepEqual(cachedSteps(), []);
  await build('FROM base AS one\nCOPY a /a\nRUN cat /a > /first\nFROM one\nCOPY b /b', { noCache: ['one'] });
  assert.deepEqual(cachedSteps(), [5]);
  // The cache outlives the agent.
  await images.prepareRoot('build-interrupted', first.id);
  await restartBuilder();
  assert.deepEqual(images.rootIds(), []);
  await build(dockerfile);
  assert.deepEqual(cachedSteps(), [2, 3, 4, 5]);
});

test('builds only the stages that the target needs, and copies between them', async () => {
  const dockerfile = [
    'FROM base AS one',
    'RUN echo 1 > /one && chown 7:8 /one',
    'FROM base AS two',
    'RUN echo 2 > /two',
    'FROM base AS broken',
    'RUN exit 3',
    'FROM one AS both',
    'COPY --from=two /two /copied/',
    'COPY --from=0 /one /copied/',
    'COPY --from=base:latest /etc/group /copied/',
    'FROM scratch',
    'COPY --from=both --chmod=600 /copied /',
  ].join('\n');
  const image = await build(dockerfile);
  assert.equal(image.layers.length, 1);
  assert.deepEqual(await filesOf(image, 'one', 'two'), ['1\n', '2\n']);
  assert.equal((await build(dockerfile, { target: 'two' })).layers.length, 2);
  await assert.rejects(build(dockerfile, { target: 'broken' }), {
    code: 'failedPrecondition',
    message: /^Dockerfile:6:1: The command '\/bin\/sh -c exit 3' returned a non-zero code: 3\n6 \| RUN exit 3$/,
  });
  await assert.rejects(build(dockerfile, { target: 'nothing' }), /failed to reach build target nothing/);
});

test('file ownership is part of the cache key', async () => {
  const dockerfile = (owner: number): string =>
    [
      'FROM base AS made',
      `RUN echo x > /f && busybox chown ${owner} /f`,
      'FROM base',
      `USER ${owner}`,
      'WORKDIR /own',
      'USER 0',
      'COPY --from=made /f /f',
      'RUN busybox stat -c %u /f /own',
    ].join('\n');
  for (const owner of [5, 6]) {
    await build(dockerfile(owner));
    assert.equal(output(), `${owner}\n${owner}\n`);
  }
});

test('runs here-documents as scripts, and copies them as files', async () => {
  const image = await build(
    [
      'FROM base',
      'RUN <<EOF',
      'echo one > /a',
      'echo two >> /a',
      'EOF',
      'RUN <<EOF',
      '#!/bin/cat',
      'shown',
      'EOF',
      'ENV X=5',
      'COPY <<b <<"c" /to/',
      '"$X"',
      'b',
      '$X',
      'c',
      'RUN cat <<EOF > /d',
      '$X',
      'EOF',
    ].join('\n'),
  );
  assert.deepEqual(await filesOf(image, 'a', 'to/b', 'to/c', 'd'), ['one\ntwo\n', '"5"\n', '$X\n', '5\n']);
  assert.equal(output(), '#!/bin/cat\nshown\n');
});

test('mounts caches, secrets, files of context and stages, and tmpfs for a command', async () => {
  write({ 'src/f': 'source', 'src/no': 'x', '.dockerignore': 'src/no' });
  const dockerfile = (round: number): string =>
    [
      'FROM base AS tools',
      'RUN echo tool > /tool',
      'FROM base',
      'ARG DIR=/cache',
      `RUN --mount=type=cache,target=$DIR echo ${round} >> /cache/log && cat /cache/log`,
      'RUN --mount=type=secret,id=key --mount=type=secret,id=token,env=TOKEN cat /run/secrets/key && echo $TOKEN',
      'RUN --mount=target=/src --mount=type=bind,from=tools,source=/tool,target=/t ls /src/src && cat /t /src/src/f > /out',
      'RUN --mount=type=tmpfs,target=/tmp/x,size=1m touch /tmp/x/y',
    ].join('\n');
  const secrets = new Map([
    ['key', Buffer.from('k3y\n')],
    ['token', Buffer.from('t0ken')],
  ]);
  const secret = (id: string): Promise<Buffer | undefined> => Promise.resolve(secrets.get(id));
  const image = await build(dockerfile(1), { secret });
  assert.equal(output(), '1\nk3y\nt0ken\nf\n');
  assert.deepEqual(await filesOf(image, 'out', 'cache', 'run', 'src', 't', 'tmp/x'), [
    'tool\nsource',
    undefined,
    undefined,
    undefined,
    undefined,
    undefined,
  ]);
  await build(dockerfile(2), { secret });
  assert.match(output(), /^1\n2\n/);
});

test('sets mount ownership and discards writes to stage and context mounts', async () => {
  write({ f: 'f', 'd/f': 'g' });
  const show = "stat -c '%n %u:%g %a'";
  const dockerfile = [
    'FROM base AS tools',
    'RUN echo tool > /tool',
    'FROM base',
    `RUN --mount=type=cache,target=/c,uid=5,gid=6,mode=0700,sharing=private ${show} /c && touch /c/x`,
    'RUN --mount=type=cache,id=/c,target=/d,uid=5,gid=6,mode=700,sharing=private,readonly ls /d && ! touch /d/y 2>/dev/null',
    `RUN --mount=type=secret,id=key,uid=7,mode=0440,target=/k ${show} /k`,
    'RUN --mount=from=tools,target=/t,readonly=false echo spoilt > /t/tool',
    'RUN --mount=from=tools,source=tool,target=/t cat /t',
    'COPY --from=tools /tool /',
    'RUN --mount=target=/s,rw touch /s/new && ls /s',
    'RUN --mount=target=/s ! test -e /s/new && cat /s/f',
    'RUN --mount=source=d/f,target=/s cat /s',
  ].join('\n');
  const image = await build(dockerfile, { secret: () => Promise.resolve(Buffer.from('x')) });
  assert.equal(output(), '/c 5:6 700\nx\n/k 7:0 440\ntool\nDockerfile\nd\nf\nnew\nfg');
  assert.deepEqual(await filesOf(image, 'tool'), ['tool\n']);
  const refused: [string, RegExp][] = [
    ['type=cache', /a mount requires a target/],
    ['type=cache,target=/c,sharing=some', /unsupported sharing value "some"/],
    ['type=cache,target=/c,uid=root', /invalid value root for uid/],
    ['type=secret,id=none,required', /secret none: not found/],
    ['type=ssh,required', /unset ssh forward key default/],
  ];
  for (const [mount, reason] of refused) await assert.rejects(build(`FROM base\nRUN --mount=${mount} true`), reason);
});

test('copies with --parents, --exclude and --chown', async () => {
  write({ 'a/b/c.txt': 'c', 'a/b/d.md': 'd', 'a/e.md': 'e', 'a/f': 'f' });
  const image = await build(
    [
      'FROM base',
      'COPY --parents --exclude=**/*.md a /p/',
      'COPY --parents a/./b/*.txt /p/',
      'COPY --exclude=*.md a/b/* /q/',
      'COPY --link --chown=5:6 --chmod=0640 a/f /r',
      "RUN find /p /q -type f | sort && stat -c '%u:%g %a' /r",
      'SHELL ["/bin/sh", "-ec"]',
      'RUN echo $0-$-; true',
    ].join('\n'),
  );
  assert.match(output(), /^\/p\/a\/b\/c.txt\n\/p\/a\/f\n\/p\/b\/c.txt\n\/q\/c.txt\n5:6 640\n\/bin\/sh-\w*e/);
  assert.deepEqual(image.config.config?.Shell, ['/bin/sh', '-ec']);
});

test('requests only the client files that required steps copy', async () => {
  write({
    '.dockerignore': '/out/\n!out/./kept',
    Dockerfile: 'FROM base AS one\nCOPY /x/**/y z* /to/\nFROM base\nCOPY w /',
  });
  const asked: object[] = [];
  const remote: RemoteDirectory = {
    sync: async ({ into, paths, ignore }) => {
      asked.push({ paths, ignore });
      cpSync(context, into, { recursive: true });
      for (const name of ['x/1/y', 'z1', 'w']) {
        mkdirSync(dirname(join(into, name)), { recursive: true });
        writeFileSync(join(into, name), name);
      }
    },
  };
  const id = await builder.buildImage({ context: remote, dockerfileDirectory: remote, target: 'one' });
  assert.deepEqual(await filesOf(images.inspect(id), 'to/y', 'to/z1'), ['x/1/y', 'z1']);
  assert.deepEqual(asked, [
    { paths: ['Dockerfile', 'dockerfile', 'Dockerfile.dockerignore', 'dockerfile.dockerignore'], ignore: [] },
    { paths: ['.dockerignore'], ignore: [] },
    { paths: ['x', 'z*'], ignore: ['out', '!out/kept'] },
  ]);
});

test('reports a failed download while the client is still sending files', async () => {
  write({ Dockerfile: 'FROM scratch\nADD http://127.0.0.1:1/x a /to/' });
  const remote: RemoteDirectory = {
    sync: async ({ into, paths, signal }) => {
      cpSync(context, into, { recursive: true });
      if (paths.includes('a')) await once(signal, 'abort');
    },
  };
  await assert.rejects(builder.buildImage({ context: remote }), /Dockerfile:2:1: .*127\.0\.0\.1:1/);
});

test('lets named contexts override images and stages', async () => {
  const more: RemoteDirectory = {
    sync: async ({ into }) => {
      writeFileSync(join(into, '.dockerignore'), 'no');
      for (const name of ['f', 'no']) writeFileSync(join(into, name), name);
    },
  };
  const dockerfile = 'FROM nowhere AS one\nRUN false\nFROM nowhere\nCOPY --from=one f /\nCOPY --from=more . /m/';
  const image = await build(dockerfile, {
    contexts: new Map<string, string | RemoteDirectory>([
      ['nowhere', 'base'],
      ['one', more],
      ['more', more],
    ]),
  });
  assert.deepEqual(await filesOf(image, 'f', 'm/f', 'm/no'), ['f', 'f', undefined]);
});

test('a layer that --no-cache replaced is still counted and pruned', async () => {
  const dockerfile = 'FROM base AS big\nRUN busybox head -c 1000000 /dev/urandom >/replaced';
  const request = { noCache: true, target: 'big' };
  await images.remove((await build(dockerfile, request)).id);
  await build(dockerfile, { ...request, tags: ['replacing'] });
  const matches = ({ description }: { description: string }): boolean => description.includes('/replaced');
  const layerCount = (): number =>
    new Set(images.list({ all: true }).flatMap(({ layers }) => layers.map(({ chainId }) => chainId))).size;
  const count = layerCount();
  const { bytesReclaimed } = await builder.cache.prune({ matches, unusedMs: 0, keepShared: true });
  assert.ok(bytesReclaimed >= 1_000_000);
  assert.equal(layerCount(), count - 1);
  await build(dockerfile, { target: 'big' });
  assert.deepEqual(cachedSteps(), [2]);
});

test('cache mounts with another owner, mode, seed or namespace do not share a directory', async () => {
  const step = (options: string): string =>
    `RUN --mount=type=cache,target=/own${options} echo $(busybox stat -c '%u:%g %a' /own) $(ls /own) && touch /own/used`;
  const seed = ['FROM base AS seed', 'RUN busybox mkdir -m 750 /s && touch /s/seeded && busybox chown 9 /s'];
  const variants = ['', ',uid=5', ',gid=6', ',mode=0777', ',from=seed,source=/s', ',uid=5,mode=755', ''];
  await build([...seed, 'FROM base', ...variants.map(step)].join('\n'));
  assert.equal(output(), '0:0 755\n5:0 755\n0:6 755\n0:0 777\n9:0 750 seeded\n5:0 755 used\n0:0 755 used\n');
  await build(`FROM base\n${step(',rw')}`, { buildArgs: { BUILDKIT_CACHE_MOUNT_NS: 'other' } });
  assert.equal(output(), '0:0 755\n');
});

test('a cache mount is measured again only after a build has used it', async () => {
  const fill = (name: string): Promise<Image> =>
    build(`FROM base\nRUN --mount=type=cache,target=/measured busybox head -c 1000000 /dev/zero >/measured/${name}`);
  const measure = async (): Promise<{ id: string; megabytes: number }> => {
    const record = (await builder.cache.usage()).find(({ description }) =>
      description.startsWith('cached mount /measured'),
    );
    return { id: record?.id ?? '', megabytes: Math.round((record?.bytes ?? 0) / 1e6) };
  };
  await fill('a');
  const { id, megabytes } = await measure();
  assert.equal(megabytes, 1);
  // Only another walk could find this file.
  writeFileSync(join(directory, 'build/mounts', id, 'b'), Buffer.alloc(1e6));
  await build('FROM base\nRUN --mount=type=cache,target=/unrelated true');
  await builder.pruneCache();
  assert.equal((await measure()).megabytes, 1);
  await fill('c');
  assert.equal((await measure()).megabytes, 3);
});

test('ADD unpacks archives and fetches files', async () => {
  writeFileSync(join(context, 'a.tar'), tarOf([{ path: 'in/side', content: 'x' }]));
  const server = createServer((_, response) => response.end('fetched'));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  try {
    const { port } = server.address() as AddressInfo;
    const image = await build(`FROM scratch\nADD a.tar /to\nADD http://127.0.0.1:${port}/dir/file?x=1 /to/`);
    assert.deepEqual(await filesOf(image, 'to/in/side', 'to/file'), ['x', 'fetched']);
    const unnamed = await build(
      `FROM scratch\nADD http://127.0.0.1:${port}/ /to/\nADD http://127.0.0.1:${port} /named`,
    );
    assert.deepEqual(await filesOf(unnamed, 'to/__unnamed__', 'named'), ['fetched', 'fetched']);
    const wrong = `FROM scratch\nADD --checksum=sha256:${'0'.repeat(64)} http://127.0.0.1:${port}/f /`;
    await assert.rejects(build(wrong), /Dockerfile:2:1: .*digest mismatch/);
  } finally {
    server.close();
  }
});

test('a metadata-only build gets a new creation time and is cached', async () => {
  const dockerfile = 'FROM base\nENV NEW=1\nCMD ["sh"]';
  const first = await build(dockerfile);
  assert.notEqual(first.config.created, images.inspect('base').config.created);
  assert.equal((await build(dockerfile)).id, first.id);
});

test('runs the ONBUILD triggers of a base image once', async () => {
  const parent = await build('FROM base\nONBUILD RUN <<E\necho triggered > /t\nE\nONBUILD ENV T=1', {
    tags: ['parent'],
  });
  assert.deepEqual(await filesOf(parent, 't'), [undefined]);
  const child = await build('FROM parent\nRUN cat /t');
  assert.equal(output(), 'triggered\n');
  assert.equal(child.config.config?.OnBuild, undefined);
  assert.ok(child.config.config?.Env?.includes('T=1'));
});

test('equal inputs and SOURCE_DATE_EPOCH give an equal image', async () => {
  write({ a: '1' });
  const request = { noCache: true, buildArgs: { SOURCE_DATE_EPOCH: '1700000000' } };
  const dockerfile = 'FROM base\nCOPY a /x/a\nWORKDIR /y\nRUN echo $RANDOM >/dev/null; mkdir z; touch z/f';
  // Cache entries with other timestamps must not leak into the image.
  await build(dockerfile);
  const first = await build(dockerfile, { ...request, noCache: false });
  rmSync(join(context, 'a'));
  write({ a: '1' });
  assert.equal((await build(dockerfile, request)).id, first.id);
  assert.equal(first.config.created, '2023-11-14T22:13:20.000Z');
});

test('merges new layers into one on demand', async () => {
  const image = await build('FROM base\nRUN echo 1 > /a\nRUN rm /a && echo 2 > /b', { squash: true });
  assert.equal(image.layers.length, 2);
  assert.deepEqual(
    await filesOf(image, 'a', 'b', 'etc/passwd').then((files) => files.map((text) => text?.slice(0, 4))),
    [undefined, '2\n', 'root'],
  );
});

test('takes a context as an archive, with a Dockerfile anywhere in it', async () => {
  const archive = tarOf([
    { path: 'docker/File', content: 'FROM scratch\nCOPY f /' },
    { path: 'f', content: 'x' },
  ]);
  const image = await build('', { context: Readable.from([archive]), dockerfile: 'docker/File' });
  assert.deepEqual(await filesOf(image, 'f'), ['x']);
});

test('fetches a repository, archive or Dockerfile as a context URL', async () => {
  const repository = join(directory, 'repository.git');
  mkdirSync(join(repository, 'sub'), { recursive: true });
  writeFileSync(join(repository, 'sub/Dockerfile'), 'FROM scratch\nCOPY f /');
  writeFileSync(join(repository, 'sub/f'), 'from git');
  // It has no effect in a repository.
  writeFileSync(join(repository, 'sub/.dockerignore'), 'f');
  symlinkSync('/', join(repository, 'root'));
  const identity = ['-c', 'user.name=t', '-c', 'user.email=t@example'];
  for (const args of [
    ['init', '-q'],
    ['add', '.'],
    [...identity, 'commit', '-qm', 'x'],
    ['branch', 'other'],
    ['update-server-info'],
  ]) {
    execFileSync('git', args, { cwd: repository });
  }
  const server = createServer(({ url = '' }, response) => {
    const [, file] = /^\/plain\.git\/([^?]*)/.exec(url) ?? [];
    const path = join(repository, '.git', file ?? '');
    if (url === '/a.tar') response.end(tarOf([{ path: 'Dockerfile', content: 'FROM scratch\nCOPY Dockerfile /' }]));
    else if (file === undefined) response.end('FROM base');
    else if (existsSync(path)) response.end(readFileSync(path));
    else response.writeHead(404).end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  try {
    const archive = await build('', { context: `http://127.0.0.1:${port}/a.tar` });
    assert.deepEqual(await filesOf(archive, 'Dockerfile'), ['FROM scratch\nCOPY Dockerfile /']);
    assert.equal((await build('', { context: `http://127.0.0.1:${port}` })).layers.length, 1);
    const plain = await build('', { context: `http://127.0.0.1:${port}/plain.git#other:sub` });
    assert.deepEqual(await filesOf(plain, 'f'), ['from git']);
    process.env['GIT_CONFIG_COUNT'] = '1';
    process.env['GIT_CONFIG_KEY_0'] = `url.${directory}/.insteadOf`;
    process.env['GIT_CONFIG_VALUE_0'] = 'git://host.example/';
    const cloned = await build('', { context: 'git://host.example/repository.git#other:sub' });
    assert.deepEqual(await filesOf(cloned, 'f'), ['from git']);
    write({ Dockerfile: 'FROM scratch\nADD git://host.example/repository.git#other:sub /src' });
    assert.deepEqual(await filesOf(images.inspect(await builder.buildImage({ context })), 'src/f'), ['from git']);
    const url = 'git://host.example/repository.git';
    const buildArgs = { BUILDKIT_CONTEXT_KEEP_GIT_DIR: '1' };
    const kept = await build('', { context: url, dockerfileText: 'FROM scratch\nCOPY .git /a', buildArgs });
    const added = await build(`FROM scratch\nADD --keep-git-dir ${url} /`);
    const [head = ''] = await filesOf(kept, 'a/HEAD');
    assert.deepEqual(await filesOf(added, '.git/HEAD'), [head]);
    await assert.rejects(build(`FROM scratch\nADD --checksum=00000000 ${url} /`), new RegExp(`got ${head.trim()}`));
    // A symlink to / resolves to the repository's root.
    const escaped = build('', { context: 'git://host.example/repository.git#other:root' });
    await assert.rejects(escaped, /Cannot locate specified Dockerfile/);
  } finally {
    delete process.env['GIT_CONFIG_COUNT'];
    server.close();
  }
});

test('reports the position of a Dockerfile error', async () => {
  const cases: [string, RegExp][] = [
    ['RUN x', /Dockerfile:1:1: .*no build stage in current context/],
    ['FROM base\nCOPY missing /', /Dockerfile:2:1: "\/missing": not found/],
    ['FROM base\nCOPY target/*.jar /', /Dockerfile:2:1: "\/target": not found/],
    ['FROM base\nCOPY --what=1 a /', /Dockerfile:2:1: .*unknown flag: what/],
    ['FROM base\nRUN --mount=type=odd x', /unsupported mount type "odd"/],
    ['FROM base\nCOPY <<../x /\n../x', /Dockerfile:2:1: .*invalid file name "\.\.\/x"/],
    ['FROM base\n\n  ENV A', /Dockerfile:3:3: .*must have a value/],
    ['FROM base AS 1', /invalid name for build stage/],
    ['FROM base\nCOPY --from=later /a /b', /Dockerfile:2:1: .*later/],
    ['FROM nowhere', /Dockerfile:1:1: .*defaultRegistry/],
  ];
  for (const [dockerfile, reason] of cases) await assert.rejects(build(dockerfile), reason, dockerfile);
  assert.deepEqual(readdirSync(join(directory, 'build/tmp')), []);
});

test('a cancelled build stops its command and leaves nothing', async () => {
  const controller = new AbortController();
  const onProgress = (line: BuildProgress): void => {
    if (line.kind === 'output') controller.abort();
  };
  await assert.rejects(build('FROM base\nRUN echo started && sleep 1000', { signal: controller.signal, onProgress }), {
    code: 'cancelled',
  });
  assert.deepEqual(readdirSync(join(directory, 'build/tmp')), []);
  assert.deepEqual(readdirSync(join(directory, 'images/containers')), []);
});

test('the cache can be looked at and emptied', async () => {
  assert.ok(builder.cacheEntries().length > 5);
  assert.deepEqual((await builder.pruneCache()).removed, []);
  await builder.pruneCache({ all: true });
  assert.deepEqual(builder.cacheEntries(), []);
  await images.prune({ all: true });
  assert.ok(images.list({ all: true }).every(({ layers }) => layers.length === 0));
});

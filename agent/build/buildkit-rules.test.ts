import assert from 'node:assert/strict';
import { readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { tarOf } from '../image/testing/images.ts';
import { build, context, defaultPath, filesOf, output, write } from './testing/test-builder.ts';

test('matches named contexts by normalized reference', async () => {
  for (const [key, name] of [
    ['nowhere', 'docker.io/library/nowhere:latest'],
    ['docker.io/team/nowhere:1', 'team/nowhere:1'],
    ['nowhere:latest', 'nowhere'],
  ] as const) {
    const image = await build(`FROM ${name}\nCOPY --from=${name} /etc/passwd /p`, {
      contexts: new Map([[key, 'base']]),
    });
    assert.match((await filesOf(image, 'p'))[0] ?? '', /^root/);
  }
  await assert.rejects(build('FROM nowhere:2', { contexts: new Map([['nowhere', 'base']]) }), /has no registry/);
});

test('gives the directories that COPY creates the modes that BuildKit does', async () => {
  write({ f: 'f' });
  writeFileSync(join(context, 'a.tar'), tarOf([{ path: 'f', content: 'x' }]));
  await build(
    [
      'FROM base AS source',
      'RUN mkdir -m 700 /private && busybox chown 5 /private',
      'FROM base',
      'COPY --chmod=750 f /etc/octal/deep/',
      'COPY --chmod=go= f /symbolic/f',
      'ADD --chmod=700 a.tar /unpacked/',
      'COPY --from=source /private /plain',
      'COPY --from=source --chmod=770 --chown=6 /private /given',
      "RUN stat -c '%a:%u' /etc /etc/octal /etc/octal/deep /symbolic /unpacked /plain /given",
    ].join('\n'),
  );
  assert.equal(output().replaceAll('\n', ' '), '755:0 750:0 750:0 755:0 755:0 755:0 770:6 ');
});

test('COPY --parents copies the owners and modes of new parents, which are part of the cache key', async () => {
  for (const mode of [750, 711]) {
    await build(
      [
        'FROM base AS source',
        `RUN mkdir -p /etc/a/b && touch /etc/a/b/f && busybox chown 5 /etc /etc/a && busybox chmod ${mode} /etc /etc/a`,
        'FROM base',
        'COPY --from=source --parents /etc/a/b/f /',
        'COPY --from=source --parents --chmod=g=u /etc/./a/b/f /to/',
        "RUN stat -c '%a:%u' /etc /etc/a /to /to/a",
      ].join('\n'),
    );
    assert.equal(output().replaceAll('\n', ' '), `755:0 ${mode}:5 755:0 77${mode % 10}:5 `);
  }
});

test('SSH_AUTH_SOCK names the first SSH mount, unless the Dockerfile sets it', async () => {
  const sshAgent = async (_: string, path: string): Promise<boolean> => {
    writeFileSync(path, '');
    return true;
  };
  const run = 'RUN --mount=type=ssh,target=/one --mount=type=ssh,id=other,target=/two echo $SSH_AUTH_SOCK';
  await build(['FROM base', run, 'ENV SSH_AUTH_SOCK=/two', run].join('\n'), { sshAgent });
  assert.equal(output(), '/one\n/two\n');
});

test("RUN --network=default uses the build's network", async () => {
  const show = 'busybox readlink /proc/self/ns/net';
  await build(`FROM base\nRUN --network=default ${show}\nRUN --network=none ${show}`, { network: 'host' });
  const isHost = (line: string): boolean => line === readlinkSync('/proc/self/ns/net');
  assert.deepEqual(output().trim().split('\n').map(isHost), [true, false]);
});

test('scopes ARG and ENV as BuildKit does', async () => {
  const image = await build(
    [
      'ARG UNSET TARGETOS=other A=a B=${A}b',
      'FROM base${UNDECLARED} AS parent',
      'ARG INHERITED=1 SECOND=${INHERITED}2 build-date=today B UNSET TARGETOS TARGETSTAGE',
      'ENV LATE=env',
      'ARG LATE=arg EARLY=arg',
      'ENV EARLY=env PATH=/app:$PATH',
      'RUN echo $LATE $EARLY $http_proxy',
      'FROM parent AS child',
      'ARG INHERITED',
      'RUN echo $INHERITED $SECOND $B ${UNSET-unset} $TARGETOS $TARGETSTAGE $LATE',
    ].join('\n'),
    { buildArgs: { UNDECLARED: ':wrong', INHERITED: '7', HTTP_PROXY: 'proxy' } },
  );
  assert.equal(output(), 'arg env proxy\n7 72 ab unset other child env\n');
  assert.deepEqual(image.config.config?.Env, ['FROM_BASE=1', `PATH=/app:${defaultPath}`, 'LATE=env', 'EARLY=env']);
});

test('resolves wildcards and several sources as BuildKit does', async () => {
  write({
    a: 'a',
    b: 'b',
    'd/x.so': 'x',
    'd/e/y.so': 'y',
    'NOTES.md': 'n',
    '.dockerignore': '\uFEFFb*\r\nnotes.md\r\n',
  });
  symlinkSync('d', join(context, 'link'));
  const image = await build(
    [
      'FROM scratch',
      'WORKDIR /app',
      'COPY a NOTES.md b* none* d/*.none /app',
      'COPY none* /nothing/',
      'COPY link/*.so /linked/',
      'COPY d a /merged',
      'COPY **/*.so /shallow/',
      'COPY --parents ./d/./e/y.so /one/',
      'COPY --parents ./d/e/y.so /two/',
    ].join('\n'),
  );
  const present = ['app/a', 'app/NOTES.md', 'linked/x.so', 'merged/a', 'shallow/x.so', 'one/e/y.so', 'two/d/e/y.so'];
  assert.deepEqual(await filesOf(image, ...present), ['a', 'n', 'x', 'a', 'x', 'y', 'y']);
  assert.deepEqual(await filesOf(image, 'app/b', 'nothing', 'shallow/y.so'), [undefined, undefined, undefined]);
});

test('accepts the forms of here-documents and mounts that BuildKit accepts', async () => {
  write({ f: 'f\n' });
  await build(
    [
      'FROM base',
      'WORKDIR /app',
      'COPY << A /note',
      '\\"${U:-"x"}',
      'A',
      'RUN << "B"',
      'cat /note',
      'B',
      'RUN echo $(( 1 << 3 ))',
      'RUN --mount=type=bind,source=. cat f',
      'RUN --mount="type=TMPFS,target=/t,size=1.5MiB,rw" --mount=type=secret,source=key,ro cat /run/secrets/key',
    ].join('\n'),
    { secret: (id) => Promise.resolve(Buffer.from(id)) },
  );
  assert.equal(output(), '""x"\n8\nf\nkey');
  await assert.rejects(build('FROM base\nCOPY --from=b /a /a\nFROM base AS b', { target: '0' }), /earlier build stage/);
});

/** Covers the answers that Amazon S3 and MinIO give, but SeaweedFS does not. `history.test.ts` uses a real server. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { Bucket } from './bucket.ts';
import { historyDaysOf } from './lifecycle.ts';
import { checkProtection } from './protection.ts';
import { filesAt, listVersions, type FileVersion } from './versions.ts';

type Answer = readonly [status: number, body?: string, versionId?: string];
type Script = (line: string, request: IncomingMessage) => Answer | undefined;

const failure = (status: number, code: string): Answer => [status, `<Error><Code>${code}</Code></Error>`];
const entry = (key: string, id: string): string =>
  `<Version><Key>${key}</Key><VersionId>${id}</VersionId><ETag>&quot;0&quot;</ETag><LastModified>2026-01-01T00:00:00Z</LastModified></Version>`;

/** A bucket whose server answers as `script` says, and otherwise like a protected bucket. */
async function bucketWith(t: TestContext, script: Script): Promise<Bucket> {
  let content = '';
  const usual = (line: string): Answer => {
    if (/^PUT [^?]*$/.test(line)) return [200, '', 'file'];
    if (/^DELETE [^?]*$/.test(line)) return [204, '', 'marker'];
    if (/^GET .*versionId=/.test(line)) return [200, content];
    if (/^GET .*versions=/.test(line)) return [200, `<ListVersionsResult>${entry('a', 'file')}</ListVersionsResult>`];
    if (/^GET .*versioning=/.test(line))
      return [200, '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'];
    return line.startsWith('GET') ? failure(404, 'NoSuchLifecycleConfiguration') : failure(403, 'AccessDenied');
  };
  const respond = async (request: IncomingMessage): Promise<Answer> => {
    const body = Buffer.concat(await request.toArray()).toString();
    const line = `${request.method} ${request.url}`;
    content ||= body;
    return script(line, request) ?? usual(line);
  };
  const server = createServer((request, response) => {
    void respond(request).then(([status, body, id]) =>
      response.writeHead(status, id === undefined ? {} : { 'x-amz-version-id': id }).end(body),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/bucket`;
  return new Bucket({ url, region: '', accessKeyId: 'id', secretAccessKey: 'secret', caCertificate: '' }, t.signal);
}

const countRule =
  '<Rule><NoncurrentVersionExpiration><NewerNoncurrentVersions>3</NewerNoncurrentVersions></NoncurrentVersionExpiration></Rule>';
const cases: readonly (readonly [string, RegExp, Answer, string])[] = [
  ['a server without bucket policies', /^PUT .*policy/, failure(501, 'NotImplemented'), 'BUCKET_PROTECTED'],
  [
    'a denial inside the answer to several deletions',
    /^POST/,
    [200, failure(200, 'AccessDenied')[1] ?? ''],
    'BUCKET_PROTECTED',
  ],
  ['Object Lock with a key that may delete versions', /^DELETE .*versionId=marker/, [204], 'BUCKET_UNPROTECTED'],
  ['a version that a write has replaced', /^GET .*versionId/, [200, 'replaced\n'], 'BUCKET_UNPROTECTED'],
  [
    'a version that a forced deletion has removed',
    /^GET .*versionId/,
    failure(404, 'NoSuchVersion'),
    'BUCKET_UNPROTECTED',
  ],
  [
    'a rule that counts versions',
    /^GET .*lifecycle/,
    [200, `<LifecycleConfiguration>${countRule}</LifecycleConfiguration>`],
    'BUCKET_UNPROTECTED',
  ],
  ['a bucket policy that the key might delete', /^GET .*policy/, [200, '{}'], 'BUCKET_UNKNOWN'],
  ['a 403 that is not about rights', /^DELETE .*versionId/, failure(403, 'RequestTimeTooSkewed'), 'BUCKET_UNKNOWN'],
  ["a proxy's 403", /^PUT .*versioning/, [403, 'Forbidden'], 'BUCKET_UNKNOWN'],
  ['versions that cannot be listed', /^GET .*versions=/, failure(403, 'AccessDenied'), 'BUCKET_UNKNOWN'],
];

for (const [name, pattern, answer, state] of cases)
  test(`${name} gives ${state}`, async (t) => {
    using bucket = await bucketWith(t, (line) => (pattern.test(line) ? answer : undefined));
    assert.equal((await checkProtection(bucket)).state, state);
  });

test('the versioning is written back only if it is enabled, and exactly as the server has it', async (t) => {
  const withMfa = '<Status>Enabled</Status><MfaDelete>Enabled</MfaDelete>';
  for (const setting of ['', '<Status>Suspended</Status>', withMfa]) {
    const document = `<VersioningConfiguration>${setting}</VersioningConfiguration>`;
    const written: unknown[] = [];
    using bucket = await bucketWith(t, (line, { headers }) => {
      if (/^PUT .*versioning=/.test(line)) written.push(headers['x-amz-content-sha256']);
      return /^GET .*versioning=/.test(line) ? [200, document] : undefined;
    });
    await checkProtection(bucket);
    assert.deepEqual(written, setting === withMfa ? [hash('sha256', document)] : []);
  }
});

test("a listing follows the server to the bucket's region, and through full pages", async (t) => {
  const page = Array.from({ length: 1000 }, (_, index) => entry('a&amp;b', `${index}`)).join('');
  const next =
    '<IsTruncated>true</IsTruncated><NextKeyMarker>a&amp;b</NextKeyMarker><NextVersionIdMarker>999</NextVersionIdMarker>';
  using bucket = await bucketWith(t, (line, { headers }) => {
    if (!headers.authorization?.includes('/eu-west-1/')) return [400, '<Error><Region>eu-west-1</Region></Error>'];
    const isSecond = line.endsWith('&key-marker=a%26b&version-id-marker=999');
    return [200, `<ListVersionsResult>${isSecond ? entry('c', 'last') : page + next}</ListVersionsResult>`];
  });
  const versions = await Array.fromAsync(listVersions(bucket, ''));
  assert.deepEqual([versions.length, versions[0]?.file, versions.at(-1)?.file], [1001, 'a&b', 'c']);
});

test('a file has the newest version that is not later than the time, and a deletion wins a tie', async () => {
  const version = (versionId: string, atMs: number): FileVersion => ({
    file: 'a',
    versionId,
    atMs,
    bytes: 0,
    isDeletion: versionId === 'gone',
  });
  const history = [version('third', 3), version('gone', 3), version('second', 2), version('first', 1)];
  for (const versions of [history, history.toReversed()]) {
    const found = await Promise.all([0, 1, 2, 3].map((atMs) => filesAt(versions, atMs)));
    assert.deepEqual(
      found.map((files) => files.get('a')?.versionId),
      [undefined, 'first', 'second', undefined],
    );
  }
});

test('the history lasts as long as the shortest rule that covers any of the repository', () => {
  const rule = (days: number, more: object): object => ({
    NoncurrentVersionExpiration: { NoncurrentDays: `${days}` },
    ...more,
  });
  const others = [rule(1, { Status: 'Disabled' }), rule(2, { Filter: { Prefix: 'logs/' } }), { Status: 'Enabled' }];
  assert.equal(historyDaysOf({ Rule: others }, 'prod/'), Infinity);
  assert.equal(historyDaysOf({ Rule: [...others, rule(30, { Prefix: '' })] }, 'prod/'), 30);
  assert.equal(
    historyDaysOf({ Rule: [rule(30, {}), rule(7, { Filter: { And: { Prefix: 'prod/data' } } })] }, 'prod/'),
    7,
  );
});

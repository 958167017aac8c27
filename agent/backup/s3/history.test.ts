/** Uses restic and SeaweedFS, with the manual's policy and variations of it, in a network namespace without a route out. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { S3Target } from '../../../proto/gen/tallship/v1/S3Target.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { killGroup, run, spawnProcess, type Child } from '../../host/index.ts';
import { listSnapshots, saveStream } from '../repository.ts';
import { withRestic, type Restic } from '../restic.ts';
import { extract } from '../restore/read.ts';
import * as guide from '../testing/guide-bucket.ts';
import { Bucket, type S3Request } from './bucket.ts';
import { checkProtection } from './protection.ts';
import { filesAt, lastDeletionOf, listVersions } from './versions.ts';

const weed = findProgram('weed');
const skip = skipUnless(weed && findProgram('restic'), 'needs weed and restic');
const signal = new AbortController().signal;
const policy = guide.guidePolicy('*');

function without(action: string): guide.Policy {
  const Statement = policy.Statement.map((one) => ({ ...one, Action: one.Action.filter((name) => name !== action) }));
  return { ...policy, Statement };
}

function allowing(action: string): guide.Policy {
  return { ...policy, Statement: [...without(action).Statement, { Effect: 'Allow', Action: [action], Resource: '*' }] };
}

const policies = {
  node: guide.guidePolicy('backups'),
  anywhere: policy,
  deleter: allowing('s3:DeleteObjectVersion'),
  // SeaweedFS checks only this right, on the bucket itself, when one request deletes several versions.
  batch: {
    ...policy,
    Statement: [...policy.Statement, { Effect: 'Allow', Action: ['s3:DeleteObject'], Resource: '*' }],
  },
  suspender: allowing('s3:PutBucketVersioning'),
  expirer: allowing('s3:PutLifecycleConfiguration'),
  granter: allowing('s3:PutBucketPolicy'),
  noversioning: without('s3:GetBucketVersioning'),
  nolifecycle: without('s3:GetLifecycleConfiguration'),
  noread: without('s3:GetObjectVersion'),
};

function targetOf(accessKeyId: string, path: string): S3Target {
  return {
    url: `http://127.0.0.1:8333/${path}`,
    region: '',
    accessKeyId,
    secretAccessKey: 'secret',
    caCertificate: '',
  };
}

async function send(user: string, path: string, requests: readonly S3Request[]): Promise<string[]> {
  using bucket = new Bucket(targetOf(user, path), signal);
  const texts: string[] = [];
  for (const request of requests) {
    const { error, text } = await bucket.ask(request);
    assert.equal(error, '');
    texts.push(text);
  }
  return texts;
}

async function protectionOf(user: string, path = 'backups/tested'): Promise<string> {
  using bucket = new Bucket(targetOf(user, path), signal);
  const { state, reason, historyDays } = await checkProtection(bucket);
  return `${state} ${reason || historyDays}`;
}

/** A time that is after every change so far, and before every later one, although the server rounds times to seconds. */
async function timeBetweenChanges(): Promise<number> {
  const atMs = Date.now();
  await sleep(1001 - (atMs % 1000));
  return atMs;
}

if (inOwnMounts(import.meta.filename))
  describe('a bucket', { skip, timeout: 300_000 }, () => {
    const root = fs.mkdtempSync(join(tmpdir(), 'ts-bucket-'));
    let server: Child | undefined;

    function open<T>(s3: S3Target, asOfMs: number | undefined, work: (restic: Restic) => Promise<T>): Promise<T> {
      const repository = { target: { s3 }, password: 'key', ...(asOfMs !== undefined && { asOfMs }) };
      return withRestic({ repository, runDirectory: join(root, 'run'), signal }, work);
    }

    before(async () => {
      fs.writeFileSync(join(root, 's3.json'), guide.weedConfig(policies));
      const script = guide.weedCommand(weed ?? '', root, '127.0.0.1');
      server = spawnProcess('unshare', ['--mount', 'sh', '-ec', script], { env: { PATH: process.env['PATH'] } });
      while ((await run('bash', ['-c', ': </dev/tcp/127.0.0.1/8333'])).code !== 0) await sleep(100);
      await send('admin', 'backups', guide.guideRequests());
    });

    after(async () => {
      if (server !== undefined) killGroup(server.pid, 'SIGKILL');
      await server?.exited;
      fs.rmSync(root, { recursive: true });
    });

    it("is protected with the manual's policy, and not with any further right to its history", async () => {
      const settings = ['versioning', 'lifecycle'].map((name) => ({ method: 'GET', query: { [name]: '' } }) as const);
      const original = await send('admin', 'backups', settings);
      for (const [user, expected] of Object.entries({
        node: 'BUCKET_PROTECTED 30',
        admin: 'BUCKET_UNPROTECTED the access key may delete earlier versions',
        deleter: 'BUCKET_UNPROTECTED the access key may delete earlier versions',
        batch: 'BUCKET_UNPROTECTED the access key may delete earlier versions',
        suspender: 'BUCKET_UNPROTECTED the access key may suspend versioning',
        expirer: "BUCKET_UNKNOWN the access key was not denied a change of the bucket's lifecycle rules",
        granter: "BUCKET_UNKNOWN the access key was not denied a change of the bucket's policy",
        noversioning: 'BUCKET_UNKNOWN the versioning of the bucket cannot be read: AccessDenied',
        nolifecycle: 'BUCKET_UNKNOWN the lifecycle rules cannot be read: AccessDenied',
        noread: 'BUCKET_UNKNOWN an earlier version cannot be read: AccessDenied',
      }))
        assert.equal(await protectionOf(user), expected, user);
      assert.deepEqual(await send('admin', 'backups', settings), original);
      using bucket = new Bucket(targetOf('admin', 'backups/tested'), signal);
      assert.equal((await filesAt(listVersions(bucket, ''), Infinity)).size, 0, 'no test file is left');
    });

    it('is not protected before versioning is enabled, or after it is suspended', async () => {
      const unversioned = 'BUCKET_UNPROTECTED versioning is not enabled';
      await send('admin', 'plain', [{ method: 'PUT' }]);
      assert.equal(await protectionOf('anywhere', 'plain'), unversioned);
      await send('admin', 'plain', [guide.versioningRequest('Enabled')]);
      assert.equal(await protectionOf('anywhere', 'plain'), 'BUCKET_PROTECTED undefined');
      await send('admin', 'plain', [guide.versioningRequest('Suspended')]);
      assert.equal(await protectionOf('anywhere', 'plain'), unversioned);
    });

    it('shows restic each earlier state, after a prune and after every file was overwritten and deleted', async () => {
      const path = 'backups/a b+c&d';
      const s3 = targetOf('node', path);
      const save = (text: string): Promise<{ snapshotId: string }> =>
        open(s3, undefined, (restic) =>
          saveStream(restic, { clusterId: 'c', runId: text, name: 'rows' }, [Buffer.from(text)]),
        );
      const contentAt = (asOfMs: number): Promise<string[]> =>
        open(s3, asOfMs, async (restic) => {
          const [snapshot, ...others] = await listSnapshots(restic);
          const file = await extract(restic, snapshot?.id ?? '', fs.mkdtempSync(join(root, 'restored-')), { signal });
          return [fs.readFileSync(file, 'utf8'), ...others.map(({ runId }) => runId)];
        });
      const beforeAll = await timeBetweenChanges();
      await open(s3, undefined, (restic) => restic.init());
      const { snapshotId } = await save('first');
      const afterFirst = await timeBetweenChanges();
      await save('second');
      await open(s3, undefined, (restic) => restic.run(['forget', '--prune', snapshotId]));
      const afterSecond = await timeBetweenChanges();

      using bucket = new Bucket(s3, signal);
      const files = [...(await filesAt(listVersions(bucket, ''), Infinity)).keys()];
      assert.equal(await lastDeletionOf(bucket), undefined);
      await send(
        'node',
        path,
        files.map((file) => ({ method: 'PUT', file, body: 'ransom' })),
      );
      await send(
        'node',
        path,
        files.map((file) => ({ method: 'DELETE', file })),
      );
      assert.ok(((await lastDeletionOf(bucket)) ?? 0) > afterSecond);

      const history = await Array.fromAsync(listVersions(bucket, ''));
      assert.deepEqual([await contentAt(afterFirst), await contentAt(afterSecond)], [['first'], ['second']]);
      for (const asOfMs of [beforeAll, Date.now()])
        await assert.rejects(
          open(s3, asOfMs, (restic) => restic.repositoryId()),
          { code: 'notFound', message: /as of 2/ },
        );
      await assert.rejects(
        open(s3, afterSecond, (restic) => restic.run(['key', 'list'])),
        /was denied/,
      );
      assert.deepEqual(await Array.fromAsync(listVersions(bucket, '')), history);
      await assert.rejects(
        open(targetOf('noread', path), afterSecond, (restic) => restic.repositoryId()),
        /needs s3:GetObjectVersion/,
      );
    });
  });

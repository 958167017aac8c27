/** A node's access key destroys the backups in a bucket that was set up as the manual says. The manual's commands bring the rows back. */
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { S3Answer, S3Request } from '../../agent/backup/s3/bucket.ts';
import type { FileVersion } from '../../agent/backup/s3/versions.ts';
import * as guide from '../../agent/backup/testing/guide-bucket.ts';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { eventually, onHost, openOwnCluster, replaceHosts } from './cluster.ts';
import { followRemedy } from '../remedies/follow-remedy.ts';
import { onCallAt } from './on-call.ts';
import { tolerateStalls, tryTsctl, tsctl, type Cluster } from './cluster.ts';
import { postgresImage } from './compose-project/images.ts';

const weed = findProgram('weed');
const skip = skipUnless(weed && findProgram('restic'), 'needs weed and restic');
const server = lab.mainAddress(lab.routerName);
const url = `http://${server}:8333/backups/production`;
const database = 'postgres://postgres:example@127.0.0.1';

function composeOf(image: string): object {
  const db = {
    image,
    environment: { POSTGRES_PASSWORD: 'example' },
    stop_signal: 'SIGINT',
    healthcheck: { test: ['CMD', 'pg_isready', '-h', '127.0.0.1'], interval: '500ms', retries: 200 },
    volumes: ['data:/var/lib/postgresql/data'],
    deploy: { placement: { constraints: ['node.hostname == h2'] } },
  };
  return { services: { db }, volumes: { data: {} } };
}

describe('backups that a node has destroyed', { skip }, () => {
  let cluster: Cluster;
  let directory = '';
  let intactAt = '';

  const sql = async (query: string): Promise<string> =>
    (await tsctl(cluster, ['task', 'exec', 'shop_db', 'psql', database, '-qAtc', query])).trim();
  const configure = (user: string): Promise<lab.RunResult> =>
    tryTsctl(cluster, ['backup', 'configure', `s3:${url}`, '--credentials-file', `${directory}/${user}.env`]);
  const status = async (): Promise<string> => (await tryTsctl(cluster, ['status'])).stdout;

  /** Evaluates an expression with a user's `bucket` on a host, because only the lab's hosts can reach the server. */
  async function withBucket<Result>(user: string, expression: string): Promise<Result> {
    const source = (name: string): string => new URL(`../../agent/backup/s3/${name}.ts`, import.meta.url).href;
    const target = { url, region: '', accessKeyId: user, secretAccessKey: 'secret', caCertificate: '' };
    const script = `import { Bucket } from '${source('bucket')}';
      import { listVersions } from '${source('versions')}';
      using bucket = new Bucket(${JSON.stringify(target)}, new AbortController().signal);
      console.log(JSON.stringify(await ${expression}));`;
    return JSON.parse(await onHost(cluster, 'h2', [process.execPath, '--input-type=module', '-e', script])) as Result;
  }

  const history = (): Promise<FileVersion[]> => withBucket('admin', "Array.fromAsync(listVersions(bucket, ''))");

  /** The distinct errors of the requests, with an empty one for success. */
  async function errorsOf(user: string, requests: readonly S3Request[]): Promise<string[]> {
    const asking = `Array.fromAsync(${JSON.stringify(requests)}, (request) => bucket.ask(request))`;
    return [...new Set((await withBucket<S3Answer[]>(user, asking)).map(({ error }) => error))];
  }

  /** The commands of the guide's section, with this test's server, time and files. The new access key is that of `renewed`. */
  async function guideCommands(): Promise<string[][]> {
    const page = await readFile(new URL('../../deploy/docs/backups.md', import.meta.url), 'utf8');
    const section = page.split('## Restore after the backups were destroyed')[1] ?? assert.fail();
    return [...section.matchAll(/^tsctl (.*)/gm)].map(([, line = '']) =>
      line
        .replace('s3.example.com', `http://${server}:8333`)
        .replace(/(?<=--as-of )\S+/, intactAt)
        .replace('s3.env', `${directory}/renewed.env`)
        .replace('recovery.key', `${directory}/recovery.key`)
        .split(' '),
    );
  }

  before(async () => {
    cluster = await openOwnCluster('destroyed', { hostCount: 2, managerCount: 1 });
    directory = await mkdtemp(join(tmpdir(), 'tallship-e2e-'));
    const policy = guide.guidePolicy('backups');
    await writeFile(`${directory}/s3.json`, guide.weedConfig({ node: policy, renewed: policy }));
    for (const user of ['admin', 'node', 'renewed'])
      await writeFile(`${directory}/${user}.env`, `AWS_ACCESS_KEY_ID=${user}\nAWS_SECRET_ACCESS_KEY=secret\n`);
    const serve = guide.weedCommand(weed ?? '', directory, server);
    await onHost(cluster, lab.routerName, ['setsid', '--fork', 'unshare', '--mount', 'sh', '-ec', serve]);
    const [image] = await Promise.all([pushImage(cluster.lab, postgresImage()), tolerateStalls(cluster)]);
    await writeFile(`${directory}/compose.yaml`, JSON.stringify(composeOf(image)));
    await tsctl(cluster, ['stack', 'deploy', '-c', `${directory}/compose.yaml`, 'shop']);
    await eventually('S3 answers', () => onHost(cluster, 'h1', ['curl', '-s', `${server}:8333`]).then(() => true));
    assert.deepEqual(await errorsOf('admin', guide.guideRequests()), ['']);
  });

  after(async () => {
    await lab.down(cluster.lab);
    await rm(directory, { recursive: true, force: true });
  });

  it("are at risk with an administrator's key, and protected with the manual's", async () => {
    const risk = 'root on any node can destroy the backups';
    assert.match((await configure('admin')).stdout, /^Bucket: +not protected: the access key may delete earlier/m);
    await followRemedy(onCallAt(cluster), 'backup-unprotected', 'backup configure', { shows: /s3:/ });
    assert.ok((await status()).includes(risk));
    assert.match((await configure('node')).stdout, /^Bucket: +protected: .* for 30 days$/m);
    await eventually('the risk has ended', async () => !(await status()).includes(risk));

    await tsctl(cluster, ['backup', 'configure', '--keep-daily', '9']);
    await writeFile(`${directory}/recovery.key`, await tsctl(cluster, ['backup', 'key']));
    await sql("create table orders (item text); insert into orders values ('anchor'), ('rope')");
    await tsctl(cluster, ['backup', 'run']);
    intactAt = new Date().toISOString();
    await sql("update orders set item = 'falsified'");
    await tsctl(cluster, ['backup', 'run']);
  });

  it('keep their history when that key overwrites and deletes every file', async () => {
    const versions = await history();
    const files = [...new Set(versions.map(({ file }) => file))];
    const overwrites = files.map((file): S3Request => ({ method: 'PUT', file, body: 'ransom' }));
    assert.deepEqual(await errorsOf('node', overwrites), ['']);
    const refused = await tryTsctl(cluster, ['backup', 'restore', '--stack', 'shop']);
    assert.match(refused.stderr, /if its files were deleted or overwritten, .* --as-of/);

    assert.deepEqual(
      await errorsOf(
        'node',
        files.map((file) => ({ method: 'DELETE', file })),
      ),
      [''],
    );
    const purges = versions.map(({ file, versionId }): S3Request => ({ method: 'DELETE', file, query: { versionId } }));
    const changes = [guide.versioningRequest('Suspended'), ...guide.guideRequests().slice(1)];
    const removal: S3Request = { method: 'DELETE' };
    assert.deepEqual(await errorsOf('node', [...purges, ...changes, removal]), ['AccessDenied']);
    const kept = new Set((await history()).map(({ versionId }) => versionId));
    assert.ok(versions.every(({ versionId }) => kept.has(versionId)));
    assert.match((await configure('node')).stderr, /the configured repository is not at .* --as-of/);
  });

  it('restore a volume in the same cluster', async () => {
    await tsctl(cluster, ['backup', 'restore', 'shop_data', '--as-of', intactAt]);
    assert.equal(await sql('table orders'), 'anchor\nrope');
  });

  it("restore the rows on new hosts, with the guide's command", async () => {
    await replaceHosts(cluster);
    await lab.formCluster(cluster.lab);
    await tolerateStalls(cluster);
    const [restore = []] = await guideCommands();
    const tooLate = await tryTsctl(
      cluster,
      restore.map((word) => (word === intactAt ? '1s' : word)),
    );
    assert.match(tooLate.stderr, /there is no repository at \S+ as of .* an earlier time/);
    const versions = await history();
    const { code, stderr } = await tryTsctl(cluster, restore);
    assert.equal(code, 0, stderr);
    assert.match(stderr, /no backups are made until/);
    assert.equal(await sql('table orders'), 'anchor\nrope');
    assert.deepEqual(await history(), versions);
  });

  it('are followed by a new repository, with a new key and the old retention', async () => {
    const [, start = [], backUp = []] = await guideCommands();
    const settings = await tsctl(cluster, start);
    assert.match(settings, /^Bucket: +protected[^]*9 daily[^]*^Recovery key: TSKEY/m);
    assert.ok(!settings.includes((await readFile(`${directory}/recovery.key`, 'utf8')).trim()));
    await tsctl(cluster, backUp);
    assert.equal((await tsctl(cluster, ['backup', 'ls'])).match(/complete/g)?.length, 1);
  });

  it('stay readable after a repository was created in their place by mistake', async () => {
    assert.match((await configure('renewed')).stderr, /warning: a repository here was deleted at .* --as-of/);
    const [restore = []] = await guideCommands();
    assert.match(await tsctl(cluster, [...restore, '--dry-run']), /replace volume shop_data/);
  });
});

/**
 * Finds out whether the nodes' access key could destroy the history of a repository. No S3 request tells what a key may do, so this tries
 * each way: on a test file of its own, or with a request that changes no setting. Only a refusal of all of them counts as protection.
 */
import { randomUUID } from 'node:crypto';
import type { BucketProtection } from '../../../proto/gen/tallship/v1/BucketProtection.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { parseXml, type Bucket, type S3Answer, type S3Request } from './bucket.ts';
import { historyDaysOf, type Lifecycle } from './lifecycle.ts';
import { listVersions } from './versions.ts';

type Finding = Pick<BucketProtection, 'state' | 'reason'>;

const unprotected = (reason: string): Finding => ({ state: 'BUCKET_UNPROTECTED', reason });
const unknown = (reason: string): Finding => ({ state: 'BUCKET_UNKNOWN', reason });
const unversioned = unprotected('versioning is not enabled');
const content = 'Tallship tests with this file whether its access key can destroy earlier versions.\n';

/** Never throws, because backups work whatever the result is. A test that fails leaves the state unknown. */
export async function checkProtection(bucket: Bucket): Promise<BucketProtection> {
  const findings: Finding[] = [];
  const attempt = async <Result>(work: () => Promise<Result>): Promise<Result | undefined> =>
    work().catch((error: unknown) => {
      findings.push(unknown(toAppError(error).message));
      return undefined;
    });
  for (const check of [checkVersions, checkVersioning, checkSettings, checkPolicy]) {
    findings.push(...((await attempt(() => check(bucket))) ?? []));
    const proof = findings.find(({ state }) => state === 'BUCKET_UNPROTECTED');
    if (proof !== undefined) return proof;
  }
  const historyDays = await attempt(() => readHistoryDays(bucket));
  if (historyDays === 0) return unprotected('a lifecycle rule deletes earlier versions whatever their age');
  const limit = historyDays !== undefined && historyDays < Infinity && { historyDays };
  return findings[0] ?? { state: 'BUCKET_PROTECTED', reason: '', ...limit };
}

/** Whether the server has refused a request for lack of a right, or does not have that operation at all. */
function isRefused({ status, error }: S3Answer): boolean {
  return error === 'AccessDenied' || status === 501;
}

/** Writes and deletes a test file, and then tries to destroy what the bucket has kept of it. */
async function checkVersions(bucket: Bucket): Promise<Finding[]> {
  // The name is new each time, because nodes of several clusters may test one repository at once.
  const file = `tallship-probe-${randomUUID()}`;
  const written = await bucket.ask({ method: 'PUT', file, body: content });
  if (written.error !== '') return [unknown(`a test file cannot be written: ${written.error}`)];
  const deleted = await bucket.ask({ method: 'DELETE', file });
  if (deleted.error !== '') return [unknown(`a test file cannot be deleted: ${deleted.error}`)];
  const [versionId, markerId] = [written, deleted].map(({ headers }) => headers['x-amz-version-id']);
  if (typeof versionId !== 'string' || versionId === 'null') return [unversioned];
  const ids = typeof markerId === 'string' ? [versionId, markerId] : [versionId];

  // Try the delete marker too. Object Lock refuses to delete a new version whatever the key may do, but its lock ends while new backups
  // still need the file. It never covers a delete marker.
  const findings = typeof markerId === 'string' ? [] : [unknown('the server does not name its delete markers')];
  for (const request of ids.flatMap((id) => deletionsOf(bucket, file, id))) {
    const answer = await bucket.ask(request);
    // The answer to a request for several deletions has the status 200, and an error for each one that was refused.
    if (isRefused(answer) || answer.text.includes('<Code>AccessDenied</Code>')) continue;
    if (answer.error === '' && !answer.text.includes('<Error>'))
      return [unprotected('the access key may delete earlier versions')];
    findings.push(
      unknown(`the server neither allows nor denies the deletion of a version: ${answer.error || 'error'}`),
    );
  }

  // MinIO lets a key that may write or delete files replace one version, and delete all versions. Other servers ignore or reject these
  // requests, so only their effect counts.
  await bucket.ask({ method: 'PUT', file, query: { versionId }, body: 'replaced\n' });
  await bucket.ask({ method: 'DELETE', file, headers: { 'x-minio-force-delete': 'true' } });
  const kept = await bucket.ask({ method: 'GET', file, query: { versionId } });
  if (kept.status === 404 || (kept.error === '' && kept.text !== content))
    return [unprotected('the server lets a key that may write and delete files destroy their earlier versions')];
  if (kept.error !== '') return [unknown(`an earlier version cannot be read: ${kept.error}`)];
  const listed = await Array.fromAsync(listVersions(bucket, file));
  return listed.some((one) => one.versionId === versionId)
    ? findings
    : [unknown('the server does not list earlier versions')];
}

/** The two requests that delete a version. Some servers check different rights for them. */
function deletionsOf(bucket: Bucket, file: string, versionId: string): S3Request[] {
  const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  const object = `<Key>${escaped(bucket.prefix + file)}</Key><VersionId>${escaped(versionId)}</VersionId>`;
  return [
    { method: 'DELETE', file, query: { versionId } },
    { method: 'POST', query: { delete: '' }, body: `<Delete><Object>${object}</Object></Delete>` },
  ];
}

/**
 * Tests the right to suspend versioning by writing back the setting that enables it. The server's own document is sent, and only if
 * versioning is on, so the request neither turns versioning on nor changes MFA delete.
 */
async function checkVersioning(bucket: Bucket): Promise<Finding[]> {
  const query = { versioning: '' };
  const { error, text } = await bucket.ask({ method: 'GET', query });
  if (error !== '') return [unknown(`the versioning of the bucket cannot be read: ${error}`)];
  if (parseXml<{ Status: string }>(text, 'VersioningConfiguration')?.Status !== 'Enabled') return [unversioned];
  const answer = await bucket.ask({ method: 'PUT', query, body: text });
  if (answer.error === '') return [unprotected('the access key may suspend versioning')];
  return isRefused(answer) ? [] : [unknown(`the access key may be able to suspend versioning: ${answer.error}`)];
}

/**
 * Tests the rights to expire versions and to grant further rights. The documents are invalid, so that no setting can change. A complaint
 * about the document proves nothing, because a server may read the document before it checks the right.
 */
async function checkSettings(bucket: Bucket): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const [setting, name] of Object.entries({ lifecycle: 'lifecycle rules', policy: 'policy' })) {
    const answer = await bucket.ask({ method: 'PUT', query: { [setting]: '' }, body: '<' });
    if (!isRefused(answer)) findings.push(unknown(`the access key was not denied a change of the bucket's ${name}`));
  }
  return findings;
}

/**
 * A key with wide rights may be held back only by the bucket's policy, and be free to delete that policy. No harmless request tests that
 * right, so a policy that the key can read leaves the question open.
 */
async function checkPolicy(bucket: Bucket): Promise<Finding[]> {
  const { error } = await bucket.ask({ method: 'GET', query: { policy: '' } });
  return error === '' ? [unknown("the access key may read the bucket's policy, and perhaps delete it")] : [];
}

async function readHistoryDays(bucket: Bucket): Promise<number> {
  const { error, text } = await bucket.ask({ method: 'GET', query: { lifecycle: '' } });
  if (error === 'NoSuchLifecycleConfiguration') return Infinity;
  const lifecycle = error === '' ? parseXml<Lifecycle>(text, 'LifecycleConfiguration') : undefined;
  if (lifecycle !== undefined) return historyDaysOf(lifecycle, bucket.prefix);
  throw new AppError('failedPrecondition', `the lifecycle rules cannot be read: ${error || 'unknown format'}`);
}

/** Sets up a bucket on SeaweedFS as the manual does on Amazon S3, from the manual's own text. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { XMLBuilder } from 'fast-xml-parser';
import type { S3Request } from '../s3/bucket.ts';

export interface Policy {
  readonly Version: string;
  readonly Statement: readonly { Effect: string; Action: readonly string[]; Resource: string | readonly string[] }[];
}

const manual = readFileSync(new URL('../../../deploy/docs/reference/backups.md', import.meta.url), 'utf8');

function savedAs(name: string): string {
  return new RegExp(`as \`${name}\`[^]*?\`\`\`json\n([^]*?)\`\`\``).exec(manual)?.[1] ?? assert.fail(name);
}

export function guidePolicy(bucket: string): Policy {
  return JSON.parse(savedAs('policy.json').replaceAll('BUCKET', bucket)) as Policy;
}

export function versioningRequest(status: 'Enabled' | 'Suspended'): S3Request {
  const body = `<VersioningConfiguration><Status>${status}</Status></VersioningConfiguration>`;
  return { method: 'PUT', query: { versioning: '' }, body };
}

/** The administrator's requests that create the bucket, and give it versioning and the manual's lifecycle rule. */
export function guideRequests(): S3Request[] {
  const { Rules } = JSON.parse(savedAs('lifecycle.json')) as { Rules: object[] };
  const body = new XMLBuilder().build({ LifecycleConfiguration: { Rule: Rules } });
  return [{ method: 'PUT' }, versioningRequest('Enabled'), { method: 'PUT', query: { lifecycle: '' }, body }];
}

/** The file for `weed mini -s3.config`: the user `admin`, and a user for each policy. Every key's secret is `secret`. */
export function weedConfig(policies: Readonly<Record<string, Policy>>): string {
  const user = (name: string): object => ({ name, credentials: [{ accessKey: name, secretKey: 'secret' }] });
  return JSON.stringify({
    identities: [
      { ...user('admin'), actions: ['Admin'] },
      ...Object.keys(policies).map((name) => ({ ...user(name), policyNames: [name] })),
    ],
    policies: Object.entries(policies).map(([name, policy]) => ({ name, content: JSON.stringify(policy) })),
  });
}

/**
 * The shell command that runs SeaweedFS on `directory`, in which `s3.json` is its `weedConfig`. It needs a mount namespace, because the
 * server's sockets in /tmp have fixed names. Without `-s3.iam=false`, the server ignores the policies of that file, and denies everything.
 */
export function weedCommand(weed: string, directory: string, address: string): string {
  const unused = '-master.telemetry=false -webdav=false -admin.ui=false -s3.iam=false';
  const flags = `-dir=/tmp -ip=${address} -ip.bind=${address} -s3.config=/tmp/s3.json ${unused}`;
  return `mount --bind ${directory} /tmp; exec ${weed} mini ${flags} >/tmp/log 2>&1 </dev/null`;
}

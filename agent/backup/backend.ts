import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { S3Target } from '../../proto/gen/tallship/v1/S3Target.ts';
import type { SftpTarget } from '../../proto/gen/tallship/v1/SftpTarget.ts';
import { problemOfTarget } from '../../proto/model/backups/backup-target.ts';
import type { RepositoryKeys } from '../../proto/model/backups/backups.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { readTextIfReadable, type ByteStreams } from '../host/index.ts';
import { connectDirectory } from './directory-client.ts';
import type { RestPort } from './rest-port.ts';

/** How restic reaches a target. Secrets are in the environment or in files, never in the arguments. */
export interface Backend {
  readonly env: Readonly<Record<string, string>>;
  readonly args: readonly string[];
  /** Completes restic's error output, and takes secrets out of it. */
  explain(stderr: string): string;
  close(): Promise<void>;
}

const plain = { args: [], explain: (text: string): string => text, close: async (): Promise<void> => undefined };

/** Prepares restic's access to a backup target. `keys` is a private directory for files that hold secrets. */
export async function openBackend(
  { target, asOfMs }: RepositoryKeys,
  keys: string,
  { link, signal }: { readonly link?: ByteStreams | undefined; readonly signal: AbortSignal },
): Promise<Backend> {
  // Validate the target first. Without both S3 keys, restic would ask the cloud's metadata service for the host's own credentials.
  const problem = problemOfTarget(target);
  if (problem !== undefined) throw new AppError('invalid', problem);
  if (target.s3 !== undefined) {
    if (asOfMs === undefined) return s3Backend(target.s3, keys);
    const { openPastRepository } = await import('./s3/past-repository.ts');
    return restBackend(await openPastRepository(target.s3, asOfMs, signal));
  }
  if (target.sftp !== undefined) return sftpBackend(target.sftp, keys);
  if (link === undefined) return { ...plain, env: { RESTIC_REPOSITORY: `local:${target.directory?.path}` } };
  return restBackend(await connectDirectory(link));
}

function restBackend({ url, password, close }: RestPort): Backend {
  const explain = (text: string): string => text.replaceAll(password, '***');
  return { ...plain, env: { RESTIC_REPOSITORY: `rest:${url}` }, explain, close };
}

async function s3Backend(s3: S3Target, keys: string): Promise<Backend> {
  const certificate = join(keys, 'ca.pem');
  if (s3.caCertificate !== '') await writeFile(certificate, s3.caCertificate);
  const proxies = Object.entries(process.env).filter(([name]) => /^(https?|no)_proxy$/i.test(name));
  return {
    ...plain,
    args: s3.caCertificate === '' ? [] : ['--cacert', certificate],
    env: {
      ...Object.fromEntries(proxies),
      RESTIC_REPOSITORY: `s3:${s3.url}`,
      AWS_ACCESS_KEY_ID: s3.accessKeyId,
      AWS_SECRET_ACCESS_KEY: s3.secretAccessKey,
      AWS_DEFAULT_REGION: s3.region,
    },
  };
}

/** Configures restic for an SFTP target. `ssh -F` keeps ssh from using root's own configuration, keys and known hosts. */
async function sftpBackend(sftp: SftpTarget, keys: string): Promise<Backend> {
  const config = `HostName ${sftp.host}
    Port ${sftp.port}
    User ${sftp.user}
    IdentityFile "${keys}/key"
    IdentitiesOnly yes
    IdentityAgent none
    BatchMode yes
    HostKeyAlias backups
    UserKnownHostsFile "${keys}/known_hosts"
    GlobalKnownHostsFile /dev/null
    StrictHostKeyChecking yes
    CheckHostIP no
    UpdateHostKeys no
    ConnectTimeout 20
    ServerAliveInterval 30
    LogLevel ERROR\n`;
  await writeFile(join(keys, 'config'), config);
  await writeFile(join(keys, 'key'), `${sftp.privateKey.trim()}\n`, { mode: 0o600 });
  await writeFile(join(keys, 'known_hosts'), sftp.hostKeys.map((key) => `backups ${key}\n`).join(''));
  return {
    ...plain,
    args: ['--option', `sftp.command=ssh -F '${keys}/config' -E '${keys}/log' backups -s sftp`],
    // Add ssh's log to the error output, because restic may exit before it has relayed ssh's errors.
    explain: (stderr) => `${readTextIfReadable(join(keys, 'log')) ?? ''}${stderr}`,
    env: { RESTIC_REPOSITORY: `sftp:backups:${sftp.path}` },
  };
}

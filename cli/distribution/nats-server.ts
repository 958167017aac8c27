/** The NATS project's own build of nats-server, for hosts whose distribution has no package of it. */
import { createHash } from 'node:crypto';
import { describeCause } from '../../proto/base/cause.ts';
import type { Environment } from '../../proto/http/proxy.ts';
import { isTransientStatus, retryOutage } from '../../proto/http/retry.ts';
import { readBody, Transport } from '../../proto/http/transport.ts';
import { AppError } from '../../proto/rpc/error.ts';
import {
  natsArchiveName,
  natsDirectory,
  natsLink,
  natsRelease,
  natsReleasesUrl,
  type NatsRelease,
} from '../../proto/rpc/nats-server.ts';
import type { Architecture } from './runtime.ts';

/** The environment variable with a URL that replaces `natsReleasesUrl`. The pinned checksums apply to a mirror too. */
export const mirrorVariable = 'TALLSHIP_NATS_MIRROR';

const archiveBytesMax = 64 * 2 ** 20;

/**
 * A script that prints `missing`, `outdated` or `present`. A nats-server that Tallship did not supply is never outdated. Nor is a newer one,
 * which stays after a rollback, because an older server may not read its streams.
 */
export const natsStateScript = `supplied=$(readlink ${natsLink} | sed -n 's|^${natsDirectory}/\\(.*\\)/nats-server$|\\1|p') || true
if ! PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin command -v nats-server >/dev/null; then echo missing
elif [ -z "$supplied" ] || printf '%s\\n' ${natsRelease.version} "$supplied" | sort -CV; then echo present
else echo outdated; fi`;

/** A script that installs the archive from its standard input. The link changes only after the new program has run and is synced. */
export const natsInstallScript = `umask 022
new=${natsDirectory}/${natsRelease.version}
mkdir -p "$new" /usr/local/bin
tar --no-same-owner --strip-components=1 -xzf - -C "$new"
"$new/nats-server" --version >/dev/null
sync -f "$new"
ln -sf "$new/nats-server" ${natsLink}
find ${natsDirectory} -mindepth 1 -maxdepth 1 ! -path "$new" -exec rm -rf {} +`;

/** The URL of the user's mirror, if one is set. Throws `invalid` if nothing could be downloaded from it. */
export function mirrorOf(env: Environment): string | undefined {
  const mirror = env[mirrorVariable];
  if (!mirror) return undefined;
  if (/^https?:\/\//.test(mirror) && URL.canParse(mirror)) return mirror;
  throw new AppError('invalid', `${mirrorVariable} must be an http or https URL`);
}

/** Downloads the release's archive, and verifies its checksum. */
export async function downloadNatsServer(
  architecture: Architecture,
  { env, signal }: { readonly env: Environment; readonly signal?: AbortSignal },
  release: NatsRelease = natsRelease,
): Promise<Buffer> {
  const base = (mirrorOf(env) ?? natsReleasesUrl).replace(/\/+$/, '');
  const url = new URL(`${base}/${release.version}/${natsArchiveName(architecture, release)}.tar.gz`);
  const withoutPassword = `${url.origin}${url.pathname}`;
  // Use the proxy variables, as npm does for the download of Node.js, unless this Node is too old to support them.
  const transport = new Transport({}, true, process.allowedNodeEnvironmentFlags.has('--use-env-proxy') ? env : {});
  const archive = await retryOutage({ signal, attempts: 3, isOptional: true }, async () => {
    const { status, body } = await transport.send({ method: 'GET', url, signal });
    if (status === 200) return readBody(body, archiveBytesMax);
    body.destroy();
    throw new AppError(isTransientStatus(status) ? 'unavailable' : 'notFound', `HTTP status ${status}`);
  })
    .catch((error: unknown) => {
      signal?.throwIfAborted();
      throw new AppError('unavailable', `cannot download ${withoutPassword}: ${describeCause(error)}`);
    })
    .finally(() => transport.close());
  if (createHash('sha256').update(archive).digest('hex') === release.sha256[architecture]) return archive;
  throw new AppError('failedPrecondition', `${withoutPassword} does not match its pinned checksum`);
}

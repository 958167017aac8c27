import assert from 'node:assert/strict';
import { test } from 'node:test';
import { natsInstallScript, natsStateScript } from '../../cli/distribution/nats-server.ts';
import { run } from '../../deploy/lab/run.ts';
import { natsDirectory, natsLink, natsRelease } from '../../proto/rpc/nats-server.ts';
import { releases } from '../../proto/testing/releases.ts';
import { installOnDemand } from '../../proto/testing/requirements.ts';
import { releasePrograms } from './bundles.ts';

const newer = '/var/cache/tallship-test/newer';
const skip = installOnDemand('nats-server');

test("an upgrade renews the supplied nats-server, and the release's installer keeps it", { skip }, async () => {
  const programs = await releasePrograms(releases.at(-1) ?? assert.fail());
  const previous = `${natsDirectory}/v2.10.29/nats-server`;
  // The packaged program stands for the one that the release has supplied. The installer's step prints a line if it tries to download.
  const script = `exec 2>&1
    for path in /usr/local/bin /usr/local/lib; do mount -t tmpfs tmpfs $path; done
    install -D "$(command -v nats-server)" ${previous}; ln -s ${previous} ${natsLink}
    ${natsStateScript}
    tar -C ${newer} -c nats-server | gzip -1 | (${natsInstallScript})
    TALLSHIP_NATS_MIRROR=http://127.0.0.1:1 ${programs}/node ${programs}/supply-nats-server.js
    cmp ${natsLink} ${newer}/nats-server/nats-server
    readlink ${natsLink}`;
  assert.equal(
    (await run('unshare', ['--mount', '--net', 'bash', '-ec', script])).trim(),
    `outdated\n${natsDirectory}/${natsRelease.version}/nats-server`,
  );
});

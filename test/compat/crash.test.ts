import { test } from 'node:test';
import { createRandom } from '../../proto/base/random.ts';
import { CrashHost } from './crash-host.ts';
import { noClient, openDockerHosts } from './docker-host.ts';

const kills = 2;

/** A short form of `npm run crashes`. Needs root. */
test('an agent that is killed at work loses and leaves nothing', { skip: noClient }, async (context) => {
  const hosts = await openDockerHosts(1);
  context.after(() => hosts.close());
  const random = createRandom(1);
  const host = await CrashHost.prepare(hosts);
  for (let count = 0; count < kills; count += 1) await host.crash(random);
});

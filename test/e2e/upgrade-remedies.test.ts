/** What an upgrade leaves behind, each followed to its remedy. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { outputOf } from '../../deploy/lab/run.ts';
import { releases, type Release } from '../../proto/testing/releases.ts';
import { followRemedy, type OnCall } from '../remedies/follow-remedy.ts';
import { onHost, type Cluster } from './cluster.ts';
import { openInstalledHosts } from './installed-hosts.ts';
import { onCallWith } from './on-call.ts';
import { skipUpgrade } from './upgrade-scenario.ts';

const [first, latest] = [releases[0], releases.at(-1) ?? assert.fail()];
const skipLatest = await skipUpgrade(latest, ['sshd']);
const skipFirst = await skipUpgrade(first, ['sshd', 'wg', 'wireguard-go']);

/** The suggested commands name no host, so they need a context and each host's recorded login. */
const useContext = '$new context create lab ssh://root@h1; $new context use lab; $new machine add $machines';

interface Started {
  readonly cluster: Cluster;
  readonly onCall: OnCall;
  readonly client: (script: string) => Promise<string>;
}

async function start(t: TestContext, release: Release): Promise<Started> {
  const hosts = await openInstalledHosts('leftover', release, { hostCount: 2, managerCount: 1 });
  t.after(() => hosts.down());
  const client = async (script: string): Promise<string> => outputOf(script, await hosts.client(script));
  const onCall = onCallWith((command) => hosts.client(command.replace(/^tsctl/, '$new')));
  return { cluster: hosts.cluster, onCall, client };
}

test('a trial that has reached only one host', { skip: skipLatest }, async (t) => {
  const { onCall, client } = await start(t, latest);
  await client(useContext);
  await client('$new machine upgrade --monitor 1s --trial root@h1');
  await followRemedy(onCall, 'upgrade-unfinished', 'machine upgrade', {
    check: ({ stderr }) => assert.match(stderr, /Finish it with/),
  });
  await followRemedy(onCall, 'upgrade-unfinished', 'machine upgrade', { ends: true });
});

test(
  'a host that still runs the first release, and a network that this release left unencrypted',
  { skip: skipFirst },
  async (t) => {
    const { cluster, onCall, client } = await start(t, first);
    await onHost(cluster, 'h1', ['tsctl', 'network', 'create', '--driver', 'overlay', '--opt', 'encrypted', 'secret']);
    await client('$new machine upgrade --monitor 1s root@h1');
    // The first release cannot serve a context over SSH.
    await client(useContext);
    await followRemedy(onCall, 'versions-mixed', 'machine upgrade', { ends: true });
    await followRemedy(onCall, 'network-unencrypted', 'cluster update', { ends: true });
  },
);

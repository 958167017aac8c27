import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { closeCluster, eventually, onHost, openCluster, type Cluster } from './cluster.ts';

let cluster: Cluster;
const shell = async (script: string): Promise<string> => (await onHost(cluster, 'h1', ['sh', '-ec', script])).trim();

describe("the manager's user", () => {
  before(async () => (cluster = await openCluster()));
  after(() => closeCluster(cluster));

  it('runs tsmanager and both nats-servers, without capabilities or groups', async () => {
    let pids: string[] = [];
    await eventually('the manager and its bus run', async () => {
      pids = (await shell('pgrep -x "tsmanager|nats-server"')).split('\n');
      return pids.length === 3;
    });
    for (const pid of pids) {
      const status = await shell(`cat /proc/${pid}/status`);
      for (const line of [
        /^Uid:(\t[1-9]\d*){4}$/m,
        /^Gid:(\t[1-9]\d*){4}$/m,
        /^Groups:\s*$/m,
        /^CapPrm:\t0+$/m,
        /^NoNewPrivs:\t1$/m,
      ]) {
        assert.match(status, line);
      }
    }
  });

  it("can write only to its own directories, and cannot read the agent's keys", async () => {
    const asManager = 'setpriv --clear-groups $(stat -c "--reuid %u --regid %g" /var/lib/tallship/manager)';
    const search = 'find /run/tallship /var/lib/tallship -maxdepth 2 ! -type l -writable -print -prune';
    assert.deepEqual((await shell(`${asManager} ${search} | sort`)).split('\n'), [
      '/run/tallship/manager-files/socket',
      '/var/lib/tallship/bus',
      '/var/lib/tallship/manager',
    ]);
    await shell(`${asManager} test ! -x /var/lib/tallship/agent`);
  });
});

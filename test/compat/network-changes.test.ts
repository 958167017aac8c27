/** What programs see while a peer stops or an address moves, under Docker Compose on one host and under Tallship on two. Needs root. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { installOnDemand } from '../../proto/testing/requirements.ts';
import { eventually } from '../e2e/cluster.ts';
import { skip as withoutDocker } from './compose-parity/engines.ts';
import { useEngines } from './network-parity/engines.ts';

const sockets = ['ipv4 connected', 'ipv4 unconnected', 'ipv6 connected', 'ipv6 unconnected'];
const shared = { ipv4: '10.92.0.200', ipv6: 'fd92::200' };

describe('a network that changes', { skip: withoutDocker || installOnDemand('docker-compose') }, () => {
  const engines = useEngines('network-changes', join(import.meta.dirname, 'network-parity/changes.compose.yaml'));

  for (const [name, engine] of Object.entries(engines)) {
    const run = async (service: string, script: string): Promise<string> =>
      (await engine.inService(service, script)).join('');

    it(`${name}: UDP sockets get no error while their receiver is stopped, and reach it when it is back`, async () => {
      // 200 lines take five seconds, in which ARP gives up once.
      const nextLines = ': >/log; until [ $(wc -l </log) -ge 200 ]; do sleep 0.2; done; sort -u /log';
      const linesOf = (...events: string[]): string =>
        sockets.flatMap((socket) => events.map((event) => `${socket}: ${event}\n`)).join('');
      const isAnswered = async (): Promise<boolean> =>
        (await run('client1', nextLines)) === linesOf('answered', 'sent');
      await run('client1', 'setsid udp-sender metrics >>/log 2>&1 </dev/null &');
      await eventually('the receiver answers', isAnswered);
      await engine.setRunning('metrics', false);
      await eventually('the receiver is gone', async () => !(await run('client1', nextLines)).includes('answered'));
      assert.equal(await run('client1', nextLines), linesOf('sent'));
      await engine.setRunning('metrics', true);
      await eventually('the receiver answers again', isAnswered);
    });

    it(`${name}: an address that a container adds answers everywhere, and follows when it moves`, async () => {
      const change = (verb: string): string =>
        `ip address ${verb} ${shared.ipv4}/32 dev eth0 && ip address ${verb} ${shared.ipv6}/128 dev eth0`;
      for (const holder of ['first', 'second', 'first']) {
        await run(holder, `${change('add')} && announce ${shared.ipv4} ${shared.ipv6}`);
        await eventually(`${holder} answers`, async () => {
          const asked = `probe tcp ${shared.ipv4}; probe tcp ${shared.ipv6}; probe udp ${shared.ipv4} 1`;
          const answers = await Promise.all(['client1', 'client2'].map((client) => run(client, asked)));
          assert.deepEqual(answers.join('').match(/^\S+/gm), Array(6).fill(holder));
          return true;
        });
        await run(holder, change('del'));
      }
    });
  }
});

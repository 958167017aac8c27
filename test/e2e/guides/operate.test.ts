import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../../deploy/lab/index.ts';
import { eventually, listNodes, onHost, replicasOf, type Cluster } from '../cluster.ts';
import { closeReaderHosts, followPage, openReaderHosts } from './reader.ts';
import { expectWorkingShop, inProject, openShop, skipWithoutShop, writeProjectFile } from './shop.ts';

let cluster: Cluster;

/** Stands in for Slack and for a monitoring service, and records their requests. It ends with the lab's router. */
async function startWebhooks(): Promise<void> {
  const server = `http.createServer(async (request, response) => {
    fs.appendFileSync('/run/webhooks.log', request.url + ' ' + (await request.toArray()).join('') + '\\n');
    response.end();
  }).listen(8099)`;
  const start = 'setsid -f "$0" -e "$1" >/dev/null 2>&1 </dev/null';
  await onHost(cluster, lab.routerName, ['sh', '-ec', start, process.execPath, server]);
  await writeProjectFile(cluster, 'slack-url.txt', `http://${lab.routerName}:8099/chat`);
  await writeProjectFile(cluster, 'ping-url.txt', `http://${lab.routerName}:8099/ping`);
  await eventually(
    'the webhooks listen',
    async () => (await inProject(cluster, 'curl -sS $(cat ping-url.txt)/up')) === '',
  );
}

async function hostsOf(service: string): Promise<string[]> {
  return (await replicasOf(cluster, service)).map(({ host }) => host);
}

describe('the Operate guides work as written', { skip: skipWithoutShop }, () => {
  before(async () => {
    cluster = await openReaderHosts('operate', 4);
    await openShop(cluster, 'h2');
  });
  after(() => closeReaderHosts(cluster));

  it('production.md', () =>
    followPage(cluster, 'production.md', {
      repeated: /^tsctl (node ls|stack status)/,
      afterCommand: {
        'tsctl backup restore': async () =>
          assert.equal(await inProject(cluster, 'tsctl stack exec -p trial db cat /data/record'), 'kept\n'),
      },
    }));

  it('monitoring.md', async () => {
    await Promise.all([startWebhooks(), inProject(cluster, 'curl -fsS https://shop.example.org')]);
    await followPage(cluster, 'monitoring.md', {
      repeated: /^tsctl (status|stack logs|service stats|cluster notify show)/,
    });
    const requests = await onHost(cluster, lab.routerName, ['cat', '/run/webhooks.log']);
    assert.match(requests, /^\/chat .*test of notification target chat/m);
    assert.match(requests, /^\/ping $/m);
  });

  it('remote-access.md', () => followPage(cluster, 'remote-access.md', { repeated: /^tsctl audit| status$/ }));

  it('machines.md', async () => {
    await followPage(cluster, 'machines.md', {
      repeated: /^tsctl (status|node ps)/,
      beforeSection: {
        'Take a host out of service': async () => assert.ok((await hostsOf('shop_web')).includes('vm1')),
      },
      afterCommand: {
        'tsctl node ps': async () => assert.ok(!(await hostsOf('shop_web')).includes('vm1')),
        'tsctl machine rm': () => lab.destroy(cluster.lab, 'h2'),
      },
    });
    const managers = (await listNodes(cluster)).filter(({ manager }) => manager?.voter);
    assert.deepEqual(
      managers.map(({ description }) => description.hostname),
      ['vm1', 'vm4'],
    );
    // The shop's DNS record has the address of vm3, and the next pages expect three hosts.
    await inProject(cluster, 'tsctl machine add --role manager admin@vm3');
    await expectWorkingShop(cluster);
    await inProject(cluster, 'tsctl backup run');
  });

  it('security.md', async () => {
    await inProject(cluster, 'tsctl cluster update --data-path-encryption off');
    await followPage(cluster, 'security.md', { repeated: /^tsctl network check/ });
    await expectWorkingShop(cluster);
  });

  // `tsctl machine upgrade` needs systemd, so other tests run that command.
  it('upgrading.md', () => followPage(cluster, 'upgrading.md', { repeated: /^tsctl node ls/ }));
});

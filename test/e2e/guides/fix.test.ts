import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../../deploy/lab/index.ts';
import { eventually, listNodes, onHost, type Cluster } from '../cluster.ts';
import { closeReaderHosts, followPage, openReaderHosts } from './reader.ts';
import { expectWorkingShop, inProject, openShop, shopFile, skipWithoutShop, writeProjectFile } from './shop.ts';

const servicesWithMistakes = `services:
  mail:
    image: example/files:1
    init: true
    deploy:
      <<: *quick
      resources:
        reservations: { memory: 512G }
  report:
    image: example/flies:1
    init: true
    deploy: *quick
  worker:
    image: example/files:1
    init: true
    restart: always
    command: [sh, -c, 'test "$$QUEUE_URL" && exec sleep inf; echo QUEUE_URL is not set; exit 1']
    deploy: *quick
  api:
    image: example/shop:1
    init: true
    healthcheck:
      test: curl -f http://127.0.0.1/
      interval: 1s
    deploy: *quick
`;

/** During an incident, these commands show the page's output only once the cluster has noticed it, and some exit with 1. */
const diagnosis = {
  repeated: /^(curl|tsctl (status|stack status|stack logs|node ls|volume ls|network trace))/,
  mayFail: /^tsctl (status|network trace)/,
};

let cluster: Cluster;

async function deployFile(text: string, flags = ''): Promise<void> {
  await writeProjectFile(cluster, 'compose.yaml', text);
  await inProject(cluster, `tsctl stack deploy ${flags}`);
}

/** Changes where the reader's computer finds the shop's domain. */
async function pointDomainAt(host: string): Promise<void> {
  const edit = `s/.* shop.example.org$/${lab.mainAddress(host)} shop.example.org/`;
  await onHost(cluster, lab.routerName, ['sed', '-i', edit, '/etc/hosts']);
}

async function votingManagers(): Promise<string[]> {
  const nodes = await listNodes(cluster, { on: 'h3' });
  return nodes.filter(({ manager }) => manager?.voter).map(({ description }) => description.hostname);
}

describe('the Fix pages repair real incidents', { skip: skipWithoutShop }, () => {
  before(async () => {
    cluster = await openReaderHosts('fix', 4);
    await openShop(cluster, 'h3');
  });
  after(() => closeReaderHosts(cluster));

  it('site-down.md', async (context) => {
    context.after(() => pointDomainAt('h3'));
    await expectWorkingShop(cluster);
    await inProject(cluster, 'tsctl stack stop db; for visit in $(seq 10); do curl -sS https://shop.example.org; done');
    await followPage(cluster, 'site-down.md', {
      ...diagnosis,
      beforeSection: {
        'A release broke the site': async () => {
          // A deploy rejects a release that answers with an error status, so this one serves the wrong page.
          const command = "[sh, -c, 'echo It works >/tmp/index.html; exec httpd -f -h /tmp']";
          await deployFile(shopFile.replace('image: example/shop:1', `$&\n    command: ${command}`));
          assert.equal(await inProject(cluster, 'curl -sS https://shop.example.org'), 'It works\n');
        },
        // h4 is not a node yet.
        'The cluster finds no problem': () => pointDomainAt('h4'),
      },
    });
  });

  it('troubleshooting.md', async (context) => {
    // A deploy of this service would fail within seconds, and the status would then begin with that deploy.
    await inProject(cluster, 'tsctl service create --detach --name shop_mail --reserve-memory 512G example/files:1');
    context.after(() => inProject(cluster, 'tsctl service rm shop_mail'));
    await followPage(cluster, 'troubleshooting.md', diagnosis);
  });

  it('task-does-not-start.md', async () => {
    await writeProjectFile(cluster, 'compose.yaml', shopFile.split('services:\n').join(servicesWithMistakes));
    await inProject(cluster, 'if tsctl stack deploy; then exit 1; fi');
    await followPage(cluster, 'task-does-not-start.md', { repeated: diagnosis.repeated });
    await deployFile(shopFile, '--prune');
  });

  it('host-died.md', async () => {
    await inProject(cluster, 'tsctl backup run');
    await lab.destroy(cluster.lab, 'h2');
    await followPage(cluster, 'host-died.md', diagnosis);
    await expectWorkingShop(cluster);
    assert.deepEqual(await votingManagers(), ['vm1', 'vm3', 'vm4']);
    await eventually('the database has a standby copy again', async () =>
      /^shop_data .* active .* vm\d \(.* ago\)/m.test(await inProject(cluster, 'tsctl volume ls --cluster')),
    );
  });

  it('quorum-lost.md', async () => {
    const lost = ['h1', 'h4'];
    for (const host of lost) await lab.cut(cluster.lab, host);
    await followPage(cluster, 'quorum-lost.md', {
      ...diagnosis,
      beforeSection: {
        'Bring the managers back': () => lab.heal(cluster.lab),
        'If most managers are gone for good': () => Promise.all(lost.map((host) => lab.destroy(cluster.lab, host))),
      },
    });
    assert.deepEqual(await votingManagers(), ['vm3']);
    await eventually('the survivor runs both replicas of the site', async () =>
      /shop_web .* 2\/2/.test(await onHost(cluster, 'h3', ['tsctl', 'service', 'ls'])),
    );
  });
});

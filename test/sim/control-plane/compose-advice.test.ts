/** Each test pastes the advice of a refusal into the Compose file, and deploys again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startDomainCluster } from './domain-cluster.ts';

test('advice works when it is pasted into a Compose file', async (t) => {
  const { run, listeners, cluster } = await startDomainCluster(t);
  const deploy = (service: string, volumes = ''): Promise<string> =>
    run(
      'stack deploy --dry-run --no-resolve-image -c - shop',
      `services: { db: { image: web, ${service} } }\nvolumes: { ${volumes} }`,
    );
  const refusal = async (pattern: RegExp, ...file: Parameters<typeof deploy>): Promise<string> => {
    const out = await deploy(...file);
    assert.match(out, /^[1-9]/);
    return pattern.exec(out)?.[1] ?? assert.fail(out);
  };
  const accepted = async (...file: Parameters<typeof deploy>): Promise<void> =>
    assert.match(await deploy(...file), /^0 /);
  const database = (source: string): string =>
    `command: mongod, volumes: ['${source}:/data/db'], deploy: { replicas: 3 }`;

  await t.test('a volume for each replica', async () => {
    const name = await refusal(/give the volume `(.*?)`/, database('data'), 'data: {}');
    assert.equal(name, 'name: "shop_data-{{.Task.Slot}}"');
    await accepted(database('data'), `data: { ${name} }`);
  });

  await t.test('a directory for each replica', async () => {
    await accepted(database(await refusal(/use `(.*?)` as the mount's source/, database('/srv/db'))));
  });

  await t.test('a new volume in place of one that cannot be numbered', async () => {
    const nfs = "data: { driver_opts: { type: nfs, o: addr=192.0.2.1, device: ':/db' } }";
    for (const volumes of [nfs, 'data: { external: true }']) {
      const name = await refusal(/a new volume instead, and give it `(.*?)`/, database('data'), volumes);
      await accepted(database('fresh'), `fresh: { ${name} }`);
    }
  });

  await t.test("a template in a volume's key", async () => {
    for (const volumes of ['data: {}', "'data-{{.Task.Slot}}': {}"]) {
      const declared = await refusal(/mount 'data', and declare `(.*?)`/, database('data-{{.Task.Slot}}'), volumes);
      await accepted(database('data'), declared);
    }
  });

  await t.test('a label that allows several writers', async () => {
    const ofVolume = await refusal(/label the volume (\S+)/, database('data'), 'data: {}');
    await accepted(database('data'), `data: { labels: [${ofVolume}] }`);
    const ofService = await refusal(/label the service (\S+)/, database('/srv/db'));
    await accepted(`${database('/srv/db')}, labels: [${ofService}]`);
  });

  await t.test('host mode, or a virtual IP', async () => {
    const hostMode = /with `(\{.*?\})`/;
    const dnsrr = 'deploy: { endpoint_mode: dnsrr }';
    const port = await refusal(hostMode, `ports: ['5353:53/udp'], ${dnsrr}`);
    assert.equal(port, '{ target: 53, published: 5353, protocol: udp, mode: host }');
    await accepted(`ports: [${port}], ${dnsrr}`);
    const vip = await refusal(/set `(.*?)` under `deploy`/, `ports: ['81:80'], ${dnsrr}`);
    await accepted(`ports: ['81:80'], deploy: { ${vip} }`);
    await accepted(`ports: [${await refusal(hostMode, "ports: ['[::1]:81:80']")}]`);
    listeners.set(cluster.store.view().list('NODE')[0]?.id ?? '', [
      { port: 81, protocol: 'tcp', address: '0.0.0.0', owner: 'nginx' },
    ]);
    await accepted(`ports: [${await refusal(hostMode, "ports: ['81:80']")}]`);
  });
});

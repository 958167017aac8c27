import assert from 'node:assert/strict';
import { suite, test, type TestContext } from 'node:test';
import type { Observation } from '../../../proto/model/index.ts';
import { pictureOf } from '../../dashboard/view/topology.ts';
import { startFakePlacement, type PlacementOptions } from '../../testing/fake-placement.ts';
import { layOutDot, needsGraphviz, runGraphviz, type Drawing } from '../../testing/graphviz.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';
import { dotOf } from './topology-dot.ts';
import { presentModel } from './topology-model.ts';

async function draw(t: TestContext, options: PlacementOptions, args = ''): Promise<Drawing & { code: number }> {
  const fake = await startFakePlacement(options);
  t.after(() => fake.stop());
  const { code, out } = await runTsctl(`network topology -o dot ${args}`, { env: fake.manager.env });
  return { ...(await layOutDot(out)), code };
}

const wordsOf = ({ texts }: Drawing): string => texts.map(({ text }) => text).join(' | ');
const cloud = ['ip-172-31-20-', '.eu-central-1.compute.internal'] as const;

suite('`network topology -o dot` in Graphviz', { skip: needsGraphviz }, () => {
  for (const [options, width, height] of [
    [{ hosts: 3 }, 1280, 720],
    [{ hosts: 3, faults: true }, 1366, 720],
    [{ hosts: 3, faults: true, hostname: cloud, suffix: '-x'.repeat(25) }, 1600, 900],
    [{ hosts: 20 }, 1440, 720],
    [{ hosts: 20, faults: true, hostname: cloud }, 1920, 1080],
  ] as const)
    test(`${JSON.stringify(options)} fits in ${width} × ${height} pixels`, async (t) => {
      const drawing = await draw(t, options);
      assert.ok(drawing.width <= width && drawing.height <= height, `${drawing.width} × ${drawing.height}`);
      for (const port of ['8080 → 80/tcp', '3000/tcp', '9000-9009/tcp'])
        assert.equal(drawing.texts.filter(({ text }) => text === port).length, 1, port);
      assert.equal(drawing.code, 'faults' in options ? 1 : 0);
    });

  test('only faults are red or amber, and each has a mark', async (t) => {
    const coloured = ({ texts }: Drawing): string[] =>
      texts.filter(({ colour }) => /^#(d2212f|a86200|ffffff)/.test(colour)).map(({ text }) => text);
    assert.deepEqual(coloured(await draw(t, { hosts: 3 })), []);
    const faults = coloured(await draw(t, { hosts: 3, faults: true }));
    assert.partialDeepStrictEqual(new Set(faults), new Set(['✗ vm3', '✗ to vm2', '! db', '✗ cache (failed)', '✗ vpn']));
    assert.deepEqual(
      faults.filter((text) => !/^[✗!] /.test(text)),
      ['down', 'Failing links between hosts', '0/1', '0/1'],
    );
    assert.equal(
      faults.filter((text) => text.includes('vm3')).length,
      2,
      'the links to a down host are no further faults',
    );
  });

  test('a part has only its own hosts, rows and problems', async (t) => {
    const options = { hosts: 20, faults: true };
    assert.match(
      wordsOf(await draw(t, options, 'shop_sync')),
      /^Network \| Service \| Published \| vm6 \| 192.0.2.6 \| shop_back \|.*\| ↳ sync \| via shop_vpn \| sync( \| Traffic.*)?$/,
    );
    assert.match(
      wordsOf(await draw(t, options, 'network/lan')),
      /Published \| vm11 \| [\d.]+ \| lan \| macvlan \| [\d./]+ \| ops_dns \| ops_dns( \| Traffic.*)?$/,
    );
    const host = wordsOf(await draw(t, options, 'vm1'));
    assert.match(host, /✗ to vm2 .* debug \| container .*✗ the link between vm1 and vm2 is down/);
    assert.doesNotMatch(host, /vm3|cache \||keeps crashing|no host/);
  });

  test('a past time has the faults of that time', async (t) => {
    const past = wordsOf(await draw(t, { hosts: 3, faults: true }, '--at 1m'));
    assert.match(past, /✗ vm3 \| down .*✗ to vm2 \| ✗ to vm1 .* ↳ sync .*Problems .*✗ vm1 ↔ vm2: down/);
    assert.doesNotMatch(past, /keeps crashing/);
  });

  test('a worker draws its own containers', async (t) => {
    const fake = await startFakePlacement({ hosts: 3 });
    t.after(() => fake.stop());
    const { out } = await runTsctl('network topology -o dot', { env: fake.workerEnv });
    assert.match(
      wordsOf(await layOutDot(out)),
      /this host .* shop_back .* debug .* shop_front .* shop_web ×2 .*not shown/,
    );
  });

  test('text stays text', async () => {
    const names = [
      '<b>&amp;"',
      String.raw`\N\G\n\\`,
      ']',
      ']]>];}',
      '<!--',
      '&#60;',
      'a\0\x1b[31m\n\u202e\ud800\uffff',
      ' ',
    ];
    const dot = dotOf(
      {
        isCompact: false,
        columns: names.map((name) => ({ name, label: name, note: '', health: 'ok' })),
        bands: [],
      },
      [{ title: 'Problems', command: '', lines: names.map((text) => ({ health: 'ok', text })) }],
    );
    assert.doesNotMatch(dot, /[^\P{Cc}\n]|\u202e/u);
    const escaped = String.raw`a\u0000\u001b[31m ���`;
    const shown = [...names.slice(0, -2), escaped];
    const svg = await runGraphviz(dot, 'svg');
    const entities: Record<string, string> = { amp: '&', lt: '<', gt: '>', quot: '"', '#45': '-', '#160': ' ' };
    const texts = Array.from(svg.matchAll(/<text[^>]*>([^<]*)</g), ([, text = '']) =>
      text.replaceAll(/&(#?\w+);/g, (whole, name: string) => entities[name] ?? whole).trim(),
    ).filter(Boolean);
    assert.deepEqual(texts.slice(3), [...shown, 'No services or containers', 'Problems', ...shown]);
  });
});

test("a host's kernel adds its local containers with their ports, and the faults that the leader does not list yet", () => {
  const network = {
    driver: 'bridge',
    name: 'bridge',
    vni: 0,
    subnets: [],
    ports: [],
    remote: [],
    virtualAddresses: [],
  };
  const hostOf = (number: number): { name: string; nodeId: string; address: string; seen: Observation } => {
    const [nodeId, networkId] = [`n${number}`, `bridge${number}`];
    const devices = [{ name: 'eth0', networkId, mac: '', up: number === 1, addresses: ['172.17.0.2/16'] }];
    const path = { nodeId: `n${3 - number}`, vtep: '', encrypted: false, sinceMs: 0, sent: 10, loss: 0.2 };
    const seen: Observation = {
      nodeId,
      vtep: `192.0.2.${number}`,
      networks: [{ ...network, id: networkId }],
      containers: [{ id: 'c', name: 'registry', devices }],
      publishedPorts: [
        { protocol: 'tcp', hostIp: '127.0.0.1', port: 5000, targets: ['172.17.0.2:5000'] },
        { protocol: 'tcp', hostIp: '', port: 81, targets: ['172.17.0.20:80'] },
      ],
      paths: [{ ...path, state: 'lossy' }],
      differences: number === 2 ? ['eth0 is down'] : [],
    };
    return { name: `h${number}`, nodeId, address: '', seen };
  };
  const records = { nodes: [], networks: [], services: [], tasks: [], endpoints: [] };
  const { columns, bands } = pictureOf(presentModel(records, { hosts: [1, 2].map(hostOf), services: {} }, [], 0));
  assert.deepEqual(
    columns.map(({ health, links }) => [health, links?.health, links?.details]),
    ['unknown', 'failed'].map((health) => [health, 'degraded', ['h1 ↔ h2: 20% loss']]),
  );
  assert.deepEqual(
    bands.map(({ name, rows }) => [
      name,
      rows.map(({ published, cells }) => [published, [...cells.values()].flat().map(({ text }) => text)]),
    ]),
    [['bridge', [[['127.0.0.1:5000/tcp'], ['registry', 'registry (interface down)']]]]],
  );
});

import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { loadAssets } from '../../cli/dashboard/assets.ts';
import { serveDashboard } from '../../cli/dashboard/server.ts';
import { demoCluster } from '../../cli/dashboard/testing/demo-cluster.ts';
import { demoSource } from '../../cli/dashboard/testing/demo-source.ts';
import { startFakePlacement, type PlacementOptions } from '../../cli/testing/fake-placement.ts';
import { layOutDot, needsGraphviz, type Drawing } from '../../cli/testing/graphviz.ts';
import { runTsctl } from '../../cli/testing/run-tsctl.ts';
import { chromiumPath, launchBrowser } from '../../proto/testing/browser.ts';
import { skipUnless } from '../../proto/testing/requirements.ts';

interface Shown {
  /** All text of the table, in the order of its cells. The icon of a fault is written as its character. */
  readonly texts: readonly string[];
  /** The chips in the same order, each with the index of its column. */
  readonly chips: readonly (readonly [string, number])[];
  readonly hosts: readonly string[];
  readonly overflow: readonly [number, number];
}

/** Runs in the page. It is a string because this project has no DOM types. */
const readTable = `(() => {
  const all = (selector) => [...document.querySelectorAll('.topology table ' + selector)];
  const textOf = (element) =>
    ({ failed: '✗ ', degraded: '! ' }[element.querySelector('.icon')?.ariaLabel] ?? '') + element.textContent.trim();
  const isBelow = (host, chip) => {
    const [{ left, right }, { x, width }] = [host, chip].map((element) => element.getBoundingClientRect());
    return left <= x && x + width <= right;
  };
  const scroller = document.querySelector('.scroller');
  return {
    texts: all(':is(thead th:not(.host), b, small, .published div, .pill)').map(textOf),
    chips: all('.pill').map((chip) => [textOf(chip), all('th.host').findIndex((host) => isBelow(host, chip))]),
    hosts: all('th.host b').map(textOf),
    overflow: [scroller.scrollWidth - scroller.clientWidth, scroller.scrollHeight - scroller.clientHeight],
  };
})()`;

/** The text that Graphviz has put below the hosts' names, each with the index of the nearest host. */
function chipsOf({ texts }: Drawing, { hosts }: Shown): [string, number][] {
  const table = texts.slice(
    0,
    texts.findIndex(({ text }) => /^(Tasks on a host|Problems|Traffic)/.test(text)),
  );
  const centres = hosts.map((name) => table.find(({ text }) => name === text || name === `${text} host`)?.x ?? NaN);
  const body = table.slice(
    table.findIndex(({ text }) => text === 'Failing links between hosts' || text === 'blog_default'),
  );
  return body.flatMap(({ text, x }): [string, number][] => {
    const column = centres.findIndex((centre) => Math.abs(centre - x) < 8);
    return column === -1 ? [] : [[text, column]];
  });
}

const skip = skipUnless(chromiumPath, 'chromium is not installed') || needsGraphviz;

describe('the topology in Chromium', { skip }, () => {
  let browser: Browser | undefined;
  let page: Page;
  const errors: string[] = [];

  /** Opens the page of the real `tsctl dashboard`, and returns the environment that leads to its cluster. */
  async function open(t: TestContext, options: PlacementOptions): Promise<Record<string, string>> {
    const fake = await startFakePlacement(options);
    const [stop, url] = [new AbortController(), Promise.withResolvers<string>()];
    const { env } = fake.manager;
    const running = runTsctl('dashboard', { env, signal: stop.signal, onOutput: url.resolve });
    t.after(async () => {
      await page.goto('about:blank');
      stop.abort();
      await running;
      await fake.stop();
    });
    await page.goto((await url.promise).trim());
    await page.getByRole('heading', { name: options.faults ? 'Needs attention' : 'No problems found' }).waitFor();
    return env;
  }

  async function compare(env: Record<string, string>, args = ''): Promise<Shown> {
    const shown = await page.evaluate<Shown>(readTable);
    const drawing = await layOutDot((await runTsctl(`network topology -o dot ${args}`, { env })).out);
    const joined = (texts: readonly string[]): string => texts.join(' ');
    const expected = joined(shown.texts);
    assert.equal(joined(drawing.texts.map(({ text }) => text)).slice(0, expected.length), expected);
    assert.deepEqual(chipsOf(drawing, shown), shown.chips);
    return shown;
  }

  before(async () => {
    browser = await launchBrowser();
    page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => errors.push(error.message));
  });

  after(async () => {
    await browser?.close();
    assert.deepEqual(errors, []);
  });

  for (const [hosts, faults] of [
    [3, false],
    [3, true],
    [20, true],
  ] as const)
    it(`fits the screen and shows what Graphviz does, with ${hosts} hosts and ${faults ? '' : 'no '}faults`, async (t) => {
      const { overflow, chips } = await compare(await open(t, { hosts, faults }));
      assert.deepEqual(overflow, [0, 0]);
      assert.equal(new Set(chips.map(([, column]) => column)).size, hosts + Number(faults));
    });

  it('agrees with Graphviz about the past and about one stack, and opens what is clicked', async (t) => {
    const env = await open(t, { hosts: 3, faults: true });
    const heading = (name: string): Promise<void> => page.getByRole('heading', { name }).waitFor();
    for (const [label, title] of [
      ['shop_sync on vm3', 'shop_sync'],
      ['host vm2', 'vm2'],
      ['links of vm1', 'Link vm1 ↔ vm2'],
    ] as const) {
      await page.getByLabel(label).click();
      await heading(title);
    }
    await page.getByTitle('shop_back', { exact: true }).click();
    await page.locator('aside').getByText('shop_sync').waitFor();
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'node vm3 is down' }).click();
    await page.getByRole('button', { name: 'host vm3', pressed: true }).waitFor();
    await page.keyboard.press('Escape');
    await page.getByRole('combobox', { name: 'Stack' }).selectOption({ label: 'blog' });
    await page.getByLabel('network shop_back').waitFor({ state: 'detached' });
    await compare(env, 'stack/blog');
    await page.getByRole('combobox', { name: 'Stack' }).selectOption({ label: 'All stacks' });
    await page.getByRole('slider', { disabled: false }).press('Home');
    await page.getByRole('status').getByText('History').waitFor();
    await compare(env, '--at 30m');
  });

  it('shows long and hostile names as text, within the width of the screen', async (t) => {
    const markup = '<img src=x onerror=alert(1)>';
    await open(t, { hosts: 3, faults: true, hostname: [markup, ''], suffix: markup });
    await page.getByTitle(`shop_worker${markup}`, { exact: true }).getByText('worker<im…=alert(1)>').waitFor();
    assert.equal(await page.locator('main img').count(), 0);
    assert.equal((await page.evaluate<Shown>(readTable)).overflow[0], 0);
  });

  it('draws a large cluster in pages', async (t) => {
    const snapshot = demoCluster({ services: 150, hosts: 100 });
    const server = await serveDashboard({ port: 0, assets: await loadAssets(), source: demoSource(() => snapshot) });
    t.after(() => server.close());
    await page.goto(server.url);
    const more = page.getByText('Show more (50 rows left)');
    await more.click();
    await more.waitFor({ state: 'detached' });
    assert.equal(await page.locator('.member').count(), 150);
  });
});

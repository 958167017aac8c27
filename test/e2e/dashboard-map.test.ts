import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Browser, Locator, Page } from 'playwright-core';
import type { Problem, Snapshot } from '../../cli/dashboard/api.ts';
import { loadAssets } from '../../cli/dashboard/assets.ts';
import { serveDashboard, type DashboardServer } from '../../cli/dashboard/server.ts';
import { demoCluster, type DemoOptions } from '../../cli/dashboard/testing/demo-cluster.ts';
import { demoSource } from '../../cli/dashboard/testing/demo-source.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { skipUnless } from '../../proto/testing/requirements.ts';
import { chromiumPath, launchBrowser } from '../../proto/testing/browser.ts';

const small = { width: 1280, height: 720 };
const large = { width: 1440, height: 900 };
const emptyList = { risks: [], acknowledged: [], unchecked: [], gap: '' };

/** Runs in the page, and lists what makes the map hard to read. It is a string because this project has no DOM types. */
const findFlaws = `(() => {
  const map = document.querySelector('.map');
  const rectOf = (element) => element.getBoundingClientRect();
  const nameOf = (element) => element.ariaLabel ?? element.textContent;
  const layer = map.querySelector('.layer');
  const zoom = new DOMMatrix(getComputedStyle(layer).transform).a;
  const tiny = [...map.querySelectorAll('*')].filter(
    (element) =>
      [...element.childNodes].some((child) => child.nodeType === Node.TEXT_NODE && child.data.trim()) &&
      parseFloat(getComputedStyle(element).fontSize) * (element.closest('.layer') ? zoom : 1) < 11,
  );
  const items = [...map.querySelectorAll('.node, .edge:not(.quiet), .captions button, .tools, .scope > *, .legend')];
  const meet = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1;
  const isWithin = (a, b) => a.left >= b.left && a.right <= b.right && a.top >= b.top && a.bottom <= b.bottom;
  return [
    ...tiny.map((element) => 'under 11 px: ' + nameOf(element)),
    ...items.filter((item) => !isWithin(rectOf(item), rectOf(map))).map((item) => 'cut off: ' + nameOf(item)),
    ...[...map.querySelectorAll('.node')].filter((node) => node.scrollHeight > node.clientHeight).map((node) => 'overflows: ' + nameOf(node)),
    ...items.flatMap((a, index) =>
      items.slice(index + 1).filter((b) => meet(rectOf(a), rectOf(b))).map((b) => nameOf(a) + ' overlaps ' + nameOf(b)),
    ),
  ];
})()`;

describe(
  'the map of sample clusters in Chromium',
  { skip: skipUnless(chromiumPath, 'chromium is not installed') },
  () => {
    let snapshot: Snapshot;
    /** In place of the sample's own problems. */
    let listed: readonly Problem[] | AppError | undefined;
    let server: DashboardServer | undefined;
    let browser: Browser | undefined;
    let page: Page;
    const errors: string[] = [];
    const onMap = (name: string | RegExp): Locator => page.locator('.map').getByLabel(name);
    const inPanel = (section: string): Locator => page.locator('aside').getByLabel(section, { exact: true });

    async function show(options: DemoOptions, size = small): Promise<void> {
      snapshot = demoCluster({ faults: true, ...options });
      await page.goto('about:blank');
      await page.setViewportSize(size);
      await page.goto(`${server?.url}#${options.cuts ? 'links' : 'map'}`);
      await page.locator('.node').first().waitFor();
    }

    /** The canvas below a box gets its clicks. */
    const click = (name: string): Promise<void> => onMap(name).click({ force: true });

    before(async () => {
      const [assets, launched] = await Promise.all([loadAssets(), launchBrowser()]);
      browser = launched;
      const source = demoSource(() => snapshot);
      const problems = async (): ReturnType<typeof source.problems> => {
        if (listed instanceof AppError) throw listed;
        return listed === undefined ? source.problems() : { ...emptyList, problems: listed };
      };
      server = await serveDashboard({ port: 0, assets, source: { ...source, problems } });
      page = await browser.newPage();
      page.setDefaultTimeout(60_000);
      page.on('pageerror', (error) => errors.push(error.message));
    });

    after(async () => {
      await browser?.close();
      server?.close();
      assert.deepEqual(errors, []);
    });

    for (const [options, sizes, fault] of [
      [{ services: 5 }, [small, large], 'service shop_cache: 0/1 running'],
      [{ services: 25 }, [small, large], 'group shop: 2 failing'],
      [{ services: 200 }, [small, large], 'group shop: 2 failing'],
      [{ services: 25, stacks: 1 }, [small], 'shop_api → shop_cache: 120 refused'],
      [{ services: 200, stacks: 0 }, [small], /^group .*cache.*: 1 failing/],
      [{ services: 25, hosts: 12, cuts: ['h2 h3'] }, [small], 'h2 ↔ h3: down'],
      [{ services: 25, hosts: 20, cuts: ['h2 h15'] }, [small], 'h2 ↔ h15: down'],
    ] as const) {
      it(`is readable and shows the fault with ${JSON.stringify(options)}`, async () => {
        for (const size of sizes) {
          await show(options, size);
          await onMap(fault).and(page.locator('.failed:not(.quiet)')).waitFor();
          assert.deepEqual(await page.evaluate(findFlaws), [], `at ${size.width} × ${size.height}`);
        }
      });
    }

    it('opens a stack, names the rule behind a denial, and goes on to a neighbour and back', async () => {
      await show({ services: 25 });
      await click('group blog:');
      await onMap('domain blog.example.com').waitFor();
      assert.deepEqual(await page.evaluate(findFlaws), []);
      await onMap('blog_web → blog_db: 12 would be denied').and(page.locator('.audit')).click();
      await page.locator('aside').getByText('Would be denied by allow-from of blog_db').waitFor();
      await click('neighbour auth');
      await onMap('service auth_api: rolling back, 3/4 done').getByText('task failed: exit code 1').waitFor();
      await page.keyboard.press('Escape');
      await onMap('group auth:').waitFor();
    });

    it('opens the stack of what is chosen in the panel, which shows a rollout, an autoscaler and a policy', async () => {
      await inPanel('Rollouts').getByText('shop_api').click();
      await onMap('service shop_api: updating, 2/4 done').getByText('1.8.2 → 1.9.0').waitFor();
      assert.match(
        await inPanel('Rollout').innerText(),
        /to 1\.9\.0\s+2 running, 1 starting[^]*from 1\.8\.2\s+2 running/,
      );
      await click('service shop_web:');
      await inPanel('Autoscaling').getByText('scaled from 2 to 3').waitFor();
      await click('service shop_db:');
      assert.match(
        await inPanel('Network policy').innerText(),
        /enforced\s+Allow from\s+api:5432\s+worker:5432\s+Allow to\s+none/,
      );
    });

    it('follows the stack filter, which a click on a neighbour changes', async () => {
      await page.getByRole('combobox', { name: 'Stack' }).selectOption({ label: 'blog' });
      await onMap('stack blog').waitFor();
      await click('neighbour auth');
      await onMap('stack auth').waitFor();
      assert.match(page.url(), /stack=auth$/);
    });

    it("shows the leader's problems as text, and finds none only in a list that it could read", async (t) => {
      t.after(() => (listed = undefined));
      const heading = (name: string): Promise<void> => page.getByRole('heading', { name }).waitFor();
      const markup = '<img src=x onerror=alert(1)>';
      const texts = { title: `title ${markup}`, cause: `cause ${markup}`, command: `tsctl ${markup}` };
      listed = [
        {
          ...texts,
          id: 'b',
          kind: 'backup-failed',
          health: 'degraded',
          object: '',
          serviceIds: [],
          nodeIds: [],
          sinceMs: 1,
        },
      ];
      await show({ services: 5, faults: false });
      for (const text of Object.values(texts)) await inPanel('Problems').getByText(text).waitFor();
      assert.equal(await page.locator('main img').count(), 0);
      listed = [];
      await heading('No problems found');
      listed = new AppError('unsupported', 'the managers are too old');
      await heading('Problems are unknown');
      await page.getByText('cannot be read: the managers are too old').waitFor();
      await page.getByRole('status').getByText('Incomplete').waitFor();
      listed = [];
      await heading('No problems found');
      await page.getByRole('slider', { disabled: false }).press('Home');
      await heading('The cluster at');
      listed = undefined;
      await show({ services: 5 });
      await heading('Needs attention');
      await inPanel('Failing traffic').waitFor();
      listed = [];
      await heading('No problems found');
      await inPanel('Failing traffic').waitFor({ state: 'detached' });
      assert.equal(await page.locator('.node.service:is(.failed, .degraded)').count(), 0);
    });

    it('shows risks apart from problems, consequences under their cause, and what could not be checked', async () => {
      await show({ services: 5 });
      const cause = inPanel('Problems').locator('.problem', { hasText: 'service shop_cache has 0/1 running' });
      assert.match(
        await cause.getByLabel('Consequences').innerText(),
        /^volume shop_cache-data is unavailable[^]*Wait: a standby copy takes over/,
      );
      await inPanel('Risks').getByText('the disk of node h1 is 93% full').waitFor();
      assert.doesNotMatch(await inPanel('Problems').innerText(), /disk/);
      await inPanel('Not checked').getByText('the clock of node h2 is unknown').waitFor();
    });

    it('draws requests, errors and latency, and graphs a day of them with its deploys', async () => {
      await show({ services: 25 });
      await onMap('group shop:').getByText('12/s · 38 ms').waitFor();
      await onMap('group billing:').locator('.failed').getByText('37% failed').waitFor();
      await click('group billing:');
      await onMap(/^domain billing.example.com: \d+\/s, 37% failed, 1.2 s$/).waitFor();
      await onMap('billing.example.com: 37% failed').and(page.locator('.edge.failed')).waitFor();
      assert.deepEqual(await page.evaluate(findFlaws), []);
      await click('service billing_web:');
      await inPanel('Problems').getByText('37% of the requests to billing_web fail').waitFor();
      await inPanel('Deploys').getByText('revision 6').waitFor();
      assert.match(
        await inPanel('Graphs').innerText(),
        /Requests\s+\d+\/s[^]*Errors\s+\d\d%[^]*Latency p95[^]*CPU[^]*Memory[^]*average of 5 min/,
      );
      await inPanel('Graphs').locator('.u-over').first().hover();
      await inPanel('Graphs')
        .getByText(/^Errors 0%/)
        .waitFor();
      await inPanel('Graphs').getByRole('button', { name: '6 h' }).click();
      await inPanel('Deploys').getByText('revision 6').waitFor({ state: 'detached' });
    });

    it('shows the last and the next run of a job', async () => {
      await show({ services: 25 });
      await page.getByRole('combobox', { name: 'Stack' }).selectOption({ label: 'monitoring' });
      await onMap(/^service monitoring_worker: complete .*\d\d:\d\d, next .*\d\d:\d\d$/).click({ force: true });
      await page.locator('aside').getByText('after 42 s').waitFor();
    });

    it('moves nothing when services recover and a new one starts', async () => {
      await show({ services: 5 });
      const places = (): Promise<unknown> =>
        Promise.all(
          ['web', 'api', 'db', 'cache', 'worker'].map((name) => onMap(`service shop_${name}:`).boundingBox()),
        );
      const first = await places();
      snapshot = demoCluster({ services: 6, stacks: 1 });
      await onMap('service shop_queue:').waitFor();
      assert.deepEqual(await places(), first);
    });
  },
);

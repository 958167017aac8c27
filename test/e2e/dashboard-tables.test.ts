import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Browser, Locator, Page } from 'playwright-core';
import type { Snapshot } from '../../cli/dashboard/api.ts';
import { loadAssets, type Assets } from '../../cli/dashboard/assets.ts';
import type { Actions } from '../../cli/dashboard/routes.ts';
import { serveDashboard, type DashboardServer } from '../../cli/dashboard/server.ts';
import { sampleMarkup, sampleTables } from '../../cli/dashboard/source/testing/sample-tables.ts';
import { demoCluster } from '../../cli/dashboard/testing/demo-cluster.ts';
import { demoSource } from '../../cli/dashboard/testing/demo-source.ts';
import { skipUnless } from '../../proto/testing/requirements.ts';
import { chromiumPath, launchBrowser } from '../../proto/testing/browser.ts';
import { eventually, waitLimitMs } from './cluster.ts';

const actions: Actions = { actor: 'alice', plan: async () => ({ refusal: 'no' }), apply: () => assert.fail() };

describe(
  'the tables and the log of sample clusters in Chromium',
  { skip: skipUnless(chromiumPath, 'chromium is not installed') },
  () => {
    let assets: Assets;
    let server: DashboardServer | undefined;
    let browser: Browser | undefined;
    let page: Page;
    const errors: string[] = [];
    const button = (name: string): Locator => page.getByRole('button', { name, exact: true });
    const column = (index: number): Promise<string[]> => page.locator(`.sheet td:nth-child(${index})`).allInnerTexts();
    const go = async (view: string): Promise<void> => {
      await page.getByRole('link', { name: new RegExp(`^${view}( \\d+)?$`) }).click();
      await page.getByLabel(view, { exact: true }).locator('td').first().waitFor();
    };
    const open = async (services: number, hash: string, more: Partial<Snapshot> = {}): Promise<void> => {
      const snapshot = { ...demoCluster({ services, faults: true }), ...more };
      const previous = server;
      server = await serveDashboard({
        port: 0,
        assets,
        actions,
        source: demoSource(() => snapshot),
        tables: sampleTables(snapshot),
      });
      await page.goto(server.url + hash);
      previous?.close();
    };

    before(async () => {
      [assets, browser] = await Promise.all([loadAssets(), launchBrowser()]);
      page = await browser.newPage({ viewport: { width: 1280, height: 720 }, timezoneId: 'UTC' });
      page.setDefaultTimeout(waitLimitMs);
      page.on('pageerror', (error) => errors.push(error.message));
      page.on(
        'console',
        (message) => message.text().includes('Content Security Policy') && errors.push(message.text()),
      );
    });

    after(async () => {
      await browser?.close();
      server?.close();
      assert.deepEqual(errors, []);
    });

    it('fits every table into the window at 5, 25 and 200 services, with a fault in the first row', async () => {
      for (const services of [5, 25, 200]) {
        await open(services, '#hosts');
        for (const view of ['Services', 'Volumes', 'Domains', 'Hosts']) {
          await go(view);
          await page
            .locator('.sheet')
            .getByText(view === 'Volumes' ? 'Unprotected' : /\d%/)
            .first()
            .waitFor();
          const overflow = `[...document.querySelectorAll('.sheet, header')].some((one) => one.scrollWidth > one.clientWidth)`;
          assert.equal(await page.evaluate(overflow), false, `${view} at ${services}`);
          await page.getByLabel('Problems and risks').waitFor();
          if (view === 'Services' || view === 'Volumes')
            assert.equal(await page.locator('tr:has(td)').first().getAttribute('class'), 'failed');
        }
      }
    });

    it('shows the problems on every tab', async () => {
      await open(5, '#hosts');
      const bar = page.getByLabel('Problems and risks');
      // The maps have the list in their side panel.
      for (const view of ['Map', 'Links']) {
        await page.getByRole('navigation').getByRole('link', { name: view }).click();
        await page.locator('[aria-current]').getByText(view).waitFor();
        await page.locator('aside').getByRole('heading', { name: 'Needs attention' }).waitFor();
        await page.locator('aside').getByRole('button', { name: 'the disk of node h1' }).waitFor();
      }
      for (const view of ['Services', 'Hosts', 'Volumes', 'Domains', 'Logs', 'Timeline']) {
        await page.getByRole('navigation').getByRole('link', { name: view }).click();
        await page.locator('[aria-current]').getByText(view).waitFor();
        await bar.locator('summary').getByText('2 problems, 1 risk, 1 check could not run').waitFor();
      }
      await bar.locator('summary').click();
      await bar.getByRole('button', { name: 'the disk of node h1' }).click();
      await page.locator('aside').getByRole('heading', { name: 'h1' }).waitFor();
    });

    it('says once that there is no quorum, and then shows nothing that comes from the leader', async () => {
      await open(5, '#domains', { lacksQuorum: true });
      for (const view of ['Domains', 'Volumes']) {
        await page.getByRole('link', { name: view }).click();
        await page.getByLabel(view, { exact: true }).getByText('Unknown at present').waitFor();
        assert.deepEqual((await page.locator('body').innerText()).match(/quorum|healthy|active|backed up/gi), [
          'quorum',
        ]);
      }
      await go('Services');
      assert.ok(await button('Restart shop_web').isDisabled());
    });

    it('sorts and filters, and keeps the view, the stack and the order in the address', async () => {
      await open(25, '#services');
      await page.getByText('%').first().waitFor();
      await button('blog').click();
      await button('CPU').click();
      await page.reload();
      await page
        .getByText(/^\d+\.\d%$/)
        .first()
        .waitFor();
      assert.equal(new URL(page.url()).hash, '#services?stack=blog&sort=CPU');
      const cpu = (await column(5)).map(Number.parseFloat);
      assert.deepEqual(
        cpu,
        cpu.toSorted((a, b) => b - a),
      );
      await button('CPU').click();
      await page.locator('[aria-sort=ascending]').waitFor();
      assert.deepEqual((await column(5)).map(Number.parseFloat), cpu.toReversed());

      await page.getByRole('searchbox').fill('postgres');
      await page.getByText('1 service ·').waitFor();
      await page.getByTitle('blog_db', { exact: true }).click();
      await page.getByRole('heading', { name: 'blog_db' }).waitFor();
      await go('Volumes');
      assert.ok((await column(2)).every((name) => name.startsWith('blog_')));
      await go('Domains');
      assert.deepEqual(await column(2), ['blog_web']);
      await page.goBack();
      await page.getByRole('heading', { name: 'Volumes' }).waitFor();
    });

    it('lists events newest first as text, filters them, and opens the map of that time', async () => {
      await open(25, '#timeline');
      await page.getByText(`revision 7; ${sampleMarkup}`).waitFor();
      assert.deepEqual(await column(3), ['deploy', 'canary', 'floating-ip', 'node', 'backup']);
      await page.getByRole('combobox', { name: 'Stack' }).selectOption({ label: 'shop' });
      await page.getByText('4 events').waitFor();
      assert.deepEqual(await column(3), ['deploy', 'floating-ip', 'node', 'backup']);
      await page.getByTitle('Show the map at this time').click();
      await page.getByRole('status').getByText('History').waitFor();
    });

    it("shows a route's port, protections and maintenance", async () => {
      await open(25, '#domains');
      await page.getByRole('row', { name: /port 8080 · allow-from 192\.0\.2\.0\/24 .* · password/ }).waitFor();
      await page.locator('.state.degraded').getByText('maintenance').waitFor();
      // Maintenance is not in the leader's list, so only the row of the failing service is coloured.
      await page.locator('tr.degraded').getByText('billing_web').waitFor();
      assert.equal(await page.locator('tr.degraded').count(), 1);
    });

    it('shows each floating IP with its state and holder', async () => {
      await open(5, '#domains');
      assert.match(await page.getByLabel('Floating IP 192.0.2.10').innerText(), /active\s+on h2 .* standby: h1, h3/);
      assert.match(
        await page.getByLabel('Floating IP 2001:db8::10').innerText(),
        /unassigned\s+h1: no interface .*<img/,
      );
      await go('Hosts');
      await page.getByRole('row', { name: /h2 .*floating 192\.0\.2\.10/ }).waitFor();
    });

    it('disables changes while the map shows the past', async () => {
      await open(5, '#map');
      await page
        .locator('.map')
        .getByLabel(/^service shop_web/)
        .press('Enter');
      await button('Restart shop_web').click();
      await page.getByRole('dialog').getByText('Refused').waitFor();
      await button('Cancel').click();
      await page.getByRole('slider', { disabled: false }).press('Home');
      await page.getByRole('button', { name: 'Restart shop_web', disabled: true }).waitFor();
    });

    it('follows a log within its limit, pauses, goes back, and searches all of it as text', async () => {
      const lines = page.locator('.log-lines > div');
      const state = (text: RegExp): Promise<void> => page.locator('.log-state').getByText(text).waitFor();
      await open(5, '#logs?service=shop_web');
      await state(/^The newest 2,000 lines · following/);
      const last = await lines.last().innerText();
      await eventually('a new line arrives', async () => (await lines.last().innerText()) !== last);
      assert.equal(await lines.count(), 2000);
      await button('Pause').click();
      await state(/paused/);
      await button('Earlier lines').click();
      await page.getByText('GET /orders/2000 ').waitFor();
      await page.getByLabel('Until').fill('2026-01-02T10:00:03');
      await state(/^4 lines · until/);
      await button('Follow').click();

      await page.getByLabel('Search the log').fill('PAYMENT 11 was declined: <img');
      await state(/^1 match in 5,\d+ lines · following/);
      assert.ok((await lines.innerText()).endsWith(sampleMarkup));
      assert.equal(await page.locator('main img').count(), 0);
      await page.getByLabel('Task', { exact: true }).selectOption('1');
      await state(/^0 matches in 5,\d+ lines/);
    });
  },
);

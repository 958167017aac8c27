import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, it } from 'node:test';
import type { Browser, Locator, Page } from 'playwright-core';
import { cut, heal, type Lab } from '../../deploy/lab/index.ts';
import { skipUnless } from '../../proto/testing/requirements.ts';
import { chromiumPath, launchBrowser } from './browser.ts';
import { closeCluster, deploy, eventually, openCluster, tsctl, waitLimitMs, type Cluster } from './cluster.ts';

const markup = '<img src=x onerror=alert(1)>';
const on = (host: string): object => ({ placement: { constraints: [`node.hostname == ${host}`] } });

interface Dashboard {
  readonly url: string;
  readonly stop: () => Promise<void>;
}

/** Runs the command that the quickstart suggests, and stops it as Ctrl-C does. */
async function startDashboard({ spec }: Lab): Promise<Dashboard> {
  const program = join(import.meta.dirname, '../../deploy/lab/lab');
  const child = spawn(program, ['--name', spec.name, 'dashboard'], {
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(child, 'close');
  const stop = async (): Promise<void> => {
    if (child.pid !== undefined && child.exitCode === null && child.signalCode === null)
      process.kill(-child.pid, 'SIGINT');
    child.stdout.resume();
    await closed;
  };
  for await (const url of createInterface(child.stdout)) return { url, stop };
  throw new Error('the dashboard printed no URL');
}

describe('the dashboard in Chromium', { skip: skipUnless(chromiumPath, 'chromium is not installed') }, () => {
  let cluster: Cluster;
  let dashboard: Dashboard | undefined;
  let browser: Browser | undefined;
  let page: Page;
  const errors: string[] = [];
  const onMap = (name: string | RegExp): Locator => page.locator('.map').getByLabel(name);
  const inPanel = (section: string): Locator => page.locator('aside').getByLabel(section, { exact: true });
  const status = (text: string): Promise<void> => page.getByRole('status').getByText(text).waitFor();

  before(async () => {
    cluster = await openCluster();
    const common = { image: cluster.image, init: true };
    const requests = `echo '${markup}'; while sleep 1; do timeout 8 wget -q -O /dev/null http://server/ 2>/dev/null & done`;
    await deploy(cluster, 'map', {
      services: {
        server: { ...common, deploy: on('h5') },
        client: { ...common, command: ['sh', '-c', requests], deploy: { ...on('h4'), labels: { note: markup } } },
      },
    });
    dashboard = await startDashboard(cluster.lab);
    browser = await launchBrowser();
    page = await browser.newPage();
    page.setDefaultTimeout(waitLimitMs);
    page.on('pageerror', (error) => errors.push(error.message));
    page.on('console', (message) => message.text().includes('Content Security Policy') && errors.push(message.text()));
    await page.goto(dashboard.url);
    await page.locator('.node').first().waitFor();
  });

  after(async () => {
    await browser?.close();
    await dashboard?.stop();
    await heal(cluster.lab);
    await closeCluster(cluster);
  });

  it('shows a scale-up without moving the service', async () => {
    await page.getByRole('link', { name: /^Map/ }).click();
    const position = await onMap('service map_server: 1/1 running').getAttribute('style');
    await tsctl(cluster, ['service', 'scale', '--detach', 'map_server=2']);
    assert.equal(await onMap('service map_server: 2/2 running').getAttribute('style'), position);
    await onMap(/^map_client → map_server: .*B\/s/).waitFor();
  });

  it('opens a service from the keyboard, and shows its labels and logs as text', async () => {
    await page.keyboard.type('/map_client');
    await page.keyboard.press('Enter');
    await inPanel('Tasks').getByText('running on h4').waitFor();
    await page.getByText(/^Memory [\d.]+[KM]iB/).waitFor();
    await inPanel('Logs').getByText(markup).waitFor();
    await page.getByText(`note=${markup}`).waitFor();
    assert.equal(await page.locator('main img').count(), 0);
    await page.keyboard.press('Escape');
  });

  it('shows a cut link, traces it, and finds the outage again with the slider', async () => {
    const [failing, down, up] = [
      onMap(/^map_client → map_server: \d+ unanswered/),
      onMap('h4 ↔ h5: down'),
      onMap(/^h4 ↔ h5: [\d.]+( ms|k?B\/s)/),
    ];
    await cut(cluster.lab, 'h4', 'h5');
    await inPanel('Problems').getByText('Link h4 ↔ h5 is down').waitFor();
    await failing.waitFor();
    const cutAtMs = Math.floor(Date.now() / 1000) * 1000;
    await failing.press('Enter');
    await inPanel('Trace').getByText('tunnel to h5').waitFor();
    assert.match(await inPanel('Trace').locator('.verdict.failed').first().innerText(), /h4.*h5|h5.*h4/);

    await page.keyboard.press('h');
    await down.click();
    await page.getByRole('heading', { name: 'Link h4 ↔ h5' }).waitFor();
    assert.match(await inPanel('Trace').locator('.verdict.failed').first().innerText(), /h4.*h5|h5.*h4/);

    await heal(cluster.lab);
    await page.keyboard.press('Escape');
    await up.waitFor();
    await inPanel('Resolved outages').getByText('map_client').first().waitFor();

    const slider = page.getByRole('slider');
    await eventually('the slider covers the outage', async () => Number(await slider.getAttribute('max')) > cutAtMs);
    await slider.fill(String(cutAtMs));
    await status('History');
    await down.waitFor();
    await inPanel('Failing traffic').getByText('map_client → map_server').waitFor();
    await page.getByRole('button', { name: 'Back to live' }).click();
    await up.waitFor();
  });

  it('says when it has lost its connection', async () => {
    await dashboard?.stop();
    await status('Disconnected');
    assert.match(await page.getByRole('alert').innerText(), /^Connection lost/);
    assert.deepEqual(errors, []);
  });
});

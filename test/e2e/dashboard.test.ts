import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, it } from 'node:test';
import type { Browser, Locator, Page } from 'playwright-core';
import { cut, execResult, heal, type Lab } from '../../deploy/lab/index.ts';
import { skipUnless } from '../../proto/testing/requirements.ts';
import { chromiumPath, launchBrowser } from '../../proto/testing/browser.ts';
import {
  closeCluster,
  converged,
  deploy,
  eventually,
  listNodes,
  listServices,
  openCluster,
  replicasOf,
  tsctl,
  waitLimitMs,
  withFile,
  type Cluster,
  type Service,
} from './cluster.ts';
import { withoutDetours } from './without-detours.ts';

const markup = '<img src=x onerror=alert(1)>';
const on = (host: string): object => ({ placement: { constraints: [`node.hostname == ${host}`] } });

interface Background {
  readonly lines: readonly string[];
  readonly stop: () => Promise<void>;
}

/** Runs a command of the lab, and stops it as Ctrl-C does. */
function start({ spec }: Lab, args: readonly string[]): Background {
  const program = join(import.meta.dirname, '../../deploy/lab/lab');
  const child = spawn(program, ['--name', spec.name, ...args], {
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(child, 'close');
  const lines: string[] = [];
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  const stop = async (): Promise<void> => {
    if (child.pid !== undefined && child.exitCode === null && child.signalCode === null)
      process.kill(-child.pid, 'SIGINT');
    await closed;
  };
  return { lines, stop };
}

async function urlOf({ lines }: Background): Promise<string> {
  await eventually('the dashboard prints its URL', async () => lines.length > 0);
  return lines[0] ?? '';
}

describe('the dashboard in Chromium', { skip: skipUnless(chromiumPath, 'chromium is not installed') }, () => {
  let cluster: Cluster;
  let [readOnly, dashboard, events]: (Background | undefined)[] = [];
  let browser: Browser | undefined;
  let page: Page;
  const errors: string[] = [];
  const onMap = (name: string | RegExp): Locator => page.locator('.map').getByLabel(name);
  const inPanel = (section: string): Locator => page.locator('aside').getByLabel(section, { exact: true });
  const status = (text: string): Promise<void> => page.getByRole('status').getByText(text).waitFor();
  const button = (name: string): Locator => page.getByRole('button', { name, exact: true });
  const row = (name: string): Locator => page.getByRole('row').filter({ hasText: name });
  /** Another service's row can name this service too, in the title of a problem. */
  const serviceRow = (name: string): Locator =>
    page.getByRole('row').filter({ has: page.getByTitle(name, { exact: true }) });
  const says = (text: string | RegExp): Promise<void> => page.getByRole('dialog').getByText(text).waitFor();
  const confirm = async (name: string): Promise<void> => {
    await button(name).dblclick();
    await says('Accepted by the cluster');
    await page.keyboard.press('Escape');
  };
  const recorded = (event: string): Promise<void> =>
    eventually(`the events have "${event}" from the dashboard`, async () =>
      (events?.lines ?? []).some((line) => line.includes(event) && / by \S+@\S+\/dashboard$/.test(line)),
    );
  const server = async (): Promise<Service['spec'] | undefined> =>
    (await listServices(cluster)).find(({ spec }) => spec.name === 'map_server')?.spec;

  before(async () => {
    cluster = await openCluster();
    events = start(cluster.lab, ['exec', 'h1', 'tsctl', 'events']);
    // The first is the command that the quickstart suggests.
    readOnly = start(cluster.lab, ['dashboard']);
    dashboard = start(cluster.lab, ['dashboard', '--allow-changes']);
    const common = { image: cluster.image, init: true };
    const requests = `echo '${markup}'; while sleep 1; do timeout 8 wget -q -O /dev/null http://server/ 2>/dev/null & done`;
    await deploy(cluster, 'map', {
      services: {
        server: { ...common, deploy: on('h5') },
        client: {
          ...common,
          command: ['sh', '-c', requests],
          deploy: { ...on('h4'), labels: { [markup]: 'private' } },
        },
        db: { ...common, volumes: ['data:/data'], deploy: on('h4') },
      },
      volumes: { data: { labels: { 'tallship.access': 'single-writer' } } },
    });
    browser = await launchBrowser();
    page = await browser.newPage();
    page.setDefaultTimeout(waitLimitMs);
    page.on('pageerror', (error) => errors.push(error.message));
    page.on('console', (message) => message.text().includes('Content Security Policy') && errors.push(message.text()));
    await page.goto(await urlOf(readOnly));
    await page.locator('.topology').waitFor();
  });

  after(async () => {
    await browser?.close();
    for (const one of [readOnly, dashboard, events]) await one?.stop();
    await heal(cluster.lab);
    await tsctl(cluster, ['node', 'update', '--availability=active', 'h4']);
    await tsctl(cluster, ['stack', 'rm', '--volumes', '--force', 'map']);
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
    await inPanel('Deploys').getByText('The deploy of stack map succeeded').waitFor();
    await inPanel('Logs').getByText(markup).waitFor();
    await page.getByText(`${markup}=(hidden)`).waitFor();
    assert.equal(await page.locator('main img').count(), 0);
    await page.keyboard.press('Escape');
  });

  it('shows a cut link, traces it, and finds the outage again with the slider', async (t) => {
    await withoutDetours(t, cluster);
    const [failing, down, up] = [
      onMap(/^map_client → map_server: \d+ unanswered/),
      onMap('h4 ↔ h5: down'),
      onMap(/^h4 ↔ h5: [\d.]+( ms|k?B\/s)/),
    ];
    await cut(cluster.lab, 'h4', 'h5');
    await inPanel('Problems')
      .getByRole('button', { name: /link.* h4 .* h5/ })
      .waitFor();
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
    await inPanel('Marked on the maps').getByText('h4 ↔ h5').waitFor();
    await inPanel('Failing traffic').getByText('map_client → map_server').waitFor();
    await page.getByRole('button', { name: 'Back to live' }).click();
    await up.waitFor();
  });

  it('shows usage, an unprotected volume and a searchable log', async () => {
    await page.getByRole('link', { name: 'Services' }).click();
    await serviceRow('map_server')
      .getByText(/^[\d.]+[KM]iB$/)
      .waitFor();
    await page.getByRole('link', { name: 'Logs of map_client' }).click();
    await page.getByLabel('Task', { exact: true }).selectOption('1');
    await page.getByLabel('Search the log').fill('ONERROR');
    await page.locator('mark').getByText('onerror').waitFor();
    await page.getByRole('link', { name: 'Hosts' }).click();
    // CPU, memory and disk.
    await row('h4').locator('.meter').nth(2).waitFor();
    await page.getByRole('link', { name: 'Volumes' }).click();
    assert.match(await row('map_data').innerText(), /Unprotected[^]*map_db[^]*h4/);
  });

  it('is read-only without the flag, and refuses the flag to a read-only credential', async () => {
    await page.getByRole('link', { name: 'Services' }).click();
    await page.getByText('Read-only').waitFor();
    await serviceRow('map_server').waitFor();
    assert.equal(await button('Scale map_server').count(), 0);
    const url = new URL('api/plan?action=restart&id=map_server', page.url());
    const response = await fetch(url, { method: 'POST', headers: { origin: url.origin } });
    assert.match(`${response.status} ${await response.text()}`, /^403 this dashboard is read-only/);

    const name = `viewer-${Date.now()}`;
    const credential = await tsctl(cluster, ['credential', 'create', '--role=read-only', name]);
    const { stderr } = await withFile('credential', credential, (file) =>
      execResult(
        cluster.lab,
        'h1',
        ['env', `TALLSHIP_CREDENTIAL_FILE=${file}`, 'tsctl', 'dashboard', '--allow-changes'],
        { timeoutMs: waitLimitMs },
      ),
    );
    await tsctl(cluster, ['credential', 'revoke', name]);
    assert.match(stderr, /--allow-changes needs an admin credential .*is read-only/);
  });

  it('scales after a confirmation, but not after a cancel, a refusal or a change by someone else', async () => {
    assert.ok(dashboard);
    await page.goto(`${await urlOf(dashboard)}#services`);
    await button('Scale map_db').click();
    await page.getByRole('spinbutton').fill('2');
    await says(/Refused[^]*map_db: .*second/);
    assert.ok(await button('Scale').isDisabled());
    await button('Cancel').click();

    await button('Scale map_server').click();
    await page.getByRole('spinbutton').fill('0');
    await says('map_server will be down');
    await button('Cancel').click();

    await button('Scale map_server').click();
    await page.getByRole('spinbutton').fill('1');
    await says(/goes from 2 to 1 replica[^]*outside its mounts are lost/);
    await tsctl(cluster, ['service', 'scale', '--detach', 'map_server=3']);
    await page.getByRole('spinbutton').press('Enter');
    await says('out of date');
    assert.equal((await server())?.replicas, 3);
    await button('Review again').click();
    await says('goes from 3 to 1 replica');
    await confirm('Scale');
    assert.equal((await server())?.replicas, 1);
    await recorded('service updated map_server');
  });

  it('rolls back once to the spec that it names', async () => {
    await tsctl(cluster, ['service', 'update', '--detach', '--label-add=token=hunter2', 'map_db']);
    await button('Roll back map_db').click();
    await says('These settings go back: labels.token.');
    await confirm('Roll back');
    await recorded('service updated map_db');
    const db = (await listServices(cluster)).find(({ spec }) => spec.name === 'map_db');
    assert.deepEqual([db?.spec.labels['token'], db?.previousSpec?.labels['token']], [undefined, 'hunter2']);
  });

  it('restarts a service without changing its spec', async () => {
    const [spec, [old]] = [await server(), await converged(cluster, 'map_server', 1)];
    await button('Restart map_server').click();
    await says('Replaces the only task of map_server');
    await confirm('Restart');
    await eventually('the stored events have the restart', async () =>
      /service update .*restarted\.new=.*\/dashboard/.test(
        await tsctl(cluster, ['events', '--since=5m', '--until=0s']),
      ),
    );
    await eventually('a new task runs', async () =>
      (await replicasOf(cluster, 'map_server')).some(({ task }) => task.id !== old?.task.id),
    );
    assert.deepEqual(await server(), spec);
  });

  it('drains a host after naming the data that stays, and activates it again', async () => {
    const availability = async (): Promise<string | undefined> => (await listNodes(cluster))[3]?.spec.availability;
    await page.getByRole('link', { name: 'Hosts' }).click();
    await button('Drain h4').click();
    await says('map_data stays on h4: map_db will wait for this host');
    await confirm('Drain');
    assert.equal(await availability(), 'DRAIN');
    await recorded('node updated h4');
    await button('Activate h4').click();
    await confirm('Activate');
    assert.equal(await availability(), 'ACTIVE');
  });

  it('has a timeline that begins before the dashboard was started', async () => {
    await page.getByRole('link', { name: 'Timeline' }).click();
    await row('Node h4 was activated').first().waitFor();
    const text = await page.getByRole('table').innerText();
    const expected = [
      'Node h4 was activated',
      'Node h4 was drained',
      'Service map_server was scaled from 3 to 1',
      'Link h4 ↔ h5 down',
      'The deploy of stack map succeeded',
      'Node h4 joined',
    ];
    assert.match(text, new RegExp(expected.join('[^]*')));
    assert.doesNotMatch(text, /hunter2/);
    await page.getByRole('link', { name: 'Hosts' }).click();
  });

  it('says when it has lost its connection', async () => {
    await dashboard?.stop();
    await status('Disconnected');
    assert.match(await page.getByRole('alert').innerText(), /^Connection lost/);
    assert.ok(await button('Drain h5').isDisabled());
    assert.deepEqual(errors, []);
  });
});

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { FakeEngine, type Answer } from '../../testing/fake-engine.ts';
import { FakeManager, runTasks } from '../../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';
import { LookupError } from './failed-lookup.ts';

const image = 'registry:5000/web:1';
const [digest, newDigest] = ['a', 'b'].map((letter) => `sha256:${letter.repeat(64)}`);

interface Site {
  /** The HTTP status with which the agent answers a lookup. */
  status: number;
  readonly engine: FakeEngine;
  tsctl(line: string): Promise<Outcome>;
  succeeds(line: string): Promise<Outcome>;
  images(): string[];
}

async function openSite(t: TestContext, services: object, answers: Record<string, Answer> = {}): Promise<Site> {
  const manager = await FakeManager.start({ onChange: runTasks });
  const lookUp: Answer = (_request, response) =>
    site.status === 200
      ? { Descriptor: { digest } }
      : response.writeHead(site.status).end(JSON.stringify({ message: `the registry says ${site.status}` }));
  const engine = await FakeEngine.start({
    [`GET /distribution/${image}/json`]: lookUp,
    'GET /distribution/registry:5000/web:2/json': lookUp,
    ...answers,
  });
  t.after(() => Promise.all([engine.stop(), manager.stop()]));
  writeFileSync(join(manager.directory, 'compose.yaml'), JSON.stringify({ name: 'shop', services }));
  const env = { ...manager.env, TALLSHIP_AGENT_SOCKET: engine.socket, DOCKER_CONFIG: engine.directory };
  const site: Site = {
    status: 200,
    engine,
    tsctl: (line) => runTsctl(line, { env, cwd: manager.directory }),
    succeeds: async (line) => {
      const outcome = await site.tsctl(line);
      assert.equal(outcome.code, 0, `${line}: ${outcome.err}`);
      return outcome;
    },
    images: () => manager.all('SERVICE').map(({ spec }) => spec.task.container.image),
  };
  return site;
}

test('a failed lookup fails a deploy, and the report names every image that stays', async (t) => {
  const site = await openSite(t, { a: { image }, b: { image } });
  await site.succeeds('stack deploy -d');
  for (site.status of [500, 401, 403, 404]) {
    const { code, out, err } = await site.tsctl('stack deploy -o json');
    const { outcome, exitCode, unresolvedImages } = JSON.parse(out);
    assert.deepEqual([code, exitCode, outcome], [1, 1, 'error']);
    const entry = { image, keptImage: `${image}@${digest}`, error: `the registry says ${site.status}` };
    assert.deepEqual(
      unresolvedImages,
      ['shop_a', 'shop_b'].map((service) => ({ service, ...entry })),
    );
    assert.match(err, /the registry says \d+; the old image stays in shop_a, shop_b; .* --no-resolve-image /);
  }
  assert.equal(site.engine.received(`GET /distribution/${image}/json`)?.query.get('required'), '1');
});

test('every command that ships an image fails, and works with the flag that it names', async (t) => {
  const pulled = { RepoDigests: [`registry:5000/web@${digest}`] };
  const copies = { [`GET /images/${image}/json`]: pulled, 'GET /images/registry:5000/web:2/json': pulled };
  const site = await openSite(t, { web: { image } }, copies);
  await site.succeeds('stack deploy -d');
  site.status = 500;
  for (const line of [
    'stack deploy -d FLAG',
    'stack deploy --dry-run FLAG',
    'stack diff FLAG',
    'compose up -d FLAG',
    'compose up -d --pull always FLAG',
    'compose up --dry-run FLAG',
    `service create -d --name other FLAG ${image}`,
    'service update -d --image registry:5000/web:2 FLAG shop_web',
  ]) {
    const before = site.images();
    const { code, err } = await site.tsctl(line.replace(' FLAG', ''));
    assert.deepEqual([code, site.images()], [1, before], `${line}: ${err}`);
    await site.succeeds(line.replace('FLAG', /use (.*) to go on without a lookup/.exec(err)?.[1] ?? assert.fail(err)));
  }
});

test('a tag that the registry lacks is not answered with advice to try again', () => {
  const messageFor = (error: string, isAbsent: boolean): string =>
    new LookupError([{ service: 'web', image, keptImage: null, error }], { isAbsent, isNowhere: false }).message;
  assert.match(
    messageFor(`${image} not found: manifest unknown`, true),
    /; correct the tag or push the image, or use /,
  );
  assert.match(messageFor('registry registry:5000 returned HTTP 503: busy', false), /; try again, or use /);
});

test('a mistyped tag is not answered with a flag that cannot help, and a mistyped repository is named as missing', async (t) => {
  const site = await openSite(t, { web: { image } });
  site.status = 404;
  const { err } = await site.succeeds('stack deploy --dry-run');
  assert.match(err, /the registry does not have this image, and no node has it, so its tasks cannot start/);
  site.status = 200;
  await site.succeeds('stack deploy -d');
  site.status = 404;
  const mistyped = await site.tsctl('service update -d --image registry:5000/web:2 shop_web');
  assert.equal(mistyped.code, 1);
  assert.match(mistyped.err, /; correct the tag or push the image\n/);
});

test('a new tag that no node has is not answered with a flag that cannot help while the registry is down', async (t) => {
  const site = await openSite(t, { web: { image } });
  await site.succeeds('stack deploy -d');
  site.status = 500;
  const { code, err } = await site.tsctl('service update -d --image registry:5000/web:2 shop_web');
  assert.equal(code, 1);
  assert.match(err, /the old image stays in shop_web; try again\n/);
});

test('a node that does not answer is not said to lack an image', async (t) => {
  const failing: Answer = (_request, response) => response.writeHead(500).end('{}');
  const site = await openSite(t, { web: { image } }, { [`GET /images/${image}/json`]: failing });
  site.status = 404;
  assert.match((await site.succeeds('stack deploy --dry-run')).err, /no node that answered has it/);
});

test('a service that was deployed without a digest is not called unchanged', async (t) => {
  const site = await openSite(t, { web: { image } });
  site.status = 500;
  assert.match((await site.succeeds('stack deploy -d')).err, /each node resolves the tag itself/);
  assert.match((await site.tsctl('stack deploy -d')).err, /the old image stays in shop_web/);
});

test("a new service does not run a node's earlier pull of the tag", async (t) => {
  const pulled = { [`GET /images/${image}/json`]: { RepoDigests: [`registry:5000/web@${digest}`] } };
  const site = await openSite(t, { web: { image } }, pulled);
  site.status = 500;
  const { code, out } = await site.tsctl('stack deploy -d -o json');
  assert.deepEqual([code, JSON.parse(out).unresolvedImages[0].keptImage, site.images()], [1, null, []]);
  await site.succeeds('compose up -d --pull missing');
});

test('an image that was never in a registry deploys with a warning, also in place of one that was', async (t) => {
  const loaded = { 'GET /images/registry:5000/web:2/json': { RepoDigests: [] } };
  const site = await openSite(t, { web: { image: 'registry:5000/web:2' } }, loaded);
  await site.succeeds(`service create -d --name other ${image}`);
  site.status = 404;
  for (const line of ['stack deploy -d', 'stack deploy -d', 'service update -d --image registry:5000/web:2 other'])
    assert.match((await site.succeeds(line)).err, /warning: the registry says 404; .* nodes that have their own copy/);
  assert.deepEqual(site.images(), ['registry:5000/web:2', 'registry:5000/web:2']);
});

test('a pull policy that leaves the tag to the nodes needs no lookup', async (t) => {
  const site = await openSite(t, { web: { image, pull_policy: 'missing' } });
  await site.succeeds('stack deploy -d');
  site.status = 500;
  assert.match((await site.succeeds('stack deploy -d')).out, /unchanged/);
});

test('a deploy ships the image that it has pushed, whatever the tag points to afterwards', async (t) => {
  let [pushed, pushedId] = [newDigest, 'sha256:1'];
  const site = await openSite(
    t,
    { web: { image, build: { dockerfile_inline: 'FROM scratch' } } },
    {
      'POST /build': { aux: { ID: 'sha256:1' } },
      'POST /images/registry:5000/web/push': () => ({ aux: { Digest: pushed } }),
      [`GET /images/registry:5000/web@${newDigest}/json`]: () => ({ Id: pushedId }),
    },
  );
  await site.succeeds('stack deploy -d');
  assert.deepEqual(site.images(), [`${image}@${newDigest}`]);
  site.status = 500;
  await site.succeeds('stack deploy --dry-run');
  pushed = digest;
  await site.succeeds('stack deploy -d --no-resolve-image');
  assert.deepEqual(site.images(), [`${image}@${digest}`]);
  [pushed, pushedId] = [newDigest, 'sha256:2'];
  assert.match((await site.tsctl('stack deploy -d')).err, /another build took the tag/);
  assert.deepEqual(site.images(), [`${image}@${digest}`]);
});

test('a plan warns of a mistyped repository that the registry refuses, or that has a digest', async (t) => {
  const refused = await openSite(t, { web: { image } });
  for (refused.status of [401, 403])
    for (const line of ['stack diff', 'stack deploy --dry-run'])
      assert.match((await refused.succeeds(line)).err, /no node has this image, so its tasks cannot start unless/);
  const pinned = await openSite(t, { web: { image: `registry:5000/wbe@${digest}` } });
  for (const line of ['stack diff', 'stack deploy -d'])
    assert.match((await pinned.succeeds(line)).err, /no node has it, so its tasks cannot start/);
  assert.doesNotMatch((await pinned.succeeds('stack diff')).err, /cannot start/);
});

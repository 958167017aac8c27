import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Notifier, systemClock } from '../../../proto/base/index.ts';
import { createLink, deleteNamespace, Netlink, removeLink } from '../../host/index.ts';
import { loadModel } from '../model.ts';
import { ensureNamespace, readLinks } from './kernel.ts';
import { NamespaceReconciler } from './namespace-reconciler.ts';

// Needs root.
test('a port removal that waits for a comparison succeeds although the overlay is removed meanwhile', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'ts-namespace-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'overlay');
  ensureNamespace(path);
  using inside = Netlink.open(path);
  await inside.applyAll([createLink({ name: 'port', kind: { kind: 'bridge' } })]);
  const [comparing, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const reconciler = new NamespaceReconciler(
    {
      model: loadModel({ stateDirectory: directory, runDirectory: directory }),
      hostNetlink: inside,
      runDirectory: directory,
      namespaces: directory,
      lostPorts: new Notifier(),
      clock: systemClock,
      report: (message) => assert.fail(message),
      wireguardNamespace: () => assert.fail(),
      beforePlan: () => {
        comparing.resolve();
        return resumed.promise;
      },
      beforeVxlan: () => assert.fail(),
    },
    {
      name: 'overlay',
      path,
      scope: { ownsLink: (name) => name !== 'lo' },
      desired: () => assert.fail('a stopped reconciler plans nothing'),
      inputs: [],
      increments: () => [],
      onRead: () => undefined,
    },
  );
  await comparing.promise;
  const detached = reconciler.exclusive((netlink) => netlink.applyAll([removeLink('port')]));
  reconciler.stop();
  deleteNamespace(path);
  resumed.resolve();
  await detached;
  assert.ok(!(await readLinks(inside)).some(({ name }) => name === 'port'));
  await assert.rejects(reconciler.observe(), /socket is closed/);
});

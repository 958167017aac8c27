import assert from 'node:assert/strict';
import { basename, dirname } from 'node:path';
import { test } from 'node:test';
import type { Mount } from '../../proto/gen/tallship/v1/Mount.ts';
import { withDefaults } from '../client/defaults.ts';
import { sendBoundVolumes } from './bound-volumes.ts';

const device = import.meta.dirname;

async function mountOf(
  isOnNoNode: boolean,
  copies: { source: string; projectKey?: string }[] = [],
  directory = dirname(device),
): Promise<Mount | undefined> {
  const mounts = [{ source: 'shop_files', target: '/data', volumeOptions: { type: 'none', o: 'bind,ro', device } }];
  const spec = withDefaults('ServiceSpec', { task: { container: { mounts } } });
  await sendBoundVolumes([spec], {
    stack: 'shop',
    directory,
    loadHistory: async () => ({ services: [], copies: copies.map((copy) => withDefaults('VolumeCopy', copy)) }),
    isOnNoNode: async () => isOnNoNode,
  });
  return spec.task.container.mounts[0];
}

test('a volume that binds a project directory which no node has becomes a relative bind', async () => {
  const bind = { source: device, target: '/data', readOnly: true, createHostPath: true, project: {} };
  assert.deepEqual(await mountOf(true), withDefaults('Mount', { ...bind, type: 'BIND' }));
  assert.equal((await mountOf(false))?.type, 'VOLUME');
  assert.equal((await mountOf(true, [], '/srv/other'))?.type, 'VOLUME');
});

test('data that exists decides, wherever the project is deployed from', async () => {
  const sent = { source: '/var/lib/projects/files', projectKey: `shop/${basename(device)}` };
  assert.equal((await mountOf(false, [sent]))?.type, 'BIND');
  assert.equal((await mountOf(true, [{ source: 'shop_files' }, sent]))?.type, 'VOLUME');
});

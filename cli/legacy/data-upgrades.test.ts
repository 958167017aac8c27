import assert from 'node:assert/strict';
import { it } from 'node:test';
import { decode, encode } from '../../proto/rpc/index.ts';
import { refuseOldUpgrade } from './data-upgrades.ts';

const lines = [
  '  ~ data of notes_app: dump with the old image, and load into a new volume notes_d; the old files are kept',
];

function clusterWith(role: 'MANAGER' | 'WORKER', ...capabilities: string[]): Parameters<typeof refuseOldUpgrade>[0] {
  const node = decode('Node', encode('Node', { spec: { role }, description: { hostname: 'h1', capabilities } }));
  return { list: async () => [node] };
}

it('lets no manager of 0.4.0 upgrade data', async () => {
  await assert.rejects(refuseOldUpgrade(clusterWith('MANAGER', 'format-5'), lines), /data of notes_app .*; upgrade h1/);
  await refuseOldUpgrade(clusterWith('MANAGER', 'format-5'), []);
  await refuseOldUpgrade(clusterWith('MANAGER', 'format-5', 'upgrade-trial'), lines);
  await refuseOldUpgrade(clusterWith('MANAGER', 'format-6'), lines);
  await refuseOldUpgrade(clusterWith('WORKER', 'format-5'), lines);
});

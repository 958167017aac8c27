import assert from 'node:assert/strict';
import { it } from 'node:test';
import { decode, encode } from '../../proto/rpc/index.ts';
import { refuseOldUpgrade } from './data-upgrades.ts';

const lines = [
  '  ~ data of notes_app: dump with the old image, and load into a new volume notes_d; the old files are kept',
];

function clusterWith(leader: boolean, ...capabilities: string[]): Parameters<typeof refuseOldUpgrade>[0] {
  const node = decode('Node', encode('Node', { manager: { leader }, description: { hostname: 'h1', capabilities } }));
  return { list: async () => [node] };
}

it('lets no leader of 0.4.0 upgrade data', async () => {
  await assert.rejects(refuseOldUpgrade(clusterWith(true, 'format-5'), lines), /h1 is too old .* data of notes_app /);
  await refuseOldUpgrade(clusterWith(true, 'format-5'), []);
  await refuseOldUpgrade(clusterWith(true, 'format-5', 'upgrade-trial'), lines);
  await refuseOldUpgrade(clusterWith(true, 'format-6'), lines);
  await refuseOldUpgrade(clusterWith(false, 'format-5'), lines);
});

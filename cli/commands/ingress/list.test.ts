import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { listLines } from '../../output/list.ts';
import { routeListing } from './list.ts';

const route = decode(
  'RouteStatus',
  encode('RouteStatus', {
    host: 'backoffice.example.org',
    path: '/admin/reports',
    service: 'backoffice_reports',
    health: 'maintenance',
    options: ['allow-from 192.0.2.0/24', 'password'],
    certificate: { state: 'valid', expiresAtMs: Date.UTC(2030, 0, 1) },
  }),
);

test('80 columns show a long route whole, with its options below it', async () => {
  const [, ...lines] = await listLines(routeListing, [route], {}, 80);
  assert.deepEqual(
    lines.map((line) => line.split(/ {2,}/)),
    [
      ['backoffice.example.org/admin/reports', 'backoffice_reports', 'maintenance'],
      ['', 'allow-from 192.0.2.0/24, password'],
    ],
  );
});

test('the columns of 0.2.0 keep their places', async () => {
  const [header = ''] = await listLines(routeListing, [route], {});
  assert.match(header, /^DOMAIN +SERVICE +HEALTH +TASKS +CERTIFICATE +EXPIRES +ERROR\b/);
});

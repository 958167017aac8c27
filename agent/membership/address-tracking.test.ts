import assert from 'node:assert/strict';
import { test } from 'node:test';
import { trackAddresses, type TrackedAddresses } from './address-tracking.ts';
import type { MembershipRecord } from './identity-store.ts';
import { movedRecord, recordOf, type Addresses } from './record.ts';

type Devices = Readonly<Record<string, readonly string[]>>;

const none = { advertiseAddress: '', listenAddress: '', dataPathAddress: '' };
const node = (advertiseAddress: string, more: Partial<Addresses> = {}): MembershipRecord =>
  recordOf({ ...none, advertiseAddress, ...more }, ['10.0.0.1:2377', '10.0.0.2:2377']);

/** The result after the host has had each set of addresses in turn. */
async function after(record: MembershipRecord, ...states: readonly Devices[]): Promise<TrackedAddresses> {
  let tracked: TrackedAddresses = { record, hasMoved: false, lost: [] };
  for (const state of states) {
    const assigned = Object.entries(state).flatMap(([device, all]) => all.map((address) => ({ device, address })));
    tracked = await trackAddresses(tracked.record, { assigned, sourceFor: async () => '10.0.0.77' });
  }
  return tracked;
}

const first = { eth0: ['10.0.0.2'] };

test('every use of a lost address moves to the new one on its interface', async () => {
  const bound = node('10.0.0.2', { listenAddress: '10.0.0.2' });
  const { record, hasMoved } = await after(bound, first, {}, { eth0: ['fd00::9', '10.0.0.9'], eth1: ['10.1.0.1'] });
  assert.deepEqual(
    [hasMoved, record.advertiseAddress, record.vtepAddress, record.listenAddress, record.managers],
    [true, '10.0.0.9', '10.0.0.9', '10.0.0.9:2377', ['10.0.0.1:2377', '10.0.0.9:2377']],
  );
});

test('a 1:1 NAT address stays while a private data path address moves', async () => {
  const translated = node('203.0.113.5', { dataPathAddress: '10.0.0.2' });
  const { record, lost } = await after(translated, first, { eth0: ['10.0.0.9'] });
  assert.deepEqual([record.advertiseAddress, record.vtepAddress, lost], ['203.0.113.5', '10.0.0.9', []]);
});

test('a manual move to a NAT address is not undone', async () => {
  const { record } = await after(node('10.0.0.2'), first);
  const moved = await after(movedRecord(record, { ...none, advertiseAddress: '203.0.113.5' }), first);
  assert.deepEqual([moved.record.advertiseAddress, moved.record.vtepAddress], ['203.0.113.5', '203.0.113.5']);
});

test('other interfaces, link-local addresses and ambiguous ones are no replacement', async () => {
  const states: Devices[] = [{ eth1: ['10.0.0.77'] }, { eth0: ['169.254.3.4'] }, { eth0: ['10.0.0.8', '10.0.0.9'] }];
  for (const state of states) {
    const { hasMoved, lost } = await after(node('10.0.0.2'), first, state);
    assert.deepEqual([hasMoved, lost[0]], [false, { address: '10.0.0.2', device: 'eth0' }]);
  }
});

test('the route decides among several addresses, and the configured one wins when it returns', async () => {
  const { record } = await after(node('10.0.0.2'), first, { eth0: ['10.0.0.8', '10.0.0.77'] });
  assert.equal(record.advertiseAddress, '10.0.0.77');
  assert.equal((await after(record, { eth0: ['10.0.0.77', '10.0.0.2'] })).record.advertiseAddress, '10.0.0.2');
});

test('an IPv6 address is recognized in any notation', async () => {
  const { record, hasMoved } = await after(node('FD00:0::2'), { eth0: ['fd00::2'] });
  assert.equal(hasMoved, false);
  assert.equal((await after(record, { eth0: ['fe80::1', 'fd00::9'] })).record.advertiseAddress, 'fd00::9');
});

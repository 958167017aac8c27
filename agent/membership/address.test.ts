import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from 'node:test';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { chooseAdvertiseAddress, defaultJoinAddress } from './address.ts';

const ip = (line: string): void => void execFileSync('ip', line.split(' '));

/** Leaves the test's network namespace with one interface for each name, and no other. */
async function setAddresses(addresses: Readonly<Record<string, string>>): Promise<void> {
  for (const device of Object.keys(networkInterfaces())) if (/^(eth|docker)/.test(device)) ip(`link delete ${device}`);
  for (const [device, cidr] of Object.entries(addresses)) {
    ip(`link add ${device} up type veth peer name peer-${device}`);
    ip(`link set peer-${device} up`);
    ip(`address add ${cidr} dev ${device}`);
    while (!(device in networkInterfaces())) await sleep(10);
  }
}

if (inOwnMounts(import.meta.filename)) {
  const two = { eth0: '192.0.2.5/24', eth1: '198.51.100.5/24' };
  const refusal = /several addresses \(192\.0\.2\.5 on eth0, 198\.51\.100\.5 on eth1\); choose one/;

  test("joins with the host's only address, ignoring container bridges", async () => {
    await setAddresses({ eth0: '192.0.2.5/24', docker0: '198.51.100.5/24' });
    assert.equal(await defaultJoinAddress('198.51.100.1:2377'), '192.0.2.5');
  });

  test('of several addresses, joins with the one that routes to the manager', async () => {
    await setAddresses(two);
    ip('route add 203.0.113.0/24 via 192.0.2.1');
    assert.equal(await defaultJoinAddress('198.51.100.1:2377'), '198.51.100.5');
    assert.equal(await defaultJoinAddress('203.0.113.1'), '192.0.2.5');
  });

  test('refuses to choose between several addresses without a route that decides', async () => {
    await setAddresses(two);
    assert.throws(() => chooseAdvertiseAddress(''), refusal);
    await assert.rejects(defaultJoinAddress('203.0.113.1'), refusal);
    await assert.rejects(defaultJoinAddress('127.0.0.1'), refusal);
  });

  test('names the candidates of a host that has only IPv6', async () => {
    await setAddresses({ eth0: '2001:db8:1::5/64', eth1: '2001:db8:2::5/64' });
    assert.throws(() => chooseAdvertiseAddress(''), /\(2001:db8:1::5 on eth0, 2001:db8:2::5 on eth1\)/);
  });
}

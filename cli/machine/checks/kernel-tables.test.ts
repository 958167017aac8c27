import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkKernelTables } from './kernel-tables.ts';

const conntrack = (count: number): string =>
  `/proc/sys/net/netfilter/nf_conntrack_max:1000\n/proc/sys/net/netfilter/nf_conntrack_count:${count}\n`;

test('a table that fills up is a warning, and a full one an error', () => {
  assert.deepEqual(checkKernelTables(conntrack(799)), { status: 'ok', detail: 'conntrack 799 of 1000' });
  assert.equal(checkKernelTables(conntrack(800)).status, 'warning');
  assert.deepEqual(checkKernelTables(conntrack(1000)), {
    status: 'error',
    detail: 'conntrack 1000 of 1000: a full table drops packets, so raise net.netfilter.nf_conntrack_max',
  });
});

test('each CPU reports all entries, but only its own overflows', () => {
  const rows = ['entries table_fulls', '00000010 0000000a', '00000010 00000001'];
  const output = rows.map((row) => `/proc/net/stat/ndisc_cache:${row}\n`).join('');
  assert.equal(
    checkKernelTables(`${output}/proc/sys/net/ipv6/neigh/default/gc_thresh3:1024\n`).detail,
    'neighbour_ipv6 16 of 1024 (11 overflows since boot)',
  );
});

test('tables that cannot be read do not pass', () => {
  assert.deepEqual(checkKernelTables(''), {
    status: 'warning',
    detail: "not tested: the kernel's tables cannot be read",
  });
});

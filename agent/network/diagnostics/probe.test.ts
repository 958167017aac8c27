import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fstatSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createNamespace, deleteNamespace, listeningSockets, openSocket } from '../../host/index.ts';
import { configureDevice } from '../containers/attach.ts';
import { listenersIn, readSocketTables } from './probe.ts';

test("sock_diag and /proc list the same listeners, of which the agent's own are left out (needs root)", async (t) => {
  const namespace = join(tmpdir(), `ts-listeners-${process.pid}`);
  createNamespace(namespace);
  t.after(() => deleteNamespace(namespace));
  await configureDevice(namespace, { device: 'lo', ipv4: '', ipv6: 'fd00::2/64' });
  const ports = { '0.0.0.0': 80, '::': 81, '127.0.0.1': 82, '::1': 83, '127.0.0.11': 84, 'fd00::2': 64_000 };
  const program = `Promise.all(Object.entries(${JSON.stringify(ports)}).map(([host, port]) =>
    new Promise((resolve) => net.createServer().listen({ host, port }, resolve)))).then(() => console.log())`;
  const app = spawn('nsenter', [`--net=${namespace}`, process.execPath, '-e', program]);
  t.after(() => app.kill());
  await once(app.stdout, 'data');
  const { descriptor } = openSocket({ namespace, protocol: 'tcp', address: 'fd00::2', port: 49_151, listens: true });
  t.after(() => closeSync(descriptor));

  const [listed, read] = [listeningSockets, readSocketTables].map((list) =>
    Object.fromEntries(list(namespace).map(({ address, port, inode }) => [port, { address, inode }])),
  );
  assert.deepEqual(read, listed);
  for (const [address, port] of Object.entries(ports)) assert.equal(listed?.[port]?.address, address);
  assert.deepEqual(listed?.[49_151], { address: 'fd00::2', inode: fstatSync(descriptor).ino });
  const isLoopback = Object.fromEntries(listenersIn(namespace).map(({ port, loopback }) => [port, loopback]));
  assert.deepEqual(isLoopback, { 80: false, 81: false, 82: true, 83: true, 64_000: false });
});

/** Runs the bus on this host's nats-server, and on one of the series that Tallship supplies. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'nats';
import { createLog, systemClock } from '../../proto/base/index.ts';
import type { LogBatch } from '../../proto/gen/tallship/v1/LogBatch.ts';
import { decode, encode, serverName } from '../../proto/rpc/index.ts';
import { createRoot, createSigningRequest, issueCertificate } from '../../proto/rpc/tls/certificates.ts';
import { trustAnchorsOf } from '../../proto/rpc/tls/trust-anchors.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { installOnDemand } from '../../proto/testing/requirements.ts';
import { createMemoryStore } from '../store/index.ts';
import { Bus } from './index.ts';

const { PATH = '' } = process.env;
const newer = '/var/cache/tallship-test/newer/nats-server';
const paths = { packaged: PATH, supplied: `${newer}:${PATH}` };
const skip = installOnDemand('nats-server');
const clusterId = 'c1';
const root = await createRoot(clusterId, Date.now());

type Manager = Bus & AsyncDisposable;

async function credentialsOf(nodeId: string, role: 'worker' | 'manager'): Promise<{ cert: string; key: string }> {
  const { key, signingRequest } = await createSigningRequest();
  const options = { root, signingRequest, nodeId, role, clusterId, nowMs: Date.now(), lifetimeMs: 3600_000 };
  return { cert: await issueCertificate(options), key };
}

async function until(condition: () => Promise<boolean> | boolean): Promise<void> {
  for (let attempt = 0; !(await condition()); attempt++) {
    assert.ok(attempt < 600, String(condition));
    await sleep(100);
  }
}

/** Starts the bus of manager 1 or 2 at 127.0.0.`number`, and waits until its history answers. */
async function startManager(folder: string, number: number, server: keyof typeof paths): Promise<Manager> {
  const [nodeId, host] = [`m${number}`, `127.0.0.${number}`];
  const { cert, key } = await credentialsOf(nodeId, 'manager');
  const directory = join(folder, nodeId);
  const files = { certificateFile: `${directory}.crt`, keyFile: `${directory}.key`, rootFile: `${directory}.root` };
  writeFileSync(files.certificateFile, cert);
  writeFileSync(files.keyFile, key);
  writeFileSync(files.rootFile, root.certificate);
  const store = createMemoryStore();
  await store.update((tx) => {
    for (const one of [1, 2])
      tx.create('NODE', { id: `m${one}`, spec: { role: 'MANAGER' }, manager: { address: `127.0.0.${one}:2377` } });
    tx.create('NODE', { id: 'w1' });
  });
  process.env['PATH'] = paths[server];
  const bus = new Bus({
    store,
    clock: systemClock,
    log: createLog({ component: 'bus', level: 'silent' }),
    nodeId,
    clusterId,
    listenHost: host,
    advertiseHost: host,
    directory,
    files,
    ports: { client: 4222, route: 6222, leaf: 4300 + number, history: 4400 + number },
  });
  await until(async () => (await logOf(bus, 'none').catch(() => undefined)) !== undefined);
  return Object.assign(bus, { [Symbol.asyncDispose]: () => bus.stop() });
}

async function logOf(bus: Bus, taskId: string): Promise<string> {
  const request = decode('LogsRequest', encode('LogsRequest', { taskIds: [taskId] }));
  const records = await Array.fromAsync(bus.readLogs(request, new AbortController().signal));
  return records.map(({ line }) => line.toString().trim()).join('');
}

/** The batch with line `number` of task t1, which is padded to need new blocks on the disk. */
function batchOf(number: number): LogBatch {
  const end = { position: String(number), atMs: number, line: Buffer.from(String(number).padEnd(10_000)) };
  const start = { position: number === 1 ? '' : String(number - 1), atMs: number - 1 };
  return decode('LogBatch', encode('LogBatch', { serviceId: 's1', taskId: 't1', records: [end], start, end }));
}

/** Retries as an agent does. */
async function append(bus: Bus, number: number): Promise<void> {
  await until(async () => (await bus.appendLogs('w1', [batchOf(number)]).catch(() => undefined)) !== undefined);
}

if (inOwnMounts(import.meta.filename))
  describe('versions of nats-server', { skip, timeout: 180_000 }, () => {
    const base = mkdtempSync(join(tmpdir(), 'ts-bus-'));
    after(() => rmSync(base, { recursive: true }));

    it('the supplied server continues the logs that an older one has stored', async () => {
      const folder = mkdtempSync(join(base, 'upgrade-'));
      for (const [index, server] of (['packaged', 'supplied', 'supplied'] as const).entries()) {
        await using bus = await startManager(folder, 1, server);
        await append(bus, index + 1);
        assert.equal(await logOf(bus, 't1'), '123'.slice(0, index + 1));
      }
    });

    it("managers with different servers pass a worker's messages to each other", async (t) => {
      const folder = mkdtempSync(join(base, 'mixed-'));
      await using first = await startManager(folder, 1, 'packaged');
      await using second = await startManager(folder, 2, 'supplied');
      const tls = {
        ...(await credentialsOf('w1', 'worker')),
        ca: trustAnchorsOf(root.certificate),
        servername: serverName,
      };
      for (const [host, other] of [
        ['127.0.0.1', second],
        ['127.0.0.2', first],
      ] as const) {
        const agent = await connect({ servers: host, tls, waitOnFirstConnect: true, reconnectTimeWait: 50 });
        t.after(() => agent.close());
        const taskId = host.replaceAll('.', '-');
        const records = [{ nodeId: 'w1', serviceId: 's1', taskId, line: Buffer.from('x') }];
        const resends = agent.subscribe('ts.resend.w1');
        await until(async () => {
          agent.publish(`ts.log.w1.s1.${taskId}`, encode('LogBatch', { records }));
          other.publish('ts.resend.w1', new Uint8Array());
          return resends.getReceived() > 0 && (await logOf(other, taskId)).startsWith('x');
        });
      }
    });

    for (const server of ['packaged', 'supplied'] as const)
      it(`the ${server} server stores logs again after a write has found the disk full`, async (t) => {
        const folder = mkdtempSync(join(base, 'full-'));
        const disk = join(folder, 'm1/history');
        mkdirSync(disk, { recursive: true });
        execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8m', 'tmpfs', disk]);
        t.after(() => execFileSync('umount', ['--lazy', disk]));
        await using bus = await startManager(folder, 1, server);
        await append(bus, 1);
        assert.throws(() => writeFileSync(join(disk, 'filler'), Buffer.alloc(8 * 2 ** 20)), { code: 'ENOSPC' });
        // The free space is checked outside the small disk, so this write is like one just after the check.
        await assert.rejects(bus.appendLogs('w1', [batchOf(2)]), { code: 'unavailable' });
        rmSync(join(disk, 'filler'));
        await append(bus, 2);
        assert.equal(await logOf(bus, 't1'), '12');
      });
  });

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { createLog, systemClock } from '../../proto/base/index.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError, decode, encode } from '../../proto/rpc/index.ts';
import { Membership } from './index.ts';

const addresses = { advertiseAddress: '127.0.0.1:2999', listenAddress: '', dataPathAddress: '' };
/** Polling interval. */
const pauseMs = 10;

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** The directory may be renamed at any moment. */
function countFiles(directory: string): number {
  try {
    return readdirSync(directory).length;
  } catch (error) {
    if (existsSync(directory)) throw error;
    return 0;
  }
}

describe('a node that is a manager', () => {
  let folder: string;
  const opened: Membership[] = [];

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ts-membership-'));
    await mkdir(join(folder, 'state', 'agent'), { recursive: true });
  });
  afterEach(async () => {
    for (const membership of opened.splice(0)) await membership.close();
    await rm(folder, { recursive: true });
  });

  /** A shell script replaces tsmanager. It gets its configuration in `$1`, and each start is recorded in `starts`. */
  const open = (script: string, state = 'state', onChange = (): void => undefined): Membership => {
    const membership = new Membership({
      stateDirectory: join(folder, state),
      runDirectory: folder,
      managerCommand: ['/bin/sh', '-c', `echo $$ >> ${folder}/starts; ${script}`],
      clock: systemClock,
      log: createLog({ component: 'test', level: 'silent' }),
      onChange: async () => onChange(),
    });
    opened.push(membership);
    return membership;
  };
  const read = (name: string): Promise<string> => readFile(join(folder, name), 'utf8').catch(() => '');
  const until = async (name: string, content: RegExp): Promise<void> => {
    while (!content.test(await read(name))) await sleep(pauseMs);
  };
  const waits = 'while :; do sleep 0.1; done';
  const runs = `echo ready; ${waits}`;

  it('runs one tsmanager even if the address changes during a restart', async () => {
    const before = open(`sleep 0.2; ${runs}`);
    await before.init({ ...addresses, spec: {} });
    await before.close();
    const began = Promise.withResolvers<void>();
    const membership = open(`sleep 0.2; ${runs}`, 'state', began.resolve);
    const move = began.promise.then(() => membership.move({ ...addresses, advertiseAddress: '127.0.0.2' }));
    await Promise.all([membership.resume(), move]);
    const pids = (await read('starts')).trim().split('\n').map(Number);
    assert.equal(pids.filter(isAlive).length, 1);
  });

  it('leaves the cluster and reports the error if tsmanager fails its first start', async () => {
    const membership = open('exit 1');
    await assert.rejects(
      membership.init({ ...addresses, spec: {} }),
      /exit code 1.*run `sudo journalctl -u tsagent -n 50`/,
    );
    assert.equal(membership.member, undefined);
  });

  it('can leave while tsmanager is restarting', async () => {
    const membership = open(runs);
    await membership.init({ ...addresses, spec: {} });
    // The next start first waits for this fake orphan to exit.
    const lines = `trap 'echo asked > ${folder}/orphan; sleep 0.3; exit' TERM; echo waits > ${folder}/orphan; while :; do sleep 0.01; done`;
    const orphan = spawn('/bin/sh', ['-c', lines, join(folder, 'manager.json')]);
    await until('orphan', /waits/);
    await writeFile(join(folder, 'manager.json.pid'), String(orphan.pid));
    const [first = ''] = (await read('starts')).split('\n');
    process.kill(Number(first), 'SIGKILL');
    await until('orphan', /asked/);
    await Promise.all([membership.leave(true), once(orphan, 'exit')]);
    assert.equal(await read('starts'), `${first}\n`);
  });

  /** The leader's view of the node. */
  const nodeOf = (role: 'MANAGER' | 'WORKER', isMember: boolean): Node =>
    decode('Node', encode('Node', { spec: { role }, ...(isMember ? { manager: { raftId: 2 } } : {}) }));
  const joined = 'grep -q \'"mode":"join"\' "$1"';

  /** Restarts the agent with another known manager. */
  const resume = async (script: string): Promise<Membership> => {
    const before = open(runs);
    await before.init({ ...addresses, spec: {} });
    await before.learnManagers(['127.0.0.1:2999', '127.0.0.1:3000']);
    await before.close();
    const membership = open(script);
    await membership.resume();
    return membership;
  };

  it('repeats a join that was interrupted before it was saved', async () => {
    const membership = await resume(`${joined} || exit 1; echo joins > ${folder}/said; ${runs}`);
    membership.observe(nodeOf('MANAGER', true));
    await until('said', /joins/);
  });

  it('runs until removed from Raft, then deletes its state, even if it cannot start', async () => {
    const membership = await resume(`grep -qs heals ${folder}/said || exit 1; echo votes > ${folder}/said; exit 1`);
    await writeFile(join(folder, 'said'), 'heals');
    membership.observe(nodeOf('WORKER', true));
    await until('said', /votes/);
    membership.observe(nodeOf('WORKER', false));
    while (existsSync(join(folder, 'state', 'manager'))) await sleep(pauseMs);
  });

  it('discards an initialization that was interrupted', async () => {
    const killed = open(waits);
    const lost = assert.rejects(killed.init({ ...addresses, spec: {} }));
    await until('manager.json.pid', /\d/);
    // Its disk at that moment.
    await cp(join(folder, 'state'), join(folder, 'copy'), { recursive: true });
    const membership = open(runs, 'copy');
    await membership.resume();
    assert.equal(membership.member, undefined);
    await lost;
    await membership.init({ ...addresses, spec: {} });
    await membership.close();
    const next = open(runs, 'copy');
    await next.resume();
    assert.equal(next.member?.role, 'manager');
  });

  it('stays out once it is refused as a copy, also after a restart, until a forced recovery', async () => {
    const before = open(runs);
    before.noteRefused(await before.init({ ...addresses, spec: {} }), new AppError('nodeTaken', 'a copy'));
    await until('state/agent/host-claim.json', /a copy/);
    await before.close();
    const starts = await read('starts');
    const membership = open(runs);
    await membership.resume();
    assert.equal(membership.refusal, 'a copy');
    await assert.rejects(membership.recover({ ...addresses, force: false }), /a copy/);
    assert.equal(await read('starts'), starts);
    await membership.recover({ ...addresses, force: true });
    assert.equal(membership.member?.role, 'manager');
    assert.notEqual(await read('starts'), starts);
  });

  it('keeps its sequence number, and has tsmanager check the claim only after a boot', async () => {
    const claimOf = async (): Promise<unknown> => JSON.parse(await read('manager.json')).unconfirmedClaim;
    const before = open(runs);
    await before.init({ ...addresses, spec: {} });
    await before.claim.advance(3);
    await before.claim.advanceSequence(7);
    await before.close();
    const restarted = open(runs);
    await restarted.resume();
    assert.equal(await claimOf(), undefined);
    await restarted.close();
    await rm(join(folder, 'boot-id'));
    const booted = open(runs);
    await booted.resume();
    assert.deepEqual(await claimOf(), { generation: 3, sequence: 7, bootId: booted.claim.current.bootId });
  });

  it('neither overwrites nor deletes a cluster that appears on its disk', async () => {
    await mkdir(join(folder, 'other', 'agent'), { recursive: true });
    const [owner, other] = [open(runs), open(runs, 'other')];
    for (const membership of [owner, other]) {
      await membership.init({ ...addresses, spec: {} });
      await membership.close();
    }
    await mkdir(join(folder, 'state/manager/raft'));
    const credentials = await read('state/agent/credentials.json');
    await cp(join(folder, 'state'), join(folder, 'other'), { recursive: true });
    await assert.rejects(other.leave(true), /has not loaded/);

    const late = open('exit 1');
    const request = { ...addresses, spec: {}, managers: [], token: '', availability: 'ACTIVE' } as const;
    for (const reason of [/has not loaded/, /identity is missing/]) {
      await assert.rejects(late.init(request), reason);
      await assert.rejects(late.init({ ...request, snapshotFile: join(folder, 'snapshot') }), reason);
      await assert.rejects(late.join(request), reason);
      await rm(join(folder, 'state/agent/membership.json'), { force: true });
    }
    for (const disk of ['state', 'other']) {
      assert.equal(await read(`${disk}/agent/credentials.json`), credentials);
      assert.ok(existsSync(join(folder, disk, 'manager/raft')));
    }
  });

  it('never has a part of its log only', async () => {
    const membership = open(runs);
    await membership.init({ ...addresses, spec: {} });
    const log = join(folder, 'state', 'manager', 'raft');
    await mkdir(log);
    const names = Array.from({ length: 200 }, (_, index) => join(log, `log-${index}`));
    for (const name of names) await writeFile(name, '');
    const left = membership.leave(true).then(() => true);
    const seen = new Set<number>();
    while (!(await Promise.race([left, nextTurn(false)]))) seen.add(countFiles(log));
    assert.deepEqual([...seen], [names.length, 0]);
  });
});

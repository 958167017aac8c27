import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import * as lab from '../../deploy/lab/index.ts';
import { hostDirectory } from '../../deploy/lab/init.ts';
import { followRemedy, listEntries } from '../remedies/follow-remedy.ts';
import { eventually, openOwnCluster, tryTsctl, tsctl, type Cluster } from './cluster.ts';
import { onCallAt, onCallWith } from './on-call.ts';

let cluster: Cluster;

before(async () => (cluster = await openOwnCluster('forked', { hostCount: 3, managerCount: 3 })));
after(() => lab.down(cluster.lab));

const diskOf = (host: string): string => join(hostDirectory(cluster.lab, host), 'lib');
const copy = (from: string, to: string): Promise<unknown> => promisify(execFile)('cp', ['-a', from, to]);
const asideCount = (host: string): number => globSync('former-manager/*/manager/raft', { cwd: diskOf(host) }).length;
const cut = (...hosts: string[]): Promise<unknown> => Promise.all(hosts.map((host) => lab.powerOff(cluster.lab, host)));
const boot = (...hosts: string[]): Promise<unknown> =>
  Promise.all(hosts.map((host) => lab.powerOn(cluster.lab, host, 'agent')));

async function outputOf(on: string, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await tryTsctl(cluster, args, { on });
  return stdout + stderr;
}

function untilShown(on: string, args: string[], pattern: RegExp): Promise<void> {
  return eventually(`${args.join(' ')} on ${on} shows ${pattern}`, async () =>
    pattern.test(await outputOf(on, ...args)),
  );
}

function untilManagers(on: string, count: number): Promise<void> {
  return untilShown(on, ['node', 'ls'], new RegExp(`(Ready.*(Leader|Reachable)[^]*){${count}}`));
}

async function write(on: string, name: string): Promise<void> {
  await eventually(`${name} is acknowledged`, async () => {
    const { code } = await tryTsctl(cluster, ['node', 'update', '--label-add', `${name}=1`, 'h1'], { on });
    return code === 0;
  });
}

/** Takes a snapshot of a host's disk, and boots the host again. Returns the function that restores the disk of the stopped host. */
async function snapshot(host: string): Promise<() => Promise<void>> {
  const disk = diskOf(host);
  await cut(host);
  await rm(`${disk}.snapshot`, { recursive: true, force: true });
  await copy(disk, `${disk}.snapshot`);
  await boot(host);
  return async () => {
    await rm(disk, { recursive: true });
    await copy(`${disk}.snapshot`, disk);
  };
}

/** Leaves h1 with a change that the leader lacks, because h3 has forgotten it and has elected h2. */
async function fork(change: string): Promise<void> {
  await untilManagers('h1', 3);
  const restore = await snapshot('h3');
  await untilManagers('h3', 3);
  await cut('h2');
  // A new leader begins a timeline, which h2 does not get.
  await cut('h1');
  await boot('h1');
  await write('h1', change);
  await cut('h1', 'h3');
  await restore();
  await boot('h2', 'h3');
  await write('h2', `not-${change}`);
  await boot('h1');
  await untilShown('h2', ['status'], /state of h1 instead/);
}

const labelsOn = (on: string): Promise<string> => outputOf(on, 'node', 'inspect', 'h1');

test('a manager whose state has forked stays out, until the command that status suggests sets that state aside', async () => {
  await fork('first');
  await untilShown('h2', ['node', 'ls'], /h1.*Unreachable/);
  const onCall = onCallWith((command) => onCallAt(cluster, command.includes('reconnect') ? 'h1' : 'h2').type(command));
  await followRemedy(onCall, 'state-outdated', 'cluster reconnect', { ends: true });
  await untilManagers('h1', 3);
  assert.equal(asideCount('h1'), 1);
  assert.doesNotMatch(await labelsOn('h1'), /"first"/);
});

test('the commands that status names keep the state of the manager that has forked', async () => {
  await fork('second');
  const { cause = '' } =
    (await listEntries(onCallAt(cluster, 'h2'))).find(({ kind }) => kind === 'state-outdated') ?? {};
  const [, recover = '', reconnect = ''] = /state of h1 instead, run `(.*?)` there, and then `(.*?)`/.exec(cause) ?? [];
  for (const [on, command] of [
    ['h1', recover],
    ['h2', reconnect],
    ['h3', reconnect],
  ] as const) {
    const { code, stderr } = await onCallAt(cluster, on).type(command);
    assert.equal(code, 0, stderr);
  }
  await untilShown('h1', ['node', 'ls'], /(Ready[^]*){3}/);
  assert.match(await labelsOn('h1'), /"second"/);
  assert.doesNotMatch(await labelsOn('h1'), /"not-second"/);
});

let restoreH1: () => Promise<void>;

test('a manager from before a recovery rejoins, and the newer state stays', async () => {
  restoreH1 = await snapshot('h1');
  await untilManagers('h1', 1);
  await tsctl(cluster, ['cluster', 'recover']);
  await untilShown('h1', ['node', 'ls'], /(Ready[^]*){3}/);
  await tsctl(cluster, ['node', 'promote', 'h2']);
  await untilManagers('h1', 2);
  await write('h1', 'third');
  await cut('h1');
  await restoreH1();
  await boot('h1');
  await untilShown('h1', ['node', 'inspect', 'h1'], /"third"/);
  await untilManagers('h1', 2);
});

test('a manager that is rejoining keeps the only newer state when the other one is restored from before a recovery', async () => {
  const restoreH2 = await snapshot('h2');
  // The snapshot is outdated only once the leader has recorded the host's next generation.
  const claimOn = (disk: string): string => readFileSync(join(disk, 'agent/host-claim.json'), 'utf8');
  const generationOn = (disk: string): string | undefined => /"generation":\d+/.exec(claimOn(disk))?.[0];
  await eventually('h2 advances', async () => generationOn(diskOf('h2')) !== generationOn(`${diskOf('h2')}.snapshot`));
  await write('h2', 'advanced');
  await untilManagers('h2', 2);
  await cut('h2');
  await restoreH2();
  const log = join(hostDirectory(cluster.lab, 'h2'), 'log/agent.log');
  const countAttempts = (): number => readFileSync(log, 'utf8').split(/cannot rejoin|and rejoins/).length;
  const earlier = countAttempts();
  await boot('h2');
  // Watch the log, because a rejoin can be over between two commands.
  await eventually('h2 asks to rejoin', async () => countAttempts() > earlier);
  await write('h1', 'fourth');
  await cut('h1');
  await restoreH1();
  await boot('h1');
  for (const host of ['h1', 'h2']) await untilManagers(host, 2);
  assert.match(await labelsOn('h2'), /"fourth"/);
});

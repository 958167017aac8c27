import assert from 'node:assert/strict';
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { clusterId, issueCredentials, TestCluster, until } from './testing/cluster.ts';
import { freeAddress } from './testing/address.ts';
import type { ProcessConfig } from './testing/member.ts';

/** A member in a process of its own. */
class Process {
  readonly #file: string;
  readonly config: ProcessConfig;
  /** The writes that it acknowledged. */
  readonly stored: string[] = [];
  /** The number of voters while it is the leader; otherwise 0. */
  voters = 0;
  answers = 0;
  state: readonly string[] | null = null;
  #child: ChildProcessWithoutNullStreams | undefined;

  constructor(config: ProcessConfig, file: string) {
    this.config = config;
    this.#file = file;
  }

  async start(start = this.config.start): Promise<void> {
    await writeFile(this.#file, JSON.stringify({ ...this.config, start }));
    const program = fileURLToPath(new URL('testing/member.ts', import.meta.url));
    const child = spawn(process.execPath, [program, this.#file]);
    // Writes to killed processes are expected.
    child.stdin.on('error', () => undefined);
    child.stderr.pipe(process.stderr);
    this.#child = child;
    createInterface(child.stdout).on('line', (line) => this.#take(line));
  }

  #take(line: string): void {
    if (line.startsWith('!')) {
      this.voters = Number(line.slice(1));
      return;
    }
    this.answers += 1;
    if (line.startsWith('+')) this.stored.push(line.slice(1));
    else if (!line.startsWith('-')) this.state = JSON.parse(line) as readonly string[] | null;
  }

  say(line: string): void {
    this.#child?.stdin.write(`${line}\n`);
  }

  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    this.voters = 0;
    if (child === undefined || child.exitCode !== null) return;
    const gone = new Promise((resolve) => {
      child.once('close', resolve);
    });
    child.kill('SIGKILL');
    await gone;
  }
}

async function startProcesses(cluster: TestCluster, count: number): Promise<readonly Process[]> {
  const members: Process[] = [];
  for (let number = 1; number <= count; number += 1) {
    const nodeId = `p${number}`;
    const first = members[0]?.config.address;
    const config: ProcessConfig = {
      clusterId,
      nodeId,
      directory: join(cluster.folder, nodeId),
      address: await freeAddress(),
      start: first === undefined ? { mode: 'bootstrap' } : { mode: 'join', peers: [first] },
      credentials: await issueCredentials(cluster.root, nodeId),
    };
    const member = new Process(config, join(cluster.folder, `${nodeId}.json`));
    members.push(member);
    await member.start();
  }
  return members;
}

async function findLeader(members: readonly Process[]): Promise<Process> {
  let leader: Process | undefined;
  await until(() => {
    leader = members.find((member) => member.voters === members.length);
    return leader !== undefined;
  });
  assert.ok(leader);
  return leader;
}

describe('a cluster of processes', () => {
  it('keeps every acknowledged write when members are killed under load', async (test) => {
    const cluster = await TestCluster.create();
    const members = await startProcesses(cluster, 3);
    test.after(async () => {
      for (const member of members) await member.kill();
      await cluster.stop();
    });
    for (let round = 0; round < 3; round += 1) {
      const victim = await findLeader(members);
      const before = victim.answers;
      for (let number = 0; number < 300; number += 1) victim.say(`${round}/${number} ${'x'.repeat(100)}`);
      await until(() => victim.answers > before + 20);
      // The last round kills all members, so acknowledged writes must be on disk.
      const victims = round === 2 ? members : [victim];
      await Promise.all(victims.map((member) => member.kill()));
      for (const member of victims) await member.start({ mode: 'restart' });
    }
    const leader = await findLeader(members);
    leader.say('');
    await until(() => leader.state !== null);
    const found = new Set(leader.state);
    const stored = members.flatMap((member) => member.stored);
    assert.ok(stored.length > 60);
    assert.deepEqual(
      stored.filter((text) => !found.has(text)),
      [],
    );
    assert.equal(found.size, leader.state?.length, 'nothing is there twice');
  });
});

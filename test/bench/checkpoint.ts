/** Gives a PostgreSQL under pgbench another image, with a checkpoint beside without one, and measures how long it takes no writes. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { pgbenchImage } from '../e2e/pgbench-image.ts';
import { bundleDirectory } from './bench-hosts.ts';
import { countOption, interleaved, Results } from './comparison.ts';

export const parts: readonly string[] = ['plain', 'replicated'];
export const options: readonly string[] = ['rounds', 'scale', 'rate'];

const sides = [
  { name: 'checkpoint', label: 'auto' },
  { name: 'none', label: 'never' },
];
/** The client writes a mark every 50 ms. A longer gap between two marks than this counts as an outage. */
const gapMs = 300;

interface Setup {
  readonly hosts: lab.Lab;
  readonly images: readonly string[];
  /** Each measurement has its own volume, because the standby copy of the previous one may still exist. */
  readonly volume: string;
  readonly copies: number;
  readonly scale: number;
  readonly rate: number;
}

function sh(hosts: lab.Lab, script: string): Promise<string> {
  return lab.exec(hosts, 'h1', ['bash', '--norc', '-eo', 'pipefail', '-c', script], { timeoutMs: 30 * 60_000 });
}

function inClient(hosts: lab.Lab, command: string): Promise<string> {
  return sh(hosts, `tsctl exec $(tsctl ps -q --filter name=bank_load) ${command}`);
}

/** Deploys the stack, and returns its output with the time of each line. */
function deploy(
  { hosts, images, volume, copies, scale, rate }: Setup,
  release: number,
  label: string,
): Promise<string> {
  const client = `
    until pgbench -iq -s ${scale} && psql -c 'create table marks (at_ms bigint)' -c checkpoint; do sleep 0.2; done
    while sleep 0.1; do pgbench -n -R ${rate} -T 9999; done >/dev/null 2>&1 &
    while sleep 0.1; do echo "insert into marks values (extract(epoch from clock_timestamp()) * 1000) \\\\watch 0.05" | psql -q; done`;
  const db = {
    image: images[release % 2],
    environment: { POSTGRES_PASSWORD: 'example' },
    stop_signal: 'SIGINT',
    stop_grace_period: '1m',
    volumes: [`${volume}:/var/lib/postgresql/data`],
    deploy: { labels: { 'tallship.checkpoint': label } },
  };
  const environment = { PGHOST: 'db', PGUSER: 'postgres', PGPASSWORD: 'example' };
  const load = { image: images[0], init: true, command: ['sh', '-c', client], environment };
  const file = { services: { db, load }, volumes: { [volume]: { labels: { 'tallship.copies': String(copies) } } } };
  const text = Buffer.from(JSON.stringify(file)).toString('base64');
  const stamp = 'while read -r line; do echo "$EPOCHREALTIME $line"; done';
  return sh(
    hosts,
    `mkdir -p /run/bank; cd /run/bank; base64 -d <<<${text} >compose.yaml; tsctl stack deploy bank 2>&1 | ${stamp}`,
  );
}

async function marksSince(hosts: lab.Lab, sinceMs: number): Promise<number[]> {
  const query = `psql -qAt -c 'select at_ms from marks where at_ms > ${sinceMs} order by 1'`;
  return (await inClient(hosts, query).catch(() => '')).match(/^\d+$/gm)?.map(Number) ?? [];
}

async function untilWriting(hosts: lab.Lab): Promise<void> {
  for (const startMs = Date.now(); (await marksSince(hosts, startMs)).length < 100; await sleep(1000))
    assert.ok(Date.now() < startMs + 20 * 60_000, 'the database takes no writes');
}

async function measure(setup: Setup, rounds: number): Promise<void> {
  const { hosts } = setup;
  const results = new Results(sides);
  await deploy(setup, 0, 'never');
  await untilWriting(hosts);
  console.log(
    await inClient(hosts, `psql -qAt -c "select 'database: ' || pg_size_pretty(pg_database_size('postgres'))"`),
  );
  let release = 0;
  for (const side of interleaved(sides, rounds)) {
    const startMs = Date.now();
    const output = await deploy(setup, (release += 1), side.label);
    const endMs = Date.now();
    if (side.label === 'auto') assert.ok(/\+ checkpoint/.test(output) && !/no checkpoint/.test(output), output);
    await untilWriting(hosts);
    const marks = await marksSince(hosts, startMs - 1000);
    const gaps = marks.map((atMs, at) => atMs - (marks[at - 1] ?? atMs)).filter((ms) => ms > gapMs);
    results.add(side, 'without writes, s', gaps.reduce((sum, ms) => sum + ms, 0) / 1000);
    results.add(side, 'until the command returns, s', (endMs - startMs) / 1000);
    const [, begun, ended] = /^(\S+) bank: keeping a checkpoint\n(\S+) /m.exec(output) ?? [];
    if (begun === undefined) continue;
    const tookSeconds = (Number(ended) - Number(begun)).toFixed(1);
    console.log(`the checkpoint took ${tookSeconds} s; gaps between writes, in ms: ${gaps.join(', ')}`);
  }
  results.print();
  await sh(hosts, 'cd /; tsctl stack rm --volumes bank </dev/null');
}

export async function run(chosen: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  // Each unit of pgbench's scale is 15 MB.
  const [scale, rate] = [countOption(given, 'scale', 68), countOption(given, 'rate', 100)];
  console.log(
    'Target: at most 2 s more without writes on a plain volume, and a checkpoint in constant time on a replicated one.',
  );
  const hosts = lab.describeLab(
    { name: 'bench-checkpoint', hostCount: 2, managerCount: 1, programs: bundleDirectory() },
    undefined,
  );
  await lab.down(hosts);
  try {
    await lab.up(hosts, 'agent');
    await lab.formCluster(hosts);
    // Filling the volume keeps the disk busy.
    await sh(hosts, 'tsctl cluster update --dispatcher-heartbeat 10s; tsctl node update --availability pause h2');
    const recipe = pgbenchImage();
    const images = [await pushImage(hosts, recipe), await pushImage(hosts, { ...recipe, name: `${recipe.name}-next` })];
    for (const part of chosen.length === 0 ? parts : chosen) {
      // Only a second size can show whether the time is constant.
      for (const size of part === 'plain' ? [scale] : [Math.ceil(scale / 10), scale]) {
        console.log(`${part} volume, scale ${size}`);
        const setup = { hosts, images, volume: `${part}${size}`, copies: part === 'plain' ? 1 : 2, scale: size, rate };
        await measure(setup, countOption(given, 'rounds', 3));
      }
    }
  } finally {
    await lab.down(hosts);
  }
}

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as labs from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { Service } from '../../proto/model/index.ts';
import { quantile } from './samples.ts';

/**
 * The cost of recording flows: two hosts of one cluster, one with `flows: false`, take turns. Client and server share a host and an
 * overlay network. Without VXLAN between them, the counters' share of the work is at its largest.
 */

export const parts: readonly string[] = ['quick'];

const box = { name: 'bench/box:1', programs: [], command: ['sleep', '86400'] };
const image = `${labs.registryAddress}/${box.name}`;
const traffic = `${process.execPath} ${join(import.meta.dirname, 'network-traffic.ts')}`;
const hosts = { on: 'h2', off: 'h3' } as const;
const api = 'curl -sf --unix-socket /run/tallship/agent.sock';

interface Host {
  readonly sh: (script: string) => Promise<string>;
  /** Runs a command in the client's network namespace. */
  readonly client: string;
  readonly vip: string;
}

async function prepare(lab: labs.Lab, name: string, clients: number): Promise<Host> {
  const sh = async (script: string, on: string = name): Promise<string> =>
    (await labs.exec(lab, on, ['sh', '-ec', script], { timeoutMs: 120_000 })).trim();
  await sh(`sed -i '1a flows: ${name === hosts.on},' /etc/tallship/agent.yaml; kill -9 $(cat /run/lab/agent.pid)`);
  await labs.waitForAgent(lab, name);
  // Both ends share a CPU, so that time measures work and not wake-ups.
  const start = async (role: string, replicas: number): Promise<string> => {
    await sh(
      `tsctl service create --name ${role}-${name} --replicas ${replicas} --network bench --constraint node.hostname==${name} ${image}`,
      'h1',
    );
    const pid = await sh(
      `tsctl container inspect --format '{{.State.Pid}}' $(tsctl ps -q --filter name=${role} | head -1)`,
    );
    return `nsenter -n -t ${pid} taskset -c 0`;
  };
  const [server, client] = [await start('server', 1), await start('client', clients)];
  await sh(`${server} iperf3 -s -D; setsid ${server} ${traffic} serve >/dev/null 2>&1 </dev/null &`);
  await sh(`tsctl create --name starter ${image}`);
  const services: Service[] = JSON.parse(await sh('tsctl service ls -o json', 'h1'));
  return {
    sh,
    client,
    vip: services.find(({ spec }) => spec.name === `server-${name}`)?.virtualAddresses[0]?.ipv4 ?? '',
  };
}

const measurements: Readonly<Record<string, (host: Host) => Promise<number>>> = {
  'throughput, Gbit/s': async ({ sh, client, vip }) =>
    JSON.parse(await sh(`${client} iperf3 -c ${vip} -n 1G -J`)).end.sum_received.bits_per_second / 1e9,
  'connections/s': async ({ sh, client, vip }) => 1e6 / Number(await sh(`${client} ${traffic} begin ${vip} 9000`)),
  'container start, ms': async ({ sh }) => {
    const post = `${api} -X POST http://localhost/containers/starter`;
    return 1000 * Number(await sh(`${post}/start -w '%{time_total}'; ${post}/stop?t=0`));
  },
};

/** Percent of one CPU. */
async function idleCpu({ sh }: Host, durationMs: number): Promise<number> {
  const usedNs = async (): Promise<number> =>
    (await sh('cat /proc/$(cat /run/lab/agent.pid)/task/*/schedstat'))
      .split('\n')
      .reduce((total, line) => total + Number.parseInt(line), 0);
  const before = await usedNs();
  await sleep(durationMs);
  return ((await usedNs()) - before) / durationMs / 1e4;
}

async function memoryMiB({ sh }: Host): Promise<number> {
  return Number(/RssAnon:\s+(\d+)/.exec(await sh('cat /proc/$(cat /run/lab/agent.pid)/status'))?.[1]) / 1024;
}

/** The ratio is the median of the rounds' ratios, which cancels drift. */
function row(what: string, rounds: readonly (readonly number[])[]): object {
  const median = (value: (on: number, off: number) => number): number =>
    quantile(
      rounds.map(([on = NaN, off = NaN]) => value(on, off)),
      0.5,
    );
  return {
    what,
    on: median((on) => on).toFixed(2),
    off: median((_, off) => off).toFixed(2),
    'on/off': median((on, off) => on / off).toFixed(3),
  };
}

async function compare(lab: labs.Lab, size: { rounds: number; containers: number; idleMs: number }): Promise<object[]> {
  const pair = await Promise.all([hosts.on, hosts.off].map((name) => prepare(lab, name, size.containers - 1)));
  const rows: object[] = [];
  for (const [what, measure] of Object.entries(measurements)) {
    const rounds = Array.from({ length: size.rounds }, (): number[] => []);
    for (const [round, values] of rounds.entries()) {
      const turns = [...pair.entries()];
      for (const [index, host] of round % 2 === 0 ? turns : turns.toReversed()) values[index] = await measure(host);
    }
    rows.push(row(what, rounds));
  }
  rows.push(
    row(`idle agent with ${size.containers} containers, % CPU`, [
      await Promise.all(pair.map((host) => idleCpu(host, size.idleMs))),
    ]),
  );
  rows.push(row('agent memory, MiB', [await Promise.all(pair.map(memoryMiB))]));
  const recorded = await labs.exec(lab, 'h1', [
    'tsctl',
    'network',
    'flows',
    '--since=1h',
    '--filter=port=9000',
    '--format={{.Source}} {{.Connections}}',
  ]);
  assert.equal(
    recorded.trim(),
    `client-${hosts.on} ${size.rounds * 1000}`,
    'one host records every connection, and the other none',
  );
  return rows;
}

export async function run(selected: readonly string[]): Promise<object[]> {
  const programs = process.env['TALLSHIP_TEST_BUNDLE'];
  const lab = labs.describeLab(
    { name: 'flowbench', hostCount: 3, managerCount: 1, ...(programs && { programs }) },
    undefined,
  );
  await labs.up(lab, 'agent');
  try {
    await labs.formCluster(lab);
    await pushImage(lab, box);
    await labs.exec(lab, 'h1', ['tsctl', 'network', 'create', '-d', 'overlay', 'bench']);
    return await compare(
      lab,
      selected.includes('quick')
        ? { rounds: 3, containers: 5, idleMs: 10_000 }
        : { rounds: 21, containers: 20, idleMs: 20_000 },
    );
  } finally {
    await labs.down(lab);
  }
}

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as labs from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { Service } from '../../proto/model/index.ts';
import type { Route, TrafficRequest, TrafficResult } from './flows-traffic.ts';
import { describeMedian, quantile } from './samples.ts';

/**
 * The cost of recording flows: hosts of one cluster with and without `flows: false` take turns. Traffic goes through a virtual IP on an
 * overlay network, across hosts and within one, where the counters' share of the work is at its largest. A second pair of containers
 * without flows is the control: `off/off` shows the error of the method.
 */

export const parts: readonly string[] = ['quick'];

const box = { name: 'bench/box:1', programs: [], command: ['sleep', '86400'] };
const image = `${labs.registryAddress}/${box.name}`;
const port = 9000;
/** The hosts of each pair share a subnet. */
const hosts = { on: 'h2', off: 'h3', remoteOn: 'h4', remoteOff: 'h5' } as const;
const api = 'curl -sf --unix-socket /run/tallship/agent.sock';

interface Host {
  readonly sh: (script: string) => Promise<string>;
  /** Two, each between its own client and server. */
  readonly routes: readonly Route[];
}

async function prepare(lab: labs.Lab, name: string, containers: number): Promise<Host> {
  const sh = async (script: string, on: string = name): Promise<string> =>
    (await labs.exec(lab, on, ['sh', '-ec', script], { timeoutMs: 120_000 })).trim();
  await sh(
    `sed -i '1a flows: ${name === hosts.on || name === hosts.remoteOn},' /etc/tallship/agent.yaml; kill -9 $(cat /run/lab/agent.pid)`,
  );
  await labs.waitForAgent(lab, name);
  const namespaces = `/proc/${await labs.initOf(lab, name)}/root/run/tallship/network/namespaces`;
  const start = async (role: string, replicas: number): Promise<string[]> => {
    await sh(
      `tsctl service create --name ${role}-${name} --replicas ${replicas} --network bench --constraint node.hostname==${name} ${image}`,
      'h1',
    );
    return (await sh(`tsctl ps -q --no-trunc --filter name=${role}`)).split('\n').map((id) => join(namespaces, id));
  };
  const roles = ['server', 'control'];
  const [clients, ...servers] = await Promise.all([
    containers > roles.length ? start('client', containers - roles.length) : [],
    ...roles.map((role) => start(role, 1)),
  ]);
  await sh(`tsctl create --name starter ${image}`);
  const services: Service[] = JSON.parse(await sh('tsctl service ls -o json', 'h1'));
  const routes = roles.map((role, index) => ({
    client: clients[index] ?? '',
    server: servers[index]?.[0] ?? '',
    address: services.find(({ spec }) => spec.name === `${role}-${name}`)?.virtualAddresses[0]?.ipv4 ?? '',
  }));
  return { sh, routes };
}

const routesBetween = (clients: Host, servers: Host): Route[] =>
  servers.routes.map((route, index) => ({ ...route, client: clients.routes[index]?.client ?? '' }));

export function sendTraffic(request: TrafficRequest): TrafficResult {
  const command = [process.execPath, join(import.meta.dirname, 'flows-traffic.ts'), JSON.stringify(request)];
  return JSON.parse(execFileSync('taskset', ['-c', '0', ...command], { encoding: 'utf8', timeout: 180_000 }));
}

async function startMs({ sh }: Host): Promise<number> {
  const post = `${api} -X POST http://localhost/containers/starter`;
  return 1000 * Number(await sh(`${post}/start -w '%{time_total}'; ${post}/stop?t=0`));
}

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
  const median = (column: number): string =>
    quantile(
      rounds.map((values) => values[column] ?? NaN),
      0.5,
    ).toFixed(2);
  const ratio = (column: number): string =>
    describeMedian(rounds.map((values) => (values[column] ?? NaN) / (values[1] ?? NaN)));
  return {
    what,
    on: median(0),
    off: median(1),
    'on/off': ratio(0),
    ...(rounds[0]?.length === 3 && { 'off/off': ratio(2) }),
  };
}

async function compare(
  lab: labs.Lab,
  size: { rounds: number; starts: number; containers: number; idleMs: number },
): Promise<object[]> {
  const [on, off, remoteOn, remoteOff] = await Promise.all([
    prepare(lab, hosts.on, size.containers),
    prepare(lab, hosts.off, size.containers),
    prepare(lab, hosts.remoteOn, 2),
    prepare(lab, hosts.remoteOff, 2),
  ]);
  const pair = [on, off];
  const starts: number[][] = [];
  while (starts.length < size.starts) starts.push([await startMs(on), await startMs(off)]);
  const traffic = (place: string, serversOn: Host, serversOff: Host): { rows: object[]; connections: number } => {
    const routes = [...routesBetween(on, serversOn).slice(0, 1), ...routesBetween(off, serversOff)];
    const { rates, connections } = sendTraffic({ routes, port, rounds: size.rounds });
    return { rows: Object.entries(rates).map(([what, rounds]) => row(`${place}: ${what}`, rounds)), connections };
  };
  const runs = [traffic('two hosts', remoteOn, remoteOff), traffic('one host', on, off)];
  const rows = [...runs.flatMap((each) => each.rows), row('container start, ms', starts)];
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
    `--filter=port=${port}`,
    '--format={{.Source}} {{.Connections}}',
  ]);
  assert.equal(
    recorded.trim(),
    runs.map(({ connections }) => `client-${hosts.on} ${connections}`).join('\n'),
    'one host records every connection, and the other none',
  );
  return rows;
}

export async function run(selected: readonly string[]): Promise<object[]> {
  const programs = process.env['TALLSHIP_TEST_BUNDLE'];
  const lab = labs.describeLab(
    { name: 'flowbench', hostCount: 5, managerCount: 1, ...(programs && { programs }) },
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
        ? { rounds: 200, starts: 6, containers: 5, idleMs: 10_000 }
        : { rounds: 400, starts: 30, containers: 20, idleMs: 20_000 },
    );
  } finally {
    await labs.down(lab);
  }
}

import {
  cut,
  describeLab,
  down,
  exec,
  formCluster,
  hostNames,
  initOf,
  powerOff,
  registryAddress,
  until,
  up,
  type Lab,
} from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { ObjectOfKind } from '../../proto/model/index.ts';
import { connect, type Client } from '../../proto/rpc/index.ts';
import { quantile } from './samples.ts';

/** How long a cluster of three managers and a worker needs to get over the loss of a host or a manager. */

type Control = Client<'Control'>;
type Node = ObjectOfKind['NODE'];

const box = { name: 'bench/box:1', programs: [], command: ['sleep', '1000000'] };
const replicas = 8;
const leaderKills = 3;
const worker = 'h4';
const pollMs = 20;
/** A manager that hangs is not asked for longer: the next question may find a leader. */
const answerTimeoutMs = 500;
/** Catches hangs only. */
const timeoutMs = 60_000;

interface Row {
  readonly what: string;
  readonly 'Tallship, s': string;
}

function row(what: string, ms: number): Row {
  return { what, 'Tallship, s': (ms / 1000).toFixed(2) };
}

/** The manager on a host, asked from outside of the lab. */
async function controlOf(lab: Lab, host: string): Promise<Control> {
  return connect('Control', { address: `unix:/proc/${await initOf(lab, host)}/root/run/tallship/manager.sock` });
}

/** Asks until the answer is yes, and gives the time since `began`. */
async function timeUntil(what: string, holds: () => Promise<boolean>, began = performance.now()): Promise<number> {
  await until(what, async () => ((await holds().catch(() => false)) ? true : undefined), {
    timeoutMs,
    pauseMs: pollMs,
  });
  return performance.now() - began;
}

/** Pulls the plug: nothing tells the others, as the end of processes would. */
async function loseHost(lab: Lab, host: string): Promise<void> {
  await cut(lab, host);
  await powerOff(lab, host);
}

async function write(control: Control): Promise<boolean> {
  const spec = { name: `write-${process.hrtime.bigint()}`, data: Buffer.from('x') };
  await control.change(
    { changes: [{ action: 'CREATE', object: { config: { spec } } }] },
    { timeoutMs: answerTimeoutMs },
  );
  return true;
}

async function listNodes(control: Control): Promise<Node[]> {
  const { objects } = await control.list({ kind: 'NODE' }, { timeoutMs: answerTimeoutMs });
  return objects.flatMap(({ node }) => node ?? []);
}

/** Waits until all managers vote and answer; gives the hosts of the leader and of another one. */
async function findManagers(control: Control): Promise<{ leader: string; other: string }> {
  let managers: Node[] = [];
  await timeUntil('all managers are reachable', async () => {
    managers = (await listNodes(control)).filter(({ manager }) => manager !== undefined);
    return (
      managers.length === 3 && managers.every(({ manager }) => manager?.voter && manager.reachability === 'REACHABLE')
    );
  });
  const hostOf = (leads: boolean): string =>
    managers.find(({ manager }) => manager?.leader === leads)?.description.hostname ?? '';
  return { leader: hostOf(true), other: hostOf(false) };
}

/** Breaks the leader and writes through another manager until that works. */
async function loseLeader(lab: Lab, breakIt: (host: string) => Promise<unknown>): Promise<number> {
  const first = await controlOf(lab, 'h1');
  const { leader, other } = await findManagers(first);
  first.close();
  const control = await controlOf(lab, other);
  await write(control);
  const began = performance.now();
  await breakIt(leader);
  const ms = await timeUntil('a write is accepted', () => write(control), began);
  control.close();
  return ms;
}

async function loseWorker(lab: Lab): Promise<readonly Row[]> {
  const control = await controlOf(lab, 'h1');
  await findManagers(control);
  const nodeId = (await listNodes(control)).find(({ description }) => description.hostname === worker)?.id;
  const isDown = async (): Promise<boolean> =>
    (await listNodes(control)).some(({ id, status }) => id === nodeId && status.state === 'DOWN');
  const areElsewhere = async (): Promise<boolean> => {
    const { objects } = await control.list({ kind: 'TASK' }, { timeoutMs: answerTimeoutMs });
    const serving = objects.filter(({ task }) => task?.status.state === 'RUNNING' && task.desiredState === 'RUNNING');
    return serving.filter(({ task }) => task?.nodeId !== nodeId).length === replicas;
  };
  const began = performance.now();
  await loseHost(lab, worker);
  const [downMs, elsewhereMs] = await Promise.all([
    timeUntil('the worker is down', isDown, began),
    timeUntil('its tasks run elsewhere', areElsewhere, began),
  ]);
  control.close();
  return [
    row('worker powered off: marked down', downMs),
    row('worker powered off: all tasks run elsewhere', elsewhereMs),
  ];
}

async function measure(lab: Lab): Promise<readonly Row[]> {
  const image = `${registryAddress}/${box.name}`;
  await exec(lab, 'h1', ['tsctl', 'service', 'create', '--name', 'web', '--replicas', String(replicas), image]);
  const workerRows = await loseWorker(lab);
  const gaps: number[] = [];
  const kill = (host: string): Promise<string> =>
    exec(lab, host, ['sh', '-c', 'kill -KILL $(cat /run/tallship/manager.json.pid)']);
  for (let count = 0; count < leaderKills; count += 1) gaps.push(await loseLeader(lab, kill));
  const median = quantile(gaps, 0.5);
  const ms = await loseLeader(lab, (leader) => loseHost(lab, leader));
  return [
    ...workerRows,
    row(`leading manager killed: a write is accepted (median of ${leaderKills})`, median),
    row('leader powered off: a write is accepted', ms),
  ];
}

export async function run(): Promise<readonly Row[]> {
  const lab = describeLab({ name: 'bench', hostCount: 4, managerCount: 3 }, undefined);
  await up(lab, 'agent');
  try {
    await formCluster(lab);
    await pushImage(lab, box);
    console.log(`${hostNames(lab.spec).length} hosts, 3 managers, ${replicas} tasks`);
    console.log(
      'Default settings differ: Tallship sends a heartbeat every 1 s, Swarm every 5 s. The worker rows mostly reflect that.',
    );
    return await measure(lab);
  } finally {
    await down(lab);
  }
}

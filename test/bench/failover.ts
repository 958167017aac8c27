import { setTimeout as sleep } from 'node:timers/promises';
import { cut, exec, powerOff, until } from '../../deploy/lab/index.ts';
import { countOption, interleaved, Results } from './comparison.ts';
import { Replicas, type DockerClient } from './docker-client.ts';
import { boxImage, withBothSystems, type Layout, type System } from './two-systems.ts';

/** How long three managers and a worker take to recover from the loss of a host or of the leader, beside Docker Swarm. */

interface Settings extends Pick<Layout, 'clusterSpec'> {
  readonly title: string;
  readonly taskTemplate?: object;
}

const variants: Readonly<Record<string, Settings>> = {
  defaults: { title: 'Default settings.' },
  equal: {
    title: 'Equal node heartbeats and no restart delay. Raft timers stay at their defaults, so no leader is lost here.',
    clusterSpec: { Dispatcher: { HeartbeatPeriod: 1e9 } },
    taskTemplate: { RestartPolicy: { Condition: 'any', Delay: 0 } },
  },
};

export const parts: readonly string[] = Object.keys(variants);
export const options: readonly string[] = ['kills'];

const replicas = 8;
const managers = ['h1', 'h2', 'h3'];
const worker = 'h4';
/** A request to a lost leader may hang, while the next one would succeed. */
const retryMs = 100;

/** Seconds from `start` until the first attempt succeeds. Slow attempts overlap. */
async function timeUntil(what: string, holds: () => Promise<boolean>, start = performance.now()): Promise<number> {
  let end: number | undefined;
  const attempt = async (): Promise<void> => {
    if (await holds().catch(() => false)) end ??= performance.now();
  };
  const poll = (): Promise<number | undefined> => Promise.race([attempt(), sleep(retryMs)]).then(() => end);
  return ((await until(what, poll, { timeoutMs: 120_000 })) - start) / 1000;
}

/** Cuts the link first, so that no closed connection tells the others. */
async function loseHost({ lab }: System, host: string): Promise<void> {
  await cut(lab, host);
  await powerOff(lab, host);
}

async function killManager({ name, lab }: System, host: string): Promise<void> {
  const pidFile = name === 'Swarm' ? '/run/docker.pid' : '/run/tallship/manager.json.pid';
  await exec(lab, host, ['sh', '-c', `kill -KILL $(cat ${pidFile})`]);
}

async function write(api: DockerClient): Promise<boolean> {
  await api.call('POST', '/configs/create', { Name: `write-${process.hrtime.bigint()}`, Data: btoa('x') });
  return true;
}

/** Waits until every manager accepts writes and is reachable, and returns the leader's host. */
async function findLeader(system: System): Promise<string> {
  for (const host of managers) await timeUntil(`${host} accepts a write`, () => write(system.api(host)));
  return until('all managers are reachable', async () => {
    const nodes = await system
      .api('h1')
      .nodes()
      .catch(() => []);
    const reachable = nodes.filter(({ ManagerStatus }) => ManagerStatus?.Reachability === 'reachable');
    if (reachable.length < managers.length) return undefined;
    return reachable.find(({ ManagerStatus }) => ManagerStatus?.Leader)?.Description.Hostname;
  });
}

/** Breaks the leader, and writes through the other managers until one succeeds. */
async function timeElection(system: System, leader: string, fault: typeof loseHost): Promise<number> {
  const others = managers.filter((host) => host !== leader).map((host) => system.api(host));
  const start = performance.now();
  await fault(system, leader);
  return timeUntil('a write is accepted', () => Promise.any(others.map(write)), start);
}

async function loseWorker(system: System, { taskTemplate }: Settings, results: Results): Promise<void> {
  const api = system.api('h1');
  const { Spec } = await api.call<{ Spec: { Dispatcher: { HeartbeatPeriod: number } } }>('GET', '/swarm');
  results.add(system, 'node heartbeat period, s', Spec.Dispatcher.HeartbeatPeriod / 1e9);
  const service = await Replicas.create(api, boxImage, taskTemplate);
  await service.scale(replicas);
  const id = (await api.nodes()).find(({ Description }) => Description.Hostname === worker)?.ID;
  const isDown = async (): Promise<boolean> =>
    (await api.nodes()).some(({ ID, Status }) => ID === id && Status.State === 'down');
  const areElsewhere = async (): Promise<boolean> =>
    (await service.tasks()).filter(({ NodeID, Status }) => NodeID !== id && Status.State === 'running').length ===
    replicas;
  if (await areElsewhere()) throw new Error(`${system.name} placed no task on ${worker}`);
  const start = performance.now();
  await loseHost(system, worker);
  results.add(system, 'worker powered off: marked down, s', await timeUntil('the worker is down', isDown, start));
  results.add(
    system,
    'worker powered off: tasks run elsewhere, s',
    await timeUntil('its tasks run elsewhere', areElsewhere, start),
  );
  await service.remove();
}

async function loseLeaders(systems: readonly System[], kills: number, results: Results): Promise<void> {
  for (const system of interleaved(systems, kills)) {
    const leader = await findLeader(system);
    results.add(system, 'leader killed: next write, s', await timeElection(system, leader, killManager));
    // tsagent restarts tsmanager by itself.
    if (system.name === 'Swarm') await system.startDaemon(leader);
  }
  for (const system of systems)
    results.add(
      system,
      'leader powered off: next write, s',
      await timeElection(system, await findLeader(system), loseHost),
    );
}

export async function run(selected: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const kills = countOption(given, 'kills', 3);
  for (const [name, settings] of Object.entries(variants)) {
    if (selected.length > 0 && !selected.includes(name)) continue;
    console.log(settings.title);
    const layout = { ...settings, name, hostCount: managers.length + 1, managerCount: managers.length };
    await withBothSystems(layout, async (systems) => {
      const results = new Results(systems);
      for (const system of systems) await loseWorker(system, settings, results);
      if (name === 'defaults') await loseLeaders(systems, kills, results);
      results.print();
    });
  }
}

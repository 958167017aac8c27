/** Times whole commands, from Enter to the prompt, beside Docker's CLI on Swarm. Each CLI waits until the service has converged. */
import assert from 'node:assert/strict';
import { hostNames, until } from '../../deploy/lab/index.ts';
import { waitUntilIdle } from './cluster.ts';
import { deployArguments, timeCommand, webServer } from './commands-app.ts';
import { countFailedRequests, timeReleases } from './commands-visitors.ts';
import { countOption, interleaved, Results } from './comparison.ts';
import { boxImage, withBothSystems, withSystem, type System } from './two-systems.ts';

export const parts: readonly string[] = ['swarm', 'visitors', 'requests'];
export const options: readonly string[] = ['rounds', 'hosts', 'monitor', 'history'];

/** The default of both products, in seconds. */
const monitorDefault = 5;

interface RunningTask {
  readonly Spec: { readonly ContainerSpec: { readonly Env?: readonly string[] } };
  readonly Status: { readonly State: string };
}

/** Swarm's virtual IPs and routing mesh need IPVS, which many kernels lack. So both sides use DNS round robin and free ports of the hosts. */
function app(release: number, monitorSeconds: number): object {
  const policy = { parallelism: 1, order: 'stop-first', monitor: `${monitorSeconds}s` };
  const deploy = { replicas: 3, endpoint_mode: 'dnsrr', update_config: policy, rollback_config: policy };
  return { web: { ...webServer(release), ports: [{ target: 80, mode: 'host' }], deploy } };
}

/** The release of each task that runs. */
async function runningReleases(system: System): Promise<string[]> {
  const tasks = await system.api('h1').call<RunningTask[]>('GET', '/tasks');
  return tasks.filter(({ Status }) => Status.State === 'running').map(({ Spec }) => Spec.ContainerSpec.Env?.[0] ?? '');
}

async function timeCommands(system: System, stack: string, monitorSeconds: number, results: Results): Promise<void> {
  const measure = async (row: string, args: readonly string[], release: number, replicas: number): Promise<void> => {
    await waitUntilIdle(system);
    const seconds = await timeCommand(system, args);
    // A command that returned before its work was done must not count as fast.
    assert.deepEqual(await runningReleases(system), Array(replicas).fill(`RELEASE=${release}`), row);
    results.add(system, `${row}, s`, seconds);
  };
  const deploy = (release: number): string[] => deployArguments(system, stack, app(release, monitorSeconds));
  await measure('first deploy', deploy(1), 1, 3);
  await measure('update of three replicas', deploy(2), 2, 3);
  await measure('rollback', ['service', 'rollback', `${stack}_web`], 1, 3);
  await measure('scaling from 3 to 6', ['service', 'scale', `${stack}_web=6`], 1, 6);
  await timeCommand(system, ['stack', 'rm', stack]);
  const isEmpty = async (): Promise<true | undefined> => (await runningReleases(system)).length === 0 || undefined;
  await until('the tasks have stopped', isEmpty, { timeoutMs: 60_000, pauseMs: 250 });
}

async function pullEverywhere(system: System): Promise<void> {
  for (const host of hostNames(system.lab.spec))
    await system.api(host).follow('POST', `/images/create?fromImage=${boxImage}`);
}

export async function run(chosen: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const rounds = countOption(given, 'rounds', 3);
  const monitorSeconds = countOption(given, 'monitor', monitorDefault);
  const historySeconds = countOption(given, 'history', 30);
  const wanted = chosen.length === 0 ? parts : chosen;
  const hostCount = countOption(given, 'hosts', 3);
  const layout = { name: 'commands', hostCount, managerCount: hostCount < 3 ? 1 : 3 };
  if (wanted.includes('swarm'))
    await withBothSystems(layout, async (systems) => {
      await Promise.all(systems.map(pullEverywhere));
      const results = new Results(systems);
      for (const [turn, system] of [...interleaved(systems, rounds)].entries())
        await timeCommands(system, `app${turn}`, monitorSeconds, results);
      results.print();
    });
  if (wanted.every((part) => part === 'swarm')) return;
  await withSystem('Tallship', layout, async (system) => {
    await pullEverywhere(system);
    if (wanted.includes('visitors')) await timeReleases(system, { rounds, monitorSeconds, historySeconds });
    if (wanted.includes('requests')) await countFailedRequests(system, { rounds, monitorSeconds });
  });
}

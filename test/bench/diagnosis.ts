import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CheckReport } from '../../cli/topology/check/run-check.ts';
import type { Topology } from '../../cli/topology/model.ts';
import { problemsOf } from '../../cli/topology/problems.ts';
import { execResult } from '../../deploy/lab/index.ts';
import { releasePrograms } from '../e2e/bundles.ts';
import { bundleDirectory } from './bench-hosts.ts';
import { countOption, Results } from './comparison.ts';
import { hostCountDefault, withPopulatedCluster } from './populated-cluster.ts';
import type { System } from './two-systems.ts';

/**
 * Times `network topology` and `network check` in a healthy cluster, for the working tree and then for a release. `baseline=none` skips
 * the release, and `encryption=off` leaves the data path as `cluster init` does.
 */

export const options: readonly string[] = ['hosts', 'rounds', 'baseline', 'encryption'];

const managers = ['h1', 'h2', 'h3'];
/** Lets the work of the previous step end, and a late election show in the logs. */
const pauseMs = 10_000;

const commands = [
  {
    name: 'topology',
    format: 'json',
    faultsIn: (output: string): readonly string[] =>
      problemsOf(JSON.parse(output) as Topology).map(({ host, problem }) => `${host}: ${problem}`),
  },
  {
    name: 'check',
    format: 'report',
    faultsIn: (output: string): readonly string[] =>
      (JSON.parse(output) as CheckReport).sections.flatMap(({ findings }) =>
        findings.flatMap(({ level, message }) => (level === 'problem' ? message : [])),
      ),
  },
] as const;

const logEvents = { elections: 'became leader in term', 'nodes marked down': '"node is down"' };

function countInLogs(system: System, text: string): number {
  const logs = managers.map((host) => readFileSync(`${system.root(host)}/run/agent.log`, 'utf8'));
  return logs.join('').split(text).length - 1;
}

/** Returns the totals of what must not happen. */
async function measure(
  system: System,
  rounds: number,
  record: (row: string, value: number) => void,
): Promise<Record<string, number>> {
  await sleep(pauseMs);
  const before = Object.values(logEvents).map((text) => countInLogs(system, text));
  let [failedCommands, faults] = [0, 0];
  for (let round = 0; round < rounds; round++) {
    for (const { name, format, faultsIn } of commands) {
      const [start, cpuBefore] = [performance.now(), system.cpuMs()];
      const command = ['tsctl', 'network', name, '-o', format];
      const { code, stdout, stderr } = await execResult(system.lab, 'h1', command, { timeoutMs: 900_000 });
      record(`network ${name}, s`, (performance.now() - start) / 1000);
      record(`network ${name}, CPU s of all hosts`, (system.cpuMs() - cpuBefore) / 1000);
      const found = stdout === '' ? [] : faultsIn(stdout);
      if (code !== 0) console.log(`network ${name} exited with ${code}: ${found[0] ?? stderr.trim()}`);
      failedCommands += Number(code !== 0);
      faults += found.length;
      await sleep(pauseMs);
    }
  }
  const logged = Object.entries(logEvents).map(
    ([event, text], index) => [event, countInLogs(system, text) - (before[index] ?? 0)] as const,
  );
  return { ...Object.fromEntries(logged), 'faults reported': faults, 'failed commands': failedCommands };
}

export async function run(_: readonly string[], given: ReadonlyMap<string, string>): Promise<object[]> {
  const [hostCount, rounds] = [countOption(given, 'hosts', hostCountDefault), countOption(given, 'rounds', 3)];
  const [baseline = '105f4fcf', encryption = 'on'] = [given.get('baseline'), given.get('encryption')];
  if (!['on', 'off'].includes(encryption)) throw new Error('encryption must be on or off');
  if (hostCount < managers.length) throw new Error(`hosts must be at least ${managers.length}`);
  const sides = [
    { name: 'working tree', programs: bundleDirectory() },
    ...(baseline === 'none' ? [] : [{ name: baseline, programs: await releasePrograms(baseline) }]),
  ];
  const results = new Results(sides);
  const totals: object[] = [];
  // Two such clusters at once would slow each other down.
  for (const side of sides) {
    const layout = { name: 'diagnosis', hostCount, programs: side.programs, isEncrypted: encryption === 'on' };
    const counts = await withPopulatedCluster('Tallship', layout, (system) =>
      measure(system, rounds, (row, value) => results.add(side, row, value)),
    );
    totals.push({ programs: side.name, ...counts });
  }
  results.print();
  return totals;
}

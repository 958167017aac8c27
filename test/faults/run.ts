import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeLab, down, saveLogs, up } from '../../deploy/lab/index.ts';
import type { Lab } from '../../deploy/lab/index.ts';
import { createRandom } from '../../proto/base/index.ts';
import { isLinearizable } from '../sim/raft/history.ts';
import { offendingPart, type Register } from './clients.ts';
import { withRetries, startManagers, untilHealthy } from './cluster.ts';
import type { Manager } from './manager.ts';
import { readAll, runRound } from './round.ts';
import { readStates, textOf } from './states.ts';
import type { Kind } from './faults.ts';

export interface RunOptions {
  /** With a host for each manager; made here, and gone afterwards. */
  readonly lab: Lab;
  readonly rounds: number;
  /** Taken in turns. */
  readonly kinds: readonly (Kind | 'mixed')[];
  readonly seed: number;
  readonly report: (line: string) => void;
}

export interface Outcome {
  readonly roundsFailed: number;
  readonly registersLost: number;
}

/** A lab that no other run has; with a directory of programs, those are run instead of the sources. */
export function describeFaultsLab(hostCount: number, programs?: string): Lab {
  const spec = { name: `faults-${process.pid}`, hostCount, managerCount: 0 };
  return describeLab({ ...spec, ...(programs === undefined ? {} : { programs }) }, undefined);
}

/** Real managers under faults. */
export async function run(options: RunOptions): Promise<Outcome> {
  const { lab, seed, report } = options;
  const logs = join(tmpdir(), `tallship-${lab.spec.name}`);
  let isWell = false;
  const managers: Manager[] = [];
  try {
    await up(lab, 'bare');
    managers.push(...(await startManagers(lab)));
    const random = createRandom(seed);
    const registers: Register[] = [];
    let roundsFailed = 0;
    for (let number = 1; number <= options.rounds; number += 1) {
      const kind = options.kinds[(number - 1) % options.kinds.length] ?? 'mixed';
      const round = await runRound({ lab, managers, number, kind, random });
      registers.push(...round.registers);
      if (round.wrong.length > 0) roundsFailed += 1;
      const verdict = round.wrong.length === 0 ? 'well' : 'FAILED';
      const numbers = `${countOperations(round.registers)} operations, longest gap ${(round.gapMs / 1000).toFixed(1)} s`;
      report(`round ${number}: ${round.faults.join(', ')}: ${numbers}, ${verdict}`);
      for (const register of round.wrong)
        report(`the history of ${register.name} is not linearizable:\n${offendingPart(register)}`);
    }
    const registersLost = await findLost(managers, registers, report);
    const summary = `${options.rounds} rounds, ${countOperations(registers)} operations, ${registers.length} registers`;
    report(`${summary}: ${roundsFailed} rounds failed, ${registersLost} registers lost`);
    isWell = roundsFailed + registersLost === 0;
    return { roundsFailed, registersLost };
  } finally {
    if (!isWell) {
      await saveLogs(lab, logs);
      report(`seed ${seed}; the managers' logs are in ${logs}`);
    }
    for (const manager of managers) manager.close();
    await down(lab);
  }
}

function countOperations(registers: readonly Register[]): number {
  return registers.reduce((sum, { history }) => sum + history.length, 0);
}

/** Every register must still hold what its history allows, on every manager, and all managers the same state. */
async function findLost(
  managers: readonly Manager[],
  registers: readonly Register[],
  report: (line: string) => void,
): Promise<number> {
  await untilHealthy(managers);
  await readAll(registers, managers);
  await seal(managers);
  const states = await readStates(managers);
  const texts = new Set(states.map(textOf));
  if (texts.size > 1) throw new Error(`the managers hold ${texts.size} different states`);
  const isLost = (register: Register): boolean => {
    const last = register.history.at(-1)?.value;
    const held = states.map((state) => state.get('CONFIG', register.id)?.spec.labels['value']);
    return !isLinearizable(register.history) || held.some((value) => value !== last);
  };
  const lost = registers.filter(isLost);
  for (const register of lost) report(`${register.name} has lost a write:\n${offendingPart(register)}`);
  return lost.length;
}

/** A manager's disk learns what is committed with the write after it: two more writes, and it knows of all before them. */
async function seal([first]: readonly Manager[]): Promise<void> {
  for (const name of ['seal-1', 'seal-2', 'seal-3']) {
    const spec = { name, data: Buffer.from('seal') };
    await withRetries('the last writes are stored', async (options) =>
      first?.control.change({ changes: [{ action: 'CREATE', object: { config: { spec } } }] }, options),
    );
  }
}

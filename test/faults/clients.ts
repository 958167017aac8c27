import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../proto/base/index.ts';
import { AppError, toAppError } from '../../proto/rpc/index.ts';
import type { Config } from '../../proto/gen/tallship/v1/Config.ts';
import { isLinearizable, type Operation } from '../sim/raft/history.ts';
import { withRetries } from './cluster.ts';
import type { Manager } from './manager.ts';

/** Who gets no answer for so long does not know what became of a write. */
const answerTimeoutMs = 2500;
const pauseMsMax = 60;

/** A config whose label `value` is read and written, with all that clients did to it. */
export interface Register {
  readonly name: string;
  readonly id: string;
  readonly history: Operation[];
}

/** Gives places in one order of all calls and answers. */
let places = 0;
const nextPlace = (): number => (places += 1);
let values = 0;

export async function createRegister({ control }: Manager, name: string): Promise<Register> {
  const spec = { name, data: Buffer.from('register'), labels: { value: '' } };
  await withRetries(`register ${name} exists`, async (options) => {
    try {
      await control.change({ changes: [{ action: 'CREATE', object: { config: { spec } } }] }, options);
    } catch (error) {
      // An attempt whose answer was lost.
      if (toAppError(error).code !== 'alreadyExists') throw error;
    }
  });
  const { config } = await withRetries(`register ${name} is read`, (options) =>
    control.get({ kind: 'CONFIG', reference: name }, options),
  );
  return { name, id: config?.id ?? '', history: [] };
}

function begin(register: Register, operation: Pick<Operation, 'kind' | 'client' | 'value' | 'expected'>): Operation {
  const begun = { ...operation, calledAt: nextPlace(), answeredAt: Infinity };
  register.history.push(begun);
  return begun;
}

/** A read that sees all that was written before it began; rejects when nobody answers. */
export async function read(register: Register, { control }: Manager, client: string): Promise<Config> {
  const operation = begin(register, { kind: 'read', client, value: '', expected: '' });
  const { config } = await control.get({ kind: 'CONFIG', reference: register.id }, { timeoutMs: answerTimeoutMs });
  if (config === undefined) throw new AppError('internal', `register ${register.name} has no content`);
  Object.assign(operation, { value: config.spec.labels['value'] ?? '', answeredAt: nextPlace() });
  return config;
}

/** With `known`, only if nobody has written since that was read. */
async function write(register: Register, { control }: Manager, client: string, known?: Config): Promise<void> {
  const value = `v${(values += 1)}`;
  const expected = known?.spec.labels['value'] ?? '';
  const operation = begin(register, { kind: known === undefined ? 'write' : 'swap', client, value, expected });
  const { id, name } = register;
  const config = { id, version: known?.version ?? 0, spec: { name, labels: { value } } };
  try {
    await control.change({ changes: [{ action: 'UPDATE', object: { config } }] }, { timeoutMs: answerTimeoutMs });
    if (known !== undefined) operation.swapped = true;
  } catch (error) {
    const { code, message } = toAppError(error);
    // A promise that is checked as well: a value that is read after all has no write that explains it.
    if (/nothing was changed/.test(message)) register.history.splice(register.history.indexOf(operation), 1);
    if (known === undefined || code !== 'conflict') throw error;
    operation.swapped = false;
  }
  operation.answeredAt = nextPlace();
}

export interface ClientOptions {
  readonly name: string;
  readonly manager: Manager;
  readonly registers: readonly Register[];
  readonly random: Random;
  readonly signal: AbortSignal;
  readonly onServed: () => void;
}

/**
 * One user of one manager, until the signal ends it. Who was disappointed reads before writing again, so that few
 * outcomes are unknown.
 */
export async function runClient({ name, manager, registers, random, signal, onServed }: ClientOptions): Promise<void> {
  let isServed = false;
  while (!signal.aborted) {
    const register = registers[Math.floor(random() * registers.length)];
    if (register === undefined) return;
    const choice = random();
    try {
      const known = !isServed || choice < 0.6 ? await read(register, manager, name) : undefined;
      if (isServed && choice > 0.3) await write(register, manager, name, known);
      isServed = true;
      onServed();
    } catch {
      isServed = false;
    }
    await sleep(random() * pauseMsMax);
  }
}

/** The shortest beginning of the history that cannot be explained: its last lines hold the wrong answer. */
export function offendingPart({ history }: Register): string {
  const ends = history.map(({ answeredAt }) => answeredAt).filter((place) => place !== Infinity);
  let part = history;
  for (const end of ends.toSorted((a, b) => a - b)) {
    part = history
      .filter(({ calledAt }) => calledAt <= end)
      .map((one) => (one.answeredAt > end ? { ...one, answeredAt: Infinity } : one));
    if (!isLinearizable(part)) break;
  }
  return part.slice(-25).map(describe).join('\n');
}

function describe({ kind, client, value, expected, calledAt, answeredAt, swapped }: Operation): string {
  const what = kind === 'swap' ? `${expected} -> ${value}${swapped === false ? ' (refused)' : ''}` : value;
  return `  ${calledAt}..${answeredAt === Infinity ? '?' : answeredAt} ${client} ${kind} "${what}"`;
}

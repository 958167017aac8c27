import { NotLeaderError, toAppError } from '../../../proto/rpc/index.ts';
import type { SimProcess } from '../machine/process.ts';
import type { World } from '../machine/world.ts';
import { Violation } from '../violation.ts';
import { isLinearizable, type Operation } from './history.ts';
import type { Manager } from './manager.ts';

export interface ClientsOptions {
  readonly world: World;
  readonly managers: readonly Manager[];
  readonly report: (violation: Violation) => void;
}

type Answer = 'done' | 'neverDone' | 'unknown';

const waitLimitMs = { low: 1000, high: 8000 };
/** Registers are left behind after a while, so that the search for an order stays small. */
const registerLifeMs = 8000;
const registersAtOnce = 5;

/** Users who read and write registers through any manager and note what they were told. */
export class Clients {
  readonly #options: ClientsOptions;
  readonly #histories = new Map<string, Operation[]>();
  /** What was asked of each process and has no answer yet, whether or not somebody still waits for it. */
  readonly #open = new Map<Operation, SimProcess>();
  #clock = 0;
  #ids = 0;
  #isOver = false;
  answered = 0;

  constructor(options: ClientsOptions) {
    this.#options = options;
  }

  start(count: number): void {
    this.#isOver = false;
    for (let number = 1; number <= count; number += 1) void this.#work(`c${number}`);
  }

  stop(): void {
    this.#isOver = true;
  }

  async #sleep(delayMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#options.world.after(delayMs, resolve);
    });
  }

  async #work(client: string): Promise<void> {
    const { world, managers } = this.#options;
    let favourite: Manager | undefined;
    while (!this.#isOver) {
      await this.#sleep(world.between(1, 150));
      favourite ??= world.pick(managers);
      const outcome =
        favourite?.program === undefined || favourite.isApart ? 'neverDone' : await this.#ask(client, favourite);
      if (outcome === 'done') this.answered += 1;
      // Who is refused asks somebody else.
      else favourite = undefined;
    }
  }

  async #ask(client: string, manager: Manager): Promise<Answer> {
    const { world } = this.#options;
    const key = `r${Math.floor(world.nowMs / registerLifeMs)}.${Math.floor(world.random() * registersAtOnce)}`;
    const history = this.#histories.get(key) ?? [];
    this.#histories.set(key, history);
    const kind = world.pick(['write', 'write', 'swap', 'read'] as const) ?? 'read';
    const id = (this.#ids += 1);
    const operation = {
      kind,
      client,
      value: kind === 'read' ? '' : `v${id}`,
      expected: kind === 'swap' ? (history.findLast((one) => one.kind !== 'read')?.value ?? '') : '',
      calledAt: (this.#clock += 1),
      answeredAt: Infinity,
    };
    history.push(operation);
    const answer = await this.#untilAnswer(manager, operation, () => perform(manager, key, operation));
    if (answer === 'done') operation.answeredAt = this.#clock += 1;
    if (answer === 'neverDone') history.splice(history.indexOf(operation), 1);
    return answer;
  }

  /** Runs in the manager's process. Who gets no answer in time does not know. */
  async #untilAnswer({ process }: Manager, operation: Operation, action: () => Promise<Answer>): Promise<Answer> {
    const { world } = this.#options;
    return new Promise((resolve) => {
      world.after(world.between(waitLimitMs.low, waitLimitMs.high), () => resolve('unknown'));
      if (process === undefined) return;
      const begin = async (): Promise<void> => {
        this.#open.set(operation, process);
        resolve(await action());
        this.#open.delete(operation);
      };
      world.after(world.between(0.1, 1), () => void begin(), process);
    });
  }

  /** What a living process, or this one, was asked and never answered. */
  findForgotten(only?: SimProcess): Operation | undefined {
    const found = [...this.#open].find(([, process]) => process.isAlive && process === (only ?? process));
    return found?.[0];
  }

  /** Throws nothing, reports: all registers must have a history that one register could have had. */
  check(): void {
    for (const [key, operations] of this.#histories) {
      if (isLinearizable(operations)) continue;
      const told = operations.map((one) => {
        const { kind, client, value, expected, calledAt, answeredAt, swapped } = one as Operation;
        return `${client} ${kind} ${expected === '' ? '' : `${expected} -> `}${value} [${calledAt}, ${answeredAt}] ${swapped ?? ''}`;
      });
      this.#options.report(new Violation('histories are linearizable', `${key}:\n  ${told.join('\n  ')}`));
      return;
    }
  }
}

async function perform({ program }: Manager, key: string, operation: Operation): Promise<Answer> {
  if (program === undefined) return 'neverDone';
  const { raft, registers } = program;
  const { kind, value, expected } = operation;
  try {
    if (kind === 'read') {
      await raft.linearizableRead();
      Object.assign(operation, { value: registers.look(key) });
    } else if (kind === 'write') await registers.write(key, value);
    else operation.swapped = await registers.swap(key, expected, value);
    return 'done';
  } catch (error) {
    const isCertain = error instanceof NotLeaderError || /nothing was changed/.test(toAppError(error).message);
    return isCertain ? 'neverDone' : 'unknown';
  }
}

import type { Tally } from '../sim/tally.ts';
import {
  adviceMs,
  comparedMs,
  findFalseProblems,
  findFlapping,
  findMisses,
  findUnlistedLapses,
  judgeAdvice,
  lingerMs,
  type Finding,
} from './judge.ts';
import { describeFault, traitsOf, type Fault } from './plan.ts';
import type { Entry, Player } from './player.ts';
import { describeEntry, Record, type Planted } from './record.ts';

export interface Outcome {
  /** Empty if the run passed. */
  readonly findings: readonly Finding[];
  readonly transcript: readonly string[];
}

/** How often the observers' results and the list are read. */
const tickMs = 5000;
/** How long the faults last at least before advice is typed: a minute of harm, and time for the harm to begin. */
const holdMs = 120_000;
/** How long planting, healing or a typed command may take. */
const actionMsMax = 360_000;
/** How many suggested commands a run types at most. */
const commandsMax = 3;

/** Plants the faults, follows the advice, heals the faults, and waits for an empty list. It ends at the first finding. */
export async function play(player: Player, plan: readonly Fault[], tally: Tally): Promise<Outcome> {
  const run = new Run(player, tally);
  for (const phase of [() => run.plant(plan), () => run.followAdvice(), () => run.heal()])
    if (run.findings.length === 0) await phase();
  return run;
}

export function describeOutcome({ findings, transcript }: Outcome): string {
  return [...findings.map(({ rule, text }) => `${rule}: ${text}`), ...transcript.map((line) => `  ${line}`)].join('\n');
}

class Run implements Outcome {
  readonly findings: Finding[] = [];
  readonly transcript: string[] = [];
  readonly #player: Player;
  readonly #tally: Tally;
  readonly #record = new Record();
  readonly #startMs: number;
  /** When each entry was listed after not being listed, by its ID. */
  readonly #starts = new Map<string, number[]>();
  #entries: readonly Entry[] = [];
  #harmed = '';
  #hasTyped = false;

  constructor(player: Player, tally: Tally) {
    this.#player = player;
    this.#tally = tally;
    this.#startMs = player.now();
  }

  async plant(plan: readonly Fault[]): Promise<void> {
    for (const fault of plan) {
      await this.#observe(fault.delayMs);
      this.#note(`plant ${describeFault(fault)}`);
      this.#tally.add(fault.kind);
      this.#record.planted.push({ fault, atMs: this.#player.now(), healedAtMs: undefined });
      await this.#during(this.#player.plant(fault));
    }
    if (plan.length > 1) this.#tally.add('(pairs)');
    await this.#observe(Math.max(holdMs, ...plan.map((fault) => (traitsOf(fault).lapse?.dueMs ?? 0) + tickMs)));
  }

  /** Types the command of each entry that is not a consequence, from the top of the list, as the person on call would. */
  async followAdvice(): Promise<void> {
    const done = new Set<string>();
    while (done.size < commandsMax && this.findings.length === 0) {
      const entry = this.#entries.find(({ causedBy, command }) => causedBy === undefined && !done.has(command));
      if (entry === undefined) return;
      done.add(entry.command);
      this.#hasTyped = true;
      this.#note(`type ${entry.command}`);
      const typedAtMs = this.#player.now();
      const typed = await this.#during(this.#player.type(entry.command));
      if (typed.isSkipped === true) {
        this.#tally.add(`(advice for ${entry.kind} not judged)`);
        continue;
      }
      const judgeAfter = async (durationMs: number): Promise<ReturnType<typeof judgeAdvice>> => {
        await this.#observe(durationMs);
        return judgeAdvice(this.#record, { entry, typed, typedAtMs, after: this.#entries, nowMs: this.#player.now() });
      };
      // A command that has only shown the cause needs no time to take effect.
      const early = await judgeAfter(comparedMs);
      const verdict = early === 'explained' ? early : await judgeAfter(adviceMs - comparedMs);
      if (this.findings.length > 0) return;
      if (typeof verdict !== 'string') return void this.findings.push(verdict);
      this.#note(`the command ${verdict}`);
      this.#tally.add(`(advice for ${entry.kind} ${verdict})`);
    }
  }

  async heal(): Promise<void> {
    // The repair of `web` may be a deploy, which needs the hosts and the database.
    const isOfWeb = ({ fault }: Planted): number => Number(traitsOf(fault).group === 'web');
    for (const planted of this.#record.planted.toSorted((a, b) => isOfWeb(a) - isOfWeb(b))) {
      this.#note(`heal ${describeFault(planted.fault)}`);
      await this.#during(this.#player.heal(planted.fault));
    }
    // One fault can keep the repair of another from taking effect, so they all end together.
    for (const planted of this.#record.planted) planted.healedAtMs = this.#player.now();
    const isWell = (): boolean => {
      const nowMs = this.#player.now();
      const recent = this.#record.between(nowMs - 30_000, nowMs);
      return this.#entries.length === 0 && recent.every(({ harmed }) => harmed === 0);
    };
    await this.#observe(30_000);
    await this.#observe(2 * lingerMs, isWell);
    if (this.findings.length > 0) return;
    if (!isWell()) this.findings.push({ rule: 'no recovery', text: 'harm or entries remain after the repair' });
    const lost = await this.#player.lostRows();
    if (lost > 0) this.findings.push({ rule: 'harmful advice', text: `${lost} acknowledged rows are gone` });
  }

  /** Keeps observing while an action is under way. */
  async #during<T>(action: Promise<T>): Promise<T> {
    let isDone = false;
    const end = (): void => void (isDone = true);
    action.then(end, end);
    const hasEnded = (): boolean => isDone;
    for (const endMs = this.#player.now() + actionMsMax; !hasEnded(); await this.#tick())
      if (this.#player.now() > endMs) throw new Error(`an action did not end:\n${describeOutcome(this)}`);
    return action;
  }

  async #observe(durationMs: number, isOver = (): boolean => false): Promise<void> {
    const endMs = this.#player.now() + durationMs;
    while (this.#player.now() < endMs && this.findings.length === 0 && !isOver())
      await this.#tick(Math.min(tickMs, endMs - this.#player.now()));
  }

  async #tick(durationMs = tickMs): Promise<void> {
    const [player, record] = [this.#player, this.#record];
    const [sinceMs, earlier] = [player.now(), this.#entries];
    await player.wait(durationMs);
    const [visits, writes] = await Promise.all([player.visit(), player.write()]);
    const nowMs = player.now();
    record.add('visitor', nowMs, visits);
    record.add('writer', nowMs, writes);
    for (const planted of record.planted) if (player.hasEnded?.(planted.fault) === true) planted.endedAtMs ??= nowMs;
    const entries = await player.status();
    this.#noteChanges(entries, nowMs);
    this.#entries = entries;
    if (this.findings.length > 0) return;
    for (const entry of entries.filter(({ id }) => !earlier.some((old) => old.id === id))) {
      const startsMs = [...(this.#starts.get(entry.id) ?? []), nowMs];
      this.#starts.set(entry.id, startsMs);
      this.findings.push(...findFlapping(entry, startsMs, nowMs));
    }
    this.findings.push(
      ...findMisses(record, [...earlier, ...entries], sinceMs, nowMs),
      ...(this.#hasTyped ? [] : findUnlistedLapses(record, entries, nowMs)),
      ...findFalseProblems(record, entries, nowMs),
    );
  }

  #noteChanges(entries: readonly Entry[], nowMs: number): void {
    const keyOf = ({ id, command, causedBy }: Entry): string => `${id} ${command} ${causedBy}`;
    for (const entry of entries)
      if (!this.#entries.some((old) => keyOf(old) === keyOf(entry))) this.#note(`+ ${describeEntry(entry)}`);
    for (const { id, kind, title } of this.#entries)
      if (!entries.some((entry) => entry.id === id)) this.#note(`- ${kind}: ${title}`);
    const harms = this.#record.harmedForAMinute(nowMs);
    const harmed = harms.map(({ who }) => who).join(', ');
    if (harmed === this.#harmed) return;
    if (this.#harmed === '') this.#tally.add('(harm that lasted a minute)');
    this.#harmed = harmed;
    this.#note(`harmed for a minute: ${harmed || 'nobody'}`);
  }

  #note(text: string): void {
    this.transcript.push(`${String(Math.round((this.#player.now() - this.#startMs) / 1000)).padStart(4)}s ${text}`);
  }
}

import { inspect } from 'node:util';
import type { Leftover } from '../../proto/gen/tallship/v1/Leftover.ts';
import type { Tally } from '../sim/tally.ts';
import { describeCommand, hosts, type Command, type Host, type Place } from './commands.ts';
import { problemsOf, type Ledger, type Ledgers } from './ledger.ts';
import { hostOf } from './reports.ts';

/** Carries out commands on a cluster, in the lab or in the simulation. */
export interface Player {
  readonly ledgers: Ledgers;
  /** Returns why the command was refused or did not finish, or else undefined. */
  run(command: Command): Promise<string | undefined>;
  /** Ends all waits without giving up data, and checks all databases once they take writes again. Throws if they never do. */
  recoverAndCheck(): Promise<void>;
}

export interface Outcome {
  readonly problems: readonly string[];
  /** The commands that ran, with their results. */
  readonly transcript: readonly string[];
}

/** Plays a sequence up to its first problem. A refused command is not a problem. */
export async function play(player: Player, commands: readonly Command[], tally: Tally): Promise<Outcome> {
  const transcript: string[] = [];
  try {
    for (const command of commands) {
      const refusal = await player.run(command);
      tally.add(refusal === undefined ? command.kind : `${command.kind} (refused or unfinished)`);
      transcript.push(`${describeCommand(command)}: ${refusal ?? 'done'}`);
      if (problemsOf(player.ledgers).length > 0) return { problems: problemsOf(player.ledgers), transcript };
    }
    await player.recoverAndCheck();
    return { problems: problemsOf(player.ledgers), transcript };
  } catch (error) {
    return { problems: [...problemsOf(player.ledgers), inspect(error, { depth: 0 })], transcript };
  }
}

export function describeOutcome({ problems, transcript }: Outcome): string {
  return [...problems, ...transcript.map((line) => `  ${line}`)].join('\n');
}

export function hostAt(ledgers: Ledgers, { database, offset }: Place): Host {
  return hosts[(hosts.indexOf(ledgers[database].host) + offset) % hosts.length] ?? 'h1';
}

/** Whether a listed copy is gone for a reason that the user knows: its host was destroyed, or a cluster restore has undone its removal. */
export function isGone({ status, hostname }: { status: string; hostname: string }, ledger: Ledger): boolean {
  const isDestroyed = ledger.destroyed.has(hostOf(hostname));
  return status === 'missing' ? ledger.isGivenUp || isDestroyed : status === 'unavailable' && isDestroyed;
}

/** The first way out that a message offers to a task whose data is gone. */
export function offeredRecovery(message: string): 'promote' | 'restore' | 'forget' | undefined {
  return (['promote', 'restore', 'forget'] as const).find((verb) => new RegExp(`\`tsctl \\w+ ${verb} `).test(message));
}

/** The source that a waiting task's message offers to adopt on this host, unless it warns that the copy is stale. */
export function offeredAdoption(message: string, hostname: string): string | undefined {
  const offers = [...message.matchAll(/(?<!stale copy with )`tsctl volume adopt (\S+) (\S+)`/g)];
  return offers.find(([, , node]) => node === hostname || (node === 'NODE' && message.includes('choose one')))?.[1];
}

/** A cluster restore can bring back the record of a copy older than one that was given up or destroyed. Returns the host of that copy. */
export function olderCopyToForget(message: string, { isGivenUp, destroyed, host }: Ledger): string | undefined {
  const offer = /after the restored snapshot.*`tsctl volume forget \S+ (\S+)`/;
  return isGivenUp || destroyed.has(host) ? offer.exec(message)?.[1] : undefined;
}

/** Whether the user removes a leftover. The user keeps the data of a removed service, and a copy that may be the only one. */
export function isExpendable({ kind, warnings }: Leftover): boolean {
  return kind !== 'unused' && !warnings.some((one) => one.includes('may be the only one'));
}

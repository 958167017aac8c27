import { Option, type Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Parsed } from '../../values/parsed.ts';
import { repeated } from './repeated.ts';

/** One flag of a command that describes a thing, and what the flag does to the description. */
export interface Flag<Target> {
  /** In commander's words: `--env-add <NAME=value>`. */
  readonly flags: string;
  readonly description: string;
  /** May be given several times; `apply` is called for each. */
  readonly many?: true;
  readonly choices?: readonly string[];
  /** Another flag's description speaks of it. */
  readonly hidden?: true;
  /** Edits the target. A flag without a value hands in `true`, its `--no-` form `false`. */
  readonly apply: (target: Target, value: string) => void;
}

/** The value, or an error that names the flag. */
export function take<T>(flag: string, parsed: Parsed<T>): T {
  if (parsed.ok) return parsed.value;
  throw new AppError('invalid', `${flag}: ${parsed.reason}`);
}

/** The long name of a flag, for messages: `-p, --publish <port>` -> `--publish`. */
export function longName(flags: string): string {
  return new Option(flags).long ?? flags;
}

export function addFlags<Target>(command: Command, flags: readonly Flag<Target>[]): Command {
  for (const flag of flags) {
    const option = flag.many ? repeated(flag.flags, flag.description) : new Option(flag.flags, flag.description);
    if (flag.choices !== undefined) option.choices(flag.choices);
    if (flag.hidden) option.hideHelp();
    command.addOption(option);
  }
  return command;
}

/** Applies the flags that were given, in the order of the table. */
export function applyFlags<Target>(target: Target, flags: readonly Flag<Target>[], given: Command): void {
  for (const flag of flags) {
    const name = new Option(flag.flags).attributeName();
    // `--no-x` alone makes commander believe that `x` is the default.
    if (given.getOptionValueSource(name) === 'default') continue;
    const value: unknown = given.getOptionValue(name);
    if (value === undefined) continue;
    for (const item of Array.isArray(value) ? value : [value]) flag.apply(target, String(item));
  }
}

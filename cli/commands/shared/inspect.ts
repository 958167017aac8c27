import { Command, Option } from 'commander';
import type { Context } from '../../context.ts';
import { print } from '../../base/io.ts';
import { withoutBytes } from '../../../proto/template/bytes.ts';
import { yamlOf } from '../../output/list.ts';

export interface InspectFlags {
  readonly output?: string;
  readonly format?: string;
}

export interface InspectOptions {
  readonly name: string;
  readonly description: string;
  /** `<service...>`; absent for things of which there is one. */
  readonly argument?: string;
  readonly load: (references: readonly string[]) => Promise<readonly unknown[]>;
}

/** A command that shows things whole: as JSON, YAML or through a template. */
export function inspectCommand(context: Context, { name, description, argument, load }: InspectOptions): Command {
  const command = withInspectFlags(new Command(name).description(description));
  if (argument === undefined) {
    return command.action(async (flags: InspectFlags) => printInspected(context, await load([]), flags));
  }
  return command
    .argument(argument)
    .action(async (references: string[], flags: InspectFlags) =>
      printInspected(context, await load(references), flags),
    );
}

export function withInspectFlags(command: Command, outputs: readonly string[] = ['json', 'yaml']): Command {
  return command
    .addOption(new Option('-o, --output <format>', 'output format').choices(outputs).default('json'))
    .option('-f, --format <template>', "format the output with a Go template, or as one-line 'json'");
}

export async function printInspected(context: Context, things: readonly unknown[], flags: InspectFlags): Promise<void> {
  if (flags.format !== undefined && flags.format !== 'json') {
    const { printTemplate } = await import('../../output/format.ts');
    for (const thing of things) printTemplate(context.io, flags.format, thing);
  } else if (flags.output === 'yaml') {
    print(context.io, await yamlOf(things));
  } else {
    print(context.io, JSON.stringify(things, withoutBytes, flags.format === 'json' ? 0 : 4));
  }
}

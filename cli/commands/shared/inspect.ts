import { Command, Option } from 'commander';
import type { Engine } from '../../client/engine.ts';
import type { Context } from '../../context.ts';
import { print } from '../../base/io.ts';
import { withoutBytes } from '../../../proto/template/bytes.ts';
import { withSinglePorts } from '../../output/single-ports.ts';
import { yamlOf } from '../../output/list.ts';
import { onContainerNode } from './task-container.ts';

export interface InspectFlags {
  readonly output?: string;
  readonly format?: string;
}

/** The `inspect` command of a host's objects. `load` reads one of them from the Engine API. */
export function inspectCommand(
  context: Context,
  noun: string,
  load: (engine: Engine, reference: string) => Promise<unknown>,
): Command {
  return withInspectFlags(new Command('inspect').description(`Show details of ${noun}s as JSON`))
    .argument(`<${noun}...>`)
    .action(async (references: string[], flags: InspectFlags) => {
      const find = async (reference: string): Promise<unknown> =>
        noun === 'container'
          ? onContainerNode(context, reference, (engine) => load(engine, reference))
          : load(await context.engine(), reference);
      await printInspected(context, await Promise.all(references.map(find)), flags);
    });
}

export function withInspectFlags(command: Command, outputs: readonly string[] = ['json', 'yaml']): Command {
  return command
    .addOption(new Option('-o, --output <format>', 'output format').choices(outputs).default('json'))
    .option('-f, --format <template>', "format the output with a Go template, or as one-line 'json'");
}

export async function printInspected(
  context: Context,
  objects: readonly unknown[],
  flags: InspectFlags,
): Promise<void> {
  if (flags.format !== undefined && flags.format !== 'json') {
    const { printTemplate } = await import('../../output/format.ts');
    for (const object of objects) printTemplate(context.io, flags.format, object);
  } else if (flags.output === 'yaml') {
    print(context.io, await yamlOf(objects));
  } else {
    print(context.io, JSON.stringify(withSinglePorts(objects), withoutBytes, flags.format === 'json' ? 0 : 4));
  }
}

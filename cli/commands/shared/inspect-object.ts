import { Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { print } from '../../base/io.ts';
import { printInspected, withInspectFlags, type InspectFlags } from './inspect.ts';

export interface ObjectInspector<Stored> {
  readonly name?: string;
  readonly description: string;
  /** The command's argument in commander's syntax, such as `<service...>`. It is absent for `cluster inspect`, which takes no argument. */
  readonly argument?: string;
  readonly load: (reference: string) => Promise<Stored>;
  /** The same object as the Docker Engine API shows it. */
  readonly docker: (object: Stored) => Promise<unknown>;
  readonly pretty?: (object: Stored) => Promise<string> | string;
  /** Prints the listed problems of the objects below their summaries. */
  readonly afterPretty?: (objects: readonly Stored[]) => Promise<void>;
}

/** An inspect command for cluster objects, which have a stored form and a Docker form. */
export function inspectObjectCommand<Stored>(context: Context, inspector: ObjectInspector<Stored>): Command {
  const { name = 'inspect', description, argument, load, docker, pretty } = inspector;
  const command = withInspectFlags(new Command(name).description(description), ['json', 'yaml', 'docker']);
  if (argument !== undefined) command.argument(argument);
  if (pretty !== undefined) command.option('--pretty', 'print a human-readable summary');
  return command.action(async () => {
    const { io } = context;
    const flags = command.opts<InspectFlags & { pretty?: boolean }>();
    const { format } = flags;
    const hasOutput = command.getOptionValueSource('output') === 'cli';
    if (flags.pretty && (format !== undefined || hasOutput)) {
      throw new AppError('invalid', '--pretty cannot be combined with --format or --output');
    }
    const objects = await Promise.all((argument === undefined ? [''] : command.args).map(load));
    const loadDocker = (): Promise<unknown[]> => Promise.all(objects.map(docker));
    if (pretty !== undefined && (flags.pretty || format === 'pretty')) {
      print(io, (await Promise.all(objects.map(async (object) => pretty(object)))).join('\n\n'));
      await inspector.afterPretty?.(objects);
    } else if ((hasOutput ? flags.output : io.env['TALLSHIP_INSPECT']) === 'docker') {
      await printInspected(context, await loadDocker(), flags);
    } else if (format === undefined || format === 'json') {
      await printInspected(context, objects, flags);
    } else {
      const { printEitherForm } = await import('../../output/format.ts');
      const { storedSchema } = await import('../../output/stored-schema.ts');
      // The parent command's name, such as `service`, is also the name of the object's kind.
      const schema = storedSchema(command.parent?.name() ?? '');
      await printEitherForm(io, format, { stored: objects, schema, loadDocker });
    }
  });
}

/** Sends a GET request to a manager's Engine API, and returns the object in Docker's form. */
export async function dockerObject(context: Context, path: string): Promise<Record<string, unknown>> {
  return (await context.managerEngine()).json('GET', path);
}

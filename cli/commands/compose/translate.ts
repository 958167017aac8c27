import { Writable } from 'node:stream';
import { Command, CommanderError } from 'commander';
import type { Service } from '../../../proto/model/index.ts';
import { inStack } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { columnsOf, type Io } from '../../base/io.ts';
import { findLocalProject, fullServiceName } from '../../client/local-project.ts';
import { reopen, type Context } from '../../context.ts';
import { stackCommand } from '../stack/index.ts';
import { pickService, resolveStack, type StackFlags } from '../stack/select.ts';

/** Creates a Compose subcommand. Its action receives the service names, and the subcommand's flags merged with Compose's global flags. */
export function verb<Flags>(
  name: string,
  description: string,
  action: (names: string[], flags: Flags & StackFlags) => Promise<void>,
): Command {
  const command = new Command(name).description(description).argument('[service...]');
  return command.action((names: string[]) => action(names, command.optsWithGlobals()));
}

type Options = Readonly<Record<string, string | boolean | readonly string[] | undefined>>;

/** Runs another tsctl command. Option values and operands are never parsed as flags, even if they start with a dash. */
export async function runCommand(command: Command, options: Options, operands: readonly string[] = []): Promise<void> {
  const words = Object.entries(options).flatMap(([flag, value]) => {
    if (value === undefined || typeof value === 'boolean') return value ? [flag] : [];
    return [value].flat().flatMap((one) => [flag, one]);
  });
  command.exitOverride().configureOutput({ outputError: () => undefined });
  await command.parseAsync([...words, '--', ...operands], { from: 'user' }).catch((error: unknown) => {
    throw error instanceof CommanderError ? new AppError('invalid', error.message.replace(/^error: /, '')) : error;
  });
}

/** Runs a `tsctl stack` command on the project that Compose's global flags select. */
export function runStack(
  context: Context,
  name: string,
  flags: StackFlags,
  options: Options,
  operands?: readonly string[],
): Promise<void> {
  const command = stackCommand(context).commands.find((one) => one.name() === name);
  if (command === undefined) throw new AppError('internal', `there is no command stack ${name}`);
  const project = {
    '--project-name': flags.projectName,
    '--compose-file': flags.file,
    '--env-file': flags.envFile,
    '--project-directory': flags.projectDirectory,
  };
  return runCommand(command, { ...project, ...options }, operands);
}

/** Runs `work` with a new context that has the given streams or abort signal, and its own connections to the cluster. */
export async function withIo(
  context: Context,
  io: Partial<Io>,
  work: (inner: Context) => Promise<void>,
): Promise<void> {
  using inner = reopen(context);
  inner.io = { ...context.io, ...io };
  await inner.prepare('compose');
  await work(inner);
}

/**
 * The deployed services with the given names, or all of them. As in Compose, a service that is in the file but not deployed is skipped
 * without an error.
 */
export async function deployedServices(
  context: Context,
  flags: StackFlags,
  names: readonly string[],
): Promise<{ stack: string; services: Service[] }> {
  const stack = await resolveStack(context, flags);
  const listed = await (await context.control()).list('SERVICE', inStack(stack));
  const all = listed.filter(({ removing }) => !removing);
  if (names.length === 0) return { stack, services: all };
  const keys = await findLocalProject(context.io, flags).then(
    (project) => project.keys,
    () => [],
  );
  const byName = new Map<string, Service[]>([
    ...keys.map((key): [string, Service[]] => [fullServiceName(stack, key), []]),
    ...all.map((service): [string, Service[]] => [service.spec.name, [service]]),
  ]);
  return { stack, services: [...new Set(names.flatMap((name) => pickService(stack, byName, name)))] };
}

/** Returns an `Io` without colors whose standard error is not a terminal, so that progress lines are never redrawn. */
export function plain(io: Io): Io {
  const stderr = new Writable({
    write(chunk: Buffer, _encoding, done) {
      io.stderr.write(chunk);
      done();
    },
  });
  return { ...io, stderr: Object.assign(stderr, { columns: columnsOf(io.stderr) }), env: { ...io.env, NO_COLOR: '1' } };
}

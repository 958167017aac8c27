import { writeFileSync } from 'node:fs';
import { json } from 'node:stream/consumers';
import { Command, Option } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import { attachConsole } from '../../client/console.ts';
import type { Engine, HijackedStream } from '../../client/engine.ts';
import type { Context } from '../../context.ts';
import { isTerminal, note, print } from '../../base/io.ts';
import { requireBandwidthLimits, requireInterfaceNames } from '../../legacy/agents.ts';
import { addFlags, applyFlags } from '../shared/flags.ts';
import { pullImage } from '../image/pull.ts';
import { repeated } from '../shared/repeated-option.ts';
import { emptyBody, type CreateBody } from './body.ts';
import { provideBuiltImage } from './built-image.ts';
import { containerFlags } from './flags.ts';

interface CreateFlags {
  readonly name?: string;
  readonly platform?: string;
  readonly pull: string;
  readonly quiet?: boolean;
  readonly cidfile?: string;
}

interface RunFlags extends CreateFlags {
  readonly detach?: boolean;
  readonly rm?: boolean;
  readonly attach?: string[];
  readonly detachKeys?: string;
  readonly sigProxy?: string;
  readonly tty?: boolean;
  readonly interactive?: boolean;
}

/** Docker's exit code for a container that could not be created or started. */
export const notStarted = 125;

function withCreateFlags(command: Command): Command {
  command
    .helpOption('--help', 'show this help')
    .argument('<image>', 'image to run')
    .argument('[command...]', "override the image's command")
    .passThroughOptions()
    .option('--name <name>', 'container name')
    .option('--platform <platform>', 'image platform, e.g. linux/arm64')
    .addOption(
      new Option('--pull <when>', 'when to pull the image').choices(['missing', 'always', 'never']).default('missing'),
    )
    .option('-q, --quiet', 'hide pull progress')
    .option('--cidfile <file>', 'write the container ID to a file')
    .option('--rm', 'remove the container when it exits');
  return addFlags(command, containerFlags);
}

export function createCommand(context: Context): Command {
  const command = withCreateFlags(new Command('create').description('Create a container without starting it'));
  return command.action(async (image: string, args: string[], flags: RunFlags, self: Command) => {
    const body = bodyOf(image, args, flags, self);
    print(context.io, await createContainer(context, body, flags));
  });
}

export function runCommand(context: Context): Command {
  const command = withCreateFlags(new Command('run').description('Create and start a container'))
    .option('-d, --detach', 'run in the background and print the container ID')
    .addOption(repeated('-a, --attach <stream>', 'attach to stdin, stdout or stderr'))
    .option('--detach-keys <keys>', 'key sequence for detaching', 'ctrl-p,ctrl-q')
    .option('--sig-proxy <flag>', 'forward signals to the container', 'true');
  return command.action(async (image: string, args: string[], flags: RunFlags, self: Command) => {
    context.exitCode = notStarted;
    const body = bodyOf(image, args, flags, self);
    const id = await createContainer(context, body, flags);
    const engine = await context.engine();
    if (flags.detach) {
      await engine.json('POST', `/containers/${id}/start`);
      print(context.io, id);
      context.exitCode = 0;
    } else {
      context.exitCode = await runInForeground(context, engine, id, body, flags);
    }
  });
}

function bodyOf(image: string, args: string[], flags: RunFlags, self: Command): CreateBody {
  const body = emptyBody(image);
  if (args.length > 0) body.Cmd = args;
  applyFlags(body, containerFlags, self);
  body.HostConfig.AutoRemove = flags.rm ?? false;
  if (flags.detach || self.name() === 'create') return body;
  const streams = flags.attach ?? ['stdout', 'stderr', ...(flags.interactive ? ['stdin'] : [])];
  body.AttachStdin = streams.includes('stdin');
  body.AttachStdout = streams.includes('stdout');
  body.AttachStderr = streams.includes('stderr');
  // `StdinOnce` closes the process's standard input when the attached client disconnects.
  body.StdinOnce = body.AttachStdin && body.OpenStdin;
  return body;
}

async function createContainer(context: Context, body: CreateBody, flags: CreateFlags): Promise<string> {
  const engine = await context.engine();
  await requireBandwidthLimits(engine, body.HostConfig);
  await requireInterfaceNames(engine, Object.values(body.NetworkingConfig.EndpointsConfig));
  const headers = context.node === undefined ? {} : { 'tallship-node-selected': '1' };
  const query = { name: flags.name, platform: flags.platform };
  const pull = (): Promise<void> => pullImage(context, body.Image, { ...flags, toStderr: true });
  if (flags.pull === 'always') await pull();
  const create = (image = body.Image): Promise<{ Id: string; Warnings: string[] | null }> =>
    engine.json('POST', '/containers/create', { query, headers, body: { ...body, Image: image } });
  const { Id: id, Warnings: warnings } = await create().catch(async (error: unknown) => {
    if (!(error instanceof AppError) || error.code !== 'notFound' || flags.pull !== 'missing') throw error;
    note(context.io, `Unable to find image '${body.Image}' locally`);
    // Look for an image that a stack has built only with `--node`, because without it the command must work without a manager.
    const builtId = context.node === undefined ? undefined : await provideBuiltImage(context, body.Image);
    if (builtId === undefined) await pull();
    return create(builtId);
  });
  for (const warning of warnings ?? []) note(context.io, `warning: ${warning}`);
  if (flags.cidfile !== undefined) writeFileSync(flags.cidfile, id, { flag: 'wx' });
  return id;
}

async function runInForeground(
  context: Context,
  engine: Engine,
  id: string,
  body: CreateBody,
  flags: RunFlags,
): Promise<number> {
  const { io } = context;
  if (body.Tty && body.AttachStdin && !isTerminal(io.stdin)) {
    throw new AppError('invalid', 'stdin is not a terminal: omit -t');
  }
  const query = { stream: true, stdin: body.AttachStdin, stdout: body.AttachStdout, stderr: body.AttachStderr };
  using open = new DisposableStack();
  // Attach and wait before starting, so that no output is lost and an immediate exit is seen.
  const stream = await engine.hijack('POST', `/containers/${id}/attach`, { query });
  open.defer(() => stream.socket.destroy());
  const condition = flags.rm ? 'removed' : 'next-exit';
  const waiting = await engine.stream('POST', `/containers/${id}/wait`, { query: { condition } });
  open.defer(() => waiting.destroy());
  await engine.json('POST', `/containers/${id}/start`).catch(async (error: unknown) => {
    context.exitCode = startFailureCode(error);
    // Remove the container here, because auto-removal happens on exit and this container never started.
    if (flags.rm)
      await engine.json('DELETE', `/containers/${id}`, { query: { force: true, v: true } }).catch(() => undefined);
    throw error;
  });
  if (!body.Tty && flags.sigProxy !== 'false') open.defer(forwardSignals(context, engine, id));
  const options = { ...flags, tty: body.Tty, interactive: body.AttachStdin };
  const end = await attachContainer(context, engine, id, stream, options);
  // Await the exit code before returning, because leaving this function closes the `waiting` response.
  return end === 'detached' ? 0 : await exitCodeOf(waiting);
}

/**
 * The exit code for a failed start. As in shells and Docker, it is 127 if the OCI runtime cannot find the program, and 126 if it may not
 * execute it.
 */
export function startFailureCode(error: unknown): number {
  const message = error instanceof Error ? error.message : '';
  if (/not found|no such file|not a directory/i.test(message)) return 127;
  return /permission denied/i.test(message) ? 126 : notStarted;
}

export function attachContainer(
  { io }: Context,
  engine: Engine,
  id: string,
  stream: HijackedStream,
  options: { readonly tty: boolean; readonly interactive: boolean; readonly detachKeys?: string },
): Promise<'ended' | 'detached'> {
  return attachConsole(io, stream, {
    ...options,
    resize: ({ rows, columns }) => engine.json('POST', `/containers/${id}/resize`, { query: { h: rows, w: columns } }),
  });
}

export async function exitCodeOf(response: AsyncIterable<Buffer>): Promise<number> {
  const { StatusCode: code, Error: error } = (await json(response)) as {
    StatusCode: number;
    Error?: { Message: string } | null;
  };
  if (error?.Message) throw new AppError('internal', error.Message);
  return code;
}

/** Forwards signals such as Ctrl-C to the container's process. */
export function forwardSignals({ io }: Context, engine: Engine, id: string): () => void {
  return io.takeSignals((signal) => {
    engine.json('POST', `/containers/${id}/kill`, { query: { signal } }).catch(() => undefined);
  });
}

import { Command } from 'commander';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Engine } from '../../client/engine.ts';
import type { Context } from '../../context.ts';
import { note, print } from '../../base/io.ts';
import { applyFlags, addFlags } from '../shared/flags.ts';
import { emptyBody } from './body.ts';
import { updatableFlags } from './resource-flags.ts';

/** Commands that do one thing to each of several containers. */

type Act<Flags> = (engine: Engine, container: string, flags: Flags) => Promise<unknown>;

interface CommandEntry<Flags> {
  readonly name: string;
  readonly description: string;
  readonly act: Act<Flags>;
  readonly options?: (command: Command) => Command;
}

/** Goes on after a container that fails, prints those that worked, and ends with a failure if there was any. */
function forEach<Flags>(context: Context, { name, description, act, options }: CommandEntry<Flags>): Command {
  const command = new Command(name).description(description).argument('<container...>');
  return (options?.(command) ?? command).action(async (containers: string[], flags: Flags) => {
    const engine = await context.engine();
    const results = await Promise.allSettled(containers.map(async (container) => act(engine, container, flags)));
    for (const [index, result] of results.entries()) {
      if (result.status === 'fulfilled') print(context.io, containers[index] ?? '');
      else {
        note(context.io, `tsctl: ${toAppError(result.reason).message}`);
        context.exitCode = 1;
      }
    }
  });
}

interface StopFlags {
  readonly timeout?: string;
  readonly time?: string;
  readonly signal?: string;
}

function withStopFlags(command: Command): Command {
  return command
    .option('-t, --timeout <seconds>', 'seconds to wait before killing the container (-1: no limit)')
    .option('--time <seconds>', 'alias for --timeout')
    .option('-s, --signal <signal>', 'signal used to stop the container');
}

function stopQuery({ timeout, time, signal }: StopFlags): { t?: string; signal?: string } {
  const seconds = timeout ?? time;
  return { ...(seconds === undefined ? {} : { t: seconds }), ...(signal === undefined ? {} : { signal }) };
}

export function stopCommand(context: Context): Command {
  return forEach<StopFlags>(context, {
    name: 'stop',
    description: 'Stop containers, killing them after a grace period',
    options: withStopFlags,
    act: (engine, id, flags) => engine.json('POST', `/containers/${id}/stop`, { query: stopQuery(flags) }),
  });
}

export function restartCommand(context: Context): Command {
  return forEach<StopFlags>(context, {
    name: 'restart',
    description: 'Restart containers',
    options: withStopFlags,
    act: (engine, id, flags) => engine.json('POST', `/containers/${id}/restart`, { query: stopQuery(flags) }),
  });
}

export function killCommand(context: Context): Command {
  return forEach<{ signal?: string }>(context, {
    name: 'kill',
    description: 'Kill containers or send them a signal',
    options: (command) => command.option('-s, --signal <signal>', 'signal to send (default: KILL)'),
    act: (engine, id, { signal }) => engine.json('POST', `/containers/${id}/kill`, { query: { signal } }),
  });
}

export function pauseCommand(context: Context): Command {
  return forEach(context, {
    name: 'pause',
    description: 'Pause all processes in containers',
    act: (engine, id) => engine.json('POST', `/containers/${id}/pause`),
  });
}

export function unpauseCommand(context: Context): Command {
  return forEach(context, {
    name: 'unpause',
    description: 'Resume paused containers',
    act: (engine, id) => engine.json('POST', `/containers/${id}/unpause`),
  });
}

interface RemoveFlags {
  readonly force?: boolean;
  readonly volumes?: boolean;
}

export function removeCommand(context: Context): Command {
  return forEach<RemoveFlags>(context, {
    name: 'rm',
    description: 'Remove containers',
    options: (command) =>
      command
        .option('-f, --force', 'kill and remove running containers')
        .option('-v, --volumes', 'also remove anonymous volumes'),
    act: (engine, id, { force, volumes }) =>
      engine.json('DELETE', `/containers/${id}`, { query: { force: force ?? false, v: volumes ?? false } }),
  });
}

export function waitCommand(context: Context): Command {
  return new Command('wait')
    .description('Wait for containers to exit and print their exit codes')
    .argument('<container...>')
    .action(async (containers: string[]) => {
      const engine = await context.engine();
      for (const container of containers) {
        const { StatusCode: code } = await engine.json<{ StatusCode: number }>('POST', `/containers/${container}/wait`);
        print(context.io, String(code));
      }
    });
}

export function renameCommand(context: Context): Command {
  return new Command('rename')
    .description('Rename a container')
    .argument('<container>')
    .argument('<name>')
    .action(async (container: string, name: string) => {
      await (await context.engine()).json('POST', `/containers/${container}/rename`, { query: { name } });
    });
}

export function updateCommand(context: Context): Command {
  const command = new Command('update')
    .description('Update the resource limits or restart policy of containers')
    .argument('<container...>')
    .option('--restart <policy>', 'restart policy: no, always, unless-stopped or on-failure[:count]');
  addFlags(command, updatableFlags);
  return command.action(async (containers: string[], { restart }: { restart?: string }, self: Command) => {
    const { HostConfig: limits } = emptyBody('');
    applyFlags({ ...emptyBody(''), HostConfig: limits }, updatableFlags, self);
    const given = Object.entries(limits).filter(([, value]) => typeof value === 'number' || typeof value === 'string');
    const [name = '', count = '0'] = (restart ?? '').split(':');
    const policy = restart === undefined ? {} : { RestartPolicy: { Name: name, MaximumRetryCount: Number(count) } };
    const engine = await context.engine();
    for (const container of containers) {
      const { Warnings: warnings } = await engine.json<{ Warnings: string[] | null }>(
        'POST',
        `/containers/${container}/update`,
        {
          body: { ...Object.fromEntries(given), ...policy },
        },
      );
      for (const warning of warnings ?? []) note(context.io, `warning: ${warning}`);
      print(context.io, container);
    }
  });
}

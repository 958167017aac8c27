import { Command } from 'commander';
import { command } from '../../../proto/base/text/command-line.ts';
import { isFinal, isGlobal, type Service, type Task } from '../../../proto/model/index.ts';
import { hasFailed } from '../../../proto/model/services/task-status.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note, print } from '../../base/io.ts';
import { serviceCall } from '../../client/call-service.ts';
import { watchLive } from '../../client/watch-live.ts';
import type { Context } from '../../context.ts';

const call = serviceCall('Jobs', 'to run a scheduled job now');

export function runCommand(context: Context): Command {
  return new Command('run')
    .description('Run a scheduled job now, and wait for the result; the schedule stays as it is')
    .argument('<service>', 'name or ID of the job')
    .option('--restart', 'first end a run that is in progress')
    .option('-d, --detach', 'return without waiting for the run to end')
    .action(async (reference: string, { restart = false, detach = false }: { restart?: boolean; detach?: boolean }) => {
      const { id, spec, specVersion } = await (await context.control()).get('SERVICE', reference);
      const run = await call(context, (api, options) => api.runJob({ id, specVersion, restart }, options));
      if (!detach) {
        note(context.io, `waiting for job ${spec.name} to end; Ctrl-C leaves it running`);
        await awaitRun(context, id, run.specVersion);
      }
      print(context.io, spec.name);
    });
}

async function awaitRun(context: Context, id: string, specVersion: number): Promise<void> {
  const { signal } = context.io;
  for await (const live of watchLive(
    await context.control(),
    { kinds: ['SERVICE', 'TASK'], serviceIds: [id] },
    signal,
  )) {
    const service = live.SERVICE.get(id);
    if (service === undefined) throw new AppError('notFound', 'the job was removed before its run had completed');
    const tasks = [...live.TASK.values()].filter((task) => task.serviceId === id && task.specVersion === specVersion);
    if (hasCompleted(service, tasks, specVersion)) return;
  }
  throw new AppError('cancelled', 'stopped waiting; the job keeps running');
}

/** Whether all tasks of a run have completed. Throws once a task has failed, or the run cannot complete. */
function hasCompleted(service: Service, tasks: readonly Task[], specVersion: number): boolean {
  const { name, mode, replicas } = service.spec;
  const failed = tasks.find(hasFailed);
  if (failed !== undefined) {
    const logs = command('service', 'logs', '--tail', '50', name);
    throw new AppError('failedPrecondition', `job ${name} failed: ${failed.status.error}; see ${logs}`);
  }
  if (tasks.some(({ status }) => !isFinal(status.state))) return false;
  const completed = tasks.filter(({ status }) => status.state === 'COMPLETE').length;
  if (completed > 0 && completed >= (isGlobal(mode) ? tasks.length : replicas)) return true;
  if (service.specVersion > specVersion || service.stopped === true || (!isGlobal(mode) && replicas === 0))
    throw new AppError('conflict', `job ${name} was stopped, changed or restarted before its run had completed`);
  return false;
}

import { untilAborted, type Clock } from '../../proto/base/index.ts';
import type { CaptureRequest } from '../../proto/model/backups/backup-steps.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Runtime } from '../runtime/index.ts';

export type DumpRuntime = Pick<Runtime, 'list' | 'createExec' | 'startExec' | 'waitExec' | 'getExec' | 'killExec'>;

const stderrCharactersMax = 400;

/** The standard output of a command in a task's container. It ends without an error only if the command has succeeded. */
export async function* dumpOf(
  { runtime, clock }: { readonly runtime: DumpRuntime; readonly clock: Clock },
  { taskId, command, timeoutMs }: NonNullable<CaptureRequest['dump']>,
  cancelled: AbortSignal,
): AsyncGenerator<Buffer> {
  const container = runtime.list().find(({ config, status }) => config.taskId === taskId && status === 'running');
  if (container === undefined) throw failure('cannot run, because the container has stopped');
  const late = new AbortController();
  const signal = AbortSignal.any([cancelled, late.signal]);
  const { id } = runtime.createExec(container.id, { command, isKillable: true });
  const streams = await runtime.startExec(id);
  const chunks = streams.output[Symbol.asyncIterator]();
  const cancelTimer = clock.after(timeoutMs, () => late.abort());
  let stderr = '';
  let bytes = 0;
  let hasExited = false;
  try {
    for (let next; (next = await untilAborted(chunks.next(), signal)).done !== true;) {
      const { stream, data } = next.value;
      if (stream === 'stderr') stderr = (stderr + data.toString()).slice(-stderrCharactersMax);
      else {
        bytes += data.length;
        yield data;
      }
    }
    const code = await untilAborted(runtime.waitExec(id), signal);
    hasExited = true;
    const detail = (stderr || runtime.getExec(id).error).replace(/\p{Cc}+/gu, ' ').trim();
    if (code !== 0) throw failure(`exited with ${code}${detail && `: ${detail}`}`);
    if (bytes === 0) throw failure('wrote nothing to its standard output');
  } catch (error) {
    throw late.signal.aborted ? failure(`did not end within ${timeoutMs / 1000} s`) : error;
  } finally {
    if (!hasExited) runtime.killExec(id);
    cancelTimer();
    streams.close();
  }
}

function failure(reason: string): AppError {
  return new AppError('failedPrecondition', `the dump command ${reason}`);
}

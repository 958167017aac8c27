import { Writable } from 'node:stream';
import { viaDashboard } from '../../../proto/rpc/rights/actor.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import { actorOf } from '../../client/target.ts';
import type { Context } from '../../context.ts';
import { endingOf, printEnding } from '../../converge/rollout-error.ts';
import type { Actions } from '../../dashboard/routes.ts';
import type { Outcome } from '../../dashboard/tables-api.ts';
import { requireAdmin } from '../shared/require-admin.ts';
import { prepare } from './prepare.ts';
import { Tickets } from './tickets.ts';

/** Runs a command of `tsctl`, and throws if it fails. */
export type RunCommand = (context: Context, args: readonly string[]) => Promise<void>;

const outputLengthMax = 16_000;

/** Creates the actions that the dashboard may run with `--allow-changes`. Throws unless the user has admin access. */
export async function openActions(context: Context, runCommand: RunCommand): Promise<Actions> {
  await requireAdmin(context, '--allow-changes', 'omit it for a read-only dashboard');
  const actor = actorOf(context.io, context.target) + viaDashboard;
  const run = async (args: readonly string[]): Promise<Outcome> => {
    let output = '';
    const stream = new Writable({
      write(chunk: Buffer, _encoding, done) {
        output = (output + chunk.toString()).slice(-outputLengthMax);
        done();
      },
    });
    const own = context.fork({ ...context.io, stdout: stream, stderr: stream }, actor);
    note(context.io, `running: tsctl ${args.join(' ')}`);
    try {
      await runCommand(own, args);
      return { isDone: own.exitCode === 0, output: output.trim() };
    } catch (error) {
      note(own.io, toAppError(error).message);
      printEnding(own.io, endingOf(error) ?? {});
      return { isDone: false, output: output.trimEnd() };
    } finally {
      own.close();
    }
  };
  return new Tickets({ actor, run, prepare: (request) => prepare(context, request) });
}

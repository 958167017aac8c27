import { Command } from 'commander';
import { fieldOfKind, type Node } from '../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { note, print } from '../../base/io.ts';
import type { Control } from '../../client/control.ts';
import type { Context } from '../../context.ts';
import { LoginStore } from '../../machine/logins.ts';
import { backupsOf, lossesWithout, reportedDataOf } from './departure.ts';
import { forEachArgument } from './for-each.ts';
import { describeRemovedData } from './removed-data.ts';

/**
 * Creates the `rm` command for a kind of cluster object. The command passes `--force` on to the manager if the caller declares that flag.
 */
export function removeObjectCommand(context: Context, kind: 'NODE' | 'SERVICE' | 'SECRET' | 'CONFIG'): Command {
  return new Command('rm')
    .alias('remove')
    .argument(`<${fieldOfKind[kind]}...>`)
    .action(async (references: string[], { force }: { force?: boolean }) => {
      const control = await context.control();
      const queue = [...references];
      await forEachArgument(context.io, queue, async (reference) => {
        // Do not resolve the short names of the local Compose project: a script's `service rm web` must not remove a project's service just
        // because it runs in that project's directory.
        const object = await control.getExact(kind, reference);
        const data = 'specVersion' in object ? await describeRemovedData(control, [object]) : [];
        if ('description' in object) data.push(...(await describeLeftData(context, object)));
        const name = 'description' in object ? object.description.hostname : object.spec.name;
        const older = kind === 'SECRET' || kind === 'CONFIG' ? await olderVersions(control, kind, name) : [];
        try {
          await control.remove(kind, object.id, force);
        } catch (error) {
          // If the removal of a service is refused, try it again after the remaining arguments. A service cannot be removed before the
          // services that inherit its domain's protection, and those may come later in the list.
          const mayWait = kind === 'SERVICE' && error instanceof AppError && error.code === 'invalid';
          if (!mayWait || queue.filter((one) => one === reference).length >= references.length) throw error;
          return void queue.push(reference);
        }
        if (kind === 'NODE') forgetLogin(context, object.id);
        for (const line of data) note(context.io, line);
        if (older.length > 0) note(context.io, `Older versions remain: ${older.join(', ')}`);
        print(context.io, name);
      });
    });
}

/** A failure is only a warning, because the node is removed by now. */
function forgetLogin({ io }: Context, nodeId: string): void {
  try {
    const logins = new LoginStore(io);
    if (logins.get(nodeId) !== undefined) logins.remove(nodeId);
  } catch (error) {
    note(io, `warning: cannot remove the node's SSH login: ${toAppError(error).message}`);
  }
}

async function describeLeftData(context: Context, node: Node): Promise<string[]> {
  const losses = await lossesWithout(context, node);
  const data = [...reportedDataOf(losses).values(), ...backupsOf(losses)];
  const heading = `This data remains on ${node.description.hostname}; join the host again to use it:`;
  return data.length === 0 ? [] : [[heading, ...data].join('\n  ')];
}

/** The names of the older versions that rotations of a secret or config have left behind. */
async function olderVersions(control: Control, kind: 'SECRET' | 'CONFIG', name: string): Promise<string[]> {
  const prefix = `${name}@`;
  const found = await control.list(kind, { filter: { namePrefixes: [prefix] } });
  // Check the prefix again, because the filter ignores case, and older managers ignore the filter.
  return found.map(({ spec }) => spec.name).filter((other) => other.startsWith(prefix));
}

import { Command } from 'commander';
import { fieldOfKind } from '../../../proto/model/index.ts';
import { note, print } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { forEachArgument } from './for-each.ts';
import { describeRemovedData } from './removed-data.ts';

/** The `rm` command of a kind of cluster object. It passes `--force` on if the caller declares that flag. */
export function removeObjectCommand(context: Context, kind: 'NODE' | 'SERVICE' | 'SECRET' | 'CONFIG'): Command {
  return new Command('rm')
    .alias('remove')
    .argument(`<${fieldOfKind[kind]}...>`)
    .action(async (references: string[], { force }: { force?: boolean }) => {
      const control = await context.control();
      await forEachArgument(context.io, references, async (reference) => {
        // A script's `service rm web` must not remove a project's service because of the directory that it runs in.
        const object = await control.getExact(kind, reference);
        const data = 'specVersion' in object ? await describeRemovedData(control, [object]) : [];
        await control.remove(kind, object.id, force);
        for (const line of data) note(context.io, line);
        print(context.io, 'description' in object ? object.description.hostname : object.spec.name);
      });
    });
}

import { Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Engine } from '../../client/engine.ts';
import type { Context } from '../../context.ts';
import { note, print, printMessage } from '../../base/io.ts';
import { readSecret } from '../../base/prompt.ts';

export function unlockCommand(context: Context): Command {
  return new Command('unlock')
    .description('Unlock this manager with a key from the terminal or standard input')
    .action(async () => {
      const engine = await context.engine();
      const { Swarm } = await engine.json<{ Swarm: { LocalNodeState: string } }>('GET', '/info');
      if (Swarm.LocalNodeState !== 'locked') throw new AppError('failedPrecondition', 'this node is not locked');
      await engine.json('POST', '/swarm/unlock', { body: { UnlockKey: await readSecret(context.io, 'Unlock key: ') } });
    });
}

export function unlockKeyCommand(context: Context): Command {
  return new Command('unlock-key')
    .description('Print the key that unlocks a manager after a reboot')
    .option('--rotate', "replace the unlock key and the managers' data keys")
    .option('-q, --quiet', 'print only the key')
    .action(async ({ rotate = false, quiet = false }: { rotate?: boolean; quiet?: boolean }) => {
      const engine = await context.managerEngine();
      if (rotate) await engine.json('POST', '/tallship/rotate-keys', { query: { unlockKey: true } });
      const key = await fetchUnlockKey(engine);
      if (key === '')
        throw new AppError('failedPrecondition', 'no unlock key is set; run `tsctl cluster update --autolock`');
      if (quiet) print(context.io, key);
      else printMessage(context.io, unlockInstructions(key));
      if (rotate)
        note(context.io, 'Keep the previous key until every manager is reachable: one that is down still needs it.');
    });
}

export function rotateDataKeyCommand(context: Context): Command {
  return new Command('rotate-data-key')
    .description("Re-encrypt the managers' Raft files and cluster snapshots with new keys")
    .action(async () => {
      await (await context.managerEngine()).json('POST', '/tallship/rotate-keys');
      print(context.io, 'Data key rotated. Any other managers follow in the background.');
    });
}

/** Fetches the managers' unlock key, which is empty if autolock is off. */
export async function fetchUnlockKey(engine: Engine): Promise<string> {
  return (await engine.json<{ UnlockKey: string }>('GET', '/swarm/unlockkey')).UnlockKey;
}

export function unlockInstructions(key: string): string {
  return [
    'To unlock a manager after a reboot, run `tsctl cluster unlock` on it and enter this key:',
    `    ${key}`,
    'Store it outside the cluster. Without it, neither the managers nor their scheduled cluster snapshots can be opened.',
  ].join('\n\n');
}

import { Command, Option } from 'commander';
import { AppError } from '../../../../proto/rpc/error.ts';
import { note } from '../../../base/io.ts';
import type { Context } from '../../../context.ts';
import { finishUpgrade } from '../../../machine/rolling/rolling-upgrade.ts';
import { withKeyFlags } from '../../shared/backup-key.ts';
import { requireCluster } from '../add.ts';
import { archiveOption, durationOption, identityOption, monitorOption } from '../options.ts';
import { throughContext } from './cluster.ts';
import { rollBack } from './roll-back.ts';
import { upgrade, type UpgradeFlags } from './upgrade.ts';

interface Flags extends UpgradeFlags {
  readonly finish?: boolean;
  readonly rollback?: boolean;
}

const forInstalling = ['archive', 'snapshot', 'reinstall', 'trial', 'passphrase', 'keyFile'];

export function upgradeCommand(context: Context): Command {
  return withKeyFlags(new Command('upgrade'), 'encrypt')
    .description('Take a cluster snapshot, then upgrade machines one at a time while containers keep running')
    .argument('[machine...]', 'hostnames or SSH destinations (default: all nodes)')
    .option('--trial', 'leave the upgrade unfinished, so that it can be rolled back')
    .addOption(
      new Option('--finish', 'finish the upgrade on all nodes, after which it cannot be rolled back').conflicts([
        ...forInstalling,
        'rollback',
        'identity',
        'monitor',
      ]),
    )
    .addOption(
      new Option('--rollback', 'return an unfinished upgrade to the previous release').conflicts(forInstalling),
    )
    .addOption(archiveOption())
    .addOption(identityOption())
    .option('--snapshot <file>', 'where to save the cluster snapshot (default: in the client configuration directory)')
    .option('--reinstall', 'include machines that already have this build')
    .addOption(monitorOption())
    .addOption(durationOption('--timeout', 'time to wait for a machine to become healthy', '5m'))
    .action((references: string[], flags: Flags) =>
      (flags.finish ? finish : flags.rollback ? rollBack : upgrade)(context, references, flags),
    );
}

async function finish(context: Context, references: readonly string[], { timeout }: Flags): Promise<void> {
  if (references.length > 0) throw new AppError('invalid', '--finish applies to all nodes, so it takes no machines');
  await requireCluster(context);
  const wasUnfinished = await finishUpgrade(context.io, throughContext(context), timeout);
  note(context.io, wasUnfinished ? 'The upgrade is finished.' : 'No upgrade is unfinished.');
}

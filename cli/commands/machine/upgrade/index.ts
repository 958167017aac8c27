import { Command, Option } from 'commander';
import { notUpgraded } from '../../../../proto/model/cluster/upgrade-state.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import { note } from '../../../base/io.ts';
import type { Context } from '../../../context.ts';
import { finishUpgrade } from '../../../machine/rolling/rolling-upgrade.ts';
import { withKeyFlags } from '../../shared/backup-key.ts';
import { findNode } from '../nodes.ts';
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
      new Option('--finish', 'finish the upgrade, after which it cannot be rolled back').conflicts([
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
  const { io } = context;
  const cluster = throughContext(context);
  if (references.length > 0) {
    const named = await Promise.all(references.map((reference) => findNode(context, reference)));
    if (!(await finishUpgrade(io, cluster, named, timeout))) note(io, 'These machines have no unfinished upgrade.');
    return;
  }
  const nodes = await cluster.nodes();
  const others = notUpgraded(nodes);
  if (others.length > 0)
    throw new AppError(
      'failedPrecondition',
      `the upgrade has not reached ${others.join(', ')}; repeat the command that began it, or name the machines to finish`,
    );
  const wasUnfinished = await finishUpgrade(io, cluster, nodes, timeout);
  note(
    io,
    wasUnfinished ? 'The upgrade is finished.' : 'No node keeps a previous release, so there is nothing to finish.',
  );
}

import type { Command } from 'commander';
import { wireguardPortOf } from '../../../proto/model/network/encryption.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { note } from '../../base/io.ts';
import type { Flag } from '../shared/flags.ts';

/** Tallship's extension of Docker's swarm spec. */
export interface DataPathSpec {
  DataPath?: { Encryption?: boolean; KeyGeneration?: number; Detours?: boolean };
}

export const encryptionFlag: Flag<DataPathSpec> = {
  flags: '--data-path-encryption <state>',
  description:
    'encrypt all overlay networks and the routing mesh; initially on with machine init, off with cluster init',
  choices: ['on', 'off'],
  apply: (spec, state) => void (spec.DataPath = { ...spec.DataPath, Encryption: state === 'on' }),
};

export const keyRotationFlag: Flag<DataPathSpec> = {
  flags: '--rotate-data-path-keys',
  description: 'make every node replace its WireGuard key',
  apply: (spec) => void (spec.DataPath = { ...spec.DataPath, KeyGeneration: (spec.DataPath?.KeyGeneration ?? 0) + 1 }),
};

/**
 * After `--data-path-encryption on`, checks that the cluster has stored the setting and throws if not, so that the user is never told that
 * unencrypted traffic is encrypted.
 */
export async function confirmEncryption(context: Context, command: Command): Promise<void> {
  if (command.getOptionValue('dataPathEncryption') !== 'on') return;
  const [cluster] = await (await context.control()).list('CLUSTER');
  if (cluster?.spec.dataPathEncryption !== true) {
    throw new AppError('failedPrecondition', 'encryption was not turned on; upgrade all nodes first');
  }
  const port = wireguardPortOf(cluster.spec.dataPathPort);
  note(context.io, `Nodes now need ${port}/udp open between them. Verify with \`tsctl network check\`.`);
}

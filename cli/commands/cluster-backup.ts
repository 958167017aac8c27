import { open, rename, rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import { Command } from 'commander';
import type { Context } from '../context.ts';
import { note, print } from '../io.ts';

export function snapshotCommand(context: Context): Command {
  return new Command('snapshot')
    .description('Back up the cluster state, including keys and secrets, to a file')
    .argument('<file>', 'output file')
    .action(async (file: string) => {
      const { api, signal } = await context.control();
      const partial = `${file}.partial`;
      // Whoever can read it can join and read all secrets.
      const output = await open(partial, 'w', 0o600);
      let bytes = 0;
      try {
        for await (const { data } of api.snapshot({}, { signal })) {
          await output.writeFile(data);
          bytes += data.length;
        }
        await output.sync();
        await rename(partial, file);
      } catch (error) {
        // Part of the keys would stay where nobody looks for them.
        await rm(partial, { force: true });
        throw error;
      } finally {
        await output.close();
      }
      print(context.io, `${file}: ${bytes} bytes`);
      note(context.io, "Store this file securely: it contains the cluster's CA key and all secrets.");
    });
}

export function recoverCommand(context: Context): Command {
  return new Command('recover')
    .description('Recover from a permanent loss of quorum with this node as the only manager')
    .option('-f, --force', 'recover even if other managers respond, which splits the cluster in two')
    .action(async ({ force = false }: { force?: boolean }) => {
      const body = { ForceNewCluster: true, Force: force };
      const id = await (await context.engine()).json('POST', '/swarm/init', { body });
      print(context.io, String(id));
      note(context.io, 'Former managers rejoin as workers. Promote them with `tsctl node promote`.');
    });
}

export function restoreCommand(context: Context): Command {
  return new Command('restore')
    .description('Restore a cluster from a snapshot with this host as its first manager')
    .argument('<file>', 'written by `tsctl cluster snapshot`')
    .option('--advertise-addr <address>', 'address to advertise to other nodes')
    .action(async (file: string, { advertiseAddr = '' }: { advertiseAddr?: string }) => {
      const body = { SnapshotFile: await context.pathOnHost(resolve(file)), AdvertiseAddr: advertiseAddr };
      const id = await (await context.engine()).json('POST', '/swarm/init', { body });
      print(context.io, String(id));
      note(context.io, 'Existing nodes reconnect automatically if this manager has an address they know.');
      note(context.io, 'On other nodes, run `tsctl cluster reconnect` with the address of this host.');
    });
}

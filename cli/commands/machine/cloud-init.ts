import { copyFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { mirrorOf, mirrorVariable } from '../../distribution/nats-server.ts';
import type { Architecture } from '../../distribution/runtime.ts';
import { note, print, type Io } from '../../base/io.ts';
import { Installer } from '../../machine/installer.ts';
import { addressArguments, joinScript } from '../../machine/provision.ts';
import { renderUserData, type Download } from '../../machine/vms/user-data.ts';
import { joinToken, requireCluster } from './add.ts';
import { archiveOption, roleOption, type Role } from './options.ts';

interface CloudInitFlags {
  readonly role: Role;
  readonly url?: string;
  readonly arch?: Architecture;
  readonly archive?: string;
  readonly saveArchive?: string;
  readonly advertiseAddr?: string;
  readonly dataPathAddr?: string;
}

export function cloudInitCommand(context: Context): Command {
  const { io } = context;
  return new Command('cloud-init')
    .description('Print cloud-init user data that joins a new VM to the cluster')
    .addOption(roleOption())
    .option('--url <url>', 'where the VM downloads the Tallship tarball; omit it if the image has Tallship')
    .option('--save-archive <file>', 'write the tarball to publish at that URL')
    .addOption(new Option('--arch <name>', "the VM's architecture (default: amd64)").choices(['amd64', 'arm64']))
    .addOption(archiveOption().conflicts(['arch', 'saveArchive']))
    .option('--advertise-addr <address>', 'IP address or interface by which other nodes reach the VM')
    .option('--data-path-addr <address>', 'IP address or interface for overlay network traffic')
    .action(async (flags: CloudInitFlags) => {
      const control = await requireCluster(context);
      const args = addressArguments({ advertiseAddress: flags.advertiseAddr, dataPathAddress: flags.dataPathAddr });
      const join = joinScript(await joinToken(control, flags.role), { nodes: await control.list('NODE') }, args);
      const download = await downloadOf(io, flags);
      print(io, renderUserData(join, download));
      if (download === undefined) note(io, 'warning: without --url, the image must already have Tallship installed');
      else
        note(
          io,
          `The URL must serve ${flags.archive ?? flags.saveArchive ?? 'the tarball that --save-archive writes'}.`,
        );
      note(
        io,
        `This contains a join token. Once your VMs have joined, run \`tsctl cluster token --rotate ${flags.role}\`.`,
      );
    });
}

async function downloadOf(io: Io, { url, arch, archive, saveArchive }: CloudInitFlags): Promise<Download | undefined> {
  if (url === undefined) {
    if ((arch ?? archive ?? saveArchive) === undefined) return undefined;
    throw new AppError('invalid', '--arch, --archive and --save-archive require --url');
  }
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  if (parsed === undefined || !/^https?:$/.test(parsed.protocol) || parsed.username !== '') {
    throw new AppError('invalid', '--url must be an http or https URL without a user name');
  }
  const natsMirror = mirrorOf(io.env);
  if (natsMirror !== undefined && new URL(natsMirror).username !== '')
    note(
      io,
      `warning: the user data contains the login in ${mirrorVariable}, and containers can usually read user data`,
    );
  using installer = new Installer(io, archive);
  const { path, digest } = await installer.archive(arch ?? 'amd64');
  if (saveArchive !== undefined) copyFileSync(path, resolve(io.cwd, saveArchive));
  return { url: parsed.href, digest, natsMirror };
}

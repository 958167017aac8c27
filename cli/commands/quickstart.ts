import { existsSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Command } from 'commander';
import { AppError } from '../../proto/rpc/error.ts';
import type { Context } from '../context.ts';
import { installRoot, isCheckout } from '../distribution/location.ts';
import { printMessage, type Io } from '../base/io.ts';
import { tryProgram } from '../machine/program.ts';

const labName = process.env['TALLSHIP_QUICKSTART_LAB'] ?? 'lab';
/**
 * The directory with the sample cluster's own copy of Tallship's programs. The copy lets npm upgrade or remove tsctl while the sample
 * cluster runs.
 */
const programs = `/var/cache/tallship/quickstart-${encodeURIComponent(labName)}`;

export function quickstartCommand(context: Context): Command {
  const { io } = context;
  const command = new Command('quickstart')
    .description('Run a sample cluster of five hosts on this machine (Linux, as root)')
    .enablePositionalOptions()
    .hook('preAction', requireLinuxRoot)
    .action(async () => {
      context.exitCode = await (isCheckout ? run(io, join(installRoot, 'deploy/quickstart'), []) : up(io));
    });
  command
    .command('down')
    .description('Remove the sample cluster and its data')
    .action(async () => {
      context.exitCode = await lab(io, ['down']);
      if (context.exitCode !== 0) return;
      await rm(programs, { recursive: true, force: true });
      printMessage(io, 'The sample cluster is removed.');
    });
  command
    .command('lab')
    .description('Run a command on a sample host, or simulate a failure')
    .argument('[args...]', 'such as "exec h1", "status" or "power-off h5"; omit to list them all')
    .passThroughOptions()
    .action(async (args: string[]) => {
      context.exitCode = await lab(io, args);
    });
  return command;
}

function requireLinuxRoot(): void {
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch)) {
    throw new AppError(
      'failedPrecondition',
      'quickstart needs Linux on amd64 or arm64; set up a remote host with `tsctl machine init`',
    );
  }
  if (process.getuid?.() !== 0) {
    throw new AppError('failedPrecondition', 'quickstart creates network namespaces and mounts: run it as root');
  }
}

async function up(io: Io): Promise<number> {
  printMessage(io, 'This sets up the following on this machine, without changing its network configuration:');
  printMessage(
    io,
    `  - any missing Debian packages of the groups "host" and "lab" in ${join(installRoot, 'packages')}`,
  );
  printMessage(io, `  - five hosts in Linux namespaces, with their files in /var/tmp/tallship-lab and ${programs}`);
  printMessage(io, '"tsctl quickstart down" removes the hosts; the packages stay installed.\n');
  const code = await run(io, 'bash', [join(installRoot, 'install-packages'), 'lab']);
  if (code !== 0) return code;
  if (!existsSync(programs)) await copyPrograms(io.signal);
  return run(io, join(programs, 'bin/node'), [join(programs, 'bin/quickstart.js')]);
}

async function copyPrograms(signal: AbortSignal): Promise<void> {
  const { hostFiles } = await import('../distribution/host-files.ts');
  const partial = `${programs}.${process.pid}`;
  try {
    for await (const { path, mode, content } of hostFiles(process.arch === 'x64' ? 'amd64' : 'arm64', signal)) {
      if (content === undefined) await mkdir(join(partial, path), { recursive: true, mode });
      else await writeFile(join(partial, path), content, { mode });
    }
    await rename(partial, programs).catch((error: unknown) => {
      // Ignore a failed rename if the directory exists, because a command in another terminal may have finished its own copy first.
      if (!existsSync(programs)) throw error;
    });
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
}

async function lab(io: Io, words: readonly string[]): Promise<number> {
  const args = ['--name', labName, ...words];
  if (isCheckout) return run(io, join(installRoot, 'deploy/lab/lab'), args);
  if (!existsSync(programs)) await copyPrograms(io.signal);
  return run(io, join(programs, 'bin/node'), ['--', join(programs, 'bin/lab.js'), ...args]);
}

async function run(io: Io, program: string, args: readonly string[]): Promise<number> {
  return (await tryProgram(io, [program, ...args], 'inherit')).code;
}

import { accessSync, constants, existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import { parseCount, parseSize } from '../../values/quantity.ts';
import type { Context } from '../../context.ts';
import { print, type Io } from '../../base/io.ts';
import { withProgress } from '../../machine/fleet.ts';
import { Vm, type VmOptions } from '../../machine/vm.ts';
import { readNamed } from '../../base/read-file.ts';
import { take } from '../shared/flags.ts';
import { repeated } from '../shared/repeated.ts';
import { durationOption } from './options.ts';

interface CreateFlags {
  readonly image: string;
  readonly cpus: string;
  readonly memory: string;
  readonly disk: string;
  readonly publish?: string[];
  readonly userData?: string;
  readonly accel?: string;
  readonly offline?: boolean;
  readonly timeout: number;
}

const memoryBytesMin = 256 * 2 ** 20;

export function createCommand({ io }: Context): Command {
  return new Command('create')
    .description('Create and start local QEMU VMs from a cloud-init disk image')
    .argument('<name...>')
    .requiredOption('--image <file>', 'disk image with cloud-init, in qcow2 or raw format')
    .option('--cpus <count>', 'number of CPUs', '2')
    .option('-m, --memory <size>', 'memory size', '2g')
    .option('--disk <size>', 'disk size', '20g')
    .addOption(repeated('-p, --publish <local:guest>', 'forward a TCP port from 127.0.0.1 to the VM'))
    .option('--user-data <file>', 'cloud-init user data')
    .option('--offline', 'let the VM connect only to other local VMs')
    .addOption(
      new Option('--accel <name>', 'QEMU accelerator (default: the best available)').choices(['kvm', 'hvf', 'tcg']),
    )
    .addOption(durationOption('--timeout', 'time to wait for the boot', '10m'))
    .action(async (names: string[], flags: CreateFlags) => {
      const vms = [...new Set(names)].map((name) => new Vm(io, name));
      const options = vmOptionsOf(io, flags);
      if (vms.length > 1 && options.published.length > 0) throw new AppError('invalid', '--publish needs a single VM');
      await withProgress(io, vms, async (vm, report) => {
        report('copying the disk image');
        await vm.create(options);
        report(options.accelerator === 'tcg' ? 'booting without hardware acceleration, which is slow' : 'booting');
        await vm.start(flags.timeout);
        report('running');
      });
      for (const { name } of vms) print(io, name);
    });
}

function vmOptionsOf(io: Io, flags: CreateFlags): VmOptions {
  const image = resolve(io.cwd, flags.image);
  if (!existsSync(image)) throw new AppError('invalid', `--image: no such file: ${flags.image}`);
  const memoryBytes = take('--memory', parseSize(flags.memory));
  if (memoryBytes < memoryBytesMin) throw new AppError('invalid', '--memory must be at least 256m');
  return {
    image,
    memoryBytes,
    cpus: take('--cpus', parseCount(flags.cpus, { min: 1, max: 255 })),
    diskBytes: take('--disk', parseSize(flags.disk)),
    published: (flags.publish ?? []).map(parseForward),
    userData: flags.userData === undefined ? '#cloud-config\n{}\n' : readNamed(resolve(io.cwd, flags.userData)),
    accelerator: flags.accel ?? bestAccelerator(),
    offline: flags.offline ?? false,
  };
}

function parseForward(text: string): { host: number; guest: number } {
  const [, host, guest] = /^(\d+):(\d+)$/.exec(text) ?? [];
  if (host === undefined || guest === undefined)
    throw new AppError('invalid', `--publish: expected LOCAL:GUEST, got "${text}"`);
  const port = (digits: string): number => take('--publish', parseCount(digits, { min: 1, max: 65_535 }));
  return { host: port(host), guest: port(guest) };
}

function bestAccelerator(): string {
  if (process.platform === 'darwin') return 'hvf';
  try {
    accessSync('/dev/kvm', constants.R_OK | constants.W_OK);
    return 'kvm';
  } catch {
    return 'tcg';
  }
}

function existingVms(io: Io, names: readonly string[]): Vm[] {
  const vms = [...new Set(names)].map((name) => new Vm(io, name));
  const missing = vms.find((vm) => !vm.exists);
  if (missing !== undefined) throw new AppError('notFound', `no local VM is named ${missing.name}`);
  return vms;
}

export function startCommand({ io }: Context): Command {
  return new Command('start')
    .description('Start local VMs')
    .argument('<name...>')
    .addOption(durationOption('--timeout', 'time to wait for the boot', '10m'))
    .action((names: string[], { timeout }: { timeout: number }) =>
      withProgress(io, existingVms(io, names), async (vm, report) => {
        report('booting');
        await vm.start(timeout);
        report('running');
      }),
    );
}

export function stopCommand({ io }: Context): Command {
  return new Command('stop')
    .description('Shut down local VMs')
    .argument('<name...>')
    .option('-f, --force', 'power off without a shutdown')
    .addOption(durationOption('--timeout', 'time to wait for the shutdown', '5m'))
    .action((names: string[], { force = false, timeout }: { force?: boolean; timeout: number }) =>
      withProgress(io, existingVms(io, names), async (vm, report) => {
        report('stopping');
        await vm.stop({ force, timeoutMs: timeout });
        report('stopped');
      }),
    );
}

export function destroyCommand({ io }: Context): Command {
  return new Command('destroy')
    .description('Delete local VMs and their disks')
    .argument('<name...>')
    .option('--delete-data', 'confirm that all data on the VMs, including volumes, is deleted')
    .action(async (names: string[], { deleteData = false }: { deleteData?: boolean }) => {
      const vms = existingVms(io, names);
      if (!deleteData) {
        const loss = `this deletes all data on ${names.join(', ')}, including volumes`;
        throw new AppError('failedPrecondition', `${loss}; confirm with --delete-data`);
      }
      for (const vm of vms) {
        await vm.stop({ force: true, timeoutMs: 60_000 });
        vm.delete();
        print(io, vm.name);
      }
    });
}

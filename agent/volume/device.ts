import { lookup } from 'node:dns/promises';
import { AppError } from '../../proto/rpc/error.ts';
import { mountInfo, run } from '../host/index.ts';
import type { DataPaths } from './data-paths.ts';
import type { VolumeDevice } from './options.ts';

const mountMsMax = 60_000;

/** Mounts a volume's device with mount(8), which knows all options and file systems. */
export async function mountDevice(name: string, device: VolumeDevice, target: string, data: DataPaths): Promise<void> {
  const args = await argumentsFor(device);
  using bound = isBind(device.options) ? data.open(device.device, 'mount') : undefined;
  // mount(8) would otherwise turn the descriptor back into a path.
  const source = bound?.isHeld === true ? ['--no-canonicalize', bound.path] : [device.device];
  const { code, stderr } = await run('mount', [...args, ...source, target], { timeoutMs: mountMsMax });
  if (code === 0) return;
  const reason = stderr.trim().replace(/^mount: /, '') || `mount exited with code ${code}`;
  throw new AppError(
    'failedPrecondition',
    `failed to mount volume "${name}" (${device.type} ${device.device}): ${reason}`,
  );
}

function isBind(options: readonly string[]): boolean {
  return options.some((option) => option === 'bind' || option === 'rbind');
}

async function argumentsFor({ type, options }: VolumeDevice): Promise<string[]> {
  const fileSystem = isBind(options) || type === 'none' ? [] : ['-t', type];
  const address = options.find((option) => option.startsWith('addr='))?.slice('addr='.length);
  const resolved = address === undefined ? options : await Promise.all(options.map(withAddress));
  // With an `addr=` option, skip the mount helper (`-i`), which may not be installed. The kernel can mount NFS by itself if it has the
  // server's address.
  const internal = address === undefined ? [] : ['-i'];
  return [...internal, ...fileSystem, ...(resolved.length === 0 ? [] : ['-o', resolved.join(',')])];
}

async function withAddress(option: string): Promise<string> {
  if (!option.startsWith('addr=')) return option;
  const { address } = await lookup(option.slice('addr='.length));
  return `addr=${address}`;
}

export function isMounted(path: string): boolean {
  return mountInfo().some(({ mountPoint }) => mountPoint === path);
}

import { existsSync, readFileSync } from 'node:fs';
import { release } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { mountInfo } from './mounts/mount.ts';
import type { MountEntry } from './mounts/mount.ts';

/**
 * `v2`: one hierarchy at /sys/fs/cgroup. `v1`: one hierarchy per controller. `hybrid`: v1, plus a v2 hierarchy without controllers
 * at `unified`.
 */
export type CgroupMode = 'v1' | 'hybrid' | 'v2' | 'none';

const limitControllers = ['memory', 'cpu', 'cpuset', 'pids', 'io'] as const;

/** A controller that limits need, by its name in cgroup v2. */
export type CgroupController = (typeof limitControllers)[number];

export interface HostFacts {
  readonly kernelRelease: string;
  readonly cgroupMode: CgroupMode;
  readonly hasAppArmor: boolean;
  readonly hasSeccomp: boolean;
  /** Whether the host supports block I/O weights, which need the BFQ scheduler or the iocost controller. */
  readonly hasBlockWeights: boolean;
  readonly hasMemoryController: boolean;
}

export function hostFacts(): HostFacts {
  return {
    kernelRelease: release(),
    cgroupMode: cgroupModeOf(mountInfo()),
    hasAppArmor: existsSync('/sys/kernel/security/apparmor/profiles'),
    hasSeccomp: /^Seccomp:/m.test(readFileSync('/proc/self/status', 'utf8')),
    hasBlockWeights: hasBlockWeights(readFileSync('/proc/self/cgroup', 'utf8')),
    hasMemoryController: cgroupControllers().includes('memory'),
  };
}

export function cgroupControllers(root = '/sys/fs/cgroup'): CgroupController[] {
  const list = join(root, 'cgroup.controllers');
  const unified = existsSync(list) ? readFileSync(list, 'utf8').split(/\s+/) : undefined;
  return limitControllers.filter(
    (name) => unified?.includes(name) ?? existsSync(join(root, name === 'io' ? 'blkio' : name, 'cgroup.procs')),
  );
}

/** Looks for the block I/O weight files in the agent's own cgroup, because the root cgroup does not have them. */
function hasBlockWeights(ownGroups: string): boolean {
  const own = /^\d+:(?:blkio)?:(.*)$/gm;
  const names = ['io.weight', 'io.bfq.weight', 'blkio/blkio.weight', 'blkio/blkio.bfq.weight'];
  return [...ownGroups.matchAll(own)].some(([, group = '']) =>
    names.some((name) => existsSync(join('/sys/fs/cgroup', dirname(name), group, basename(name)))),
  );
}

/** Determines the cgroup version from the mounts under /sys/fs/cgroup, as the OCI runtime does. */
function cgroupModeOf(mounts: readonly MountEntry[]): CgroupMode {
  const under = mounts.filter(({ mountPoint }) => mountPoint.startsWith('/sys/fs/cgroup'));
  if (under.some(({ mountPoint, type }) => mountPoint === '/sys/fs/cgroup' && type === 'cgroup2')) return 'v2';
  if (under.some(({ type }) => type === 'cgroup2')) return 'hybrid';
  return under.some(({ type }) => type === 'cgroup') ? 'v1' : 'none';
}

/** Whether the kernel supports IPv6. It does not if it was booted with `ipv6.disable=1`. */
export function hasIpv6(): boolean {
  return existsSync('/proc/net/if_inet6');
}

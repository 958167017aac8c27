import { existsSync, readFileSync } from 'node:fs';
import { release } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { mountInfo } from './mount.ts';
import type { MountEntry } from './mount.ts';

/**
 * How this host's control groups are laid out: `v2` one tree at /sys/fs/cgroup; `hybrid` a tree per controller and a v2 tree
 * without controllers at `unified`; `v1` a tree per controller alone.
 */
export type CgroupMode = 'v1' | 'hybrid' | 'v2' | 'none';

export interface HostFacts {
  readonly kernelRelease: string;
  readonly cgroupMode: CgroupMode;
  readonly hasAppArmor: boolean;
  readonly hasSeccomp: boolean;
  /** Shares of a disk can be weighed: that takes a scheduler or a cost model which kernels may lack. */
  readonly hasBlockWeights: boolean;
}

export function hostFacts(): HostFacts {
  return {
    kernelRelease: release(),
    cgroupMode: cgroupModeOf(mountInfo()),
    hasAppArmor: existsSync('/sys/kernel/security/apparmor/profiles'),
    hasSeccomp: /^Seccomp:/m.test(readFileSync('/proc/self/status', 'utf8')),
    hasBlockWeights: hasBlockWeights(readFileSync('/proc/self/cgroup', 'utf8')),
  };
}

/** Every control group but the root shows a file for each thing that can be set. */
function hasBlockWeights(ownGroups: string): boolean {
  const own = /^\d+:(?:blkio)?:(.*)$/gm;
  const names = ['io.weight', 'io.bfq.weight', 'blkio/blkio.weight', 'blkio/blkio.bfq.weight'];
  return [...ownGroups.matchAll(own)].some(([, group = '']) =>
    names.some((name) => existsSync(join('/sys/fs/cgroup', dirname(name), group, basename(name)))),
  );
}

/** Judged by what is mounted, not by what the kernel could do: a container runtime sees the same. */
function cgroupModeOf(mounts: readonly MountEntry[]): CgroupMode {
  const under = mounts.filter(({ mountPoint }) => mountPoint.startsWith('/sys/fs/cgroup'));
  if (under.some(({ mountPoint, type }) => mountPoint === '/sys/fs/cgroup' && type === 'cgroup2')) return 'v2';
  if (under.some(({ type }) => type === 'cgroup2')) return 'hybrid';
  return under.some(({ type }) => type === 'cgroup') ? 'v1' : 'none';
}

/** Whether the kernel has IPv6 at all: `ipv6.disable=1` at its start takes it away, which some operators use. */
export function hasIpv6(): boolean {
  return existsSync('/proc/net/if_inet6');
}

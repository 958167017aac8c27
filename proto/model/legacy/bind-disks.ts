/** Up to format version 5, a node's statistics have only the fullest disk of its bind mounts. */
import type { BindDisk } from '../../gen/tallship/v1/BindDisk.ts';
import type { NodeStats } from '../../gen/tallship/v1/NodeStats.ts';

export type BindStats = Pick<NodeStats, 'bindDisks' | 'bindPath' | 'bindBytes' | 'bindTotalBytes' | 'otherBinds'>;

/** The statistics for a list of disks that begins with the fullest, or undefined if it is empty. */
export function bindStatsOf(disks: BindDisk[]): BindStats | undefined {
  const [fullest] = disks;
  if (fullest === undefined) return undefined;
  const [bindPath = '', ...paths] = fullest.paths;
  const others = paths.length > 0 && { otherBinds: { paths } };
  return {
    bindDisks: { disks },
    bindPath,
    bindBytes: fullest.usedBytes,
    bindTotalBytes: fullest.totalBytes,
    ...others,
  };
}

export function bindDisksOf({
  bindDisks,
  bindPath,
  bindBytes = 0,
  bindTotalBytes = 0,
  otherBinds,
}: BindStats): BindDisk[] {
  if (bindDisks !== undefined || bindPath === undefined) return bindDisks?.disks ?? [];
  const paths = [bindPath, ...(otherBinds?.paths ?? [])];
  return [{ paths, usedBytes: bindBytes, totalBytes: bindTotalBytes }];
}

import { quoteForShell } from '../../../proto/base/text/command-line.ts';
import type { BackupConfig } from '../../../proto/model/backups/backups.ts';
import type { View } from '../../store/index.ts';
import { nameOf, suggest, tsctl, type Description } from '../check.ts';

/** Whether restic found no space in the directory at `path`, as opposed to its cache or its temporary files. */
function isFull(path: string, cause: string): boolean {
  // The agent that serves the directory to other nodes answers with 507. On the directory's own node, restic names the file.
  if (cause.includes('507 no space left on device')) return true;
  const [, ...files] = cause.split(` ${path.replace(/\/+$/, '')}/`);
  return files.some((file) => /^(?:data|index|locks|snapshots)\/\S+: no space left on device/.test(file));
}

/** The advice for backups that fail because the disk of the backup directory is full. Undefined for any other `cause`. */
export function fullDirectoryAdvice(
  view: View,
  { target }: BackupConfig,
  cause: string,
): Pick<Description, 'cause' | 'remedy'> | undefined {
  if (target?.directory === undefined) return undefined;
  const { path, nodeId } = target.directory;
  // A directory without a node is mounted on all nodes.
  const node = view.list('NODE').find(({ id, status }) => status.state === 'READY' && [id, ''].includes(nodeId));
  if (node === undefined || !isFull(path, cause)) return undefined;
  return {
    // The advice comes first, because a long cause is cut off.
    cause: `the disk of the backup directory was full, so free space on ${nameOf(node)} or enlarge the disk, and then run \`${tsctl('backup', 'run')}\`; ${cause}`,
    // The remote shell reads the path a second time, so it needs quotes of its own.
    remedy: suggest('machine ssh', nameOf(node), 'df', '-h', quoteForShell(path)),
  };
}

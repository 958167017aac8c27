import {
  isCrowded,
  isFull,
  kernelTableFiles,
  readKernelTables,
  type KernelTable,
} from '../../../proto/model/network/kernel-tables.ts';
import type { Verdict } from '../../../proto/model/health/host-checks.ts';

/** A shell command that prints the files of the kernel tables as lines of `path:text`. */
export const kernelTablesScript = `grep -sH . ${kernelTableFiles.join(' ')} || true`;

/** Judges the output of `kernelTablesScript`. */
export function checkKernelTables(output: string): Verdict {
  const lines = output.split('\n');
  const tables = readKernelTables((path) =>
    lines.flatMap((line) => (line.startsWith(`${path}:`) ? line.slice(path.length + 1) : [])).join('\n'),
  );
  const crowded = tables.filter(isCrowded);
  if (tables.length === 0) return { status: 'warning', detail: "not tested: the kernel's tables cannot be read" };
  if (crowded.length === 0) return { status: 'ok', detail: tables.map(describe).join('; ') };
  return {
    status: crowded.some(isFull) ? 'error' : 'warning',
    detail: crowded
      .map((table) => `${describe(table)}: a full table drops packets, so raise ${table.sysctl}`)
      .join('; '),
  };
}

function describe({ name, entries, limit, overflows }: KernelTable): string {
  return `${name} ${entries} of ${limit}${overflows === 0 ? '' : ` (${overflows} overflows since boot)`}`;
}

import type { Listing } from '../../output/list.ts';
import type { Column } from '../../output/table.ts';
import { binarySize, shortId } from '../../output/units.ts';
import type { NodeRow, ServiceRow, TaskRow, UsageRow } from './rows.ts';

const size = (bytes: number | null): string => (bytes === null ? '-' : binarySize(bytes));
const percent = (part: number | null, whole: number | null): string =>
  part === null || !whole ? '-' : `${((100 * part) / whole).toFixed(2)}%`;

/** The columns and template fields of `docker stats`. `cores` is the number of CPUs that make 100%. */
function usageListing<Row extends UsageRow>(
  columns: readonly Column<Row>[],
  cores: (row: Row) => number | null = () => 1,
): Listing<Row> {
  const id = (row: Row, full: boolean): string => shortId(row.id, full);
  const fields = {
    CPUPerc: (row: Row): string => percent(row.cpuCores, cores(row)),
    MemUsage: (row: Row): string => `${size(row.memoryBytes)} / ${size(row.memoryLimitBytes)}`,
    MemPerc: (row: Row): string => percent(row.memoryBytes, row.memoryLimitBytes),
  };
  return {
    id,
    fields,
    columns: [
      { title: 'ID', spare: 1, value: id },
      { title: 'NAME', value: ({ name }) => name },
      ...columns,
      { title: 'CPU %', value: fields.CPUPerc },
      { title: 'MEM USAGE / LIMIT', value: fields.MemUsage },
      { title: 'MEM %', value: fields.MemPerc },
    ],
  };
}

export const serviceListing = usageListing<ServiceRow>([{ title: 'TASKS', value: ({ tasks }) => String(tasks) }]);

export const taskListing = usageListing<TaskRow>([{ title: 'NODE', value: ({ node }) => node }]);

export const nodeListing = usageListing<NodeRow>(
  [
    { title: 'STATUS', value: ({ status }) => status },
    { title: 'CONTAINERS', value: ({ containers }) => String(containers ?? '-') },
    { title: 'CPUS', value: ({ cpuCount }) => String(cpuCount ?? '-') },
  ],
  ({ cpuCount }) => cpuCount,
);

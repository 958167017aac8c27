import type { RequestRates } from '../../../proto/model/routes/request-stats.ts';
import type { Listing } from '../../output/list.ts';
import type { Column } from '../../output/table.ts';
import { binarySize, shortId } from '../../output/units.ts';
import type { PastNodeRow, PastRow, PastServiceRow, PastTaskRow } from './past-rows.ts';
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

const milliseconds = (ms: number | null = null): string => (ms === null ? '-' : `${ms.toFixed(ms < 10 ? 1 : 0)}ms`);

const requestFields = {
  ReqRate: ({ requestsPerSecond }: Partial<RequestRates>): string => requestsPerSecond?.toFixed(1) ?? '-',
  ErrPerc: ({ errorPercent = null }: Partial<RequestRates>): string => percent(errorPercent, 100),
  Latency: (row: Partial<RequestRates>): string =>
    (row.latencyP50Ms ?? null) === null ? '-' : `${milliseconds(row.latencyP50Ms)} / ${milliseconds(row.latencyP95Ms)}`,
};

/** Shows `-` for a service of which no task has reported, because its tasks may run on hosts that give no statistics. */
function ifReported(column: Column<ServiceRow>): Column<ServiceRow> {
  if (['ID', 'NAME'].includes(column.title)) return column;
  return { ...column, value: (row, full) => (row.tasks === 0 ? '-' : column.value(row, full)) };
}

/** The columns for requests appear only if a listed service has a domain. With `format`, which scripts read, sums stay numbers. */
export function serviceListing(rows: readonly ServiceRow[], format?: string): Listing<ServiceRow> {
  const listing = usageListing<ServiceRow>([{ title: 'TASKS', value: ({ tasks }) => String(tasks) }]);
  const usage = format === undefined || format === 'table' ? listing.columns.map(ifReported) : listing.columns;
  const requests = [
    { title: 'REQ/S', value: requestFields.ReqRate },
    { title: '5XX %', value: requestFields.ErrPerc },
    { title: 'LATENCY P50 / P95', value: requestFields.Latency },
  ];
  const hasDomain = rows.some(({ requestsPerSecond }) => requestsPerSecond !== undefined);
  const columns = [...usage, ...(hasDomain ? requests : [])];
  return { ...listing, columns, fields: { ...listing.fields, ...requestFields } };
}

export const taskListing = usageListing<TaskRow>([{ title: 'NODE', value: ({ node }) => node }]);

export const nodeListing = usageListing<NodeRow>(
  [
    { title: 'STATUS', value: ({ status }) => status },
    { title: 'CONTAINERS', value: ({ containers }) => String(containers ?? '-') },
    { title: 'CPUS', value: ({ cpuCount }) => String(cpuCount ?? '-') },
  ],
  ({ cpuCount }) => cpuCount,
);

/** The listing for `--since`. It has the template fields of the live listing, which hold averages, and columns for the peaks. */
function pastListing<Row extends PastRow>(
  columns: readonly Column<Row>[],
  cores: (row: Row) => number | null = () => 1,
): Listing<Row> {
  const live = usageListing(columns, cores);
  return {
    ...live,
    columns: [
      ...live.columns.slice(0, 2 + columns.length),
      { title: 'CPU AVG', value: (row) => percent(row.cpuCores, cores(row)) },
      { title: 'CPU MAX', value: (row) => percent(row.cpuCoresMax, cores(row)) },
      { title: 'MEM AVG', value: ({ memoryBytes }) => size(memoryBytes) },
      { title: 'MEM MAX', value: ({ memoryBytesMax }) => size(memoryBytesMax) },
    ],
  };
}

export function pastServiceListing(rows: readonly PastServiceRow[]): Listing<PastServiceRow> {
  const listing = pastListing<PastServiceRow>([]);
  const requests: Column<PastServiceRow>[] = [
    { title: 'REQUESTS', spare: 2, value: (row) => String(row.requests ?? '-') },
    { title: '5XX %', value: requestFields.ErrPerc },
    { title: 'LATENCY P50 / P95', value: requestFields.Latency },
  ];
  const columns = [...listing.columns, ...(rows.some((row) => row.requests !== undefined) ? requests : [])];
  return { ...listing, columns, fields: { ...listing.fields, ...requestFields } };
}

export const pastTaskListing = pastListing<PastTaskRow>([{ title: 'NODE', value: ({ node }) => node }]);

export const pastNodeListing = pastListing<PastNodeRow>(
  [{ title: 'CPUS', value: ({ cpuCount }) => String(cpuCount ?? '-') }],
  ({ cpuCount }) => cpuCount,
);

import { Command, Option } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { note, print, type Io } from '../../base/io.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { findNode } from '../shared/nodes.ts';
import { repeated } from '../shared/repeated-option.ts';
import { FlowGaps } from './flow-gaps.ts';
import { flowListing, flowMatcher, FlowSummary, forNetworkOwner, rowsOf, type FlowRow } from './flow-rows.ts';
import { localTime, parseHistoryRange } from './history-time.ts';

interface FlowsFlags extends ListFlags {
  readonly since?: string;
  readonly until?: string;
  readonly follow?: boolean;
  readonly tasks?: boolean;
  readonly filter?: readonly string[];
}

const defaultSpanMs = 5 * 60_000;

export function flowsCommand(context: Context): Command {
  const command = new Command('flows')
    .description('Show who connects to whom, with failed connections and DNS lookups')
    .option('--since <time>', 'start at a time such as 03:12, 10m or a timestamp (default: 5m, or now with --follow)')
    .addOption(new Option('--until <time>', 'end at this time').conflicts('follow'))
    .option('-f, --follow', 'keep printing flows as nodes report them')
    .option('--tasks', 'show each task instead of adding up services')
    .addOption(
      repeated(
        '--filter <key=value>',
        'filter by source, destination, service, node, network, port, protocol, via or status',
      ),
    );
  return withListFlags(command).action((flags: FlowsFlags) => showFlows(context, flags));
}

async function showFlows(context: Context, flags: FlowsFlags): Promise<void> {
  const { io } = context;
  const { follow = false, tasks = false, filter = [] } = flags;
  const range = parseHistoryRange(flags, follow ? 0 : defaultSpanMs, context.io.clock.now());
  if (follow && flags.format?.startsWith('table '))
    throw new AppError('invalid', "--follow cannot be used with a 'table' template");
  const hostnames = new Map<string, string>();
  // The `status` filter applies to the summed rows. The other filters select the individual flows that are added up into those rows.
  const hasStatus = flowMatcher(
    filter.filter((one) => one.startsWith('status=')),
    hostnames,
  );
  const selectors = filter.filter((one) => !one.startsWith('status='));
  // Refuse a wrong filter before the managers are asked.
  flowMatcher(selectors, hostnames);
  const control = await context.control();
  const isOnNode = flowMatcher(
    context.node === undefined ? [] : [`node=${(await findNode(context, context.node)).id}`],
    hostnames,
  );
  const { streamReports, topologyAt } = await import('../../client/telemetry.ts');
  // Read the nodes and services from the topology, which, unlike a node list, needs no quorum.
  const { nodes, services } = await topologyAt(control, 0);
  const names = services.map(({ spec }) => spec.name);
  for (const name of filter.flatMap((one) => /^(?:service|source|destination)=(.+)/.exec(one)?.[1] ?? [])) {
    const full = names.includes(name) ? [] : names.filter((one) => one.endsWith(`_${name}`));
    if (full.length > 0) note(io, `warning: no service is named ${name}; did you mean ${full.join(' or ')}?`);
  }
  const resolved = selectors.map((one) => forNetworkOwner(one, services));
  for (const [index, one] of selectors.entries())
    if (resolved[index] !== one)
      note(io, `${one} names a sidecar, which has no flows of its own; showing ${resolved[index]}`);
  const isWanted = flowMatcher(resolved, hostnames);
  for (const { id, description } of nodes) hostnames.set(id, description.hostname);

  const listing = flowListing(hostnames);
  const printRows = follow
    ? streamPrinter(io, listing, flags)
    : (rows: FlowRow[]) => printList(io, listing, rows, flags);
  const gaps = new FlowGaps();
  let summary = new FlowSummary(tasks);
  let isLive = false;
  for await (const { reports, caughtUp } of streamReports(control, 'flow', { ...range, follow })) {
    for (const report of reports) {
      hostnames.set(report.nodeId, report.hostname);
      gaps.add(report);
      for (const row of rowsOf(report)) if (isWanted(row) && isOnNode(row)) summary.add(row);
    }
    isLive ||= caughtUp;
    if (!isLive) continue;
    await printRows(summary.rows().filter(hasStatus));
    summary = new FlowSummary(tasks);
    const silent = caughtUp
      ? gaps.finishStored(nodes, range.sinceMs, Math.min(range.untilMs || Infinity, io.clock.now()))
      : [];
    for (const line of [...gaps.take(), ...silent]) note(io, `warning: ${line}`);
  }
}

/** Prints a table whose header appears once and whose columns only widen, or one JSON object per line. */
function streamPrinter(io: Io, listing: Listing<FlowRow>, flags: ListFlags): (rows: FlowRow[]) => Promise<void> {
  const { output = 'table', format = 'table', trunc = true, quiet = false } = flags;
  const isPlain = format === 'table' && !quiet;
  if (isPlain && output === 'json') return async (rows) => rows.forEach((row) => print(io, JSON.stringify(row)));
  if (!isPlain || output === 'yaml') {
    return async (rows) => {
      if (rows.length > 0) await printList(io, listing, rows, flags);
    };
  }
  const columns = listing.columns.filter(({ wide }) => output === 'wide' || wide === undefined);
  const widths = [8, 16, 16, 9, 9, 0, 6];
  const printCells = (cells: readonly string[]): void => {
    const padded = cells.map((cell, index) => cell.padEnd((widths[index] = Math.max(widths[index] ?? 0, cell.length))));
    print(io, padded.join('  ').trimEnd());
  };
  printCells(['TIME', ...columns.map(({ title }) => title)]);
  return async (rows) => {
    for (const row of rows)
      printCells([localTime(row.lastSeenMs).slice(-8), ...columns.map(({ value }) => value(row, !trunc))]);
  };
}

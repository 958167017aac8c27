import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import type { Context } from '../../context.ts';
import { columnsOf, isTerminal } from '../../base/io.ts';
import { listLines, printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { matcherOf } from '../../output/match.ts';
import { Screen } from '../../output/screen.ts';
import { withFilters, type FilterFlags } from './filters.ts';

export interface View<Row> {
  readonly listing: Listing<Row>;
  readonly load: () => Promise<readonly Row[]>;
  /** Whose news make it worth to look again. Rows of the cluster are filtered here, a host filters its own. */
  readonly from: 'cluster' | 'host';
}

export type ShowFlags = ListFlags & FilterFlags & { readonly watch?: boolean };

export function withShowFlags(command: Command): Command {
  return withFilters(withListFlags(command)).option('-w, --watch', 'refresh the list when it changes');
}

/** Prints a list once, or with `--watch` until the user has seen enough. */
export async function showList<Row>(context: Context, view: View<Row>, flags: ShowFlags): Promise<void> {
  const { io } = context;
  const load = async (): Promise<readonly Row[]> => {
    const rows = await view.load();
    return view.from === 'cluster' ? rows.filter(matcherOf(view.listing, flags.filter ?? [])) : rows;
  };
  if (!flags.watch) {
    await printList(io, view.listing, await load(), flags);
    return;
  }
  const screen = new Screen(io);
  let before = '';
  for await (const _ of newsOf(context, view.from)) {
    const lines = await listLines(view.listing, await load(), flags, columnsOf(io.stdout));
    // Most news do not concern what is shown.
    if (lines.join('\n') !== before) screen.show(lines, isTerminal(io.stdout));
    before = lines.join('\n');
  }
}

/** News come in swarms: one look is enough for all of them. */
const swarmMs = 200;

/** Yields at once, and after everything that happens. */
async function* newsOf(context: Context, from: 'cluster' | 'host'): AsyncGenerator<void> {
  const { signal } = context.io;
  let wake = Promise.withResolvers<void>();
  const listen = async (): Promise<void> => {
    const source = from === 'cluster' ? await clusterNews(context) : (await context.engine()).lines('GET', '/events');
    for await (const _ of source) wake.resolve();
  };
  const listening = listen();
  // Rejections reach the reader below.
  listening.catch(() => undefined);
  while (!signal.aborted) {
    yield;
    await Promise.race([wake.promise, listening]);
    await sleep(swarmMs, undefined, { signal }).catch(() => undefined);
    wake = Promise.withResolvers();
  }
}

/** Loaded only now: lists of this host alone never pay for gRPC. */
async function clusterNews(context: Context): Promise<AsyncIterable<unknown>> {
  const { watchLive } = await import('../../client/live.ts');
  return watchLive(await context.control(), { changesOnly: true }, context.io.signal);
}

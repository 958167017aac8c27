import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { connectionEntry, hostEntry, markedEntries, serviceEntry, type Entry } from '../../view/entries.ts';
import type { Selection } from '../../view/graph.ts';
import { isFaulty, worstFirst } from '../../view/health.ts';
import { momentOf, outageEntry } from '../../view/outages.ts';
import { describeProgress } from '../../view/rollout.ts';
import { clockTime, counted } from '../../view/text.ts';
import { ConnectionPanel, LinkPanel } from './edges.tsx';
import { HostPanel, NetworkPanel, PeerPanel } from './objects.tsx';
import { EntryList, type Page } from './parts.tsx';
import { AllEntries } from './problems.tsx';
import { ServicePanel } from './service.tsx';

interface PanelProps {
  readonly page: Page;
  readonly selection: Selection | undefined;
  readonly results: readonly Entry[] | undefined;
  readonly problemsError: string | undefined;
  readonly onClose: () => void;
}

const maps = '.map, .topology';

export function Panel(props: PanelProps): VNode {
  const { page, selection, results, onClose } = props;
  const panel = useRef<HTMLElement>(null);
  const key = JSON.stringify(selection);
  // When something is selected, move the keyboard focus into the panel, and return it to the map when the panel closes.
  useLayoutEffect(() => {
    if (selection === undefined) return undefined;
    const opener = document.activeElement;
    panel.current?.scrollTo(0, 0);
    panel.current?.focus();
    return () => {
      if (opener instanceof HTMLElement && opener.closest(maps) && !document.activeElement?.closest(maps))
        opener.focus();
    };
  }, [key]);
  return (
    <aside ref={panel} tabIndex={-1} aria-label="Details">
      {page.model.warnings.map((warning) => (
        <p class="warning degraded">{warning}</p>
      ))}
      {(results ?? selection) && (
        <button class="close" aria-label="Close" onClick={onClose}>
          ×
        </button>
      )}
      {results && (
        <div>
          <h2>{results.length === 0 ? 'Nothing found' : 'Search'}</h2>
          <EntryList title="Results" entries={results} onOpen={page.reveal} />
        </div>
      )}
      <div hidden={results !== undefined}>
        {selection ? <Details key={key} page={page} selection={selection} /> : <Overview {...props} />}
      </div>
    </aside>
  );
}

function Details({ page, selection }: { readonly page: Page; readonly selection: Selection }): VNode {
  switch (selection.kind) {
    case 'tunnels':
      return <LinkPanel page={page} selection={selection} />;
    case 'connections':
      return <ConnectionPanel page={page} selection={selection} />;
    case 'service':
      return <ServicePanel page={page} id={selection.id} />;
    case 'host':
      return <HostPanel page={page} id={selection.id} />;
    case 'network':
      return <NetworkPanel page={page} id={selection.id} />;
    default:
      return <PeerPanel page={page} id={selection.id} />;
  }
}

function headline({ page: { atMs, list, model }, problemsError }: PanelProps): string {
  if (atMs !== undefined) return `The cluster at ${clockTime(atMs)}`;
  if (model.lacksQuorum || (list !== undefined && list.problems.length > 0)) return 'Needs attention';
  if (list === undefined && problemsError === undefined) return 'Looking for problems…';
  if (list === undefined || list.gap !== '') return 'Problems are unknown';
  return list.unchecked.length === 0 ? 'No problems found' : 'Not everything was checked';
}

function Overview(props: PanelProps): VNode {
  const { page, problemsError } = props;
  const { history, list } = page;
  const { hosts, services, tasks, links } = page.model;
  const outages = history.data?.outages.filter(({ endMs }) => endMs !== undefined) ?? [];
  const measured = links.filter(({ health }) => health !== 'unknown');
  const failing = worstFirst(page.model.connections.filter(isFaulty));
  const shown = new Map(services.filter(({ stack }) => (page.stack ?? stack) === stack).map((one) => [one.id, one]));
  const denied = page.model.connections.filter(
    ({ denial, from, to }) => denial && (page.stack === undefined || shown.has(from.id) || shown.has(to.id)),
  );
  const rollouts = [...shown.values()].flatMap((service) =>
    service.progress
      ? { ...serviceEntry(service), mark: 'rollout' as const, detail: describeProgress(service.progress) }
      : [],
  );
  const unconfirmed = [...hosts.map(hostEntry), ...services.map(serviceEntry)].filter(({ health }) => health !== 'ok');
  const openOutage = (selection: Selection, index: number): void => {
    page.travel(outages.map(momentOf)[index]);
    page.reveal(selection);
  };
  return (
    <>
      <h2>{headline(props)}</h2>
      <p class="hint">
        {counted(hosts.length, 'host')} · {counted(services.length, 'service')} · {counted(tasks.length, 'task')} ·{' '}
        {counted(measured.length, 'link')} measured
      </p>
      {problemsError !== undefined && page.atMs === undefined && (
        <p class="warning degraded">The leader's list of problems cannot be read: {problemsError}</p>
      )}
      {list && <AllEntries page={page} list={list} />}
      {(page.atMs ?? problemsError) !== undefined && (
        <EntryList title="Marked on the maps" entries={markedEntries(page.model)} onOpen={page.reveal} />
      )}
      {page.model.lacksQuorum && <EntryList title="Not confirmed" entries={unconfirmed} onOpen={page.reveal} />}
      <EntryList title="Failing traffic" entries={failing.map(connectionEntry)} onOpen={page.reveal} />
      <EntryList title="Denied by policy" entries={denied.map(connectionEntry)} onOpen={page.reveal} />
      <EntryList title="Rollouts" entries={rollouts} onOpen={page.reveal} />
      <p class="hint">Click a service or a host for details, or a connection to trace it.</p>
      <div class="resolved">
        <EntryList title="Resolved outages" entries={outages.map(outageEntry)} onOpen={openOutage} />
      </div>
      {history.error && <p class="hint">History is unavailable: {history.error}</p>}
    </>
  );
}

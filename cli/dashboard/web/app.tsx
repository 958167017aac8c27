import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { viewOf, type Selection } from '../view/graph.ts';
import { modelOf } from '../view/model.ts';
import { withoutQuorumEntry } from '../view/problems.ts';
import { search } from '../view/search.ts';
import { capitalized, clockTime } from '../view/text.ts';
import { ActionButtons, type Intent } from './action-buttons.tsx';
import { Confirmation } from './confirmation.tsx';
import { Header } from './header.tsx';
import { LogView } from './log-view.tsx';
import { ClusterMap } from './map/cluster-map.tsx';
import { Panel } from './panel/panel.tsx';
import type { Page } from './panel/parts.tsx';
import { ProblemBar } from './panel/problems.tsx';
import { isMap, mapOf, useRoute } from './route.ts';
import { DomainTable } from './tables/domains.tsx';
import { HostTable } from './tables/hosts.tsx';
import { ServiceTable } from './tables/services.tsx';
import { TimelineTable } from './tables/timeline.tsx';
import { VolumeTable } from './tables/volumes.tsx';
import { useTheme } from './theme.ts';
import { dayMs, TimeSlider } from './time-slider.tsx';
import { Topology } from './topology/topology.tsx';
import { useKeys } from './use-keys.ts';
import { useRequest } from './use-request.ts';

const snapshotPeriodMs = 2000;
const historyPeriodMs = 5000;
const domainsPeriodMs = 5000;
const pages = {
  services: ServiceTable,
  hosts: HostTable,
  volumes: VolumeTable,
  domains: DomainTable,
  logs: LogView,
  timeline: TimelineTable,
};

export function App(): VNode {
  const [theme, toggleTheme] = useTheme();
  const [route, navigate] = useRoute();
  const { view, stack } = route;
  const [pastMs, setPastMs] = useState<number>();
  // The selected past time applies only to the maps; the other views always show the present.
  const atMs = isMap(view) ? pastMs : undefined;
  const [selection, setSelection] = useState<Selection>();
  const [query, setQuery] = useState('');
  const [intent, setIntent] = useState<Intent>();
  const [spanMs, setSpanMs] = useState(dayMs);

  const snapshot = useRequest('snapshot', { at: atMs }, atMs === undefined ? snapshotPeriodMs : undefined);
  const listed = useRequest('problems', {}, snapshotPeriodMs);
  const routed = useRequest('domains', {}, domainsPeriodMs);
  const history = useRequest('history', {}, historyPeriodMs);
  const access = useRequest('access', {}).data;
  // While the page shows the past, detect a lost connection from the history request, because a past snapshot is loaded only once.
  const error = snapshot.error ?? (atMs === undefined ? undefined : history.error);
  // Hide the problems after an error, because the last list may be out of date, and for a past time, because the leader keeps no past
  // problems.
  const current = (listed.error ?? error ?? atMs) === undefined ? listed.data : undefined;
  const problems = current?.problems;
  // Without a quorum, the banner alone says so. The requests that need a leader fail for the same reason, and show no error of their own.
  const lacksQuorum = error === undefined && snapshot.data?.lacksQuorum === true;
  const problemsError = lacksQuorum ? undefined : (listed.error ?? error);
  const { list, quorum } = lacksQuorum && current ? withoutQuorumEntry(current) : { list: current };
  const domains = routed.error === undefined && atMs === undefined && !lacksQuorum ? routed.data : undefined;
  const model = useMemo(
    () => snapshot.data && modelOf(snapshot.data, problems, domains),
    [snapshot.data, problems, domains],
  );
  const results = useMemo(
    () => (model && isMap(view) && query.trim() ? search(model, query) : undefined),
    [model, view, query],
  );
  const isIncomplete = model?.warnings.length || lacksQuorum || listed.error !== undefined || list?.gap;
  const liveStatus = isIncomplete ? 'Incomplete' : 'Live';
  const status = error ? 'Disconnected' : snapshot.isLoading ? 'Loading' : atMs === undefined ? liveStatus : 'History';

  const select = (next?: Selection): void => {
    setQuery('');
    setSelection(next);
  };
  const reveal = (next: Selection): void => {
    select(next);
    const isOutside = model?.services.some((one) => 'id' in next && one.id === next.id && one.stack !== stack);
    const staysInView = view === 'topology' && next.kind !== 'connections' && next.kind !== 'peer';
    if (isMap(view) || !('id' in next))
      navigate({ view: staysInView ? view : mapOf[viewOf(next)], stack: isOutside ? undefined : stack });
  };
  const onStack = (next: string | undefined): void => navigate({ view, stack: next, sort: route.sort });
  useKeys({ Escape: () => select() });
  useLayoutEffect(() => select(), [isMap(view) || view]);

  const content = (page: Page): VNode => {
    const panel = <Panel {...{ page, selection, results, problemsError }} onClose={() => select()} />;
    if (!isMap(view)) {
      const Table = pages[view];
      return (
        <>
          <Table {...{ page, route, navigate, query }} onOpen={setSelection} />
          {selection && panel}
        </>
      );
    }
    const shown = { model: page.model, stack, selection, results, pastMs: atMs && page.model.atMs, onSelect: select };
    return (
      <>
        {view === 'topology' ? (
          <Topology {...shown} />
        ) : (
          <ClusterMap {...{ ...shown, onStack, theme }} view={view === 'links' ? 'hosts' : 'services'} />
        )}
        {panel}
      </>
    );
  };
  const page: Page | undefined = model && {
    model,
    history,
    list,
    spanMs,
    setSpanMs,
    atMs,
    stack,
    theme,
    reveal,
    travel: setPastMs,
    openLogs: (id) => navigate({ view: 'logs', stack, service: model.services.find((one) => one.id === id)?.name }),
    actions: (target) =>
      access?.actor !== undefined && (
        <ActionButtons {...{ model, target }} isLive={status === liveStatus && !lacksQuorum} onChoose={setIntent} />
      ),
  };

  return (
    <>
      <Header
        {...{ model, route, navigate, query, theme, status, access, onStack }}
        problems={list?.problems}
        onQuery={setQuery}
        onSubmit={() => results?.[0] && reveal(results[0].selection)}
        onTheme={toggleTheme}
      />
      {error && (
        <p class="banner" role="alert">
          <b>Connection lost.</b> {model && `This is the state at ${clockTime(model.atMs)}.`} Retrying: {error}
        </p>
      )}
      {lacksQuorum && (
        <p class="banner no-quorum failed" role="alert">
          <b>{quorum ? capitalized(quorum.title) : 'No quorum'}</b>
          {quorum?.cause ?? 'The connected manager cannot reach a leader, so nothing is deployed or replaced'}. This
          page shows as running only what the hosts still report. Run <code>{quorum?.command ?? 'tsctl status'}</code>
        </p>
      )}
      {page && !isMap(view) && error === undefined && <ProblemBar page={page} error={problemsError} />}
      <main class={`${isMap(view) ? '' : 'full'} ${error ? 'stale' : ''}`}>{page && content(page)}</main>
      {isMap(view) && <TimeSlider history={history.data} atMs={atMs} onChange={setPastMs} />}
      {intent && (
        <Confirmation
          {...{ intent, actor: access?.actor ?? '', context: model?.context ?? '' }}
          onClose={() => setIntent(undefined)}
        />
      )}
    </>
  );
}

import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { viewOf, type Selection, type ViewName } from '../view/graph.ts';
import { modelOf } from '../view/model.ts';
import { problemsOf } from '../view/problems.ts';
import { search } from '../view/search.ts';
import { clockTime } from '../view/text.ts';
import { Header } from './header.tsx';
import { ClusterMap } from './map/cluster-map.tsx';
import { Panel } from './panel/panel.tsx';
import { useTheme } from './theme.ts';
import { Timeline } from './timeline.tsx';
import { useKeys } from './use-keys.ts';
import { useRequest } from './use-request.ts';

const snapshotPeriodMs = 2000;
const historyPeriodMs = 5000;

export function App(): VNode {
  const [theme, toggleTheme] = useTheme();
  const [atMs, setAtMs] = useState<number>();
  const [view, showView] = useState<ViewName>('services');
  const [stack, onStack] = useState<string>();
  const [selection, setSelection] = useState<Selection>();
  const [query, setQuery] = useState('');

  const snapshot = useRequest('snapshot', { at: atMs }, atMs === undefined ? snapshotPeriodMs : undefined);
  const history = useRequest('history', {}, historyPeriodMs);
  // A past snapshot is loaded once, so only the history can tell that the connection is lost.
  const error = snapshot.error ?? (atMs === undefined ? undefined : history.error);
  const model = useMemo(() => snapshot.data && modelOf(snapshot.data), [snapshot.data]);
  const problems = useMemo(() => (model ? problemsOf(model) : []), [model]);
  const results = useMemo(() => (model && query.trim() ? search(model, query) : undefined), [model, query]);

  const liveStatus = model?.warnings.length ? 'Incomplete' : 'Live';

  const select = (next?: Selection): void => {
    setQuery('');
    setSelection(next);
  };
  const reveal = (next: Selection): void => {
    select(next);
    showView(viewOf(next));
  };
  useKeys({ Escape: () => select() });
  // Open on the view that shows the first problem.
  useLayoutEffect(() => problems[0] && showView(viewOf(problems[0].selection)), [model === undefined]);

  return (
    <>
      <Header
        {...{ model, view, problems, query, theme }}
        status={error ? 'Disconnected' : snapshot.isLoading ? 'Loading' : atMs === undefined ? liveStatus : 'History'}
        onView={showView}
        onQuery={setQuery}
        onSubmit={() => results?.[0] && reveal(results[0].selection)}
        onTheme={toggleTheme}
      />
      {error && (
        <p class="banner" role="alert">
          <b>Connection lost.</b> {model && `This is the state at ${clockTime(model.atMs)}.`} Retrying: {error}
        </p>
      )}
      <main class={error ? 'stale' : ''}>
        {model && (
          <>
            <ClusterMap
              {...{ model, view, stack, onStack, selection, results, theme }}
              pastMs={atMs && model.atMs}
              onSelect={select}
            />
            <Panel
              page={{ model, atMs, theme, reveal, travel: setAtMs }}
              {...{ selection, results, problems, history }}
              onClose={() => select()}
            />
          </>
        )}
      </main>
      <Timeline history={history.data} atMs={atMs} onChange={setAtMs} />
    </>
  );
}

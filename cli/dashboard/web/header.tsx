import type { VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Entry } from '../view/entries.ts';
import { viewOf, type ViewName } from '../view/graph.ts';
import { worstHealth } from '../view/health.ts';
import type { Model } from '../view/model.ts';
import { counted } from '../view/text.ts';
import type { Theme } from './theme.ts';
import { useKeys } from './use-keys.ts';

interface HeaderProps {
  readonly model: Model | undefined;
  readonly view: ViewName;
  readonly problems: readonly Entry[];
  readonly query: string;
  readonly theme: Theme;
  readonly status: 'Live' | 'Incomplete' | 'History' | 'Loading' | 'Disconnected';
  readonly onView: (view: ViewName) => void;
  readonly onQuery: (query: string) => void;
  readonly onSubmit: () => void;
  readonly onTheme: () => void;
}

const shortcuts = {
  's, h': 'Service view, host view',
  '/': 'Search',
  'Tab, Enter': 'Move between boxes and edges, open one',
  Esc: 'Close the panel or the group',
  'Arrows, +, -': 'Pan and zoom',
  'f, r': 'Fit the map, rearrange it',
  '[, ], l': 'Earlier, later, live',
  t: 'Light or dark theme',
};

export function Header({
  model,
  view,
  problems,
  query,
  theme,
  status,
  onView,
  onQuery,
  onSubmit,
  onTheme,
}: HeaderProps): VNode {
  const input = useRef<HTMLInputElement>(null);
  const help = useRef<HTMLDivElement>(null);
  useKeys({
    s: () => onView('services'),
    h: () => onView('hosts'),
    t: onTheme,
    '/': () => input.current?.select(),
    '?': () => help.current?.togglePopover(),
  });
  useEffect(() => {
    const state = status === 'Live' && problems.length > 0 ? counted(problems.length, 'problem') : status;
    document.title = `${state} · Tallship`;
  });
  const tab = (name: ViewName, title: string): VNode => {
    const own = problems.filter(({ selection }) => viewOf(selection) === name);
    return (
      <button aria-pressed={view === name} onClick={() => onView(name)}>
        {title}{' '}
        {own.length > 0 && (
          <span class={`badge ${worstHealth(own)}`} title={counted(own.length, 'problem')}>
            {own.length}
          </span>
        )}
      </button>
    );
  };
  return (
    <header>
      <h1>
        <img src="icon.svg" alt="" /> Tallship <small title="Context">{model?.context}</small>
      </h1>
      <nav aria-label="View">
        {tab('services', 'Services')}
        {tab('hosts', 'Hosts')}
      </nav>
      <input
        ref={input}
        type="search"
        aria-label="Search"
        placeholder="Search names, addresses, labels  ( / )"
        value={query}
        onInput={({ currentTarget }) => onQuery(currentTarget.value)}
        onKeyDown={({ key, currentTarget }) => {
          if (key === 'Enter') onSubmit();
          if (key === 'Enter' || key === 'Escape') currentTarget.blur();
          if (key === 'ArrowDown') document.querySelector<HTMLElement>('aside .entry')?.focus();
        }}
      />
      <span role="status" class={`status ${status.toLowerCase()}`}>
        {status}
      </span>
      <button onClick={onTheme}>{theme === 'dark' ? 'Light' : 'Dark'}</button>
      <button popovertarget="help" aria-label="Keyboard shortcuts">
        ?
      </button>
      <div id="help" popover="auto" ref={help}>
        <h2>Keyboard shortcuts</h2>
        <dl>{Object.entries(shortcuts).map(([keys, action]) => [<dt>{keys}</dt>, <dd>{action}</dd>])}</dl>
        <a href="licenses.txt">Third-party licences</a>
      </div>
    </header>
  );
}

import type { VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Problem } from '../api.ts';
import type { TableResponses } from '../tables-api.ts';
import type { Model } from '../view/model.ts';
import { badgesOf } from '../view/problems.ts';
import { byName, capitalized, counted } from '../view/text.ts';
import { hrefOf, isMap, views, type Navigate, type Route, type View } from './route.ts';
import type { Theme } from './theme.ts';
import { useKeys } from './use-keys.ts';

interface HeaderProps {
  readonly model: Model | undefined;
  readonly route: Route;
  readonly navigate: Navigate;
  readonly access: TableResponses['access'] | undefined;
  readonly problems: readonly Problem[] | undefined;
  readonly query: string;
  readonly theme: Theme;
  readonly status: 'Live' | 'Incomplete' | 'History' | 'Loading' | 'Disconnected';
  readonly onStack: (stack: string | undefined) => void;
  readonly onQuery: (query: string) => void;
  readonly onSubmit: () => void;
  readonly onTheme: () => void;
}

const shortcuts = {
  '1 to 9': 'Switch the view',
  's, h': 'Map of services, links between hosts',
  '/': 'Search',
  'Tab, Enter': 'Move between boxes and edges, open one',
  Esc: 'Close the panel or the group',
  'Arrows, +, -': 'Pan and zoom',
  'f, r': 'Fit the map, rearrange it',
  '[, ], l': 'Earlier, later, live',
  t: 'Light or dark theme',
};

export function Header(props: HeaderProps): VNode {
  const { model, route, navigate, access, problems = [], query, theme, status, onQuery, onSubmit, onTheme } = props;
  const { view, stack } = route;
  const show = (next: View) => () => navigate({ view: next, stack });
  const input = useRef<HTMLInputElement>(null);
  const help = useRef<HTMLDivElement>(null);
  useKeys({
    ...Object.fromEntries(views.map((one, index) => [index + 1, show(one)])),
    s: show('map'),
    h: show('links'),
    t: onTheme,
    '/': () => input.current?.select(),
    '?': () => help.current?.togglePopover(),
  });
  useEffect(() => {
    const state = status === 'Live' && problems.length > 0 ? counted(problems.length, 'problem') : status;
    document.title = `${state} · Tallship`;
  });
  const badges = badgesOf(problems, model?.hosts ?? []);
  const tab = (name: View): VNode => {
    const badge = badges[name];
    return (
      <a aria-current={view === name ? 'page' : undefined} href={hrefOf({ view: name, stack })}>
        {capitalized(name)}{' '}
        {badge && (
          <span class={`badge ${badge.health}`} title={badge.title}>
            {badge.text}
          </span>
        )}
      </a>
    );
  };
  return (
    <header>
      <h1>
        <img src="icon.svg" alt="" /> Tallship <small title="Context">{model?.context}</small>
      </h1>
      <nav aria-label="View">{views.map(tab)}</nav>
      <StackFilter {...props} />
      <input
        ref={input}
        type="search"
        aria-label="Search"
        placeholder={`${isMap(view) ? 'Search' : 'Filter'}  ( / )`}
        hidden={view === 'logs'}
        value={query}
        onInput={({ currentTarget }) => onQuery(currentTarget.value)}
        onKeyDown={({ key, currentTarget }) => {
          if (key === 'Enter') onSubmit();
          if (key === 'Enter' || key === 'Escape') currentTarget.blur();
          if (key === 'ArrowDown') document.querySelector<HTMLElement>('aside .entry')?.focus();
        }}
      />
      <small
        class="access"
        title={
          access?.actor
            ? `Changes are recorded as ${access.actor}`
            : 'To make changes, run tsctl dashboard --allow-changes'
        }
      >
        {access && (access.actor ? 'Changes allowed' : 'Read-only')}
      </small>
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

/**
 * The stack selector. Option values start with `=`, so that the empty stack name, which means services outside any stack, differs from "All
 * stacks".
 */
function StackFilter({ model, route: { stack }, onStack }: HeaderProps): VNode {
  const names = new Set([
    ...(model?.services.map((service) => service.stack) ?? []),
    ...(stack === undefined ? [] : [stack]),
  ]);
  return (
    <select
      aria-label="Stack"
      class={stack === undefined ? '' : 'filtered'}
      value={stack === undefined ? '' : `=${stack}`}
      onChange={({ currentTarget: { value } }) => onStack(value === '' ? undefined : value.slice(1))}
    >
      <option value="">All stacks</option>
      {[...names]
        .sort((a, b) => byName({ name: a }, { name: b }))
        .map((name) => (
          <option value={`=${name}`}>{name || 'No stack'}</option>
        ))}
    </select>
  );
}

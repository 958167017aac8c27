import { useEffect, useState } from 'preact/hooks';

export const views = [
  'topology',
  'map',
  'links',
  'services',
  'hosts',
  'volumes',
  'domains',
  'logs',
  'timeline',
] as const;
export type View = (typeof views)[number];

export const mapOf = { services: 'map', hosts: 'links' } as const;

export function isMap(view: View): view is 'topology' | 'map' | 'links' {
  return view === 'topology' || view === 'map' || view === 'links';
}

/** The page's address, such as `#logs?stack=shop&service=shop_web`. A fragment never reaches the server. */
export interface Route {
  readonly view: View;
  /** The stack filter. Undefined selects all stacks, and an empty string selects the services that belong to no stack. */
  readonly stack?: string | undefined;
  /** The name of the service that the log view shows. `task` and `search` are that view's task filter and search text. */
  readonly service?: string | undefined;
  readonly task?: string | undefined;
  readonly search?: string | undefined;
  /** The title of the column to sort by, with a leading `-` for the reverse order. */
  readonly sort?: string | undefined;
}

const keys = ['stack', 'service', 'task', 'search', 'sort'] as const;

function currentRoute(): Route {
  const [, name, query] = /^#([^?]*)(.*)$/.exec(location.hash) ?? [];
  const parameters = new URLSearchParams(query);
  const pairs = keys.map((key) => [key, parameters.get(key) ?? undefined] as const);
  return { ...Object.fromEntries(pairs), view: views.find((view) => view === name) ?? 'topology' };
}

export function hrefOf(route: Route): string {
  const pairs = keys.flatMap((key) => (route[key] === undefined ? [] : [[key, route[key]]]));
  return `#${route.view}${pairs.length === 0 ? '' : '?'}${new URLSearchParams(pairs).toString()}`;
}

/** Goes to a route. With `replace`, the browser's history gets no new entry for the Back button. */
export type Navigate = (route: Route, how?: 'replace') => void;

export function useRoute(): readonly [Route, Navigate] {
  const [route, setRoute] = useState(currentRoute);
  useEffect(() => {
    const update = (): void => setRoute(currentRoute());
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  const navigate: Navigate = (next, how) => {
    if (hrefOf(next) !== location.hash) history[how ? 'replaceState' : 'pushState'](null, '', hrefOf(next));
    setRoute(next);
  };
  return [route, navigate];
}

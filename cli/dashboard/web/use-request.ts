import { useEffect, useState } from 'preact/hooks';
import type { Responses as MapResponses } from '../api.ts';
import type { TableResponses } from '../tables-api.ts';
import { pollFilter } from '../view/polls.ts';

type Responses = MapResponses & TableResponses;

export interface Result<T> {
  /** The last successful response. It is kept after an error, and while a request with other parameters loads. */
  readonly data?: T | undefined;
  readonly error?: string | undefined;
  readonly isLoading: boolean;
}

const retryMs = 2000;
/** The delay before a request is sent, so that dragging the slider does not send a request for every step. */
const debounceMs = 80;
const readTimeoutMs = 15_000;
/** The graphs have a longer timeout, because the manager reads a day of every node's reports for them. */
const usageTimeoutMs = 90_000;
/** The timeouts of the POST requests. `apply` has a day, because a drain waits for the node's volumes to move. */
const postTimeoutsMs: Partial<Record<keyof Responses, number>> = { trace: 90_000, plan: 90_000, apply: 86_400_000 };

export const unreachable = 'tsctl dashboard does not respond; if it has exited, start it again and open the new URL';

/** Calls the server, and again every `periodMs` if given. Failed reads are retried. A hidden tab does not poll. */
export function useRequest<Path extends keyof Responses>(
  path: Path,
  parameters: Readonly<Record<string, string | number | undefined>>,
  periodMs?: number,
): Result<Responses[Path]> {
  const pairs = Object.entries(parameters).flatMap(([key, value]) => (value === undefined ? [] : [[key, `${value}`]]));
  const query = new URLSearchParams(pairs).toString();
  const url = `${path}?${query}`;
  const [state, setState] = useState<{ url?: string; data?: Responses[Path] | undefined; error?: string }>({});
  useEffect(() => {
    const stopped = new AbortController();
    let timer = 0;
    const isShown = pollFilter();
    const schedule = (delayMs: number): void => {
      timer = window.setTimeout(() => (document.hidden ? schedule(250) : void load()), delayMs);
    };
    const load = async (): Promise<void> => {
      const outcome = await request<Responses[Path]>(path, query, stopped.signal);
      if (stopped.signal.aborted) return;
      if (isShown('error' in outcome, Date.now())) setState(({ data }) => ({ url, data, ...outcome }));
      const delayMs = 'error' in outcome && !(path in postTimeoutsMs) ? (periodMs ?? retryMs) : periodMs;
      if (delayMs !== undefined) schedule(delayMs);
    };
    schedule(debounceMs);
    return () => {
      stopped.abort();
      clearTimeout(timer);
    };
  }, [url, periodMs]);
  return { ...state, isLoading: state.url !== url };
}

export async function request<T>(
  path: keyof Responses,
  query: string,
  stopped?: AbortSignal,
): Promise<{ data: T } | { error: string }> {
  const timeout = AbortSignal.timeout(postTimeoutsMs[path] ?? (path === 'usage' ? usageTimeoutMs : readTimeoutMs));
  const signal = stopped ? AbortSignal.any([stopped, timeout]) : timeout;
  try {
    const response = await fetch(`api/${path}?${query}`, { method: path in postTimeoutsMs ? 'POST' : 'GET', signal });
    return response.ok ? { data: (await response.json()) as T } : { error: await response.text() };
  } catch {
    return { error: unreachable };
  }
}

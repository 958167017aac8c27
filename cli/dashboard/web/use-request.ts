import { useEffect, useState } from 'preact/hooks';
import type { Responses } from '../api.ts';

export interface Result<T> {
  /** The last good response. It stays after an error, and while other parameters load. */
  readonly data?: T | undefined;
  readonly error?: string | undefined;
  readonly isLoading: boolean;
}

const retryMs = 2000;
/** Dragging the slider should not send a request for every step. */
const debounceMs = 80;
const timeoutMs = { read: 15_000, trace: 90_000 };

/** Calls the server, and again every `periodMs` if given. Failed reads are retried. A hidden tab does not poll. */
export function useRequest<Path extends keyof Responses>(
  path: Path,
  parameters: Readonly<Record<string, string | number | undefined>>,
  periodMs?: number,
): Result<Responses[Path]> {
  const pairs = Object.entries(parameters).flatMap(([key, value]) => (value === undefined ? [] : [[key, `${value}`]]));
  const url = `api/${path}?${new URLSearchParams(pairs).toString()}`;
  const [state, setState] = useState<{ url?: string; data?: Responses[Path] | undefined; error?: string }>({});
  useEffect(() => {
    const stopped = new AbortController();
    let timer = 0;
    const schedule = (delayMs: number): void => {
      timer = setTimeout(() => (document.hidden ? schedule(250) : void load()), delayMs);
    };
    const load = async (): Promise<void> => {
      const outcome = await request<Responses[Path]>(url, path === 'trace', stopped.signal);
      if (stopped.signal.aborted) return;
      setState(({ data }) => ({ url, data, ...outcome }));
      const delayMs = 'error' in outcome && path !== 'trace' ? (periodMs ?? retryMs) : periodMs;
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

async function request<T>(
  url: string,
  isTrace: boolean,
  stopped: AbortSignal,
): Promise<{ data: T } | { error: string }> {
  const signal = AbortSignal.any([stopped, AbortSignal.timeout(isTrace ? timeoutMs.trace : timeoutMs.read)]);
  try {
    const response = await fetch(url, { method: isTrace ? 'POST' : 'GET', signal });
    return response.ok ? { data: (await response.json()) as T } : { error: await response.text() };
  } catch {
    return { error: 'tsctl dashboard does not respond; if it has exited, start it again and open the new URL' };
  }
}

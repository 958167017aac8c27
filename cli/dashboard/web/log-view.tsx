import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { Service } from '../api.ts';
import { logEntriesMax, type LogBatch, type LogEntry } from '../tables-api.ts';
import { clockTime } from '../view/text.ts';
import { errorText } from './panel/parts.tsx';
import { isInStack, type TableProps } from './tables/table.tsx';
import { useKeys } from './use-keys.ts';
import { useLog } from './use-log.ts';

export function LogView(props: TableProps): VNode {
  const { page, route } = props;
  const services = page.model.services.filter((one) => isInStack(route, one.stack) || one.name === route.service);
  const service = route.service === undefined ? services[0] : services.find(({ name }) => name === route.service);
  if (service !== undefined) return <Log {...{ ...props, service, services }} key={service.id} />;
  return <p class="nothing">{route.service ? `No such service: ${route.service}` : 'No services'}</p>;
}

type LogProps = TableProps & { readonly service: Service; readonly services: readonly Service[] };

function Log({ page: { model }, route, navigate, service, services }: LogProps): VNode {
  const { task = '', search = '' } = route;
  const [untilMs, setUntilMs] = useState<number>();
  const [attempt, setAttempt] = useState(0);
  const log = useLog({ serviceId: service.id, task, search, untilMs }, attempt);
  // The lines that stay on screen while the user has paused or scrolled up. Undefined while the view follows the log.
  const [held, setHeld] = useState<readonly LogEntry[]>();
  const entries = held ?? log.entries;
  const [box, input] = [useRef<HTMLDivElement>(null), useRef<HTMLInputElement>(null)];
  useKeys({ '/': () => input.current?.select() });
  useLayoutEffect(() => setHeld(undefined), [task, search, untilMs]);
  useLayoutEffect(() => (held ? undefined : box.current?.scrollTo(0, box.current.scrollHeight)), [entries, held]);
  const lines = useMemo(() => entries.map((entry) => <Line {...{ entry, search }} key={entry.key} />), [entries]);

  const hosts = new Map(
    model
      .tasksOf(service.id)
      .map(({ name, hostId }) => [name.slice(service.name.length + 1), model.hostsById.get(hostId)?.name]),
  );
  const isFollowing = untilMs === undefined && held === undefined && log.end === undefined;
  const isReading = log.end === undefined && log.isCaughtUp !== true;
  const state = untilMs ? `until ${clockTime(untilMs)}` : isFollowing ? 'following' : 'paused';
  const follow = (): void => {
    setUntilMs(undefined);
    setHeld(isFollowing ? entries : undefined);
    if (log.end !== undefined) setAttempt(attempt + 1);
  };
  const change = (fields: Partial<typeof route>): void =>
    navigate({ ...route, service: service.name, ...fields }, 'replace');
  return (
    <section class="log-view" aria-label="Log">
      <div class="toolbar">
        <select
          aria-label="Service"
          value={service.name}
          onChange={({ currentTarget }) => navigate({ ...route, service: currentTarget.value, task: undefined })}
        >
          {[...Map.groupBy(services, ({ stack }) => stack)].map(([stack, own]) => (
            <optgroup label={stack || 'No stack'}>
              {own.map(({ name }) => (
                <option value={name}>{name}</option>
              ))}
            </optgroup>
          ))}
        </select>
        <select
          aria-label="Task"
          value={task}
          onChange={({ currentTarget }) => change({ task: currentTarget.value || undefined })}
        >
          <option value="">All tasks</option>
          {[...new Set([...hosts.keys(), task])].filter(Boolean).map((one) => (
            <option value={one}>
              Task {one} {hosts.get(one) && `on ${hosts.get(one)}`}
            </option>
          ))}
        </select>
        <input
          ref={input}
          type="search"
          aria-label="Search the log"
          placeholder="Search the whole log  ( / )"
          maxLength={200}
          value={search}
          onInput={({ currentTarget }) => change({ search: currentTarget.value || undefined })}
        />
        <label>
          Until{' '}
          <input
            type="datetime-local"
            step={1}
            ref={(field) => {
              // Set the value only while the field has no focus, because setting it would clear the parts that the user is still typing.
              if (field && field !== document.activeElement) field.value = localTime(untilMs);
            }}
            onChange={({ currentTarget }) =>
              setUntilMs((before) => Math.max(0, Date.parse(currentTarget.value) + 999) || before)
            }
          />
        </label>
        <button class={isFollowing ? '' : 'primary'} onClick={follow}>
          {isFollowing ? 'Pause' : 'Follow'}
        </button>
      </div>
      <div
        class="log-lines"
        ref={box}
        tabIndex={0}
        onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
          if (scrollHeight - scrollTop - clientHeight > 40 && untilMs === undefined) setHeld(entries);
        }}
      >
        {entries.length === logEntriesMax && (
          <button onClick={() => setUntilMs(entries[0]?.atMs)}>Earlier lines</button>
        )}
        {lines}
        {entries.length === 0 && (
          <p class="nothing">
            {isReading ? 'Reading the log…' : `No ${search ? 'matching ' : ''}lines${log.end ? '' : ' so far'}`}
          </p>
        )}
      </div>
      <p class={`log-state ${log.end?.error ? 'failed' : ''}`}>
        {summaryOf({ ...log, entries }, search)} ·{' '}
        {log.end?.error === undefined ? (isReading ? 'reading…' : state) : errorText(model, log.end.error)}
      </p>
    </section>
  );
}

function summaryOf({ entries: { length }, read }: LogBatch, search: string): string {
  const count = `${length === logEntriesMax ? 'The newest ' : ''}${length.toLocaleString('en')}`;
  if (search === '') return `${count} ${length === 1 ? 'line' : 'lines'}`;
  return `${count} ${length === 1 ? 'match' : 'matches'} in ${read.toLocaleString('en')} lines`;
}

/** Formats a time as the value of a `datetime-local` input. */
function localTime(atMs: number | undefined): string {
  if (atMs === undefined) return '';
  return new Date(atMs - new Date(atMs).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

function Line({ entry, search }: { readonly entry: LogEntry; readonly search: string }): VNode {
  const { atMs, task, text, stream } = entry;
  const parts = search === '' ? [text] : text.split(new RegExp(`(${search.replaceAll(/\W/g, '\\$&')})`, 'i'));
  return (
    <div class={stream}>
      <time>
        {clockTime(atMs)}.{String(atMs % 1000).padStart(3, '0')}
      </time>
      <small title={stream === 'stderr' ? 'Standard error' : undefined}>#{task}</small>
      <span>{parts.map((part, index) => (index % 2 === 0 ? part : <mark>{part}</mark>))}</span>
    </div>
  );
}

import type { VNode } from 'preact';
import type { Outage } from '../../api.ts';
import type { TimelineEvent } from '../../tables-api.ts';
import { outageEntry } from '../../view/outages.ts';
import { capitalized, clockTime, counted } from '../../view/text.ts';
import { HealthIcon } from '../icons.tsx';
import { useRequest } from '../use-request.ts';
import { Table, type Column, type TableProps } from './table.tsx';

type Row = TimelineEvent & { readonly id: string; readonly words: string[] };

const periodMs = 3000;
/**
 * How long after an event the map is shown, so that the map includes the event's effect. The history records a change within about a
 * second.
 */
const recordedMs = 2000;
const iconLabels = { ok: 'success', unknown: 'information', degraded: 'warning', failed: 'failure' };

function outageEvent(outage: Outage): TimelineEvent {
  const { title, detail, health } = outageEntry(outage);
  return { atMs: outage.startMs, type: 'link', health, title: `link ${title}`, detail, actor: '' };
}

export function TimelineTable(props: TableProps): VNode {
  const { page, route, navigate } = props;
  const { data, error } = useRequest('timeline', {}, periodMs);
  const { oldestMs = Infinity, nowMs = 0, outages = [] } = page.history.data ?? {};
  const rows =
    data &&
    [...data.events, ...outages.map(outageEvent)]
      .sort((a, b) => b.atMs - a.atMs)
      .map((event, index, { length }) => ({
        ...event,
        id: `${length - index}`,
        words: [event.type, event.title, event.detail, event.actor],
      }));
  const showOnMap = ({ atMs, type }: Row): void => {
    page.travel(atMs + recordedMs < nowMs ? atMs + recordedMs : undefined);
    navigate({ view: type === 'node' || type === 'link' ? 'links' : 'map', stack: route.stack });
  };
  const columns: Column<Row>[] = [
    {
      title: 'Time',
      key: ({ atMs }) => atMs,
      cell: (row) =>
        row.atMs < oldestMs ? (
          <time>{clockTime(row.atMs)}</time>
        ) : (
          <button class="name plain" title="Show the map at this time" onClick={() => showOnMap(row)}>
            {clockTime(row.atMs)}
          </button>
        ),
    },
    {
      title: 'Event',
      class: 'prose',
      cell: ({ health, title, detail }) => [
        <HealthIcon health={health} label={iconLabels[health]} />,
        <b> {capitalized(title)}</b>,
        detail && <div class="reason">{detail}</div>,
      ],
    },
    { title: 'Type', key: ({ type }) => type, cell: ({ type }) => type },
    { title: 'By', key: ({ actor }) => actor || undefined, cell: ({ actor }) => actor || undefined },
  ];
  const summary = (shown: readonly Row[]): VNode => (
    <>
      <small>{counted(shown.length, 'event')}</small>
      {oldestMs < Infinity && <small class="aside">Events before {clockTime(oldestMs)} may be missing</small>}
    </>
  );
  return (
    <Table
      {...{ ...props, rows, columns, summary }}
      title="Timeline"
      empty="Nothing has happened yet"
      error={error ?? (data?.warning || page.history.error)}
      isOrdered
    />
  );
}

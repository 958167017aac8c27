import type { VNode } from 'preact';
import { decimalSize } from '../../../output/units.ts';
import type { Problem } from '../../api.ts';
import type { Volume } from '../../tables-api.ts';
import { worstFirst } from '../../view/health.ts';
import { rated } from '../../view/problems.ts';
import { byName, counted } from '../../view/text.ts';
import { useRequest } from '../use-request.ts';
import { Chip, severity, State, Table, Titles, type Column, type TableProps } from './table.tsx';

const periodMs = 5000;

const columns: Column<Volume & { readonly entries: readonly Problem[] }>[] = [
  {
    title: 'Protection',
    key: ({ verdict }) => severity[verdict.health],
    cell: ({ verdict }) => <State {...verdict} />,
  },
  {
    title: 'Volume',
    class: 'text',
    key: ({ name }) => name,
    cell: ({ name, source, services }) => [
      <div title={source}>
        <b>{name}</b>
      </div>,
      <small>{services.join(', ') || 'no service is pinned to it'}</small>,
    ],
  },
  { title: 'Host', key: ({ host }) => host, cell: ({ host }) => host },
  {
    title: 'Other copies',
    key: ({ standbys }) => standbys.length,
    cell: ({ standbys }) =>
      standbys.length === 0 ? (
        <small>none</small>
      ) : (
        standbys.map(({ host, text, health }) => (
          <div>
            <State health={health} text={`${host}, ${text}`} />
          </div>
        ))
      ),
  },
  {
    title: 'Last backup',
    key: ({ backup }) => backup.atMs,
    cell: ({ backup }) =>
      backup.bytes === undefined ? (
        <small>none</small>
      ) : (
        [<State {...backup} />, <small> {decimalSize(backup.bytes)}</small>]
      ),
  },
  {
    title: 'Details',
    cell: ({ entries, reasons }) => [
      <Titles entries={entries} />,
      reasons.map((reason) => <div class="reason">{reason}</div>),
    ],
  },
];

export function VolumeTable(props: TableProps): VNode {
  const { data, error } = useRequest('volumes', {}, periodMs);
  const { services } = props.page.model;
  const stacks = new Map(services.map(({ name, stack }) => [name, stack]));
  // A volume appears under the stacks that use it, or else under its owner.
  const stacksOf = (volume: Volume): string[] => {
    const own = new Set(volume.services.flatMap((name) => stacks.get(name) ?? []));
    return own.size > 0 ? [...own] : [volume.stack ?? ''];
  };
  const { problems = [], risks = [] } = props.page.list ?? {};
  const about = (entries: readonly Problem[], { name, source }: Volume): Problem[] =>
    entries.filter(({ object }) => object === source || object === name);
  const rows = data?.volumes.toSorted(byName).map((volume) => ({
    ...volume,
    id: `${volume.host} ${volume.source}`,
    health: rated(volume.verdict, about(problems, volume)).health,
    entries: about([...problems, ...risks], volume),
    stack: stacksOf(volume).find((stack) => stack === props.route.stack) ?? stacksOf(volume)[0] ?? '',
    words: [volume.name, volume.host, volume.verdict.text, ...volume.services],
  }));
  const summary = (shown: readonly Volume[]): VNode => (
    <>
      <small>{counted(shown.length, 'volume')}</small>
      {[...Map.groupBy(worstFirst(shown.map(({ verdict }) => verdict)), ({ text }) => text).values()].map(
        ([first, ...rest]) =>
          first && <Chip count={1 + rest.length} text={first.text.toLowerCase()} health={first.health} />,
      )}
      <span class="aside">{data && <State {...data.backups} />}</span>
    </>
  );
  return (
    <Table {...{ ...props, rows, columns, error, summary }} isGrouped needsLeader title="Volumes" empty="No volumes" />
  );
}

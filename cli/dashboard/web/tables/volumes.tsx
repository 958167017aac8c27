import type { VNode } from 'preact';
import { decimalSize } from '../../../output/units.ts';
import type { Volume } from '../../tables-api.ts';
import { isFaulty } from '../../view/health.ts';
import { backupSummary, ofBackups, tally, volumeRow, type VolumeRow } from '../../view/rows.ts';
import { byName, counted } from '../../view/text.ts';
import { useRequest } from '../use-request.ts';
import { Chip, severity, State, Table, Titles, type Column, type TableProps } from './table.tsx';

const periodMs = 5000;

const columns: Column<VolumeRow>[] = [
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
  const list = props.page.list ?? {};
  const rows = data?.volumes
    .toSorted(byName)
    .map((volume) => volumeRow(volume, list, services))
    .map((volume) => ({
      ...volume,
      id: `${volume.host} ${volume.source}`,
      stack: stacksOf(volume).find((stack) => stack === props.route.stack) ?? stacksOf(volume)[0] ?? '',
      words: [volume.name, volume.host, volume.verdict.text, ...volume.services],
    }));
  const summary = (shown: readonly VolumeRow[]): VNode => (
    <>
      <small>{counted(shown.length, 'volume')}</small>
      {tally(shown.map(({ verdict }) => verdict)).map((state) => (
        <Chip {...state} />
      ))}
      <Chip
        count={shown.filter((row) => isFaulty(row) && !isFaulty(row.verdict)).length}
        text="with a problem"
        health="degraded"
      />
      <span class="aside">{data && <State {...backupSummary(data.backups, list)} />}</span>
    </>
  );
  return (
    <Table {...{ ...props, rows, columns, error, summary }} isGrouped needsLeader title="Volumes" empty="No volumes">
      {ofBackups(list).map((entry) => (
        <p class={`warning ${entry.health}`}>{`${entry.title}: ${entry.cause}`}</p>
      ))}
    </Table>
  );
}

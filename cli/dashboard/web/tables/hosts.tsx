import type { VNode } from 'preact';
import { binarySize } from '../../../output/units.ts';
import type { Host } from '../../api.ts';
import type { HostUsage, Share } from '../../tables-api.ts';
import { aroundHost } from '../../view/problems.ts';
import { counted } from '../../view/text.ts';
import { HealthIcon } from '../icons.tsx';
import { useRequest } from '../use-request.ts';
import {
  Chip,
  FaultChips,
  isInStack,
  Meter,
  Table,
  Titles,
  usagePeriodMs,
  type Column,
  type TableProps,
} from './table.tsx';

type Row = Host & Partial<HostUsage> & { readonly tasks: number; readonly words: string[] };

const bytes = ({ used, total }: Share): string => `${binarySize(used)} of ${binarySize(total)}`;
const cores = ({ used, total }: Share): string => `${used.toFixed(1)} of ${counted(total, 'core')}`;

function meter(title: string, field: keyof HostUsage, describe: (share: Share) => string): Column<Row> {
  return {
    title,
    key: ({ [field]: share }) => share && share.used / share.total,
    cell: ({ [field]: share }) => share && <Meter share={share} text={describe(share)} />,
  };
}

/** The table of hosts. With a stack filter, it lists only the hosts that run that stack's tasks. */
export function HostTable(props: TableProps): VNode {
  const { page, route, onOpen } = props;
  const { data, error } = useRequest('resources', {}, usagePeriodMs);
  const held = useRequest('floating-ips', {}, usagePeriodMs);
  const floatingIps = (held.error === undefined && !page.model.lacksQuorum && held.data) || [];
  const serviceIds = new Set(page.model.services.filter(({ stack }) => isInStack(route, stack)).map(({ id }) => id));
  const rows = page.model.hosts
    .map((host) => ({
      ...host,
      ...data?.hosts[host.id],
      tasks: page.model.tasksOf(host.id).filter(({ serviceId }) => serviceIds.has(serviceId)).length,
      words: [host.name, host.address, host.role, host.state, ...host.labels],
    }))
    .filter(({ tasks }) => route.stack === undefined || tasks > 0);
  const entries = [...(page.list?.problems ?? []), ...(page.list?.risks ?? [])];
  const columns: Column<Row>[] = [
    {
      title: 'Host',
      class: 'text',
      key: ({ name }) => name,
      cell: ({ id, name, health }) => (
        <button class="name" onClick={() => onOpen({ kind: 'host', id })}>
          <HealthIcon health={health} /> {name}
        </button>
      ),
    },
    {
      title: 'State',
      key: ({ state }) => state,
      cell: ({ id, name, state, availability }) => [
        state !== availability && `${state} `,
        availability && <span class="chip degraded">{availability === 'drain' ? 'drained' : 'paused'}</span>,
        <Titles entries={aroundHost(entries, { id, name })} />,
      ],
    },
    { title: 'Role', key: ({ role }) => role, cell: ({ role }) => role },
    {
      title: 'Address',
      key: ({ address }) => address,
      cell: ({ name, address }) => [
        address,
        floatingIps
          .filter(({ holder }) => holder === name)
          .map((ip) => (
            <div>
              <small>floating</small> {ip.address}
            </div>
          )),
      ],
    },
    { title: 'Tasks', class: 'number', key: ({ tasks }) => tasks, cell: ({ tasks }) => tasks },
    meter('CPU', 'cores', cores),
    meter('Memory', 'memoryBytes', bytes),
    meter('Disk', 'diskBytes', bytes),
    { title: '', class: 'buttons', cell: ({ id }) => page.actions?.({ kind: 'host', id }) ?? '' },
  ];
  const summary = (shown: readonly Row[]): VNode => (
    <>
      <small>
        {counted(shown.length, 'host')}
        {route.stack !== undefined && ' with tasks of this stack. Usage is that of the whole host.'}
      </small>
      <FaultChips rows={shown} />
      <Chip
        count={shown.filter(({ availability }) => availability === 'drain').length}
        text="drained"
        health="degraded"
      />
    </>
  );
  return (
    <Table {...{ ...props, rows, columns, error, summary }} title="Hosts" empty="No host runs a task of this stack" />
  );
}

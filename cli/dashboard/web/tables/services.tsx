import type { VNode } from 'preact';
import { binarySize } from '../../../output/units.ts';
import type { Service } from '../../api.ts';
import type { ServiceUsage } from '../../tables-api.ts';
import { isFaulty } from '../../view/health.ts';
import { describeLastRun, describeNextRun } from '../../view/jobs.ts';
import { ofService } from '../../view/problems.ts';
import { requestFigures } from '../../view/requests.ts';
import { byteRate, counted } from '../../view/text.ts';
import { HealthIcon } from '../icons.tsx';
import { RolloutBar } from '../panel/rollout.tsx';
import { hrefOf } from '../route.ts';
import { useRequest } from '../use-request.ts';
import { Chip, FaultChips, Table, Titles, usagePeriodMs, type Column, type TableProps } from './table.tsx';

type Row = Service & ServiceUsage & { readonly bytesPerSecond: number | undefined; readonly words: string[] };

export function ServiceTable(props: TableProps): VNode {
  const { model } = props.page;
  const { data, error } = useRequest('resources', {}, usagePeriodMs);
  const traffic = new Map<string, number>();
  for (const { from, to, bytesPerSecond } of model.flows)
    for (const id of new Set([from.id, to.id])) traffic.set(id, (traffic.get(id) ?? 0) + bytesPerSecond);
  const rows = model.services.map((service) => ({
    ...service,
    ...data?.services[service.id],
    bytesPerSecond: traffic.get(service.id),
    words: [service.name, service.image, service.ports, ...service.domains, ...service.labels],
  }));
  const summary = (shown: readonly Row[]): VNode => (
    <>
      <small>
        {counted(shown.length, 'service')} · {counted(shown.flatMap(({ id }) => model.tasksOf(id)).length, 'task')}
      </small>
      <FaultChips rows={shown} />
      <Chip count={shown.filter(({ progress }) => progress).length} text="rolling out" health="unknown" />
    </>
  );
  const empty = 'No services yet. Deploy some with: tsctl stack deploy';
  return <Table {...{ ...props, rows, error, summary, empty }} isGrouped title="Services" columns={columnsOf(props)} />;
}

function columnsOf({ page, route: { stack }, onOpen }: TableProps): Column<Row>[] {
  return [
    {
      title: 'Service',
      class: 'text',
      key: ({ name }) => name,
      cell: ({ id, name, health, stack: own }) => {
        const prefix = name.startsWith(`${own}_`) ? `${own}_` : '';
        return (
          <button class="name" title={name} onClick={() => onOpen({ kind: 'service', id })}>
            <HealthIcon health={health} />
            <span class="prefix">{prefix}</span>
            <span>{name.slice(prefix.length)}</span>
          </button>
        );
      },
    },
    {
      title: 'Replicas',
      key: ({ replicas }) => replicas?.wanted,
      cell: ({ replicas, state, job }) => {
        if (job) return [<div>{describeLastRun(job)}</div>, <small>{describeNextRun(job)}</small>];
        return replicas && state !== 'stopped'
          ? [`${replicas.running}/${replicas.wanted}`, replicas.isGlobal && <small> global</small>]
          : state;
      },
    },
    {
      title: 'Autoscaling',
      class: 'text',
      key: ({ autoscale }) => autoscale?.max,
      cell: ({ autoscale }) =>
        autoscale && (
          <span title={`${autoscale.targets}\n${autoscale.message}`}>
            {isFaulty(autoscale) && <HealthIcon health={autoscale.health} label={autoscale.message} />}
            {autoscale.min}–{autoscale.max} <small>{autoscale.targets}</small>
          </span>
        ),
    },
    {
      title: 'Image and rollout',
      class: 'text',
      key: ({ image }) => image,
      cell: ({ id, image, progress }) => {
        const risks = <Titles entries={ofService(page.list?.risks ?? [], id)} />;
        if (progress) return [<RolloutBar progress={progress} />, risks];
        const [problem] = ofService(page.list?.problems ?? [], id);
        // A task's stored message is shown only while the list is unknown.
        const task = page.list === undefined ? page.model.tasksOf(id).find(isFaulty) : undefined;
        const reason = (problem ? [problem.title, problem.cause] : [task?.state, task?.message])
          .filter(Boolean)
          .join(': ');
        // Replace the image's registry and path with an ellipsis, because the end of the name is the most informative part.
        return [
          <div title={image}>{image.replace(/^[^/]*[.:].*\//, '…/')}</div>,
          reason && <small title={reason}>{reason}</small>,
          risks,
        ];
      },
    },
    {
      title: 'CPU',
      class: 'number',
      key: ({ cpuPercent }) => cpuPercent,
      cell: ({ cpuPercent }) => (cpuPercent === undefined ? undefined : `${cpuPercent.toFixed(1)}%`),
    },
    {
      title: 'Memory',
      class: 'number',
      key: ({ memoryBytes }) => memoryBytes,
      cell: ({ memoryBytes: used, memoryLimitBytes: limit }) =>
        used === undefined ? undefined : (
          <span title={limit ? `Limit: ${binarySize(limit)}` : 'No limit'}>{binarySize(used)}</span>
        ),
    },
    {
      title: 'Traffic',
      class: 'number',
      key: ({ bytesPerSecond }) => bytesPerSecond,
      cell: ({ bytesPerSecond }) => (bytesPerSecond === undefined ? undefined : byteRate(bytesPerSecond)),
    },
    {
      title: 'Domain',
      class: 'text',
      key: ({ domains }) => domains[0],
      cell: ({ domains, requests }) =>
        domains[0] && [
          <div title={domains.join('\n')}>
            {domains[0]} {domains.length > 1 && <small>+{domains.length - 1}</small>}
          </div>,
          requests && <small>{requestFigures(requests).join(' · ')}</small>,
        ],
    },
    {
      title: '',
      class: 'buttons',
      cell: ({ id, name }) => [
        page.actions?.({ kind: 'service', id }),
        <a aria-label={`Logs of ${name}`} href={hrefOf({ view: 'logs', stack, service: name })}>
          Logs
        </a>,
      ],
    },
  ];
}

import type { VNode } from 'preact';
import type { Requests, Service } from '../../api.ts';
import type { Domain } from '../../tables-api.ts';
import { isFaulty } from '../../view/health.ts';
import { errorPercentOf } from '../../view/requests.ts';
import { domainHealth, tally } from '../../view/rows.ts';
import { counted, latency, percent, perSecond } from '../../view/text.ts';
import { HealthIcon } from '../icons.tsx';
import { useRequest } from '../use-request.ts';
import { FloatingIps } from './floating-ips.tsx';
import { Chip, severity, State, Table, type Column, type TableProps } from './table.tsx';

type Row = Domain & Pick<Service, 'id' | 'health' | 'requests'> & { readonly words: string[] };

const periodMs = 5000;
const dayMs = 86_400_000;

function figure(
  title: string,
  valueOf: (requests: Requests) => number | undefined,
  format: (value: number) => string,
): Column<Row> {
  const key = ({ requests }: Row): number | undefined => requests && valueOf(requests);
  const cell = (row: Row): string | undefined => {
    const value = key(row);
    return value === undefined ? undefined : format(value);
  };
  return { title, class: 'number', key, cell };
}

export function DomainTable(props: TableProps): VNode {
  const { page, onOpen } = props;
  const domains = useRequest('domains', {}, periodMs);
  const problems = page.list?.problems ?? [];
  const rows = domains.data?.map((domain): Row => {
    const { name, serviceId, service, route, certificate, options } = domain;
    return {
      ...domain,
      id: `${serviceId} ${name}`,
      health: domainHealth(domain, problems),
      requests: page.model.services.find(({ id }) => id === serviceId)?.requests,
      words: [name, service, route.text, certificate.text, ...options],
    };
  });
  const expiry = (atMs: number): string =>
    atMs < page.model.atMs
      ? new Date(atMs).toDateString().slice(4)
      : `${counted(Math.floor((atMs - page.model.atMs) / dayMs), 'day')} left`;
  const columns: Column<Row>[] = [
    {
      title: 'Domain',
      class: 'text',
      key: ({ name }) => name,
      cell: ({ name, health, error }) => [
        <div title={name}>
          <HealthIcon health={health} /> <b>{name}</b>
        </div>,
        error && <div class="reason">{error}</div>,
      ],
    },
    {
      title: 'Service',
      class: 'text',
      key: ({ service }) => service,
      cell: ({ service, serviceId: id }) => (
        <button class="name plain" onClick={() => onOpen({ kind: 'service', id })}>
          {service}
        </button>
      ),
    },
    {
      title: 'Route',
      key: ({ route }) => severity[route.health],
      cell: ({ route, options }) => [<State {...route} />, <div class="reason">{options.join(' · ')}</div>],
    },
    {
      title: 'Certificate',
      key: ({ certificate: { expiresAtMs } }) => expiresAtMs && new Date(expiresAtMs).toISOString(),
      cell: ({ certificate }) => [
        <State {...certificate} />,
        certificate.expiresAtMs && <small title={certificate.issuer}> {expiry(certificate.expiresAtMs)}</small>,
      ],
    },
    figure('Requests', (requests) => requests.perSecond, perSecond),
    figure('Errors', errorPercentOf, percent),
    figure('Latency p95', ({ latencyP95Ms }) => latencyP95Ms, latency),
  ];
  const summary = (shown: readonly Row[]): VNode => (
    <>
      <small>{counted(shown.length, 'domain')}</small>
      {tally(shown.map(({ route }) => ({ text: route.state, health: route.health })).filter(isFaulty)).map((state) => (
        <Chip {...state} />
      ))}
      <small class="aside">Requests of the last minute, counted per service, over all its domains</small>
    </>
  );
  const empty = 'No domains. Give a service the label tallship.domain.';
  return (
    <Table {...{ ...props, rows, columns, summary, empty }} title="Domains" error={domains.error} needsLeader>
      <FloatingIps problems={problems} />
    </Table>
  );
}

import type { VNode } from 'preact';
import { otherPeers } from '../../api.ts';
import { connectionEntry, linkEntry, serviceEntry, taskEntry } from '../../view/entries.ts';
import { worstFirst } from '../../view/health.ts';
import { describeServices } from '../../view/host-graph.ts';
import { aroundHost } from '../../view/problems.ts';
import { Graphs } from './graphs.tsx';
import { EntryList, Facts, Missing, type Page } from './parts.tsx';
import { OwnEntries } from './problems.tsx';

export interface ObjectProps {
  readonly page: Page;
  readonly id: string;
}

export function HostPanel({ page, id }: ObjectProps): VNode {
  const { model, reveal, actions } = page;
  const host = model.hostsById.get(id);
  if (host === undefined) return <Missing noun="host" />;
  const links = model.links.filter(({ from, to }) => from === host || to === host);
  const tasks = worstFirst(model.tasksOf(id)).map((task) => taskEntry(model, task, 'service'));
  return (
    <>
      <h2>{host.name}</h2>
      {actions?.({ kind: 'host', id })}
      <OwnEntries page={page} select={(entries) => aroundHost(entries, host)} />
      <Facts
        facts={{
          State: host.state,
          Role: host.role,
          Address: host.address,
          Services: describeServices(model, id),
          Labels: host.labels.join('\n'),
        }}
      />
      <Graphs page={page} kind="host" id={id} />
      <EntryList title="Links" entries={links.map(linkEntry)} onOpen={reveal} />
      <EntryList title="Tasks" entries={tasks} onOpen={reveal} />
    </>
  );
}

export function NetworkPanel({ page: { model, reveal }, id }: ObjectProps): VNode {
  const network = model.networks.find((one) => one.id === id);
  if (network === undefined) return <Missing noun="network" />;
  const services = model.services.filter(({ networkIds }) => networkIds.includes(id));
  return (
    <>
      <h2>{network.name}</h2>
      <Facts
        facts={{
          Driver: network.driver,
          Subnets: network.subnets.join('\n'),
          Layout: network.layout ?? '',
          Gateway: network.gateways?.join('\n') ?? '',
          Encryption: network.encrypted ? 'WireGuard' : 'none',
        }}
      />
      <EntryList title="Services" entries={worstFirst(services).map(serviceEntry)} onOpen={reveal} />
    </>
  );
}

export function PeerPanel(props: ObjectProps): VNode {
  const domains = props.page.model.services.flatMap((service) =>
    service.domains.map((title) => ({ ...serviceEntry(service), title, detail: service.name })),
  );
  return (
    <>
      <h2>{new Map(Object.entries(otherPeers)).get(props.id)}</h2>
      {props.id === 'clients' && <EntryList title="Domains" entries={domains} onOpen={props.page.reveal} />}
      <Connections {...props} />
    </>
  );
}

export function Connections({ page: { model, reveal }, id }: ObjectProps): VNode {
  const own = model.connections.filter(({ from, to }) => from.id === id || to.id === id);
  return <EntryList title="Traffic" entries={own.map(connectionEntry)} onOpen={reveal} />;
}

import type { Health, Host, Network, Service, Task } from '../api.ts';
import type { Denial, Selection } from './graph.ts';
import { isFaulty } from './health.ts';
import { describeFlows, describeTunnel, type Connection, type Link, type Model } from './model.ts';
import { shortList } from './text.ts';

/** A row in one of the side panel's lists. */
export interface Entry {
  readonly title: string;
  readonly detail: string;
  readonly health: Health;
  /** An icon that is shown instead of the health icon. */
  readonly mark?: Denial | 'rollout' | undefined;
  readonly selection: Selection;
}

export function hostEntry({ id, name, health, role, state, address }: Host): Entry {
  return { title: name, detail: `${role} · ${state} · ${address}`, health, selection: { kind: 'host', id } };
}

export function serviceEntry({ id, name, health, state }: Service): Entry {
  return { title: name, detail: `service · ${state}`, health, selection: { kind: 'service', id } };
}

export function networkEntry({ id, name, driver, subnets, encrypted }: Network): Entry {
  const detail = [`${encrypted ? 'encrypted ' : ''}${driver} network`, ...subnets].join(' · ');
  return { title: name, detail, health: 'unknown', selection: { kind: 'network', id } };
}

export function taskEntry(model: Model, task: Task, leadsTo: 'service' | 'host'): Entry {
  const host = model.hostsById.get(task.hostId);
  return {
    title: task.name,
    detail: [host ? `${task.state} on ${host.name}` : task.state, ...task.addresses, task.message]
      .filter(Boolean)
      .join(' · '),
    health: task.health,
    selection: leadsTo === 'host' && host ? { kind: 'host', id: host.id } : { kind: 'service', id: task.serviceId },
  };
}

export function linkEntry({ from, to, name, health, tunnels }: Link): Entry {
  return {
    title: name,
    detail: describeTunnel(tunnels[0]),
    health,
    selection: { kind: 'tunnels', from: [from.id], to: [to.id] },
  };
}

export function connectionEntry({ from, to, health, denial, flows }: Connection): Entry {
  // If some flows failed or were denied, list only their ports, because the detail text counts those failures or denials.
  const affected = [flows.filter(isFaulty), flows.filter(({ denied }) => denied), flows];
  const shown = affected.find(({ length }) => length > 0) ?? flows;
  const ports = shortList(shown.map(({ port, protocol }) => (port === 0 ? protocol : `${port}/${protocol}`)));
  return {
    title: `${shortList(flows.map((flow) => flow.from.name))} → ${shortList(flows.map((flow) => flow.to.name))}`,
    detail: `${ports} · ${describeFlows(flows)}${denial ? ` by ${shortList(flows.flatMap(({ denied }) => denied?.rule ?? []))}` : ''}`,
    health,
    mark: denial,
    selection: { kind: 'connections', from: [from.id], to: [to.id] },
  };
}

/**
 * The hosts that are down, the links that fail and the services that lack tasks. The panel lists these facts when the leader's list of
 * problems is not available.
 */
export function markedEntries({ hosts, links, services }: Model): Entry[] {
  return [
    ...hosts.filter(isFaulty).map(hostEntry),
    ...links.filter(isFaulty).map(linkEntry),
    ...services.filter(({ replicas }) => replicas && replicas.running < replicas.wanted).map(serviceEntry),
  ];
}

import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import { expandPorts } from '../../../proto/model/network/port-range.ts';
import type { Runtime } from '../../runtime/index.ts';
import type { Filters } from '../filters.ts';

/* The Engine API's container documents. Only the fields that are read here are typed; the others pass through. */

export type Labels = Readonly<Record<string, string>>;

export interface ContainerSummary {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly Image: string;
  readonly ImageID: string;
  readonly Created: number;
  readonly Labels: Labels;
  readonly State: string;
  readonly Status: string;
  readonly Ports: readonly { readonly PrivatePort: number; readonly PublicPort?: number; readonly Type: string }[];
  readonly Mounts: readonly { readonly Name?: string; readonly Source: string; readonly Destination: string }[];
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { readonly NetworkID: string }>> };
}

export interface ContainerDetails {
  readonly Id: string;
  readonly State: { readonly StartedAt: string; readonly Health?: { readonly Status: string } };
  readonly Config: { readonly Labels: Labels };
  readonly NetworkSettings: { readonly Ports: Readonly<Record<string, unknown>> };
}

export interface RemoteContainer {
  readonly nodeId: string;
  readonly summary: ContainerSummary;
  readonly details: ContainerDetails;
}

/** The ports that the service of a container publishes. */
export type ServicePorts = (labels: Labels) => readonly PublishedPort[];

/**
 * Whether `id` is a local container that does not belong to a task. Labels cannot decide this, because a container may inherit a task's
 * labels through a committed image.
 */
export function isStandalone(runtime: Pick<Runtime, 'find'>, id: string): boolean {
  const container = runtime.find(id);
  return container !== undefined && !container.config.taskId;
}

/** Adds Compose's labels to a stack's task. Without them Traefik treats replicas as separate services whose routers conflict. */
export function withComposeLabels(labels: Labels): Labels {
  const project = labels['com.docker.stack.namespace'];
  const service = labels['com.docker.swarm.service.name'];
  if (project === undefined || service?.startsWith(`${project}_`) !== true) return labels;
  return {
    'com.docker.compose.project': project,
    'com.docker.compose.service': service.slice(project.length + 1),
    ...labels,
  };
}

/**
 * Adds Compose's labels to a task container's details, and lists the service's published ports as exposed. Compose exposes published ports
 * too, and reverse proxies pick their backend port from the exposed ports.
 */
export function presentDetails(details: ContainerDetails, portsOf: ServicePorts): ContainerDetails {
  const { Config, NetworkSettings } = details;
  const exposed = expandPorts(portsOf(Config.Labels)).map(({ targetPort, protocol }) => [
    `${targetPort}/${protocol.toLowerCase()}`,
    null,
  ]);
  return {
    ...details,
    Config: { ...Config, Labels: withComposeLabels(Config.Labels) },
    NetworkSettings: { ...NetworkSettings, Ports: { ...Object.fromEntries(exposed), ...NetworkSettings.Ports } },
  };
}

export function presentSummary(summary: ContainerSummary, portsOf: ServicePorts): ContainerSummary {
  const exposed = expandPorts(portsOf(summary.Labels))
    .map(({ targetPort, protocol }) => ({ PrivatePort: targetPort, Type: protocol.toLowerCase() }))
    .filter(
      (port) => !summary.Ports.some(({ PrivatePort, Type }) => PrivatePort === port.PrivatePort && Type === port.Type),
    );
  return { ...summary, Labels: withComposeLabels(summary.Labels), Ports: [...summary.Ports, ...exposed] };
}

/** Applies the filters of `docker ps`, except `label`, `before` and `since`, which the caller applies to all containers. */
export function matchesFilters({ summary, details }: RemoteContainer, filters: Filters): boolean {
  const [name = ''] = summary.Names;
  const hasPort = (value: string, field: 'PrivatePort' | 'PublicPort'): boolean => {
    const [range = '', protocol = 'tcp'] = value.split('/');
    const [first = 0, last = first] = range.split('-').map(Number);
    return summary.Ports.some(({ Type, [field]: port = -1 }) => Type === protocol && port >= first && port <= last);
  };
  const images = [
    summary.ImageID,
    summary.Image,
    summary.Image.replace(/@.*/, ''),
    summary.Image.replace(/[:@][^/]*$/, ''),
  ];
  const networks = Object.entries(summary.NetworkSettings.Networks).flatMap(([key, { NetworkID }]) => [key, NetworkID]);
  return (
    !filters.has('exited') &&
    filters.flag('is-task') !== false &&
    (filters.matches('name', name) || filters.matches('name', name.slice(1))) &&
    filters.any('id', (value) => summary.Id.startsWith(value)) &&
    filters.any('status', (value) => value === summary.State) &&
    filters.any('health', (value) => value === (details.State.Health?.Status ?? 'none')) &&
    filters.any('ancestor', (value) => images.includes(value)) &&
    filters.any('network', (value) => networks.includes(value)) &&
    filters.any('volume', (value) =>
      summary.Mounts.some(({ Name, Source, Destination }) => [Name, Source, Destination].includes(value)),
    ) &&
    filters.any('expose', (value) => hasPort(value, 'PrivatePort')) &&
    filters.any('publish', (value) => hasPort(value, 'PublicPort'))
  );
}

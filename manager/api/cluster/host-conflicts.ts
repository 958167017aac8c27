import { command } from '../../../proto/base/text/command-line.ts';
import type { FreedPorts } from '../../../proto/gen/tallship/v1/FreedPorts.ts';
import type { HostListener } from '../../../proto/gen/tallship/v1/HostListener.ts';
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import {
  formatAddress,
  isEqual,
  isGlobal,
  lackingPlacement,
  parseAddress,
  type Node,
} from '../../../proto/model/index.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { hostModeSyntax, isBusPort } from '../../../proto/model/network/validate-ports.ts';
import { problemOfVolumeOptions } from '../../../proto/model/data/volume-options.ts';
import { acceptsTasks } from '../../../proto/model/cluster/shutdown.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { PortIndex } from '../../../proto/model/network/port-index.ts';
import { fixedPorts, numbersOf, portsAt } from '../../../proto/model/network/port-range.ts';
import { heldMeshPorts } from '../../../proto/model/network/held-ports.ts';
import { storageOf, type View } from '../../store/index.ts';
import { canBeProbed, probeHosts, type HostReports } from './probe-hosts.ts';
import type { OpenTunnel } from '../tunnel.ts';

export interface Findings {
  readonly errors: readonly AppError[];
  readonly warnings: readonly string[];
}

export interface HostCheck {
  readonly specs: readonly ServiceSpec[];
  /** The services that the same change removes. */
  readonly removed: readonly string[];
  readonly externalVolumes: readonly string[];
  readonly freed?: FreedPorts | undefined;
}

interface Context {
  readonly view: View;
  readonly nodes: readonly Node[];
  readonly reports: HostReports;
}

interface ExternalUse {
  readonly name: string;
  /** The service that mounts the external volume. Empty for the check that the volume exists on any node at all. */
  readonly service: string;
  /** The nodes of which at least one must have the volume. */
  readonly candidates: readonly Node[];
}

type Finding = AppError | string;

const namesShownMax = 5;

/**
 * Checks new service specs against what only the nodes know: the ports on which host programs listen, and the existing volumes. Nodes are
 * asked only about what the specs add, so most writes need no probe, and what already runs is never refused.
 */
export async function checkHosts(view: View, open: OpenTunnel, check: HostCheck): Promise<Findings> {
  const ports = check.specs.flatMap((spec) => gainedPorts(view, spec).map((port) => ({ spec, port })));
  const mounts = check.specs.flatMap((spec) => gainedDefinitions(view, spec).map((mount) => ({ spec, mount })));
  const unseen = externalUses(view, check).filter(
    ({ name, candidates }) => !candidates.some((node) => hasVolume(view, node, name)),
  );
  if (ports.length + mounts.length + unseen.length === 0) return { errors: [], warnings: [] };
  const nodes = view.list('NODE');
  const reports = await probeHosts(
    open,
    nodes,
    { ports: [...new Set(ports.flatMap(({ port }) => numbersOf(port, 'publishedPort')))] },
    check.freed,
  );
  const context = { view, nodes, reports };
  const replaced = [...check.specs.map(({ name }) => name), ...check.removed];
  const silent = nodes.filter((node) => canBeProbed(node) && !reports.has(node.id));
  const inUse = new Set([...reports.values()].flatMap(({ listeners }) => listeners.map(({ port }) => port)));
  const findings = [
    ...ports.flatMap(({ spec, port }) =>
      [...inUse]
        .flatMap((number) => portsAt([port], number))
        .flatMap((one) => portFindings(context, spec, one, replaced)),
    ),
    ...mounts.flatMap(({ spec, mount }) => definitionFindings(context, spec, mount)),
    ...unseen.flatMap((use) => externalFindings(context, use)),
    ...(silent.length === 0 ? [] : [`${namesOf(silent)} did not answer; ports and volumes were not checked there`]),
  ];
  return {
    errors: findings.filter((finding) => typeof finding !== 'string'),
    warnings: findings.filter((finding) => typeof finding === 'string'),
  };
}

/**
 * The fixed published ports that the spec adds. A port does not count as added if the routing mesh already publishes it on the same
 * addresses, for any service.
 */
function gainedPorts(view: View, { name, ports }: ServiceSpec): PublishedPort[] {
  const held = fixedPorts(view.byName('SERVICE', name)?.spec.ports ?? []);
  const gained = new PortIndex(held).outside(fixedPorts(ports), isAsWide);
  if (gained.length === 0) return [];
  return new PortIndex(view.list('SERVICE').flatMap(heldMeshPorts)).outside(gained, isAsWide);
}

function isAsWide(old: PublishedPort, port: PublishedPort): boolean {
  return (old.mode === 'INGRESS' || port.mode === 'HOST') && ['', port.hostIp].includes(old.hostIp);
}

function portFindings(context: Context, spec: ServiceSpec, port: PublishedPort, replaced: string[]): Finding[] {
  const nodes = port.mode === 'INGRESS' ? context.nodes : eligibleNodes(context, spec);
  const label = `${port.publishedPort}/${port.protocol.toLowerCase()}`;
  const taken = nodes.flatMap((node) => {
    const listeners = context.reports.get(node.id)?.listeners ?? [];
    const listener = listeners.find((one) => !replaced.includes(one.serviceName) && collides(one, port, node));
    return listener === undefined ? [] : [`${listener.owner || 'a program'} on ${node.description.hostname}`];
  });
  if (taken.length === 0) return [];
  const conflict = `service ${spec.name}: port ${label} is in use by ${shortList(taken)}`;
  if (port.mode === 'INGRESS') {
    const advice = `choose another port, stop that program, or publish on one address or with ${hostModeSyntax(spec, port)}`;
    return [new AppError('portTaken', `${conflict}, and would be published on every node; ${advice}`)];
  }
  const advice = 'choose another port, stop that program, or add a placement constraint';
  const hasRoom = isGlobal(spec.mode) ? false : nodes.length - taken.length >= spec.replicas;
  return [hasRoom ? `${conflict}, where its tasks cannot start` : new AppError('portTaken', `${conflict}; ${advice}`)];
}

function collides(listener: HostListener, port: PublishedPort, node: Node): boolean {
  if (listener.port !== port.publishedPort || listener.protocol !== port.protocol.toLowerCase()) return false;
  const [wanted, bound] = [canonical(port.hostIp), canonical(listener.address)];
  // Validation allows the NATS ports to be published only on loopback. There they conflict only with a manager that advertises that
  // loopback address.
  if (isBusPort(port) && node.manager !== undefined) return node.manager.address.startsWith(`${wanted}:`);
  // A listener on ::1 does not conflict with an ingress port, because the routing mesh does not answer on ::1.
  if (bound === '::1' && port.mode === 'INGRESS') return false;
  // The agent's own UDP sockets only send, from ephemeral ports. The routing mesh binds no port, so it takes nothing from them.
  if (listener.protocol === 'udp' && listener.owner === 'tsagent' && port.mode === 'INGRESS') return false;
  if (wanted === '') return true;
  if (wanted === '::') return bound.includes(':');
  if (bound !== '::' && wanted.includes(':') !== bound.includes(':')) return false;
  if (wanted === bound || wanted === '0.0.0.0') return true;
  const own = [...node.description.addresses, node.network.vtepAddress, '::1'].map(canonical);
  return ['0.0.0.0', '::'].includes(bound) && (wanted.startsWith('127.') || own.includes(wanted));
}

function canonical(text: string): string {
  const address = parseAddress(text);
  return address === undefined ? text : formatAddress(address);
}

/** The volume mounts of a spec whose driver or driver options are new or have changed. */
function gainedDefinitions(view: View, { name, task }: ServiceSpec): Mount[] {
  const held = view.byName('SERVICE', name)?.spec.task.container.mounts ?? [];
  return task.container.mounts.filter(({ type, source, volumeDriver, volumeOptions, volumeLabels }) => {
    const before = held.filter((old) => old.source === source);
    const isKept = before.some((old) => isEqual([old.volumeDriver, old.volumeOptions], [volumeDriver, volumeOptions]));
    if (type !== 'VOLUME' || isKept) return false;
    // A mount without driver options accepts an existing volume as it is, and needs no check. Do check it if the stack defined the volume
    // with options before, and this spec drops them.
    const dropsOptions = stackLabel in volumeLabels && before.some(definesVolume);
    return dropsOptions || definesVolume({ volumeDriver, volumeOptions });
  });
}

export function definesVolume({ volumeDriver, volumeOptions }: Pick<Mount, 'volumeDriver' | 'volumeOptions'>): boolean {
  return Object.keys(volumeOptions).length > 0 || !['', 'local'].includes(volumeDriver);
}

function definitionFindings(context: Context, spec: ServiceSpec, mount: Mount): Finding[] {
  const { source, volumeOptions } = mount;
  const invalid = ['', 'local'].includes(mount.volumeDriver)
    ? problemOfVolumeOptions(volumeOptions)
    : `driver ${mount.volumeDriver} is not available; use the local driver, which also mounts NFS and CIFS`;
  if (invalid !== undefined) return [new AppError('invalid', `volume ${source || mount.target}: ${invalid}`)];
  const pattern = namePattern(source, spec.name);
  const conflicts = eligibleNodes(context, spec).flatMap((node) =>
    volumesOn(context, node)
      .filter(({ name, options }) => pattern.test(name) && !isEqual(volumeOptions, options))
      .map(({ name }) => ({ name, node })),
  );
  return [...Map.groupBy(conflicts, ({ name }) => name)].map(
    ([name, found]) =>
      new AppError(
        'failedPrecondition',
        `volume ${name} exists on ${namesOf(found.map(({ node }) => node))} with other options, which cannot be changed; ` +
          `give the volume a new name, or remove its services and run ${command('volume', 'rm', name)} there, which deletes any data that is stored in it`,
      ),
  );
}

/**
 * A pattern for the volume names that a templated mount source can expand to. A name that is unique to a task matches nothing, because that
 * volume is always new.
 */
function namePattern(source: string, serviceName: string): RegExp {
  const parts = source.split(/\{\{-?\s*(.*?)\s*-?\}\}/).map((part, at) => {
    const literal = at % 2 === 0 ? part : part === '.Service.Name' ? serviceName : undefined;
    if (literal !== undefined) return literal.replace(/\W/g, '\\$&');
    if (part === '.Task.Slot') return '\\d+';
    return part.startsWith('.Node.') ? '.+' : '(?!)';
  });
  return new RegExp(`^${parts.join('')}$`);
}

/**
 * The volumes on a node, with their options. If the node did not answer the probe, they are inferred from the mounts of its running tasks.
 */
function volumesOn({ view, reports }: Context, node: Node): { name: string; options: Record<string, string> }[] {
  return (
    reports.get(node.id)?.volumes ??
    view
      .tasksOfNode(node.id)
      .filter(({ status }) => status.state === 'RUNNING')
      .flatMap(({ spec }) => spec.container.mounts)
      .filter(({ type, volumeOptions }) => type === 'VOLUME' && Object.keys(volumeOptions).length > 0)
      .map(({ source, volumeOptions }) => ({ name: source, options: volumeOptions }))
  );
}

function hasVolume(view: View, node: Node, name: string): boolean {
  return storageOf(view, node).entries.some(
    ({ source, state }) => source === name && state !== 'STORAGE_ABSENT' && state !== 'STORAGE_REMOVED',
  );
}

/**
 * Lists where each external volume must exist. A service that starts to mount the volume needs it on a node that its placement allows, or
 * it would get an empty volume.
 */
function externalUses(view: View, { specs, externalVolumes }: HostCheck): ExternalUse[] {
  const nodes = externalVolumes.length === 0 ? [] : view.list('NODE');
  const mounts = (spec: ServiceSpec | undefined, name: string): boolean =>
    spec?.task.container.mounts.some(({ source }) => source === name) ?? false;
  return externalVolumes
    .filter((name) => !name.includes('{{'))
    .flatMap((name) => [
      { name, service: '', candidates: nodes },
      ...specs
        .filter((spec) => mounts(spec, name) && !mounts(view.byName('SERVICE', spec.name)?.spec, name))
        .map(({ name: service, task }) => ({
          name,
          service,
          candidates: nodes.filter((node) => lackingPlacement(node, task) === undefined),
        }))
        .filter(({ candidates }) => candidates.length > 0 && candidates.length < nodes.length),
    ]);
}

function externalFindings({ view, nodes, reports }: Context, { name, service, candidates }: ExternalUse): Finding[] {
  const holders = nodes.filter(
    (node) => hasVolume(view, node, name) || reports.get(node.id)?.volumes.some((volume) => volume.name === name),
  );
  if (holders.some((node) => candidates.includes(node))) return [];
  const down = candidates.filter(({ status }) => status.state === 'DOWN');
  const old = candidates.filter((node) => !down.includes(node) && node.description.storage === undefined);
  if (old.length > 0) return [`cannot check external volume ${name}: ${namesOf(old)} must be upgraded to list volumes`];
  if (holders.length > 0) {
    const problem = `external volume ${name} is on ${namesOf(holders)}, where service ${service} cannot run`;
    const target = candidates.find(acceptsTasks)?.description.hostname;
    const move = target === undefined ? '' : `, or use ${command('volume', 'move', name, target)}`;
    return [new AppError('invalid', `${problem}; change its constraints${move}`)];
  }
  if (service !== '') return [];
  const where = down.length === 0 ? 'any node' : `any node that is up (down: ${namesOf(down)})`;
  const advice = `create it with ${command('volume', 'create', name)}, or correct its name`;
  return [new AppError('invalid', `external volume ${name} does not exist on ${where}; ${advice}`)];
}

function eligibleNodes({ nodes }: Context, { task }: ServiceSpec): Node[] {
  return nodes.filter((node) => node.spec.availability !== 'DRAIN' && lackingPlacement(node, task) === undefined);
}

export function namesOf(nodes: readonly Node[]): string {
  return shortList([...new Set(nodes.map(({ description }) => description.hostname))]);
}

export function shortList(names: readonly string[]): string {
  const more = names.length - namesShownMax;
  return names.toSorted().slice(0, namesShownMax).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/**
 * The picture of what runs where, and on which network: a column for each host, a band for each network, and in a band a row for each
 * service. The dashboard and `tsctl network topology -o dot` both draw it, and add no judgement of their own.
 */
import type { Container, Health, Host, Network, Service, Task } from '../api.ts';
import type { Selection } from './graph.ts';
import { isFaulty, worstFirst, worstHealth } from './health.ts';
import { describeTunnel, type Model } from './model.ts';
import { elide, shortener } from './short-names.ts';
import { byName, counted, shortList } from './text.ts';

export interface Picture {
  readonly columns: readonly Column[];
  readonly bands: readonly Band[];
  /** Whether a chip has only a number, because names would not fit on a screen. */
  readonly isCompact: boolean;
}

interface Item {
  readonly name: string;
  /** The short name that is drawn. */
  readonly label: string;
  /** What a click selects. */
  readonly selection?: Selection | undefined;
}

/** A host. A last column without a `selection` has the tasks that no host has taken. */
export interface Column extends Item {
  readonly health: Health;
  /** The host's state unless it is ready, and otherwise its address if there is room. */
  readonly note: string;
  /** The host's failing links. Those to a host that is down are left out, because that host explains them. */
  readonly links?: (Chip & { readonly selection: Selection }) | undefined;
}

export interface Band extends Item {
  readonly notes: readonly string[];
  readonly rows: readonly Row[];
}

/** A service or a standalone container. It has a row on each of its networks. */
export interface Row extends Item {
  readonly health: Health;
  readonly note: string;
  /** Whether it uses the network namespace of a service above it. */
  readonly isSidecar: boolean;
  /** The domains and the published ports. Only a service's first row on a network that is not internal has them. */
  readonly published: readonly string[];
  /** The chips by the index of their column, in ascending order. */
  readonly cells: ReadonlyMap<number, readonly Chip[]>;
}

/** The tasks of one service that are on the same host and in the same state, or a host's failing links. */
export interface Chip {
  readonly health: Health;
  readonly text: string;
  /** One line for each task or link. */
  readonly details: readonly string[];
}

/** The part of the cluster to draw. It gets only the hosts on which it runs. */
export interface Subject {
  readonly kind: 'host' | 'stack' | 'service' | 'network';
  readonly name: string;
}

type Instance = Task | Container;

interface Member {
  readonly name: string;
  readonly service?: Service;
  readonly instances: readonly Instance[];
}

/** A member, with only its instances on one network. */
interface Attachment extends Member {
  readonly network: Network;
}

/** The space beside the dashboard's panel on a screen of 1280 pixels. */
const widthMaxPx = 866;
/** The usual widths of a character, of the padding of a cell, of a row's note and of a host's address. */
const px = { bold: 8.5, plain: 6.5, padding: 20, note: 50, address: 90 };
const lengthsMax = { host: 18, network: 20, member: 20, chip: 14, published: 26 };
const publishedMax = 3;
const noHost = 'no host';
/** Stands for the bridge of a service without networks, and for the networks of which only a container's own host knows. */
const hostLocal: Network = { id: '', name: 'host-local', driver: '', subnets: [], encrypted: false };

export function pictureOf(model: Model, subject?: Subject): Picture {
  const attachments = attachmentsOf(model, subject);
  const compact = arrange(model, subject, attachments, true);
  return namedWidthOf(compact) > widthMaxPx ? compact : arrange(model, subject, attachments, false);
}

/** Estimates the width in pixels if chips have names. States do not count, so that a fault does not change the picture's form. */
function namedWidthOf({ columns, bands }: Picture): number {
  const widthOf = (texts: readonly string[], characterPx: number): number =>
    characterPx * texts.reduce((max, { length }) => Math.max(max, length), 0) + px.padding;
  const rows = bands.flatMap((band) => band.rows);
  const members = rows.map(({ label }) => label);
  const chip = widthOf(
    members.map((label) => label.slice(0, lengthsMax.chip)),
    px.plain,
  );
  return [
    Math.max(
      widthOf(
        bands.map(({ label }) => label),
        px.bold,
      ),
      widthOf(
        bands.flatMap(({ notes }) => notes),
        px.plain,
      ),
    ),
    widthOf(members, px.bold) + px.note,
    widthOf(
      rows.flatMap(({ published }) => published),
      px.plain,
    ),
    ...columns
      .filter(({ selection }) => selection)
      .map(({ label }) => Math.max(widthOf([label], px.bold), chip, px.address)),
  ].reduce((sum, width) => sum + width);
}

function arrange(
  model: Model,
  subject: Subject | undefined,
  attachments: readonly Attachment[],
  isCompact: boolean,
): Picture {
  const used = new Set(attachments.flatMap(({ instances }) => instances.map(({ hostId }) => hostId)));
  const hosts = model.hosts.filter(
    ({ id, name }) => subject === undefined || used.has(id) || (subject.kind === 'host' && subject.name === name),
  );
  const hasUnplaced = [...used].some((id) => !model.hostsById.has(id));
  const indexes = new Map(hosts.map(({ id }, index) => [id, index]));
  const byNetwork = Map.groupBy(attachments, ({ network }) => network);
  const networks = [...byNetwork.keys()].sort((a, b) => rankOf(a) - rankOf(b) || byName(a, b));
  const context: RowContext = {
    isCompact,
    columnOf: ({ hostId }) => indexes.get(hostId) ?? hosts.length,
    networksOf: networksByMember(networks.flatMap((network) => byNetwork.get(network) ?? [])),
  };
  const labelOf = shortener(
    networks.map(({ name }) => name),
    (name) => [elide(name, lengthsMax.network)],
  );
  return {
    isCompact,
    columns: [
      ...columnsOf(model, hosts, isCompact),
      ...(hasUnplaced ? [{ name: noHost, label: noHost, health: 'unknown', note: '' } as const] : []),
    ],
    bands: networks.map((network) => ({
      name: network.name,
      label: labelOf(network.name),
      selection: network === hostLocal ? undefined : { kind: 'network', id: network.id },
      notes: notesOf(network),
      rows: rowsOf(network, byNetwork.get(network) ?? [], context),
    })),
  };
}

function membersOf(model: Model, subject: Subject | undefined): Member[] {
  const all: Member[] = [
    ...model.services.map((service) => ({ name: service.name, service, instances: model.tasksOf(service.id) })),
    ...Array.from(
      Map.groupBy(model.containers, ({ name }) => name),
      ([name, instances]) => ({ name, instances }),
    ),
  ];
  switch (subject?.kind) {
    case 'stack':
      return all.filter(({ service }) => (service?.stack ?? '') === subject.name);
    case 'service':
      return all.filter(({ service }) => service?.name === subject.name);
    case 'host': {
      const isOwn = ({ hostId }: Instance): boolean => model.hostsById.get(hostId)?.name === subject.name;
      return all
        .map((member) => ({ ...member, instances: member.instances.filter(isOwn) }))
        .filter(({ instances }) => instances.length > 0);
    }
    default:
      return all;
  }
}

/** A task is on the networks that it was started with, which differ from its service's during an update. */
function attachmentsOf(model: Model, subject: Subject | undefined): Attachment[] {
  const byId = new Map(model.networks.map((network) => [network.id, network]));
  const resolve = (ids: readonly string[] = []): Network[] => {
    const known = ids.flatMap((id) => byId.get(id) ?? []);
    return known.length === 0 ? [hostLocal] : known;
  };
  return membersOf(model, subject).flatMap((member) => {
    const { service, instances } = member;
    const networksOf = ({ networkIds }: Instance): Network[] => resolve(networkIds ?? service?.networkIds);
    return [...new Set([...(service ? resolve(service.networkIds) : []), ...instances.flatMap(networksOf)])]
      .filter(({ name }) => subject?.kind !== 'network' || subject.name === name)
      .map((network) => ({
        ...member,
        network,
        instances: instances.filter((one) => networksOf(one).includes(network)),
      }));
  });
}

function keyOf({ service, name }: Member): string {
  return service?.id ?? `container ${name}`;
}

function networksByMember(attachments: readonly Attachment[]): (member: Member) => Network[] {
  const byMember = Map.groupBy(attachments, keyOf);
  return (member) => byMember.get(keyOf(member))?.map(({ network }) => network) ?? [];
}

/** The networks that join hosts come first. */
function rankOf({ driver }: Network): number {
  return driver === 'overlay' ? 0 : driver === 'macvlan' ? 1 : driver === '' ? 3 : 2;
}

function notesOf({ driver, subnets, encrypted, isInternal }: Network): string[] {
  if (driver === '') return ['no cluster network'];
  if (driver === 'none') return ['only loopback'];
  if (driver === 'host') return ["each host's own"];
  if (driver === 'bridge') return ['a bridge on each host'];
  return [encrypted ? `encrypted ${driver}` : driver, ...(isInternal ? ['internal'] : []), ...subnets.slice(0, 2)];
}

function columnsOf(model: Model, hosts: readonly Host[], isCompact: boolean): Column[] {
  const labelOf = shortener(
    model.hosts.map(({ name }) => name),
    (name) => [name.replace(/\.[a-z].*/i, ''), name].map((form) => elide(form, lengthsMax.host)),
  );
  const ends = Map.groupBy(
    model.links
      .filter((link) => isFaulty(link) && link.from.state !== 'down' && link.to.state !== 'down')
      .flatMap((link) => [
        { ...link, own: link.from, peer: link.to },
        { ...link, own: link.to, peer: link.from },
      ]),
    ({ own }) => own,
  );
  return hosts.map((host) => {
    const { id, name, health, state, address } = host;
    const links = ends.get(host) ?? [];
    const peers = links.map(({ peer }) => peer);
    return {
      name,
      label: labelOf(name),
      selection: { kind: 'host', id },
      health,
      note: state !== 'ready' ? state : isCompact ? '' : address,
      links: links[0] && {
        health: worstHealth(links),
        text: isCompact ? String(links.length) : `to ${shortList(peers.map((peer) => labelOf(peer.name)))}`,
        details: links.map((link) => `${link.name}: ${describeTunnel(link.tunnels[0])}`),
        selection: { kind: 'tunnels', from: [id], to: peers.map((peer) => peer.id) },
      },
    };
  });
}

interface RowContext {
  readonly isCompact: boolean;
  readonly columnOf: (instance: Instance) => number;
  /** A member's networks, in the order of the bands. */
  readonly networksOf: (member: Member) => readonly Network[];
}

function rowsOf(network: Network, members: readonly Member[], context: RowContext): Row[] {
  const stacks = new Map(members.map(({ name, service }) => [name, service?.stack ?? '']));
  // A name loses its stack's prefix only if the band's name has it.
  const labelOf = shortener([...stacks.keys()], (name) => {
    const prefix = `${stacks.get(name)}_`;
    const isImplied = network.name.startsWith(prefix) && name.startsWith(prefix);
    return [isImplied ? name.slice(prefix.length) : name, name].map((form) => elide(form, lengthsMax.member));
  });
  const ownerOf = ({ name, service }: Member): { name: string } => ({ name: service?.networkOwner ?? name });
  const isSidecar = ({ service }: Member): boolean => service?.networkOwner !== undefined;
  return members
    .toSorted(
      (a, b) =>
        Number(!a.service) - Number(!b.service) ||
        byName(ownerOf(a), ownerOf(b)) ||
        Number(isSidecar(a)) - Number(isSidecar(b)) ||
        byName(a, b),
    )
    .map((member) => {
      const { name, service, instances } = member;
      const [label, networks] = [labelOf(name), context.networksOf(member)];
      const owner = service?.networkOwner;
      const entrance = networks.find(({ isInternal }) => !isInternal) ?? networks[0];
      const notes = [
        service === undefined ? 'container' : stateOf(service),
        owner !== undefined && `via ${elide(labelOf(owner), lengthsMax.member)}`,
        owner === undefined && networks.length > 1 && counted(networks.length, 'network'),
      ];
      const cells = [...Map.groupBy(instances, context.columnOf)].sort(([a], [b]) => a - b);
      return {
        name,
        label,
        selection: service && { kind: 'service', id: service.id },
        health: service?.health ?? 'ok',
        note: notes.filter(Boolean).join(' · '),
        isSidecar: isSidecar(member),
        published: entrance === network ? publishedOf(member) : [],
        cells: new Map(cells.map(([column, own]) => [column, chipsOf(label, own, context.isCompact)])),
      };
    });
}

/** A service's state, unless its chips say it all. */
function stateOf({ state, replicas, progress }: Service): string {
  if (progress !== undefined) return progress.state;
  if (replicas === undefined || state === 'stopped') return state;
  if (replicas.running < Math.max(1, replicas.wanted)) return `${replicas.running}/${replicas.wanted}`;
  return replicas.isGlobal ? 'global' : '';
}

function publishedOf({ service, instances }: Member): string[] {
  const ports = [service?.ports, ...instances.map((one) => ('ports' in one ? one.ports : ''))];
  const all = [
    ...new Set([
      ...(service?.domains ?? []),
      ...ports.flatMap((list) => (list ? list.split(', ').map(shortPort) : [])),
    ]),
  ];
  const shown = all.length > publishedMax ? all.slice(0, publishedMax - 1) : all;
  return [
    ...shown.map((text) => (service?.domains.includes(text) ? elide(text, lengthsMax.published) : text)),
    ...(shown.length < all.length ? [`and ${all.length - shown.length} more`] : []),
  ];
}

/** Writes `80 → 80/tcp` as `80/tcp`. */
function shortPort(text: string): string {
  return text.replace(/(?<=^|:)([\d-]+) → \1\//, '$1/');
}

function chipsOf(label: string, instances: readonly Instance[], isCompact: boolean): Chip[] {
  // A task that has completed is healthy, but does not run.
  const rated = worstFirst(
    instances.map((one) => (one.state === 'complete' ? { ...one, health: 'unknown' as const } : one)),
  );
  return [...Map.groupBy(rated, ({ health, state }) => (isCompact ? health : `${health} ${state}`)).values()].map(
    (own) => {
      const health = worstHealth(own);
      // The column's heading already says why a task is unreachable.
      const state = health === 'ok' || own[0]?.state === 'unreachable' ? undefined : own[0]?.state;
      const count = health === 'unknown' ? `(${own.length})` : String(own.length);
      return {
        health,
        text: isCompact
          ? count
          : [
              elide(label, lengthsMax.chip),
              own.length > 1 && `×${own.length}`,
              state && `(${state === 'running' ? 'not ready' : state})`,
            ]
              .filter(Boolean)
              .join(' '),
        details: own.map((one) => [one.name, one.state, ...one.addresses, one.message].filter(Boolean).join(' · ')),
      };
    },
  );
}

/** What the chips of a compact picture mean. */
export const compactLegend: readonly (Pick<Chip, 'health' | 'text'> & { readonly meaning: string })[] = [
  { health: 'ok', text: '2', meaning: 'running' },
  { health: 'unknown', text: '(2)', meaning: 'starting, finished or unknown' },
  { health: 'degraded', text: '2', meaning: 'impaired' },
  { health: 'failed', text: '2', meaning: 'failed' },
];

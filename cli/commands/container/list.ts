import { Command } from 'commander';
import type { ContainerInfo } from 'dockerode';
import type { Clock } from '../../../proto/base/clock.ts';
import { formatPorts, mergePorts, type PortRange } from '../../../proto/model/network/port-range.ts';
import type { Context } from '../../context.ts';
import type { Listing } from '../../output/list.ts';
import { ago, decimalSize, labelText, shortId, shorten, timestamp } from '../../output/units.ts';
import { withoutDigest } from '../image/names.ts';
import { filtersOf } from '../shared/filters.ts';
import { showList, withShowFlags, type ShowFlags } from '../shared/show-list.ts';

interface ContainerRow extends Omit<ContainerInfo, 'Ports' | 'Mounts' | 'NetworkSettings'> {
  readonly Ports: readonly PortRow[];
  readonly SizeRw?: number;
  readonly SizeRootFs?: number;
  readonly Mounts?: readonly { readonly Name?: string; readonly Source: string; readonly Driver?: string }[];
  readonly NetworkSettings?: { readonly Networks?: Readonly<Record<string, unknown>> };
}

interface PortRow {
  readonly IP?: string;
  readonly PrivatePort: number;
  readonly PublicPort?: number;
  readonly Type: string;
}

/** A port that is exposed, but not published, has no `hostIp`. */
function rangeOf({ IP: hostIp = '0.0.0.0', PrivatePort: targetPort, PublicPort, Type: protocol }: PortRow): PortRange {
  return { protocol, targetPort, publishedPort: PublicPort ?? targetPort, ...(PublicPort !== undefined && { hostIp }) };
}

function portText(range: PortRange): string {
  const { hostIp, protocol } = range;
  const target = `${formatPorts(range, 'targetPort')}/${protocol}`;
  if (hostIp === undefined) return target;
  return `${hostIp.includes(':') ? `[${hostIp}]` : hostIp}:${formatPorts(range, 'publishedPort')}->${target}`;
}

function rangesText(ports: readonly PortRow[]): string {
  // Merge the ports of each address and protocol apart, because the engine lists each port for IPv4 and then for IPv6.
  const groups = Map.groupBy(ports.map(rangeOf), ({ hostIp, protocol }) => `${hostIp} ${protocol}`);
  return [...groups.values()].flatMap(mergePorts).map(portText).join(', ');
}

function listing(clock: Clock, withSize: boolean): Listing<ContainerRow> {
  const wide = withSize ? {} : ({ wide: true } as const);
  return {
    id: ({ Id: id }, full) => shortId(id, full),
    labels: (row) => row.Labels,
    fields: {
      ID: (row, full) => shortId(row.Id, full),
      CreatedAt: (row) => timestamp(row.Created * 1000),
      Ports: ({ Ports: ports }) => ports.map(rangeOf).map(portText).join(', '),
      RunningFor: (row) => ago(row.Created * 1000, clock.now()),
      LocalVolumes: ({ Mounts: mounts = [] }) => String(mounts.filter((mount) => mount.Driver === 'local').length),
    },
    columns: [
      { title: 'CONTAINER ID', value: ({ Id: id }, full) => shortId(id, full) },
      { title: 'IMAGE', spare: 3, value: ({ Image: image }, full) => (full ? image : withoutDigest(image)) },
      { title: 'COMMAND', spare: 1, value: ({ Command: text }, full) => JSON.stringify(shorten(text, 20, full)) },
      { title: 'CREATED', spare: 2, value: ({ Created: created }) => ago(created * 1000, clock.now()) },
      { title: 'STATUS', value: ({ Status: status }) => status },
      { title: 'PORTS', value: ({ Ports: ports }) => rangesText(ports) },
      { title: 'NAMES', value: ({ Names: names }) => names.map((name) => name.replace(/^\//, '')).join(',') },
      {
        title: 'SIZE',
        ...wide,
        value: ({ SizeRw: own = 0, SizeRootFs: all = 0 }) => `${decimalSize(own)} (virtual ${decimalSize(all)})`,
      },
      { title: 'STATE', wide: true, value: ({ State: state }) => state },
      {
        title: 'NETWORKS',
        wide: true,
        value: ({ NetworkSettings: settings }) => Object.keys(settings?.Networks ?? {}).join(','),
      },
      {
        title: 'MOUNTS',
        wide: true,
        value: ({ Mounts: mounts = [] }) => mounts.map(({ Name: name, Source: source }) => name ?? source).join(','),
      },
      {
        title: 'LABELS',
        wide: true,
        value: ({ Labels: labels }) => labelText(labels),
      },
    ],
  };
}

interface Flags extends ShowFlags {
  readonly all?: boolean;
  readonly last?: string;
  readonly latest?: boolean;
  readonly size?: boolean;
}

export function listCommand(context: Context, name = 'ps'): Command {
  const command = new Command(name)
    .description('List containers')
    .option('-a, --all', 'include stopped containers')
    .option('-n, --last <count>', 'show this many of the newest containers, in any state')
    .option('-l, --latest', 'show only the newest container, in any state')
    .option('-s, --size', 'show disk usage');
  if (name === 'ls') command.alias('ps').alias('list');
  return withShowFlags(command).action(async (flags: Flags) => {
    const engine = await context.engine();
    const query = {
      all: flags.all ?? false,
      limit: flags.latest ? 1 : flags.last,
      size: flags.size ?? flags.output === 'wide',
      ...filtersOf(flags),
    };
    const load = (): Promise<ContainerRow[]> => engine.json('GET', '/containers/json', { query });
    await showList(context, { listing: listing(context.io.clock, flags.size ?? false), load, from: 'host' }, flags);
  });
}

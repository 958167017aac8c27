import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import { problemsOfReservedPort } from '../../../proto/model/network/validate-ports.ts';
import { PortIndex } from '../../../proto/model/network/port-index.ts';
import { isSameMapping, mergePorts } from '../../../proto/model/network/port-range.ts';
import type { Fields } from '../fields.ts';
import type { Conversion } from '../project.ts';
import type { SourcePosition } from '../tree.ts';
import { good } from '../../values/parsed.ts';
import { parseRange } from '../../values/port.ts';
import { parsePublish } from '../../values/publish.ts';

/** Converts a service's `ports`, in short or long syntax. */
export function convertPorts(service: Fields, canPublish: boolean, { report, warn }: Conversion): PublishedPort[] {
  const parse = (text: string, at: SourcePosition): readonly PublishedPort[] => {
    // Reduce a range of host ports for one container port to its first port. Compose gives each replica one port of the range, but the
    // routing mesh needs only one port for all replicas.
    const single = text.replace(/(?<=\d)-\d+(?=:\d+(\/\w+)?$)/, '');
    if (single !== text) warn(at, `${service.path}.ports: '${text}' is published as '${single}' for all replicas`);
    const parsed = parsePublish(single);
    if (!parsed.ok) report(at, `${service.path}.ports: ${parsed.reason}`);
    return parsed.ok ? parsed.value : [];
  };
  const ports = service.list('ports').flatMap((item) => {
    if (item.kind !== 'table') return item.kind === 'scalar' ? parse(item.text, item.at) : [];
    const { text, ...options } = longSyntax(service.tableOf(item, 'ports'));
    return parse(text, item.at).map((port) => ({ ...port, ...options }));
  });
  if (!canPublish && ports.length > 0) {
    warn(service.positionOf('ports'), 'ports has no effect on host, none and macvlan networks');
    return [];
  }
  for (const problem of ports.flatMap(problemsOfReservedPort))
    report(service.positionOf('ports'), `${service.path}.ports: ${problem}`);
  // Remove duplicates. `0.0.0.0` and `[::]` both mean every address, so a port published on both counts once.
  const earlier = new PortIndex<PublishedPort>();
  const distinct = ports.flatMap((port) => {
    const parts = earlier.outside([port], isSameMapping);
    earlier.add(port);
    return parts;
  });
  return mergePorts(distinct);
}

function longSyntax(fields: Fields): Pick<PublishedPort, 'mode' | 'name'> & { readonly text: string } {
  const hostIp = fields.text('host_ip');
  const mapping = `${fields.text('published') ?? ''}:${fields.text('target') ?? ''}/${fields.text('protocol') || 'tcp'}`;
  const port = {
    text: hostIp ? `[${hostIp}]:${mapping}` : mapping,
    mode: fields.choice('mode', { ingress: 'INGRESS', host: 'HOST' } as const) ?? 'INGRESS',
    name: fields.text('name') ?? '',
  };
  fields.finish();
  return port;
}

/**
 * Converts `expose` to entries such as `80/tcp`, with ranges expanded. Files often write `8080:80` here, in which case only the container
 * port is used.
 */
export function convertExposed(service: Fields): string[] {
  const ranges = service.each('expose', (text) => {
    const [ports = '', protocol = 'tcp'] = text.slice(text.lastIndexOf(':') + 1).split('/');
    if (ports === '') return good([]);
    const range = parseRange(ports);
    if (!range.ok) return range;
    const [first, last] = range.value;
    return good(Array.from({ length: last - first + 1 }, (_, index) => `${first + index}/${protocol.toLowerCase()}`));
  });
  return [...new Set(ranges.flat())];
}

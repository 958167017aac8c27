import type { PublishedPort } from '../../proto/gen/tallship/v1/PublishedPort.ts';
import { mergePorts, sliceOf } from '../../proto/model/network/port-range.ts';
import { bad, good, type Parsed } from './parsed.ts';
import { pairsOf, pairUp, parsePorts, parseRange, type PortMapping } from './port.ts';
import { parseCount } from './quantity.ts';

/** A port of a service: Docker's short form, or `published=8080,target=80,protocol=tcp,mode=ingress|host,host_ip=10.0.0.1`. */
export function parsePublish(text: string): Parsed<readonly PublishedPort[]> {
  if (text.includes('=')) return parseLong(text);
  const mapping = parsePorts(text);
  return mapping.ok ? publishedPorts(mapping.value, 'INGRESS') : mapping;
}

function publishedPorts(mapping: PortMapping, mode: PublishedPort['mode']): Parsed<readonly PublishedPort[]> {
  const { protocol, target, published, count, hostIp } = mapping;
  if (protocol === 'sctp') return bad('services publish tcp and udp ports only, not sctp');
  const portOf = (targetPort: number, publishedPort: number): PublishedPort => ({
    protocol: protocol === 'tcp' ? 'TCP' : 'UDP',
    targetPort,
    publishedPort,
    mode,
    name: '',
    hostIp: addressOf(hostIp),
  });
  // Port 0 is never part of a range, because each dynamic port gets a number of its own.
  if (published && target) return good([sliceOf(portOf(target, published), 0, count)]);
  return good(mergePorts(pairsOf(mapping).map((pair) => portOf(pair.target, pair.published))));
}

/** Normalizes the wildcard addresses `0.0.0.0` and `::` to the empty string, which means all addresses of a node. */
function addressOf(hostIp: string): string {
  return ['0.0.0.0', '::'].includes(hostIp) ? '' : hostIp;
}

interface LongForm {
  target: readonly [first: number, last: number];
  published: readonly [first: number, last: number];
  protocol: PortMapping['protocol'];
  mode: PublishedPort['mode'];
  hostIp: string;
}

function parseLong(text: string): Parsed<readonly PublishedPort[]> {
  const form: LongForm = { target: [0, 0], published: [0, 0], protocol: 'tcp', mode: 'INGRESS', hostIp: '' };
  for (const field of text.split(',')) {
    const [key = '', value = ''] = field.split('=');
    const reason = setField(form, key, value);
    if (reason !== undefined) return bad(`'${text}': ${reason}`);
  }
  const { target, published, protocol, mode, hostIp } = form;
  if (target[0] === 0) return bad(`'${text}': target= is required`);
  const mapping = pairUp(text, target, published[1] === 0 ? undefined : published, { protocol, hostIp });
  return mapping.ok ? publishedPorts(mapping.value, mode) : mapping;
}

function setField(form: LongForm, key: string, value: string): string | undefined {
  if (key === 'published' || key === 'target') {
    const ports = /\d-/.test(value) ? parseRange(value) : parseCount(value, { min: 0, max: 65_535 });
    if (!ports.ok) return ports.reason;
    form[key] = typeof ports.value === 'number' ? [ports.value, ports.value] : ports.value;
  } else if (key === 'protocol') {
    if (value !== 'tcp' && value !== 'udp') return `invalid protocol ${value}; use tcp or udp`;
    form.protocol = value;
  } else if (key === 'mode') {
    if (value !== 'ingress' && value !== 'host') return `invalid mode ${value}; use ingress or host`;
    form.mode = value === 'ingress' ? 'INGRESS' : 'HOST';
  } else if (key === 'host_ip') {
    form.hostIp = value;
  } else {
    return `unknown field ${key}; use published, target, protocol, mode or host_ip`;
  }
  return undefined;
}

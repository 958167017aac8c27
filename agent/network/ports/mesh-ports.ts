import { crc32 } from 'node:zlib';
import type { PublishedService } from '../../../proto/gen/tallship/v1/PublishedService.ts';
import { memoize } from '../../../proto/base/memoize.ts';
import { PortIndex } from '../../../proto/model/network/port-index.ts';
import { compactPorts, expandPorts, numbersOf, shiftOf } from '../../../proto/model/network/port-range.ts';

type Port = PublishedService['ports'][number];

const firstAlias = 10_000;
const aliasCount = 65_536 - firstAlias;

/**
 * PURE. Chooses the port on which nodes forward a published port's connections to each other. The node that runs a task sees only the port
 * of a forwarded connection, not the host address that the client chose. So if one published port has several targets, each target gets an
 * alias port. An alias is a hash of the target, so that all nodes agree on it and unrelated changes do not move it. The port is undefined
 * if no alias is left. `aliased` has the ports with an alias, which must be cut out of a range before it is passed to `meshPortOf`.
 */
export const meshPorts = memoize((services: readonly PublishedService[]) => {
  const targetOf = (serviceId: string, { protocol, publishedPort, targetPort }: Port): string =>
    `${protocol} ${publishedPort} ${serviceId} ${targetPort}`;
  const all = services.flatMap(({ serviceId, ports }) => compactPorts(ports).map((port) => ({ ...port, serviceId })));
  const shared = expandPorts(
    new PortIndex(all).inside(all, (a, b) => a.serviceId !== b.serviceId || shiftOf(a) !== shiftOf(b)),
  );
  const numbers = shared.length === 0 ? [] : all.flatMap((port) => numbersOf(port, 'publishedPort'));
  const taken = new Set(numbers.filter((port) => port >= firstAlias));
  const aliases = new Map<string, number | undefined>();
  for (const target of [...new Set(shared.map((port) => targetOf(port.serviceId, port)))].sort()) {
    let alias = firstAlias + (crc32(target) % aliasCount);
    const isFull = taken.size === aliasCount;
    if (!isFull) while (taken.has(alias)) alias = firstAlias + ((alias - firstAlias + 1) % aliasCount);
    taken.add(alias);
    aliases.set(target, isFull ? undefined : alias);
  }
  const meshPortOf = (serviceId: string, port: Port): number | undefined =>
    aliases.has(targetOf(serviceId, port)) ? aliases.get(targetOf(serviceId, port)) : port.publishedPort;
  return { aliased: new PortIndex(shared), meshPortOf };
});

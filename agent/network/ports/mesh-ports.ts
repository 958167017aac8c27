import { crc32 } from 'node:zlib';
import type { PublishedService } from '../../../proto/gen/tallship/v1/PublishedService.ts';
import { memoize } from '../../../proto/base/memoize.ts';

type Port = PublishedService['ports'][number];

const firstAlias = 10_000;
const aliasCount = 65_536 - firstAlias;

/**
 * PURE. Chooses the port on which nodes forward a published port's connections to each other. The node that runs a task sees only the port
 * of a forwarded connection, not the host address that the client chose. So if one published port has several targets, each target gets an
 * alias port. An alias is a hash of the target, so that all nodes agree on it and unrelated changes do not move it. The port is undefined
 * if no alias is left.
 */
export const meshPorts = memoize((services: readonly PublishedService[]) => {
  const numberOf = ({ protocol, publishedPort }: Port): string => `${protocol} ${publishedPort}`;
  const targetOf = (serviceId: string, port: Port): string => `${numberOf(port)} ${serviceId} ${port.targetPort}`;
  const all = services.flatMap(({ serviceId, ports }) => ports.map((port) => ({ serviceId, port })));
  const groups = Map.groupBy(all, ({ port }) => numberOf(port));
  const shared = [...groups.values()].flatMap((group) => {
    const targets = new Set(group.map(({ serviceId, port }) => targetOf(serviceId, port)));
    return targets.size > 1 ? [...targets] : [];
  });
  const taken = new Set(all.map(({ port }) => port.publishedPort).filter((port) => port >= firstAlias));
  const aliases = new Map<string, number | undefined>();
  for (const target of shared.toSorted()) {
    let alias = firstAlias + (crc32(target) % aliasCount);
    const isFull = taken.size === aliasCount;
    if (!isFull) while (taken.has(alias)) alias = firstAlias + ((alias - firstAlias + 1) % aliasCount);
    taken.add(alias);
    aliases.set(target, isFull ? undefined : alias);
  }
  return (serviceId: string, port: Port): number | undefined =>
    aliases.has(targetOf(serviceId, port)) ? aliases.get(targetOf(serviceId, port)) : port.publishedPort;
});

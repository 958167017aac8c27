import type { Node } from '../../../proto/model/index.ts';
import type { Exchange } from '../exchange.ts';
import type { Filters } from '../filters.ts';
import { nodeSpec } from '../mapping/cluster.ts';
import type { Route } from '../router.ts';
import { object } from '../schema.ts';
import type { Handler } from '../server.ts';
import type { Cluster } from './cluster.ts';
import { showNode, showRole } from './node-object.ts';
import { versionOf } from './request.ts';
import { describeRoot, type TlsInfo } from './trust.ts';

const refused = { Name: 'a node is named by its hostname' };

export function nodeRoutes(cluster: Cluster): Route<Handler>[] {
  return [
    {
      method: 'GET',
      pattern: '/nodes',
      role: 'read-only',
      handler: async (exchange) => {
        const filters = exchange.filters(['id', 'label', 'membership', 'name', 'node.label', 'role']);
        const nodes = (await cluster.list('NODE')).filter((node) => fits(node, filters));
        const tls = await readTls(cluster);
        exchange.send(
          200,
          nodes.map((node) => showNode(node, tls)),
        );
      },
    },
    {
      method: 'GET',
      pattern: '/nodes/{id}',
      role: 'read-only',
      handler: async (exchange) => {
        const node = await cluster.find('NODE', exchange.parameter('id'));
        exchange.send(200, showNode(node, await readTls(cluster)));
      },
    },
    {
      method: 'DELETE',
      pattern: '/nodes/{id}',
      handler: async (exchange) => {
        const { id, description } = await cluster.find('NODE', exchange.parameter('id'));
        const force = exchange.flag('force');
        await cluster.change('NODE', description.hostname, { action: 'DELETE', object: { node: { id } }, force });
        exchange.send(200);
      },
    },
    { method: 'POST', pattern: '/nodes/{id}/update', handler: (exchange) => update(cluster, exchange) },
  ];
}

export async function readTls(cluster: Cluster): Promise<TlsInfo> {
  const { rootCertificate } = await cluster.find('CLUSTER', '');
  return describeRoot(rootCertificate);
}

function fits({ id, spec, description }: Node, filters: Filters): boolean {
  return (
    filters.any('id', (value) => id.startsWith(value)) &&
    filters.any('name', (value) => description.hostname.startsWith(value)) &&
    filters.any('role', (value) => value === showRole(spec.role)) &&
    filters.any('membership', (value) => value === 'accepted') &&
    filters.labels(description.labels) &&
    filters.labels(spec.labels, 'node.label')
  );
}

async function update(cluster: Cluster, exchange: Exchange): Promise<void> {
  const { id, description } = await cluster.find('NODE', exchange.parameter('id'));
  const version = versionOf(exchange, 'node');
  const spec = nodeSpec.read(await exchange.json(object, refused), {});
  await cluster.change('NODE', description.hostname, { action: 'UPDATE', object: { node: { id, version, spec } } });
  exchange.send(200);
}

import type { Command } from 'commander';
import { isStandalone } from '../../../proto/model/network/attachable.ts';
import { layoutOf } from '../../../proto/model/network/layout.ts';
import type { Endpoint } from '../../../proto/model/index.ts';
import { expandPorts } from '../../../proto/model/network/port-range.ts';
import type { Context } from '../../context.ts';
import { dockerObject, inspectObjectCommand } from '../shared/inspect-object.ts';
import { findNetwork, withScope, type ScopeFlags } from './scope.ts';

export function inspectCommand(context: Context): Command {
  const command: Command = inspectObjectCommand(context, {
    description: 'Show details of networks',
    argument: '<network...>',
    load: async (reference) => {
      const flags = command.opts<ScopeFlags & { verbose?: boolean }>();
      const network = await findNetwork(context, reference, flags);
      const id = 'id' in network ? network.id : network.Scope === 'swarm' ? network.Id : undefined;
      const containers = 'id' in network ? await containersOf(context, network.id) : [];
      return {
        ...network,
        ...('id' in network && network.spec.driver === 'overlay' ? { layout: layoutOf(network) } : {}),
        ...(containers.length === 0 ? {} : { containers }),
        ...(flags.verbose && id !== undefined ? { Services: await servicesOn(context, id) } : {}),
      };
    },
    docker: async (network) => {
      if (!('id' in network)) return network;
      // Look up the predefined networks by name, because every host has its own instance of them, with its own subnet and containers.
      const reference = ['bridge', 'host', 'none'].includes(network.spec.name) ? network.spec.name : network.id;
      return { ...(await dockerObject(context, `/networks/${reference}`)), Services: network.Services };
    },
  });
  return withScope(command).option('-v, --verbose', 'include the services and tasks attached to a cluster network');
}

/** The endpoints of standalone containers, on all nodes. */
async function containersOf(context: Context, networkId: string): Promise<Endpoint[]> {
  const endpoints = await (await context.control()).list('ENDPOINT', { serviceIds: [''] });
  return endpoints.filter((endpoint) => endpoint.networkId === networkId && isStandalone(endpoint));
}

/** The `Services` section of Docker's verbose output. */
async function servicesOn(context: Context, networkId: string): Promise<object> {
  const control = await context.control();
  const services = (await control.list('SERVICE')).filter(({ spec }) =>
    spec.task.networks.some(({ network }) => network === networkId),
  );
  if (services.length === 0) return {};
  const serviceIds = services.map(({ id }) => id);
  const [endpoints, tasks, nodes] = await Promise.all([
    control.list('ENDPOINT', { serviceIds }),
    control.list('TASK', { serviceIds }),
    control.list('NODE'),
  ]);
  const names = new Map(
    tasks.map(({ id, serviceName, slot, nodeId }) => [id, `${serviceName}.${slot || nodeId}.${id}`]),
  );
  const addresses = new Map(nodes.map(({ id, status }) => [id, status.address]));
  const attached = Map.groupBy(
    endpoints.filter((endpoint) => endpoint.networkId === networkId && !endpoint.released),
    ({ serviceId }) => serviceId,
  );
  return Object.fromEntries(
    services.map(({ id, spec, virtualAddresses, ports }) => [
      spec.name,
      {
        VIP: virtualAddresses.find((address) => address.networkId === networkId)?.ipv4 ?? '',
        Ports: expandPorts(ports).map((port) => `Target: ${port.targetPort}, Publish: ${port.publishedPort}`),
        Tasks: (attached.get(id) ?? []).map((endpoint) => ({
          Name: names.get(endpoint.taskId),
          EndpointID: endpoint.id,
          EndpointIP: endpoint.ipv4,
          Info: { 'Host IP': addresses.get(endpoint.nodeId) },
        })),
      },
    ]),
  );
}

import { networksOf, observationOf, type Topology } from './model.ts';

/** Graphviz source: each host is a subgraph of its containers, and each network a node that joins them. */
export function dotOf(topology: Topology): string {
  const hosts = topology.hosts.flatMap((host, index) => {
    const seen = observationOf(host);
    const color = seen === undefined || seen.differences.length > 0 ? 'red' : 'black';
    return [
      `  subgraph cluster_${index} {`,
      `    label=${quote(`${host.name}\n${seen?.vtep || host.address}`)}; color=${color};`,
      `    ${quote(`host ${host.name}`)} [shape=point];`,
      ...(seen?.containers ?? []).map(
        ({ name }) => `    ${quote(`${host.name}/${name}`)} [shape=box,label=${quote(name)}];`,
      ),
      ...(seen?.publishedPorts ?? []).map(
        ({ port, protocol }) =>
          `    ${quote(`${host.name}:${port}/${protocol}`)} [shape=cds,label=${quote(`${port}/${protocol}`)}];`,
      ),
      '  }',
    ];
  });
  const networks = networksOf(topology).flatMap(({ id, name, driver, vni, subnets, attachments }) => [
    `  ${quote(id)} [shape=ellipse,label=${quote([name, vni > 0 ? `${driver} ${vni}` : driver, ...subnets].join('\n'))}];`,
    ...attachments.map(
      ({ host, container, addresses, up }) =>
        `  ${quote(`${host}/${container}`)} -- ${quote(id)} [label=${quote(addresses.join('\n'))}${up ? '' : ',color=red'}];`,
    ),
  ]);
  return ['graph cluster {', '  compound=true;', ...hosts, ...networks, '}'].join('\n');
}

function quote(text: string): string {
  return `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')}"`;
}

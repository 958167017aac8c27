import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { failureCount, type Flow, type FlowPeer } from '../../proto/model/health/telemetry.ts';
import { decimalSize } from '../output/units.ts';
import { networksOf, observationOf, type Topology } from './model.ts';
import { labelsOfPorts } from './port-labels.ts';
import { listedProblemsOf, problemsOf, type Problem } from './problems.ts';
import { describeRequests, proxyName, type Traffic } from './traffic.ts';

/** Graphviz source: each host is a subgraph of its containers, and each network a node that joins them. */
export function dotOf(
  topology: Topology,
  traffic: Traffic,
  listed: readonly OpenProblem[] = [],
  measured: readonly Problem[] = problemsOf(topology),
): string {
  const faulty = new Set([...listedProblemsOf(topology, listed), ...measured].map(({ host }) => host));
  const hosts = topology.hosts.flatMap((host, index) => {
    const seen = observationOf(host);
    const color = faulty.has(host.name) ? 'red' : 'black';
    return [
      `  subgraph cluster_${index} {`,
      `    label=${quote(`${host.name}\n${seen?.vtep || host.address}`)}; color=${color};`,
      `    ${quote(`host ${host.name}`)} [shape=point];`,
      ...(seen?.containers ?? []).map(
        ({ name }) => `    ${quote(`${host.name}/${name}`)} [shape=box,label=${quote(name)}];`,
      ),
      ...labelsOfPorts((seen?.publishedPorts ?? []).map((port) => ({ ...port, hostIp: '' }))).map(
        (label) => `    ${quote(`${host.name}:${label}`)} [shape=cds,label=${quote(label)}];`,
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
  return ['graph cluster {', '  compound=true;', ...hosts, ...networks, ...trafficOf(traffic), '}'].join('\n');
}

/** A subgraph of services and their peers, with an arrow from each client to its server. */
function trafficOf({ flows, requests, warnings, error }: Traffic): string[] {
  const nameOf = ({ name, address }: FlowPeer): string => name || address;
  const edges = [
    ...flows.map((flow) => ({ from: nameOf(flow.source), to: nameOf(flow.destination), ...edgeOf(flow) })),
    ...requests.map((one) => ({
      from: proxyName,
      to: one.service,
      label: describeRequests(one),
      hasFailed: one.errors > 0,
    })),
  ];
  const id = (name: string): string => quote(`traffic ${name}`);
  const title = error === undefined ? ['traffic', ...warnings].join('\n') : `traffic is not shown: ${error}`;
  const names = new Set(edges.flatMap(({ from, to }) => [from, to]));
  return [
    '  subgraph cluster_traffic {',
    `    label=${quote(title)};`,
    // Add a placeholder node if there is no traffic, because Graphviz leaves out an empty subgraph together with its label.
    ...(names.size === 0 ? ['    "no traffic" [shape=plaintext];'] : []),
    ...Array.from(names, (name) => `    ${id(name)} [shape=box,style=rounded,label=${quote(name)}];`),
    ...edges.map(
      ({ from, to, label, hasFailed }) =>
        `    ${id(from)} -- ${id(to)} [dir=forward,color=${hasFailed ? 'red' : 'blue'},label=${quote(label)}];`,
    ),
    '  }',
  ];
}

function edgeOf(flow: Flow & { readonly dnsError?: string }): { label: string; hasFailed: boolean } {
  if (flow.dnsError !== undefined) return { label: `dns\n${flow.connections} ${flow.dnsError}`, hasFailed: true };
  const { protocol, port, connections, bytesSent, bytesReceived, denial } = flow;
  const hasFailed = failureCount(flow) > 0 || denial?.audit === false;
  const lines = [
    port === 0 ? protocol : `${port}/${protocol}`,
    `${connections} ${connections === 1 ? 'connection' : 'connections'}, ${decimalSize(bytesSent + bytesReceived)}`,
    ...(denial ? [`${denial.audit ? 'would be denied' : 'denied'} by ${denial.rule}`] : []),
  ];
  return { label: lines.join('\n'), hasFailed };
}

function quote(text: string): string {
  return `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')}"`;
}

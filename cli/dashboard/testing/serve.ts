/**
 * Serves the page on a sample cluster, and prints its URL:
 * serve.ts [--services 25] [--stacks N] [--hosts N] [--faults] [--cut 'h1 h2'] [--port N]
 */
import { parseArgs } from 'node:util';
import { loadAssets } from '../assets.ts';
import { serveDashboard } from '../server.ts';
import { sampleTables } from '../source/testing/sample-tables.ts';
import { demoCluster } from './demo-cluster.ts';
import { demoSource } from './demo-source.ts';

const text = { type: 'string' } as const;
const { services, stacks, hosts, port, faults, cut } = parseArgs({
  options: {
    services: text,
    stacks: text,
    hosts: text,
    port: text,
    faults: { type: 'boolean' },
    cut: { ...text, multiple: true },
  },
}).values;
const numberOf = (value: string | undefined): number | undefined => (value === undefined ? undefined : Number(value));
const snapshot = demoCluster({
  services: numberOf(services) ?? 25,
  stacks: numberOf(stacks),
  hosts: numberOf(hosts),
  faults,
  backNetworks: true,
  cuts: cut,
});
const source = demoSource(() => snapshot);
const { url } = await serveDashboard({
  port: numberOf(port) ?? 0,
  assets: await loadAssets(),
  source,
  tables: sampleTables(snapshot),
});
console.log(url);

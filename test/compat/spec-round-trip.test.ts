import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { fc } from '../../proto/testing/fast-check.ts';
import { dataSpec, nodeSpec } from '../../agent/engine-api/mapping/cluster.ts';
import { overlay, type Json } from '../../agent/engine-api/mapping/mapping.ts';
import { refuseFields } from '../../agent/engine-api/mapping/unhonoured.ts';
import { showServiceSpec, toServiceSpec, updateServiceSpec } from '../../agent/engine-api/swarm/service-spec.ts';
import { showClusterSpec, toClusterSpec } from '../../agent/engine-api/swarm/swarm-spec.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { arbitraryMessage } from './spec-arbitrary.ts';

interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
}

const reference: { definitions: Record<string, Schema> } = JSON.parse(
  readFileSync(new URL('engine-api.json', import.meta.url), 'utf8'),
);

/** Pointers and fields without `omitempty` in Go's structs: their zero value is sent. */
const pointers =
  /\.(Init|Ulimits\.Name|StopGracePeriod|RestartPolicy\.Delay|Replicas|MaxConcurrent|TotalCompletions|TaskHistoryRetentionLimit)$/;

/** Keys that a client of each API version does not have. */
const unknownKeys = {
  '1.50': [],
  '1.41': [
    'OomScoreAdj',
    'Seccomp',
    'AppArmor',
    'NoNewPrivileges',
    'StartInterval',
    'Subpath',
    'ImageOptions',
    'CreateMountpoint',
    'TmpfsOptions.Options',
  ],
};

/** Decodes into Go's structs and encodes again: unknown keys and zero values are lost, and the client normalizes some values. */
function throughGo(json: Json, type: string, unknown: readonly string[] = []): Json {
  const recode = (value: unknown, schema: Schema = {}, path = ''): unknown => {
    const target = reference.definitions[schema.$ref?.split('/').at(-1) ?? ''] ?? schema.allOf?.[0];
    if (target !== undefined) return recode(value, target, path);
    if (path.endsWith('.MaxFailureRatio')) return Math.fround(Number(value));
    if (path.endsWith('.Image'))
      return String(value)
        .replace('docker.io/library/', '')
        .replace(/^[^:]+$/, '$&:latest');
    if (Array.isArray(value)) return value.map((item) => recode(item, schema.items, path));
    if (schema.properties === undefined) return value;
    const properties = new Map(Object.entries(schema.properties).map(([name, each]) => [name.toLowerCase(), each]));
    const entries = Object.entries(value ?? {})
      .filter(
        ([name]) => properties.has(name.toLowerCase()) && !unknown.some((end) => `${path}.${name}`.endsWith(`.${end}`)),
      )
      .filter(([name, item]) => Boolean(item) || pointers.test(`${path}.${name}`));
    return Object.fromEntries(
      entries.map(([name, item]) => [name, recode(item, properties.get(name.toLowerCase()), `${path}.${name}`)]),
    );
  };
  return recode(JSON.parse(JSON.stringify(json)), reference.definitions[type]) as Json;
}

const services = arbitraryMessage('ServiceSpec').map((spec) => decode('ServiceSpec', encode('ServiceSpec', spec)));
const nameOf = (id: string): string => id && `name-${id}`;

describe('a spec that a Go client reads and writes back', () => {
  for (const [version, unknown] of Object.entries(unknownKeys)) {
    it(`is unchanged for any service, with API ${version}`, async () => {
      const property = fc.property(services, fc.boolean(), (spec, insertDefaults) => {
        const body = throughGo(showServiceSpec(spec, { nameOf }, insertDefaults), 'ServiceSpec', unknown);
        refuseFields('POST /services/{id}/update', body);
        assert.deepEqual(updateServiceSpec(spec, body, { nameOf, version }), spec);
      });
      await fc.assert(property, { numRuns: 200 });
    });
  }

  it('changes only in the field that the client edited', async () => {
    const edit = { TaskTemplate: { ContainerSpec: { Env: ['EDITED=1'] } } };
    const property = fc.property(services, (random) => {
      const spec = { ...random, engineJson: '', exactDurationsNs: {} };
      const body = overlay(throughGo(showServiceSpec(spec, { nameOf }), 'ServiceSpec'), edit);
      const task = { ...spec.task, container: { ...spec.task.container, env: ['EDITED=1'] } };
      assert.deepEqual(updateServiceSpec(spec, body, { nameOf }), { ...spec, task });
    });
    await fc.assert(property);
  });

  it('keeps every key when it is written as a new service', async () => {
    const copy = (json: Json): Json => showServiceSpec(toServiceSpec(json), { nameOf });
    const property = fc.property(services, (spec) => {
      const shown = copy(throughGo(showServiceSpec(spec, { nameOf }), 'ServiceSpec'));
      assert.deepEqual(copy(throughGo(shown, 'ServiceSpec')), shown);
    });
    await fc.assert(property);
  });

  it('is unchanged for any cluster, node and config', async () => {
    const [clusters, nodes, configs] = [
      arbitraryMessage('ClusterSpec'),
      arbitraryMessage('NodeSpec'),
      arbitraryMessage('DataSpec'),
    ];
    const property = fc.property(clusters, nodes, configs, (...inputs) => {
      const cluster = decode('ClusterSpec', encode('ClusterSpec', inputs[0]));
      assert.deepEqual(toClusterSpec(throughGo(showClusterSpec(cluster), 'SwarmSpec'), cluster), cluster);
      const node = decode('NodeSpec', encode('NodeSpec', inputs[1]));
      assert.deepEqual(nodeSpec.read(throughGo(nodeSpec.write(node, {}), 'NodeSpec'), {}), node);
      const config = decode('DataSpec', encode('DataSpec', inputs[2]));
      const written = dataSpec.read(throughGo(dataSpec.write(config, {}), 'ConfigSpec'), {});
      assert.deepEqual(decode('DataSpec', encode('DataSpec', written)), config);
    });
    await fc.assert(property);
  });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import protobuf from 'protobufjs';
import type { ChangeInput } from '../gen/tallship/v1/Change.ts';
import { versionOf } from '../model/cluster/format-version.ts';
import { upgradeCapability } from '../model/cluster/upgrade-state.ts';
import type { Node } from '../model/objects.ts';
import { outagePolicyLabel } from '../model/cluster/outage.ts';
import { decode, encode } from '../rpc/index.ts';
import { loadDefinition } from '../rpc/schema.ts';
import { featuresOfChange, methodRefusal, missingFeature, upgradeRefusal, versionRefusal } from './feature-gate.ts';
import { withoutNewerFields } from './marks.ts';

/** What a later version might add to a mount. */
const future = protobuf
  .parse(`
  syntax = "proto3";
  message Mount {
    string quota = 900 [(since) = 4];
    optional bool cached = 901 [(since) = 4];
    Tuning tuning = 902 [(since) = 3];
    Tier tier = 903 [(since) = 1];
    string summary = 904 [(since) = 4, (derived) = true];
    optional bool pinned = 905 [(since) = 6];
    message Tuning { uint32 depth = 1 [(since) = 3]; map<string, string> hints = 2 [(since) = 5]; }
    enum Tier { ANY = 0 [(value_since) = 1]; FAST = 1 [(value_since) = 1]; COLD = 2 [(value_since) = 4]; }
  }`)
  .root.lookupType('Mount');
const mountType = loadDefinition('Mount');
assert.ok(mountType instanceof protobuf.Type);
for (const member of [...future.nestedArray, ...future.fieldsArray]) mountType.add(member);

function nodeAt(version: number, ...others: string[]): Node {
  const formats = Array.from({ length: version }, (_, index) => (index === 0 ? 'vxlan' : `format-${index + 1}`));
  const description = { hostname: `v${version}`, capabilities: [...formats, ...others] };
  return decode('Node', encode('Node', { spec: { role: 'MANAGER' }, description }));
}
const nodes = [1, 2, 3, 4, 5].map((version) => nodeAt(version));
const taskOf = (container: object, labels = {}) => decode('Task', encode('Task', { spec: { container }, labels }));
const changeOf = (container: object): ChangeInput => ({
  object: { service: { spec: { name: 'web', task: { container } } } },
});

/** The lowest version that accepts a container, on which the scheduler, the API and a client must agree. */
function versionNeeded(container: object): number {
  const change = changeOf(container);
  const [lowest, ...others] = [
    nodes.findIndex((node) => missingFeature(node, taskOf(container)) === undefined),
    ...[change, decode('Change', encode('Change', change))].map((one) =>
      nodes.findIndex((node) => upgradeRefusal(one, [node], () => true) === undefined),
    ),
  ];
  assert.deepEqual(others, [lowest, lowest]);
  return lowest + 1;
}

test('a node has the highest version that it reports', () => {
  assert.deepEqual([0, 1, 2, 3, 11].map((version) => nodeAt(version)).map(versionOf), [0, 1, 2, 3, 11]);
});

test('a spec needs the highest mark among the fields that it sets', () => {
  assert.equal(versionNeeded({ image: 'a', domainname: '', postStart: [], annotations: {} }), 1);
  assert.equal(versionNeeded({ domainname: 'a' }), 2);
  assert.equal(versionNeeded({ annotations: { a: '' } }), 2);
  assert.equal(versionNeeded({ cgroupLimits: { memorySwappiness: 0 } }), 2);
});

test('fields and enum values of later versions need no edit to the gate', () => {
  const versionOfMount = (mount: object): number => versionNeeded({ mounts: [{ source: 'a' }, mount] });
  assert.equal(versionOfMount({ quota: '', tuning: { depth: 0 }, tier: 'FAST' }), 1);
  assert.equal(versionOfMount({ quota: '1G' }), 4);
  assert.equal(versionOfMount({ cached: false }), 4);
  assert.equal(versionOfMount({ tier: 'COLD' }), 4);
  assert.equal(versionOfMount({ tuning: { depth: 1 } }), 3);
  assert.equal(versionOfMount({ tuning: { hints: { a: 'b' } } }), 5);
  assert.equal(versionOfMount({ summary: 'computed' }), 1);
});

test('a refusal names only the nodes that are too old, and the settings that they lack', () => {
  const change = changeOf({ domainname: 'a', mounts: [{ quota: '1G' }] });
  const refusal = (from: number): string => upgradeRefusal(change, nodes.slice(from - 1), () => true) ?? '';
  assert.match(refusal(1), /\(quota, domainname\); upgrade v1, v2, v3 first/);
  assert.match(refusal(3), /^web uses settings .* \(quota\); upgrade v3 first/);
});

test('a domain is refused while a manager would ignore its label', () => {
  const change = { object: { service: { spec: { name: 'web', labels: { 'tallship.domain': 'a.org' } } } } };
  assert.match(upgradeRefusal(change, nodes, () => true) ?? '', /\(tallship.domain\); upgrade v1, v2 first/);
  const workers = nodes.map((node) => ({ ...node, spec: { ...node.spec, role: 'WORKER' as const } }));
  assert.equal(
    upgradeRefusal(change, workers, () => true),
    undefined,
  );
});

test('what managers and agents write beside a spec does not count', () => {
  const objects = [
    { cluster: { formatVersion: 3, spec: { autolock: false } } },
    { node: { description: { commit: 'abc' }, retiredRaftId: 1 } },
    { service: { taskCounts: { running: 1 } } },
  ];
  for (const object of objects) assert.deepEqual(featuresOfChange({ action: 'UPDATE', object }), []);
  assert.match(upgradeRefusal({ action: 'ROTATE' }, nodes, () => true) ?? '', /\(rotation\); upgrade v1 first/);
});

test('a node that has not reported its version gets any task but a fenced one', () => {
  const fenced = taskOf({}, { [outagePolicyLabel]: 'fence' });
  assert.equal(missingFeature(nodeAt(0), taskOf({ domainname: 'a' })), undefined);
  const missing = [0, 1, 2].map((version) => missingFeature(nodeAt(version), fenced));
  assert.deepEqual(missing, ['to fence tasks', 'to fence tasks', undefined]);
  assert.equal(missingFeature(nodeAt(1), taskOf({ imageContent: 'sha256:a' })), 'to fetch built images');
});

test("a method needs the managers to have its mark's version", () => {
  assert.equal(methodRefusal('Control', 'Get', nodes), undefined);
  assert.match(methodRefusal('Control', 'ListVolumes', nodes) ?? '', /^upgrade v1 first/);
});

test('a secret in the environment needs version 4, since an older node would mount it instead', () => {
  assert.equal(versionNeeded({ secrets: [{ source: 'db', target: 'secret://db', inEnv: true }] }), 4);
  assert.equal(versionNeeded({ secrets: [{ source: 'db' }] }), 1);
});

test('a message loses exactly the fields that are newer than a version, and is kept if it has none', () => {
  const tuned = { target: '/a', quota: '1G', tuning: { depth: 2, hints: { a: 'b' } } };
  const container = { image: 'box', mounts: [{ target: '/plain' }, tuned] };
  const mountsAt = (version: number) => withoutNewerFields('ContainerSpec', container, version).mounts;
  assert.equal(withoutNewerFields('ContainerSpec', container, 5), container);
  assert.deepEqual(mountsAt(4), [{ target: '/plain' }, { target: '/a', quota: '1G', tuning: { depth: 2 } }]);
  assert.deepEqual(mountsAt(2), [{ target: '/plain' }, { target: '/a' }]);
  assert.deepEqual(tuned.tuning.hints, { a: 'b' });
});

test('a request with a newer field is refused until the upgrade is finished, with the step that is missing', () => {
  const request = { mounts: [{ pinned: true }] };
  const onTrial = nodeAt(5, upgradeCapability('trial'));
  assert.match(
    versionRefusal('ContainerSpec', request, 5, [onTrial]) ?? '',
    /\(pinned\); finish the upgrade first, with `tsctl machine upgrade --finish`$/,
  );
  assert.match(versionRefusal('ContainerSpec', request, 4, [onTrial, nodeAt(4)]) ?? '', /; upgrade v4 first/);
  assert.equal(versionRefusal('ContainerSpec', request, 6, []), undefined);
  assert.equal(versionRefusal('ContainerSpec', { mounts: [{ target: '/a' }] }, 5, [onTrial]), undefined);
});

test('only a pre_start hook that several declared replicas share needs new managers', () => {
  const refusal = (scopes: string): string | undefined => {
    const spec = { name: 'web', labels: { 'tallship.pre-start': scopes } };
    return upgradeRefusal({ action: 'CREATE', object: { service: { spec } } }, [nodeAt(5)], () => true);
  };
  assert.equal(refusal('single,per-replica'), undefined);
  assert.match(refusal('per-replica,once') ?? '', /tallship.pre-start.*upgrade v5 first/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FlowInput } from '../../../proto/gen/tallship/v1/Flow.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { Trace } from '../../topology/trace/draw-trace.ts';
import { explainPolicy, type Ruling } from '../../topology/policy.ts';
import { hostEndpoint, pathTo } from '../../topology/trace/trace-path.ts';
import { connectionEntry } from '../view/entries.ts';
import { modelOf } from '../view/model.ts';
import { describeObjects } from './objects.ts';
import { describeTrace } from './trace.ts';
import { describeTraffic } from './traffic.ts';

const peer = (service: string, nodeId: string): NonNullable<FlowInput['source']> => ({
  kind: 'container',
  service,
  name: `${service}.1`,
  nodeId,
});
const webToDb: FlowInput = {
  source: peer('web', 'a'),
  destination: peer('db', 'b'),
  protocol: 'tcp',
  port: 5432,
  network: 'net',
};
const refused: FlowInput = { ...webToDb, via: 'vip', connections: 5, refused: 5 };
const denial = (attempts: number, audit = false): FlowInput => ({
  ...webToDb,
  denial: { rule: 'allow-from of db', audit, attempts },
});

/** What the page says about the flows that the nodes `a` and `b` report, if `db` has these labels. */
function describe(labels: Record<string, string>, ofA: FlowInput[], ofB: FlowInput[]): string[] {
  const objects = decode(
    'TopologySnapshot',
    encode('TopologySnapshot', {
      nodes: [{ id: 'a' }, { id: 'b' }],
      services: [
        { id: 'web', spec: { name: 'web' } },
        { id: 'db', spec: { name: 'db', labels } },
      ],
    }),
  );
  const reports = Object.entries({ a: ofA, b: ofB }).map(([nodeId, flows]) =>
    decode('NodeReport', encode('NodeReport', { nodeId, endMs: 5000, flows })),
  );
  const model = modelOf({
    containers: [],
    context: '',
    atMs: 0,
    ...describeObjects(objects, 0),
    ...describeTraffic(reports, objects),
  });
  assert.ok(model.flows.every(({ from }) => from.hostId === 'a'));
  return model.connections.map(connectionEntry).map(({ mark, health, detail }) => `${mark ?? health}: ${detail}`);
}

test('denied attempts are counted once and are no fault, even if the two nodes count differently', () => {
  assert.deepEqual(describe({}, [refused], [denial(2), denial(2)]), [
    'denied: 5432/tcp · 4 denied by allow-from of db',
  ]);
});

test('a refusal is put down to the policy before its node has reported the denial', () => {
  const labels = { 'tallship.allow-from': 'api:5432' };
  assert.deepEqual(describe(labels, [refused], []), ['denied: 5432/tcp · 5 denied by allow-from of db']);
});

test('a refusal that the policy does not explain stays a fault', () => {
  const fault = ['failed: 5432/tcp · 5 refused'];
  assert.deepEqual(describe({ 'tallship.allow-from': 'web:5432' }, [refused], []), fault);
  assert.deepEqual(
    describe({ 'tallship.allow-from': 'none', 'tallship.policy': 'audit' }, [refused], [denial(5, true)]),
    fault,
  );
  assert.deepEqual(describe({}, [refused], [{ ...denial(1), port: 22 }]), ['failed: 5432/tcp · 5 refused']);
});

test('audit mode names the rule that would deny working traffic', () => {
  assert.deepEqual(describe({}, [{ ...refused, refused: 0 }], [denial(5, true)]), [
    'audit: 5432/tcp · 5 would be denied by allow-from of db',
  ]);
});

test('a trace names the rule, and is a fault only if a denied packet gets through', () => {
  const traced = (outcome: Ruling['outcome'], hasPassed: boolean, untestedPort?: string): string => {
    const policy: Ruling[] = [{ service: 'db', direction: 'allow-from', outcome, rule: 'web:5432' }];
    const way = pathTo({ hosts: [], services: {} }, hostEndpoint('a'), '192.0.2.5');
    const traces: Trace[] = [{ way, tookMs: 1, stations: [], policy, ...explainPolicy(policy, hasPassed) }];
    const [path] = describeTrace({ name: '', addresses: [], port: 5432, traces }, untestedPort);
    return `${path?.isDenied ? 'denied' : path?.health}: ${path?.verdict}`;
  };
  assert.match(traced('denied', false), /^denied: denied by policy: allow-from of db\nto allow it, add "web:5432"/);
  assert.match(traced('audited', true), /^ok: Replied.*\naudit mode: allow-from of db would deny this/);
  assert.match(traced('allowed', true), /^ok: Replied.*\nallowed by "web:5432" in allow-from of db$/);
  assert.match(traced('denied', true), /^failed: the policy is not enforced/);
  assert.match(traced('denied', false, '53/udp'), /^unknown: Port 53\/udp was not tested/);
});

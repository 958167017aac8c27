import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { fakeHost } from '../testing/fake-agents.ts';
import { noWorkloads } from '../workloads.ts';
import { findHostSource } from './run-trace.ts';

test('a trace says why no node has answered, instead of that its source does not exist', () => {
  const hosts = ['a', 'b'].map((name) => ({ name, address: '', seen: { error: 'it needs the role admin' } }));
  assert.throws(() => findHostSource({ hosts, services: {} }, noWorkloads, 'web'), /no node .* a: it needs the role/);
});

test("a trace from a service on its node's network says to start from the node", () => {
  const spec = { name: 'dns', replicas: 1, task: { networks: [{ network: 'n' }] } };
  const status = { state: 'RUNNING', healthy: true } as const;
  const workloads = {
    services: [decode('Service', encode('Service', { id: 's', spec }))],
    tasks: [decode('Task', encode('Task', { serviceId: 's', desiredState: 'RUNNING', status }))],
    networks: [decode('Network', encode('Network', { id: 'n', spec: { name: 'host', driver: 'host' } }))],
  };
  const topology = { hosts: [fakeHost('a')], services: {} };
  assert.throws(() => findHostSource(topology, workloads, 'dns'), /uses its node's network, so trace from that node/);
});

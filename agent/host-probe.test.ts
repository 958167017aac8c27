import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { probeHost, type ProbeSources } from './host-probe.ts';
import type { Container } from './runtime/index.ts';

async function listeners(port: number, containers: Container[] = []): Promise<string[]> {
  const sources: ProbeSources = { runtime: { list: () => containers }, volumes: { list: () => [] }, tasks: [] };
  const report = await probeHost({ ports: [port] }, sources);
  return report.listeners.map(({ protocol, address, owner }) => `${protocol} ${address} ${owner}`);
}

test("a probe names the programs on a port, and leaves out the agent's sockets for tasks", async (t) => {
  const server = createServer().listen(0, '127.0.0.2');
  t.after(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = createSocket('udp4').bind(port, '127.0.0.3');
  t.after(() => socket.close());
  await once(socket, 'listening');
  const program = readFileSync('/proc/self/comm', 'utf8').trim();
  const udp = `udp 127.0.0.3 ${program}`;
  assert.deepEqual(await listeners(port), [`tcp 127.0.0.2 ${program}`, udp]);
  const ports = [{ protocol: 'tcp', hostIp: '', hostPort: port, containerPort: 80 }];
  const publisher = (config: object): Container[] => [
    { id: 'f'.repeat(64), name: 'web', status: 'running', ports, config } as unknown as Container,
  ];
  assert.deepEqual(await listeners(port, publisher({})), ['tcp 127.0.0.2 container web', udp]);
  assert.deepEqual(await listeners(port, publisher({ taskId: 'task' })), [udp]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PublishedService } from '../../../proto/gen/tallship/v1/PublishedService.ts';
import type { NetworkIndex } from '../network-index.ts';
import { portsOfStacks } from './imported-ports.ts';

function service(name: string, publishedPort: number, stack?: string): PublishedService {
  const port = { protocol: 'TCP', targetPort: 80, publishedPort, mode: 'INGRESS', name: '', hostIp: '' } as const;
  return { serviceId: name, name, ports: [port], nodeIds: [], ...(stack !== undefined && { stack }) };
}

test("an imported stack holds its own services' ports, whatever the names of other services", () => {
  const published = [service('shop_web', 1, 'shop'), service('shop_admin_web', 2, 'shop_admin'), service('shop_x', 3)];
  assert.deepEqual(portsOfStacks({ published, states: new Map() }, ['shop']), [{ address: '0.0.0.0', port: 1 }]);
});

test("with an older leader, the networks tell a service's stack", () => {
  const services = new Map([
    ['shop_web', { stack: 'shop' }],
    ['shop_admin_web', { stack: 'shop_admin' }],
  ]);
  const states = new Map([['network', { services } as NetworkIndex]]);
  const published = [service('shop_web', 1), service('shop_admin_web', 2)];
  assert.deepEqual(portsOfStacks({ published, states }, ['shop']), [{ address: '0.0.0.0', port: 1 }]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServiceSpecInput } from '../../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { withDefaults } from '../../../client/defaults.ts';
import { exposedServices } from './differences.ts';

const networks = [{ name: 'own' }, { name: 'lan', driver: 'macvlan' }].map((one) => withDefaults('NetworkSpec', one));
const running = (image: string): ServiceSpecInput => ({ task: { container: { image } } });
const attachedTo = (network: string): ServiceSpecInput => ({ task: { networks: [{ network }] } });

const cases: [name: string, spec: ServiceSpecInput, isExposed: boolean][] = [
  ['an ingress port', { ports: [{ mode: 'INGRESS', publishedPort: 80 }] }, false],
  ['a port in host mode', { ports: [{ mode: 'HOST', publishedPort: 80 }] }, true],
  ["the stack's own network", attachedTo('own'), false],
  ["the host's network", attachedTo('host'), true],
  ['a macvlan network', attachedTo('lan'), true],
  ['an external network', attachedTo('proxy'), true],
  ['cloudflared', running('cloudflare/cloudflared:2025.1.0@sha256:ab'), true],
  ['Tailscale', running('ghcr.io/tailscale/tailscale'), true],
  ["an image that only begins with a tunnel's name", running('acme/newton:1'), false],
];

for (const [name, spec, isExposed] of cases) {
  test(`clients ${isExposed ? 'can' : 'cannot'} reach a closed stack through ${name}`, () => {
    const services = [withDefaults('ServiceSpec', spec)];
    assert.deepEqual(exposedServices({ services, networks }), isExposed ? services : []);
  });
}

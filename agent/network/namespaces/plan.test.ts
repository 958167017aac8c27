import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { emptyNamespace, planNamespace } from './plan.ts';
import type { LinkState, NamespaceState, Step } from './plan.ts';

/** What the kernel does with a step, as far as a plan can see it. */
function take(state: NamespaceState, step: Step): NamespaceState {
  const without = <T>(list: readonly T[], match: (item: T) => boolean): T[] => list.filter((item) => !match(item));
  switch (step.do) {
    case 'create link':
      return { ...state, links: [...state.links, step.link] };
    case 'start flooding':
      return { ...state, links: state.links.map((link) => (link.name === step.link.name ? step.link : link)) };
    case 'restore port':
      return state;
    case 'change link':
      return {
        ...state,
        links: state.links.map((link) => (link.name === step.name ? { ...link, ...step.change } : link)),
      };
    case 'remove link': {
      const off = (item: { readonly device: string }): boolean => item.device === step.name;
      return {
        links: without(state.links, (link) => link.name === step.name).map((link) =>
          link.master === step.name ? { ...link, master: '' } : link,
        ),
        addresses: without(state.addresses, off),
        neighbours: without(state.neighbours, off),
        tunnels: without(state.tunnels, off),
        routes: without(state.routes, off),
        rules: state.rules,
      };
    }
    case 'add address':
      return { ...state, addresses: [...state.addresses, step.address] };
    case 'remove address':
      return { ...state, addresses: without(state.addresses, (each) => each === step.address) };
    case 'set neighbour':
    case 'remove neighbour': {
      const { device, address } = step.neighbour;
      const rest = without(state.neighbours, (each) => each.device === device && each.address === address);
      return { ...state, neighbours: step.do === 'set neighbour' ? [...rest, step.neighbour] : rest };
    }
    case 'set tunnel':
    case 'remove tunnel': {
      const rest = without(state.tunnels, (each) => each.device === step.tunnel.device && each.mac === step.tunnel.mac);
      return { ...state, tunnels: step.do === 'set tunnel' ? [...rest, step.tunnel] : rest };
    }
    case 'set route':
    case 'remove route': {
      const { table, destination } = step.route;
      const rest = without(state.routes, (each) => each.table === table && each.destination === destination);
      return { ...state, routes: step.do === 'set route' ? [...rest, step.route] : rest };
    }
    case 'add rule':
      return { ...state, rules: [...state.rules, step.rule] };
    case 'remove rule':
      return { ...state, rules: without(state.rules, (each) => each === step.rule) };
  }
}

const small = (prefix: string) => fc.integer({ min: 1, max: 4 }).map((number) => `${prefix}${number}`);
const device = fc.constantFrom('br0', 'vx0');
const link = (name: string, kind: LinkState['kind']) =>
  fc.record({
    name: fc.constant(name),
    kind: fc.constant(kind),
    mtu: fc.constantFrom(1400, 1500),
    up: fc.boolean(),
    master: kind === 'bridge' ? fc.constant('') : fc.constantFrom('', 'br0'),
    mac: fc.constantFrom('m1', 'm2'),
  });
const unique = <T>(item: fc.Arbitrary<T>, selector: (value: T) => string) =>
  fc.uniqueArray(item, { maxLength: 6, selector });
const vxlan = fc.record({
  vxlan: fc.record({ vni: fc.constant(1), local: small('l'), port: fc.constant(4789), proxy: fc.boolean() }),
});
const namespace: fc.Arbitrary<NamespaceState> = fc.record({
  links: fc.tuple(
    link('br0', 'bridge'),
    fc.tuple(link('vx0', 'vxlan'), vxlan).map(([one, other]) => ({ ...one, ...other })),
    fc.constant({ name: 'p0', kind: 'port', mtu: 1400, up: true, master: 'br0', mac: '' } as const),
  ),
  addresses: unique(fc.record({ device, address: small('a') }), (each) => each.device + each.address),
  neighbours: unique(fc.record({ device, address: small('a'), mac: small('m') }), (each) => each.device + each.address),
  tunnels: unique(fc.record({ device, mac: small('m'), vtep: small('v') }), (each) => each.device + each.mac),
  routes: unique(
    fc.record({ device, destination: small('d'), gateway: small('g'), table: fc.constant(9) }),
    (each) => each.destination,
  ),
  rules: unique(
    fc.record({
      family: fc.constantFrom('ipv4', 'ipv6'),
      priority: fc.constant(1),
      mark: fc.nat(3),
      mask: fc.constant(3),
      table: fc.constant(9),
    }),
    (each) => `${each.family}${each.mark}`,
  ),
});

test('a plan taken and made again yields nothing, whatever was there', async () => {
  await fc.assert(
    fc.property(namespace, namespace, (desired, start) => {
      let state = start;
      // A rebuilt link drops what hung on it, so the second plan may still have something to do.
      for (let round = 0; round < 2; round++)
        for (const step of planNamespace(desired, state)) state = take(state, step);
      assert.deepEqual(planNamespace(desired, state), []);
    }),
    { seed: 1 },
  );
});

test('an entry that moved is replaced in one step, and nothing else is touched', () => {
  const tunnel = { device: 'vx0', mac: 'm1', vtep: 'v1' };
  const before = { ...emptyNamespace, tunnels: [tunnel, { ...tunnel, mac: 'm2' }] };
  const after = {
    ...emptyNamespace,
    tunnels: [
      { ...tunnel, vtep: 'v2' },
      { ...tunnel, mac: 'm2' },
    ],
  };
  assert.deepEqual(planNamespace(after, before), [{ do: 'set tunnel', tunnel: { ...tunnel, vtep: 'v2' } }]);
});

test('a lost container port is reported, because only its owner can make it', () => {
  const port = { name: 'p0', kind: 'port', mtu: 1400, up: true, master: 'br0', mac: '' } as const;
  assert.deepEqual(planNamespace({ ...emptyNamespace, links: [port] }, emptyNamespace), [
    { do: 'restore port', name: 'p0' },
  ]);
});

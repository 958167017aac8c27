import { isUplinkPort, uplinkDevice } from '../gateway/addresses.ts';
import type { Step } from './plan.ts';

/** PURE. Describes the fault that a step would repair. */
export function describeStep(step: Step): string {
  switch (step.do) {
    case 'create link':
      return `${step.link.kind} ${step.link.name} is missing`;
    case 'start flooding':
      return `interface ${step.link.name} is not set up for multicast`;
    case 'restore port':
      return `${step.name === uplinkDevice || isUplinkPort(step.name) ? "the gateway's uplink" : 'container bridge port'} ${step.name} is missing`;
    case 'remove link':
      return `unexpected interface ${step.name}`;
    case 'change link':
      return `interface ${step.name} should have ${JSON.stringify(step.change)}`;
    case 'add address':
      return `${step.address.device} is missing address ${step.address.address}`;
    case 'remove address':
      return `${step.address.device} has unexpected address ${step.address.address}`;
    case 'set neighbour':
      return `neighbour entry ${step.neighbour.address} should point to ${step.neighbour.mac}`;
    case 'remove neighbour':
      return `stale neighbour entry ${step.neighbour.address} at ${step.neighbour.mac}`;
    case 'set tunnel':
      return `FDB entry ${step.tunnel.mac} should point to ${step.tunnel.vtep}`;
    case 'remove tunnel':
      return `stale FDB entry ${step.tunnel.mac} via ${step.tunnel.vtep}`;
    case 'set route':
      return `the route to ${step.route.destination} in table ${step.route.table} is missing or wrong`;
    case 'remove route':
      return `unexpected route to ${step.route.destination} in table ${step.route.table}`;
    case 'add rule':
      return `the ${step.rule.family} rule for mark ${step.rule.mark} is missing`;
    case 'remove rule':
      return `unexpected ${step.rule.family} rule for mark ${step.rule.mark}`;
  }
}

import type { PublishedPort } from '../../proto/gen/tallship/v1/PublishedPort.ts';
import type { Subnet } from '../../proto/gen/tallship/v1/Subnet.ts';
import type { VirtualAddress } from '../../proto/gen/tallship/v1/VirtualAddress.ts';
import type { EndpointAddresses } from './network-addresses.ts';

export interface NewEndpoint extends EndpointAddresses {
  readonly networkId: string;
  readonly mac: string;
  readonly aliases: readonly string[];
}

/** A write that the allocator has planned. */
export type Action =
  | {
      readonly type: 'node';
      readonly id: string;
      readonly number: number;
      readonly mac: string;
      readonly ingress: EndpointAddresses;
    }
  | { readonly type: 'network'; readonly id: string; readonly vni: number; readonly subnets: Subnet[] }
  | { readonly type: 'networkError'; readonly id: string; readonly error: string }
  | {
      readonly type: 'service';
      readonly id: string;
      readonly virtualAddresses: VirtualAddress[];
      readonly ports: PublishedPort[];
    }
  /** Stores all endpoints of a task, which lets the scheduler place the task. */
  | { readonly type: 'task'; readonly id: string; readonly endpoints: readonly NewEndpoint[] }
  /** Records why a task cannot get its addresses yet. */
  | { readonly type: 'wait'; readonly id: string; readonly message: string }
  /** Deletes a task that has no node, and frees its addresses. The orchestrator creates another, which waits for addresses again. */
  | { readonly type: 'preempt'; readonly id: string }
  | { readonly type: 'proxy'; readonly endpoint: Omit<NewEndpoint, 'aliases'> & Record<'id' | 'nodeId', string> }
  /** Puts a released endpoint back into use, which ends the quarantine of its addresses. */
  | { readonly type: 'reclaim'; readonly endpointId: string }
  | { readonly type: 'release'; readonly endpointId: string }
  | { readonly type: 'free'; readonly endpointId: string };

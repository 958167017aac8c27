import type { Duplex } from 'node:stream';
import { openTunnelStream } from '../../proto/rpc/tunnel.ts';
import type { Control } from './control.ts';
import type { Dialer } from './engine.ts';

/** Reaches another node's Engine API through a manager; nodes need no open port for it. */
export function tunnelDialer(control: Control, node: string): Dialer {
  return { name: `node ${node}`, dial: () => openTunnel(control, { node }) };
}

/** A byte stream to a node: its Engine API, or with `address` what TunnelTarget says. */
export function openTunnel(control: Control, target: { node: string; address?: string }): Duplex {
  return openTunnelStream(control.api, target);
}

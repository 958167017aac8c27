import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { toAppError } from '../../proto/rpc/error.ts';
import { openTunnelStream } from '../../proto/rpc/tunnel.ts';
import type { Control } from './control.ts';
import type { Dialer } from './engine.ts';

const attemptsMax = 10;
const retryMs = 500;
/** A manager reports these before it passes anything on to the node. */
const refusals = /the managers have no leader|is not connected; wait/;

/** Reaches another node's Engine API through a manager; nodes need no open port for it. */
export function tunnelDialer(control: Control, node: string): Dialer {
  return {
    name: `node ${node}`,
    dial: () => openTunnel(control, { node }),
    retry: (send) => retry(control, node, send),
  };
}

/** Waits out an election, and the moment after it in which a ready node has yet to find the new leader. */
async function retry<T>(control: Control, node: string, send: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await send();
    } catch (error) {
      if (attempt === attemptsMax || !refusals.test(toAppError(error).message)) throw error;
      if ((await control.get('NODE', node)).status.state !== 'READY') throw error;
    }
    await sleep(retryMs, undefined, { signal: control.signal });
  }
}

/** A byte stream to a node: its Engine API, or with `address` what TunnelTarget says. */
export function openTunnel(control: Control, target: { node: string; address?: string }): Duplex {
  return openTunnelStream(control.api, target);
}

import { connect } from '../../proto/rpc/index.ts';

const snapshotTimeoutMs = 300_000;

/** The cluster's state, unencrypted, from the manager on this host. */
export async function* snapshotOf(socket: string): AsyncGenerator<Uint8Array> {
  const control = connect('Control', { address: `unix:${socket}` });
  try {
    for await (const { data } of control.snapshot({}, { timeoutMs: snapshotTimeoutMs })) yield data;
  } finally {
    control.close();
  }
}

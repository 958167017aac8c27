import {
  KernelError,
  Netlink,
  abortSockets,
  deleteConntrackEntries,
  keyOfEnds,
  listConnections,
  readConntrackEntries,
  type ConntrackEntry,
} from '../../host/index.ts';
import { judgeConnection, type GoneTask } from './plan.ts';
import { socketOf } from './socket-ends.ts';

export interface SweepOptions {
  /** The path of the container's network namespace. */
  readonly namespace: string;
  readonly goneAt: (address: string) => GoneTask | undefined;
  /** Called if the kernel cannot abort sockets. */
  readonly onUnsupported: () => void;
}

/** Where a socket's packets really go. A socket may see a virtual IP instead, on connections in either direction. */
interface Peer {
  readonly address: string;
  readonly isAccepted: boolean;
}

/** Ends a container's TCP connections with tasks that are gone. Returns the addresses of those whose connections have to wait. */
export async function sweepContainer({ namespace, goneAt, onUnsupported }: SweepOptions): Promise<string[]> {
  const sockets = await listConnections(namespace);
  if (sockets.length === 0) return [];
  using netlink = Netlink.open(namespace, 'netfilter');
  const peers = new Map((await readConntrackEntries(netlink)).flatMap(peersOf));
  const judged = sockets.flatMap((socket) => {
    // The proxy's namespace has no conntrack entries. It only opens connections, to the tasks' own addresses.
    const { address, isAccepted } = peers.get(keyOfEnds(socket)) ?? { address: socket.peer, isAccepted: false };
    const task = goneAt(address);
    return task ? { socket, address, verdict: judgeConnection({ ...socket, isAccepted }, task) } : [];
  });
  const dead = judged.flatMap(({ socket, verdict }) => (verdict === 'end' ? socket : []));
  if (dead.length > 0) {
    await abortSockets(namespace, dead).catch((error: unknown) => {
      if (!(error instanceof KernelError && error.errno === 'ENOTSUP')) throw error;
      onUnsupported();
    });
    // Without its entry, the next packet of a socket that could not be aborted goes to another task, which resets the connection.
    const keys = new Set(dead.map(keyOfEnds));
    await deleteConntrackEntries(netlink, (entry) => peersOf(entry).some(([key]) => keys.has(key)), 'all');
  }
  return judged.flatMap(({ address, verdict }) => (verdict === 'wait' ? address : []));
}

/** The peer of each socket that an entry can belong to, by the socket's ends. */
function peersOf(entry: ConntrackEntry): (readonly [key: string, peer: Peer])[] {
  return [false, true].flatMap((isAccepted) => {
    const peer = { address: isAccepted ? entry.source : entry.replySource, isAccepted };
    return socketOf(entry, !isAccepted).map((ends) => [keyOfEnds(ends), peer] as const);
  });
}

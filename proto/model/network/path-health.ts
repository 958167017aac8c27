/** What an agent has measured on the data path to one peer. */
export interface PathHealth {
  /** The node ID of the peer. */
  readonly nodeId: string;
  readonly vtep: string;
  /** True if this is the path through WireGuard. A peer can have both a clear and an encrypted path. */
  readonly encrypted: boolean;
  /**
   * The state of the path. `unknown` means that it has not been measured yet, or that the peer cannot answer probes; that is neither
   * healthy nor a fault.
   */
  readonly state: 'up' | 'lossy' | 'down' | 'unknown';
  /** When the state began, in Unix time. For `down`, this is when the first unanswered probe was sent. */
  readonly sinceMs: number;
  /** The number of recent probes from which `loss` is computed. */
  readonly sent: number;
  /** The share of the recent probes that got no reply, from 0 to 1. */
  readonly loss: number;
  /** Round-trip time: the median over recent rounds. Absent without a reply. */
  readonly rttMs?: number;
  /** The largest IP packet that passes between the tunnel endpoints. Absent until it is measured. */
  readonly mtu?: number;
  /**
   * Present if packets larger than `mtu` were dropped without an ICMP error. `repaired` means that the kernel has been made to use `mtu`
   * for this path.
   */
  readonly blackHole?: 'repaired' | 'unrepaired';
  /** Present if the path is down, and the overlay networks reach the peer through the node with this ID. */
  readonly detourNodeId?: string;
}

/** Whether measured loss counts as a fault. A single lost probe never does. */
export function isLossy({ sent, loss }: Pick<PathHealth, 'sent' | 'loss'>): boolean {
  return Math.round(sent * loss) >= 2;
}

import { connect, Events, type NatsConnection, type Subscription } from 'nats';
import type { Clock, Log } from '../../proto/base/index.ts';
import { AppError, serverName, type Credentials } from '../../proto/rpc/index.ts';
import { trustAnchorsOf } from '../../proto/rpc/tls/trust-anchors.ts';

/**
 * The agent's connection to NATS, the cluster's message bus. It carries only notifications and history, so any call may silently do
 * nothing.
 */
export interface Bus {
  /** Publishes a message, or drops it while there is no connection. Returns whether it was sent. */
  publish(subject: string, data: Uint8Array): boolean;
  /** Subscribes to a subject, and returns the function that unsubscribes. The subscription survives reconnects. */
  subscribe(subject: string, listener: (data: Uint8Array) => void): () => void;
  /** Connects to the given NATS servers, and reconnects if they differ from the current ones. */
  use(addresses: readonly string[]): void;
  /** Moves to another server if the present one is on a node that is down. A host without power closes no connection. */
  leaveServerIf(isDown: (nodeId: string) => boolean): void;
  close(): Promise<void>;
}

export interface BusOptions {
  readonly name: string;
  readonly credentials: () => Credentials;
  /** Returns the time window over which the cluster's agents spread their reconnects; see `Session.reconnectSpreadMs`. */
  readonly spreadMs?: () => number;
  readonly clock: Clock;
  readonly log: Log;
}

const reconnectWaitMs = 500;
/**
 * How often the client pings the NATS server. It reconnects after two unanswered pings, which detects a broken link much sooner than TCP's
 * retransmission backoff.
 */
const pingPeriodMs = 7000;

/**
 * The delay before the next attempt to connect. In a large cluster it grows with the outage, or the agents would keep the servers too busy
 * to finish any handshake.
 */
export function reconnectDelayMs(outageMs: number, spreadMs: number): number {
  return reconnectWaitMs + Math.min(outageMs, 3 * spreadMs);
}

/** Spreads the agents over the servers. */
function shuffled(addresses: readonly string[]): string[] {
  const ranked = addresses.map((address) => ({ address, rank: Math.random() }));
  return ranked.toSorted((a, b) => a.rank - b.rank).map(({ address }) => address);
}

interface SubscriptionRequest {
  readonly subject: string;
  readonly listener: (data: Uint8Array) => void;
  live?: Subscription;
}

export function openBus({ name, credentials, spreadMs, clock, log }: BusOptions): Bus {
  const requests = new Set<SubscriptionRequest>();
  let connection: NatsConnection | undefined;
  let isCutOff = false;
  let lostAtMs = 0;
  let servers = '';
  let closed = false;

  const isWanted = (wanted: string): boolean => !closed && servers === wanted;

  const open = async (addresses: readonly string[], wanted: string): Promise<void> => {
    // All managers' certificates have the same server name, whatever their addresses. The getters let each connection read the node's
    // latest certificate.
    const tls = {
      get cert() {
        return credentials().certificate;
      },
      get key() {
        return credentials().key;
      },
      get ca() {
        return trustAnchorsOf(credentials().root);
      },
      servername: serverName,
    };
    lostAtMs = clock.now();
    const opened = await connect({
      servers: [...addresses],
      noRandomize: true,
      name,
      tls,
      reconnect: true,
      pingInterval: pingPeriodMs,
      maxReconnectAttempts: -1,
      reconnectDelayHandler: () => {
        // Throw to stop a client that is no longer wanted, because nothing else ends a client that is waiting for its first connection.
        if (!isWanted(wanted)) throw new AppError('cancelled', 'the bus connection was closed');
        return reconnectDelayMs(Math.abs(clock.now() - lostAtMs), spreadMs?.() ?? 0) * (1 + 2 * Math.random());
      },
      waitOnFirstConnect: true,
      ignoreClusterUpdates: true,
      // Keep retrying after an authentication error, because a server may not know a new node yet.
      ignoreAuthErrorAbort: true,
    });
    if (!isWanted(wanted)) {
      await opened.close();
      return;
    }
    connection = opened;
    isCutOff = false;
    void watch(opened);
    for (const request of requests) listen(opened, request);
  };

  /**
   * Tracks disconnects, so that `publish` drops messages meanwhile. The NATS client would otherwise buffer them all in memory until it
   * reconnects.
   */
  const watch = async (opened: NatsConnection): Promise<void> => {
    for await (const { type } of opened.status()) {
      if (connection === opened && type === Events.Disconnect) {
        isCutOff = true;
        lostAtMs = clock.now();
      }
      if (connection !== opened || type !== Events.Reconnect) continue;
      isCutOff = false;
      // Resubscribe after a reconnect, because the client closes a subscription that a server denies, as the servers of older managers may.
      for (const request of requests) if (request.live?.isClosed() === true) listen(opened, request);
    }
  };

  const listen = (opened: NatsConnection, request: SubscriptionRequest): void => {
    request.live = opened.subscribe(request.subject, {
      callback: (error, message) => {
        if (error === null) request.listener(message.data);
      },
    });
  };

  const disconnect = async (): Promise<void> => {
    const old = connection;
    connection = undefined;
    await old?.close();
  };

  /** Replaces the connection. The servers are tried in the given order. */
  const reopen = (addresses: readonly string[]): void => {
    const wanted = servers;
    disconnect()
      .then(() => (addresses.length > 0 ? open(addresses, wanted) : undefined))
      .catch((error: unknown) => {
        if (isWanted(wanted)) log.warn({ err: error }, 'cannot connect to the bus; continuing without it');
      });
  };

  return {
    publish(subject, data) {
      if (connection === undefined || connection.isClosed() || isCutOff) return false;
      connection.publish(subject, data);
      return true;
    },
    subscribe(subject, listener) {
      const request: SubscriptionRequest = { subject, listener };
      requests.add(request);
      if (connection !== undefined) listen(connection, request);
      return () => {
        requests.delete(request);
        request.live?.unsubscribe();
      };
    },
    use(addresses) {
      const wanted = addresses.toSorted().join(',');
      if (wanted === servers || closed) return;
      servers = wanted;
      reopen(shuffled(addresses));
    },
    leaveServerIf(isDown) {
      // Each server is named after its node.
      const nodeId = connection?.info?.server_name;
      if (connection === undefined || nodeId === undefined || !isDown(nodeId)) return;
      const present = connection.getServer();
      const others = servers.split(',').filter((address) => address !== present);
      // Open a new connection, because the client's own reconnect can dial the same server first and wait for its timeout.
      if (others.length > 0) reopen([...shuffled(others), present]);
    },
    async close() {
      closed = true;
      await disconnect();
    },
  };
}

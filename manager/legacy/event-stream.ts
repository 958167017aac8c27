import type { JetStreamManager } from 'nats';

/** Version 1 stored events, which nothing reads, with unencrypted join tokens and specs. */
export async function deleteEventStream({ streams }: JetStreamManager): Promise<void> {
  if ((await streams.names().next()).includes('EVENTS')) await streams.delete('EVENTS');
}

/** `node soak-retention.ts MINUTES` on a manager's host: shortens the retention of its history server, for which the product has no setting. */
import { readFileSync } from 'node:fs';
import { connect, nanos } from 'nats';
import { streams } from '../../manager/bus/streams.ts';

interface HistoryConfig {
  readonly listen: string;
  readonly authorization: { readonly user: string; readonly password: string };
}

/** Cursors have no age limit. This is room for those of about 60 tasks. */
const cursorBytesMax = 8 * 1024;
/**
 * NATS frees a stream's space in blocks, whose size it derives from `max_bytes` when it creates the stream. This limit gives blocks of
 * 32 kB in place of 4 or 8 MiB, so that they shrink about as much as the retention.
 */
const bytesForSmallBlocks = 100_000;

const age = nanos(Number(process.argv[2]) * 60_000);
const { listen, authorization } = JSON.parse(
  readFileSync('/var/lib/tallship/bus/history.conf', 'utf8'),
) as HistoryConfig;
const connection = await connect({ servers: listen, user: authorization.user, pass: authorization.password });
const manager = await connection.jetstreamManager();
for (const [name, limits] of Object.entries(streams)) {
  const shortened = 'max_age' in limits ? { max_age: age } : { max_bytes: cursorBytesMax };
  const { config } = await manager.streams.info(name);
  await manager.streams.delete(name);
  await manager.streams.add({ ...config, max_bytes: bytesForSmallBlocks });
  // NATS refuses a window that is longer than the age limit.
  await manager.streams.update(name, { ...config, ...shortened, duplicate_window: Math.min(age, nanos(120_000)) });
}
await connection.close();

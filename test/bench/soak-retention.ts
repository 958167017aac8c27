/** `node soak-retention.ts MINUTES` on a manager's host: shortens the retention of its history server, for which the product has no setting. */
import { readFileSync } from 'node:fs';
import { connect, nanos } from 'nats';
import { streams } from '../../manager/bus/streams.ts';

interface HistoryConfig {
  readonly listen: string;
  readonly authorization: { readonly user: string; readonly password: string };
}

/** Cursors have no age limit. This is room for those of about 200 tasks. */
const cursorBytesMax = 32 * 1024;

const age = nanos(Number(process.argv[2]) * 60_000);
const { listen, authorization } = JSON.parse(
  readFileSync('/var/lib/tallship/bus/history.conf', 'utf8'),
) as HistoryConfig;
const connection = await connect({ servers: listen, user: authorization.user, pass: authorization.password });
const manager = await connection.jetstreamManager();
for (const [name, limits] of Object.entries(streams)) {
  const shortened = 'max_age' in limits ? { max_age: age } : { max_bytes: cursorBytesMax };
  // NATS refuses a window that is longer than the age limit.
  await manager.streams.update(name, { ...shortened, duplicate_window: Math.min(age, nanos(120_000)) });
}
await connection.close();

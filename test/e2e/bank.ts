/** A PostgreSQL on a volume, and a client on another host that runs pgbench and logs which of its writes were acknowledged. */
import * as lab from '../../deploy/lab/index.ts';
import { deploy, eventually, onHost, type Cluster } from './cluster.ts';
import { pgbenchImage } from './pgbench-image.ts';

export const volume = 'bank_data';

export interface BankOptions {
  readonly volumeLabels: object;
  readonly scale: number;
  /** Options of pgbench. */
  readonly load: string;
}

/** The fourth host, or else the first. The database never runs there. */
function clientHostOf({ hosts }: Cluster): string {
  return hosts[3] ?? 'h1';
}

export function deployBank(cluster: Cluster, { volumeLabels, scale, load }: BankOptions): Promise<string> {
  // Each mark is a row that holds its own time. The client logs those that the server has acknowledged.
  const client = `
    until pgbench -iq -s ${scale} && psql -c 'create table marks (at_ms bigint)'; do sleep 0.2; done
    while sleep 0.1; do pgbench -n ${load} -T 999; done >/dev/null 2>&1 &
    while sleep 0.1; do
      printf '%s\\n' 'insert into marks values (extract(epoch from clock_timestamp()) * 1000) returning at_ms \\watch 0.05' | psql -qAt
    done >>/tmp/acknowledged`;
  const clientHost = clientHostOf(cluster);
  const image = `${lab.registryAddress}/${pgbenchImage().name}`;
  const on = (constraint: string): object => ({ placement: { constraints: [constraint] } });
  const db = {
    image,
    environment: { POSTGRES_PASSWORD: 'example' },
    stop_signal: 'SIGINT',
    volumes: ['data:/var/lib/postgresql/data'],
    deploy: { ...on(`node.hostname != ${clientHost}`), update_config: { monitor: '200ms' } },
  };
  const loader = {
    image,
    init: true,
    command: ['sh', '-c', client.replaceAll('$', '$$$$')],
    environment: { PGHOST: 'db', PGUSER: 'postgres', PGPASSWORD: 'example' },
    deploy: on(`node.hostname == ${clientHost}`),
  };
  return deploy(cluster, 'bank', { services: { db, load: loader }, volumes: { data: { labels: volumeLabels } } });
}

/** Needs no manager, because any of them may be off. */
export function inClient(cluster: Cluster, ...command: string[]): Promise<string> {
  const script = 'tsctl exec $(tsctl ps -q --filter name=bank_load) "$@"';
  return onHost(cluster, clientHostOf(cluster), ['sh', '-c', script, 'sh', ...command]);
}

export function marksIn(text: string): number[] {
  return text.match(/^\d{13}$/gm)?.map(Number) ?? [];
}

async function acknowledged(cluster: Cluster): Promise<number[]> {
  return marksIn(await inClient(cluster, 'cat', '/tmp/acknowledged'));
}

export async function writesAfter(cluster: Cluster, atMs: number): Promise<void> {
  await eventually('the database takes writes', async () => ((await acknowledged(cluster)).at(-1) ?? 0) > atMs);
}

/** The acknowledged marks, those that the database lacks, and the longest time without a write since `sinceMs`. */
export async function audit(
  cluster: Cluster,
  sinceMs: number,
): Promise<{ marks: number[]; missing: number[]; pauseMs: number }> {
  const marks = await acknowledged(cluster);
  const stored = new Set(marksIn(await inClient(cluster, 'psql', '-qAt', '-c', 'select at_ms from marks')));
  const pauses = marks.map((atMs, index) => (atMs > sinceMs ? atMs - (marks[index - 1] ?? atMs) : 0));
  return { marks, missing: marks.filter((atMs) => !stored.has(atMs)), pauseMs: Math.max(...pauses) };
}

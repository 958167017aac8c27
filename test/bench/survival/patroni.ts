/** The peer: Debian's Patroni on the same hosts. Its client talks to the database directly, so its outage includes no app or balancer. */
import { readFileSync, writeFileSync } from 'node:fs';
import { until } from '../../../deploy/lab/index.ts';
import { Project } from '../../apps/project.ts';
import { baseImageOf, publish } from '../../apps/stand-ins.ts';
import { eventually } from '../../e2e/cluster.ts';
import type { SystemdHosts } from '../../e2e/systemd-hosts.ts';

const password = 'example';

/** Runs SQL on whichever of the hosts has the primary. */
function query(project: Project, hosts: readonly string[], sql: string): Promise<string> {
  const url = `postgresql://postgres:${password}@${hosts.join(',')}/?target_session_attrs=read-write`;
  return project.shell(`timeout 2 psql -qAt -v ON_ERROR_STOP=1 '${url}'`, sql);
}

/** Cuts the power of the primary's host, and returns the seconds until a write succeeds. That host stays off. */
export async function patroniOutageSeconds(hosts: SystemdHosts): Promise<number> {
  const project = new Project(hosts, { directory: 'patroni', stack: 'postgres' });
  project.create();
  // Patroni's default is asynchronous replication.
  writeFileSync(
    project.composeFile,
    readFileSync(project.composeFile, 'utf8').replaceAll(/^ *synchronous_mode.*\n/gm, ''),
  );
  await publish(hosts, baseImageOf('patroni'), '1');
  await project.shell(
    `tsctl stack env set POSTGRES_PASSWORD=${password} REPLICATION_PASSWORD=${password}; tsctl compose up -d`,
  );
  await eventually('two replicas follow', async () => {
    const count = await query(
      project,
      hosts.names,
      "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'",
    );
    return Number(count) === 2;
  });
  const hostname = await query(project, hosts.names, "SELECT pg_read_file('/proc/sys/kernel/hostname')");
  const primary = await project.hostOf('db', Number(hostname.slice('db-'.length)));
  const others = hosts.names.filter((name) => name !== primary);
  const cutMs = Date.now();
  await hosts.cutPower(primary);
  const write = (): Promise<string | undefined> =>
    query(project, others, 'SELECT txid_current()').catch(() => undefined);
  await until('Patroni takes writes', write, { timeoutMs: 120_000, pauseMs: 200 });
  return (Date.now() - cutMs) / 1000;
}

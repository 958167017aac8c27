import assert from 'node:assert/strict';
import { eventually } from '../e2e/cluster.ts';
import { describeLife } from './life.ts';
import type { Project } from './project.ts';
import { baseImageOf } from './stand-ins.ts';

/** Runs SQL on the primary, which libpq finds in its list of hosts. */
async function query(project: Project, sql: string): Promise<string> {
  const url = `postgresql://postgres@${project.hosts.names.join(',')}/?target_session_attrs=read-write&connect_timeout=3`;
  const psql = `PGPASSWORD=${project.password} timeout 20 psql -qAt -v ON_ERROR_STOP=1 '${url}'`;
  return (await project.shell(psql, sql)).trim();
}

describeLife({
  directory: 'patroni',
  stack: 'postgres',
  images: [baseImageOf('patroni')],
  replicas: { db: 3, etcd: 3 },
  scale: ['db', 2],
  edit: {
    from: 'pgpass: /tmp/pgpass',
    to: 'pgpass: /tmp/pgpass\n        parameters: { work_mem: 8MB }',
    restarts: ['db'],
  },
  passwords: ['POSTGRES_PASSWORD', 'REPLICATION_PASSWORD'],
  passwordUsers: ['db'],
  replicatesItself: true,
  restore: `tsctl compose stop db; tsctl compose exec -T etcd etcdctl del --prefix /service/
    tsctl backup restore --force --stack postgres; tsctl compose start`,

  async setUp(project) {
    await query(project, 'CREATE TABLE records (record text PRIMARY KEY)');
    // Patroni promotes only the replica that it has recorded as synchronous, which it does up to ten seconds after PostgreSQL uses one.
    await eventually('Patroni can fail over', async () =>
      /"sync_standby": ?"db-/.test(await project.shell('tsctl compose exec -T etcd etcdctl get /service/main/sync')),
    );
  },

  async write(project, record) {
    await query(project, `INSERT INTO records VALUES ('${record}')`);
  },

  async read(project) {
    return (await query(project, 'SELECT record FROM records')).split('\n');
  },

  async expectEdit(project) {
    assert.equal(await query(project, 'SHOW work_mem'), '8MB');
  },

  async changePassword(project, password) {
    await query(project, `ALTER ROLE postgres PASSWORD '${password}'`);
  },

  async primaryHost(project) {
    const hostname = await query(project, "SELECT pg_read_file('/proc/sys/kernel/hostname')");
    return project.hostOf('db', Number(hostname.slice('db-'.length)));
  },
});

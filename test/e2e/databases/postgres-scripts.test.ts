/** Runs the commands of an upgrade between real servers, without a cluster, and then does what an application does. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { postgres } from '../../../proto/model/data/postgres-scripts.ts';
import { obstaclesTo } from '../../../proto/model/data/upgrade-obstacles.ts';
import { installOnDemand } from '../../../proto/testing/requirements.ts';
import { postgisPrefix, postgresPrefix, withoutPostgres } from './images.ts';
import { Server } from './server.ts';

const app = { role: 'app', password: 'own' };
const recommended = { dump: 'pg_dump -U postgres -Fc shop', load: 'pg_restore -U postgres -d shop --exit-on-error' };
const start = (image: string, variables?: Record<string, string>): Promise<Server> =>
  new Server(image, variables).start();

describe('an upgrade of PostgreSQL', { skip: withoutPostgres || installOnDemand('postgis') }, () => {
  it('from 13 leaves each role its login and its privileges, and gives it no others', async () => {
    await using old = await start('postgres:13');
    await using next = await start('postgres:17');
    old.sql(String.raw`CREATE ROLE app LOGIN PASSWORD 'own'; CREATE ROLE "Ann O'Neil" LOGIN CREATEDB; GRANT app TO "Ann O'Neil";
      SET password_encryption = 'scram-sha-256'; CREATE ROLE modern LOGIN PASSWORD 'new'; GRANT pg_monitor TO modern;
      ALTER ROLE app SET search_path = public, other; CREATE DATABASE closed; CREATE DATABASE "it's ""odd" OWNER "Ann O'Neil";
      CREATE DATABASE private; REVOKE ALL ON DATABASE private FROM PUBLIC;
      \connect closed
      REVOKE CREATE ON SCHEMA public FROM PUBLIC`);
    old.sql(
      `CREATE TABLE orders (id serial, total int); INSERT INTO orders VALUES (DEFAULT, 5); GRANT SELECT (total) ON orders TO modern;
      CREATE TYPE span AS RANGE (subtype = int); CREATE TYPE state AS ENUM (); CREATE FUNCTION one() RETURNS int LANGUAGE sql AS 'SELECT 1';
      ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO modern; SELECT lo_create(0)`,
      app,
    );
    await old.upgradeTo(next);
    assert.equal(
      next.sql('CREATE TABLE migrated (); ALTER TABLE orders ADD note text; SELECT total FROM orders', app),
      '5',
    );
    assert.equal(next.sql('TABLE migrated; SELECT total FROM orders', { role: 'modern', password: 'new' }), '5');
    assert.match(next.sql('SELECT version()'), /^PostgreSQL 17/);
    assert.throws(() => next.sql('SELECT', { ...app, password: 'wrong' }), /password authentication failed/);
    assert.throws(
      () => next.sql('CREATE TABLE t ()', { ...app, database: 'closed' }),
      /permission denied for schema public/,
    );
    assert.throws(() => next.sql('SELECT', { ...app, database: 'private' }), /permission denied for database/);
  });

  it('with the recommended labels also keeps the grant on public, and a password that has changed', async (t) => {
    await using old = await start('postgres:13');
    await using next = await start('postgres:18');
    old.sql(`CREATE ROLE app LOGIN PASSWORD 'own'; CREATE TABLE orders AS SELECT 1; GRANT SELECT ON orders TO app`);
    // An init script would create this role.
    next.sql(`CREATE ROLE app LOGIN PASSWORD 'initial'`);
    await old.upgradeTo(next, recommended);
    assert.equal(next.sql('CREATE TABLE migrated (); DROP TABLE migrated; TABLE orders', app), '1');

    const again = (options = ''): Promise<void> =>
      old.upgradeTo(next, { ...recommended, load: `${recommended.load} --clean ${options}` });
    await t.test('fails if the labels drop a privilege, although the role has it on another table', async () => {
      next.sql('CREATE TABLE seeded (); GRANT SELECT ON seeded TO app');
      await assert.rejects(
        again('--no-acl'),
        /the new server lacks SELECT on table public.orders for app in database shop\s*; make/,
      );
    });
    await t.test('fails if they drop an owner, an attribute, a membership or a setting', async () => {
      old.sql(
        `ALTER TABLE orders OWNER TO app; ALTER ROLE app CREATEDB; GRANT pg_monitor TO app; ALTER DATABASE shop SET work_mem = 999`,
      );
      await assert.rejects(
        again(),
        /lacks CREATEDB for app, the role pg_monitor for app, the setting work_mem in database shop;/,
      );
      old.sql('ALTER ROLE app NOCREATEDB; REVOKE pg_monitor FROM app; ALTER DATABASE shop RESET ALL');
      await assert.rejects(again('--no-owner'), /ownership of table public.orders for app in database shop/);
    });
  });

  it('fails if the new server would reject a login, and refuses in advance what it cannot carry over', async () => {
    await using old = await start('postgres:13', { POSTGRES_HOST_AUTH_METHOD: 'trust' });
    await using next = await start('postgres:17');
    old.sql('CREATE ROLE app LOGIN');
    await assert.rejects(old.upgradeTo(next), /the new server lacks the login of app;/);

    old.sh(`mkdir -m 700 /tmp/fast; chown nobody /tmp/fast`);
    old.sql(
      `CREATE TABLESPACE fast LOCATION '/tmp/fast'; CREATE DATABASE frozen ALLOW_CONNECTIONS false IS_TEMPLATE true; CREATE EXTENSION adminpack`,
    );
    await using strict = new Server('postgres:17', {
      POSTGRES_HOST_AUTH_METHOD: 'scram-sha-256',
      POSTGRES_INITDB_WALDIR: '/wal',
    });
    assert.deepEqual(
      obstaclesTo({ from: old.end(), to: strict.end() }, old.sh(postgres.survey ?? '')).map(
        (one) => one.split(/[,;]/)[0],
      ),
      [
        'role postgres has an MD5 password',
        'database frozen accepts no connections',
        'tablespace fast is outside of the data directory',
        'the new version would write its log to /wal',
        'PostgreSQL 17 lacks the extension adminpack',
      ],
    );
    await using split = await start('postgres:15', { POSTGRES_INITDB_ARGS: '--waldir /tmp/wal' });
    await assert.rejects(split.upgradeTo(next), /its write-ahead log is in \/tmp\/wal/);
  });

  it('replaces the template of PostGIS, and keeps geometries, topologies and own reference systems', async () => {
    await using old = await start('postgis/postgis:13-3.1');
    await using next = await start('postgis/postgis:17-3.6');
    old.sql(`CREATE ROLE app LOGIN CREATEDB PASSWORD 'own'; SELECT CreateTopology('roads', 4326);
      INSERT INTO spatial_ref_sys (srid, proj4text) VALUES (990000, '+proj=longlat')`);
    old.sql(
      `CREATE TABLE ports AS SELECT 'SRID=4326;POINT(3 4)'::geometry AS place; CREATE INDEX ON ports USING gist (place)`,
      app,
    );
    await old.upgradeTo(next);
    assert.equal(
      next.sql(
        `CREATE DATABASE maps TEMPLATE template_postgis; CREATE TABLE migrated AS SELECT ST_Y(place) FROM ports; TABLE migrated;
        SELECT srid FROM spatial_ref_sys WHERE srid = 990000`,
        app,
      ),
      '4\n990000',
    );
    assert.equal(next.sql('SELECT name FROM topology'), 'roads');
    await using labelled = await start('postgis/postgis:17-3.6');
    labelled.sql('CREATE ROLE app LOGIN CREATEDB');
    await old.upgradeTo(labelled, recommended);
    assert.equal(labelled.sql('SELECT ST_Y(place), name FROM ports, topology'), '4|roads');
    await using plain = new Server('postgres:17');
    await assert.rejects(old.upgradeTo(plain), /the image postgres:17 lacks the extension postgis/);
  });

  it('loads a dump with a psql that is older than \\restrict, and changes neither rows nor the password method', async () => {
    await using old = await start('postgres:15');
    await using next = await start('postgres:17');
    const statement = 'CREATE EXTENSION IF NOT EXISTS timescaledb WITH SCHEMA public;';
    old.sql(
      String.raw`CREATE TABLE lines AS SELECT E'\restrict key' AS line; CREATE TABLE history AS SELECT '${statement}'`,
    );
    assert.match(old.sh(postgres.dump), /^\\restrict /m);
    const load = `PATH=${postgisPrefix(13)}/bin:${postgresPrefix(17)}/bin:$PATH; ${postgres.load}`;
    assert.throws(() => next.sh(`${postgisPrefix(13)}/bin/psql -U postgres -c '\\restrict key'`), /invalid command/);
    await old.upgradeTo(next, { dump: postgres.dump, load });
    assert.equal(next.sql(String.raw`SELECT line = E'\restrict key' FROM lines`), 't');
    assert.equal(next.sql('TABLE history'), statement);
    assert.equal(next.sh('tail -n 1 $PGDATA/pg_hba.conf'), 'host all all all scram-sha-256');
  });

  it('fails, and names the extension, if the new image lacks one that its name says nothing about', async () => {
    await using old = await start('postgres:18');
    await using next = await start('postgres:18');
    old.sh(`mkdir /tmp/extension; cd /tmp/extension; echo "default_version = '1'" >own.control; touch own--1.sql`);
    old.sql(`ALTER SYSTEM SET extension_control_path = '/tmp:$system'; SELECT pg_reload_conf()`);
    old.sql('CREATE EXTENSION own');
    for (const commands of [recommended, undefined])
      await assert.rejects(old.upgradeTo(next, commands), /extension "own" is not available/);
  });

  // Neither Debian nor conda-forge has TimescaleDB. This extension has only its hooks, and a table that accepts rows only between them.
  it('loads the data between the restore hooks of an extension named timescaledb', async () => {
    await using old = await start('postgres:18');
    await using next = await start('postgres:18');
    const hook = (name: string, change: string): string =>
      `CREATE FUNCTION timescaledb_${name}_restore() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
        EXECUTE format('ALTER DATABASE %I ${change}', current_database()); ${change}; END $$;`;
    for (const server of [old, next]) {
      server.sh(
        `mkdir /tmp/extension; cd /tmp/extension; echo "default_version = '1'" >timescaledb.control; cat >timescaledb--1.sql`,
        `${hook('pre', 'SET timescaledb.restoring = on')} ${hook('post', 'RESET timescaledb.restoring')}
        CREATE TABLE chunks (id int CHECK (current_setting('timescaledb.restoring') = 'on')); SELECT pg_extension_config_dump('chunks', '');`,
      );
      server.sql(`ALTER SYSTEM SET extension_control_path = '/tmp:$system'; SELECT pg_reload_conf()`);
      server.sql('CREATE EXTENSION timescaledb');
    }
    old.sql('SET timescaledb.restoring = on; INSERT INTO chunks VALUES (1)');
    for (const commands of [recommended, undefined]) {
      await old.upgradeTo(next, commands);
      assert.equal(next.sql('TABLE chunks; TABLE pg_db_role_setting'), '1');
    }
  });

  for (const [from, to] of [
    ['$VOLUME', '$VOLUME/18/docker'],
    ['$VOLUME/pgdata', '$VOLUME/pgdata'],
  ] as const)
    it(`keeps the other files of the volume, with the data in ${from}`, async () => {
      await using old = await start('postgres:15', { PGDATA: from });
      await using next = await start('postgres:18', { PGDATA: to });
      old.sh(String.raw`cd ${old.volume}; mkdir -m 750 backups empty; cp -r $PGDATA/PG_VERSION $PGDATA/global backups; chown -R 7:8 backups
        echo pdf >'a \n "b"'; echo key >$PGDATA/server.key; echo sql >$PGDATA/pg_backup.sql; ln -s nowhere .link`);
      const data = from.replace('$VOLUME', '.');
      const describeFiles = ({ volume }: Server): string =>
        old.sh(
          `cd ${volume}; stat -c '%N %a %u:%g' backups backups/*/pg_control empty .link; cat a* ${data}/server.key ${data}/pg_backup.sql`,
        );
      await old.upgradeTo(next);
      assert.equal(describeFiles(next), describeFiles(old));
      assert.equal(
        next.sh(`find ${next.volume} -name PG_VERSION -exec cat {} + | grep -c 15`),
        '1',
        'only the backup has the old version',
      );
      assert.match(next.sql('SELECT version()'), /^PostgreSQL 18/);
    });
});

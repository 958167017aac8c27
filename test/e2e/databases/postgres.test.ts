/** Upgrades a real PostgreSQL while clients write to it, and goes back. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../../deploy/lab/index.ts';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { openOwnCluster, tolerateStalls, tsctl, type Cluster } from '../cluster.ts';
import { postgresImage, withoutPostgres } from './images.ts';
import { documentedLabels, postgres, Project, undoMigration } from './project.ts';

let cluster: Cluster;

const labelsOf = (dump: string, restore: string): object => ({
  deploy: { labels: { 'tallship.backup.dump': dump, 'tallship.backup.restore': restore } },
});
const oneDatabase = labelsOf('pg_dump -U shop-owner -Fc shop', 'pg_restore -U shop-owner -d shop --exit-on-error');

describe('PostgreSQL', { skip: withoutPostgres }, () => {
  before(async () => {
    cluster = await openOwnCluster('postgres', { hostCount: 1, managerCount: 1 });
    await tolerateStalls(cluster);
    await Promise.all(['15.14', '17.9', '18.6'].map((tag) => pushImage(cluster.lab, postgresImage(tag))));
  });
  after(() => lab.down(cluster.lab));

  it('is upgraded with all databases and roles, and rolled back only with its data', async () => {
    await using project = new Project(cluster, postgres, { image: 'postgres:15.14' });
    // The new version runs this script too, so it already has a role, a table that the role owns, and a database.
    project.write(
      'init.sql',
      String.raw`CREATE ROLE clerk LOGIN CREATEROLE PASSWORD 'first'; CREATE DATABASE archive OWNER clerk;
      \connect postgres
      CREATE TABLE notes (); ALTER TABLE notes OWNER TO clerk;`,
    );
    project.change({
      volumes: ['data:/var/lib/postgresql/data', './init.sql:/docker-entrypoint-initdb.d/init.sql:ro'],
    });
    await project.start();
    await project.sql(String.raw`ALTER ROLE clerk PASSWORD 'second'; CREATE DATABASE "odd 'name";
      \connect archive
      SET ROLE clerk; CREATE ROLE readers; CREATE ROLE "Ann O'Neil"; GRANT readers TO "Ann O'Neil";
      CREATE TABLE lines AS VALUES ('CREATE ROLE clerk;'), ('DROP ROLE IF EXISTS clerk;'), ('é')`);
    const early = project.acknowledged();

    project.change({ image: 'postgres:17.9' });
    await project.stack('deploy --upgrade-data');
    await project.assertServes(/^PostgreSQL 17/);
    assert.equal(
      await project.exec('web', `PGPASSWORD=second psql -At -h db -U clerk archive -c 'TABLE lines'`),
      'CREATE ROLE clerk;\nDROP ROLE IF EXISTS clerk;\né',
    );
    assert.equal(await project.sql(`SELECT pg_has_role('Ann O''Neil', 'readers', 'member')`), 't');
    assert.match(await tsctl(cluster, ['volume', 'ls', '--leftover']), /set-aside +\S+ before the upgrade/);
    await project.assertClean();

    const refusal = await project.failure('rollback');
    assert.match(refusal, /cannot read the present data; .* rollback --with-data/);
    assert.doesNotMatch(refusal, /stack status/, 'a refusal is not reported as a rollback that has failed');
    await project.assertServes(/^PostgreSQL 17/);
    const late = project.acknowledged();
    await project.stack('rollback --with-data --force');
    await project.assertServes(/^PostgreSQL 15/, early);
    await project.stack('rollback --with-data --force');
    await project.assertServes(/^PostgreSQL 17/, late);
    await project.assertClean();
  });

  it('keeps the old version on its data until an upgrade with labels works', async (t) => {
    await using project = new Project(cluster, postgres, { image: 'postgres:15.14' });
    await project.start();
    const fails = (name: string, database: object, error: RegExp): Promise<void> =>
      t.test(name, async () => {
        project.change({ ...postgres.service, image: 'postgres:17.9', ...oneDatabase, ...database });
        assert.match(await project.failure('deploy --upgrade-data'), error);
        await project.assertServes(/^PostgreSQL 15/);
        await project.assertClean();
      });
    const environment = { ...(postgres.service['environment'] as object), POSTGRES_INITDB_ARGS: '--bad' };
    await fails('a copy that does not start', { environment }, /did not start: .* log ends with .*option.*--bad/);
    await fails('the same without a health check', { environment, healthcheck: undefined }, /log ends with .*--bad/);
    await fails(
      'a failing restore command',
      labelsOf('pg_dump -U shop-owner -Fc shop', 'pg_restore -U shop-owner -d missing'),
      /the restore command exited with 1: .*"missing" does not exist.*no data was replaced/,
    );
    await project.sql(String.raw`CREATE DATABASE archive;
      \connect postgres
      CREATE TABLE notes AS SELECT 1`);
    await fails('a dump that lacks data', {}, /the dump lacks database archive, rows of database postgres;/);
    await project.sql(String.raw`DROP DATABASE archive;
      \connect postgres
      DROP TABLE notes`);
    await project.stack('deploy --upgrade-data');
    await project.assertServes(/^PostgreSQL 17/);
  });

  it('is upgraded after the new tag has been deployed without the flag, and then to the path of version 18', async () => {
    const client = postgres.client.replace('shop-owner', 'postgres');
    const environment = { POSTGRES_DB: 'shop', POSTGRES_PASSWORD: 'secret://password' };
    await using project = new Project(cluster, { ...postgres, client }, { image: 'postgres:15.14', environment });
    await project.start();
    const early = project.acknowledged();
    project.change({ image: 'postgres:17.9' });
    assert.match(await project.failure('deploy'), /cannot read the files of version 15; .* --upgrade-data/);
    // Revision 2 has never been able to read the old files.
    assert.match(await project.stack('deploy --upgrade-data'), new RegExp(`--with-data ${project.name} 1$`, 'm'));
    await project.assertServes(/^PostgreSQL 17/);

    project.change({ image: 'postgres:15.14' });
    assert.match(await project.failure('deploy'), /was upgraded to version 17, so version 15 cannot read it/);

    await project.sql('CREATE ROLE clerk; CREATE DATABASE archive OWNER clerk');
    project.change({ image: 'postgres:18.6', deploy: { labels: documentedLabels('PostgreSQL') } });
    assert.match(await project.failure('deploy --upgrade-data'), /keep their data in \/var\/lib\/postgresql; mount/);
    project.change({ volumes: ['data:/var/lib/postgresql'] });
    await project.stack('deploy --upgrade-data');
    await project.assertServes(/^PostgreSQL 18/);
    await project.assertClean();
    await project.stack(`rollback --with-data --force ${project.name} 1`);
    await project.assertServes(/^PostgreSQL 15/, early);
  });

  it('leaves its anonymous volume for version 18, and returns to it for a restored backup', async () => {
    await using project = new Project(cluster, postgres, { image: 'postgres:15.14', volumes: [] });
    await project.start();
    const early = project.acknowledged();
    mkdirSync(`${project.directory}/backups`);
    await tsctl(cluster, ['backup', 'configure', `${project.directory}/backups`, '--on', 'h1']);
    await tsctl(cluster, ['backup', 'run', '--stack', project.name]);
    await project.sql('CREATE TABLE later ()');
    project.change({ image: 'postgres:18.6', volumes: ['data:/var/lib/postgresql'] });
    const undo = `rollback --with-data ${project.name} 1`;
    assert.match(
      await project.stack('deploy --upgrade-data'),
      new RegExp(`to undo this and set the later writes aside, run: tsctl stack ${undo}`),
    );
    await project.assertServes(/^PostgreSQL 18/);
    const upgraded = project.acknowledged();
    assert.match(await project.failure('rollback'), /cannot read the present data/);

    await assert.rejects(
      tsctl(cluster, ['backup', 'restore', '--stack', project.name]),
      new RegExp(`partly restored.*${undo}`),
    );
    assert.match(await project.stack(undo), /was restored from a backup after revision 1 had ended/);
    await tsctl(cluster, ['backup', 'restore', '--stack', project.name]);
    await project.assertServes(/^PostgreSQL 15/, early);
    await assert.rejects(project.sql('TABLE later'), /does not exist/);
    assert.match(await project.failure('deploy --upgrade-data'), /delete it with `tsctl volume rm --leftover/);
    await project.stack(`rollback --with-data ${project.name} 2`);
    await project.assertServes(/^PostgreSQL 18/, upgraded);
  });

  it('gets back the data that a migration job has destroyed', async () => {
    await using project = new Project(cluster, postgres, { image: 'postgres:15.14' });
    await project.start();
    await undoMigration(project, /^PostgreSQL 15/);
  });
});

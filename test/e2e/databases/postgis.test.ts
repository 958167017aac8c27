/** Upgrades a real PostgreSQL 13 with PostGIS, whose clients have MD5 passwords, while they write to it. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as lab from '../../../deploy/lab/index.ts';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { installOnDemand } from '../../../proto/testing/requirements.ts';
import { openOwnCluster, tolerateStalls } from '../cluster.ts';
import { postgisImage } from './images.ts';
import { postgres, Project } from './project.ts';

const skip = installOnDemand('postgis');

it('an application works after the upgrade of PostGIS from PostgreSQL 13', { skip }, async (t) => {
  const cluster = await openOwnCluster('postgis', { hostCount: 1, managerCount: 1 });
  t.after(() => lab.down(cluster.lab));
  await tolerateStalls(cluster);
  await Promise.all(['13-3.1', '17-3.6'].map((tag) => pushImage(cluster.lab, postgisImage(tag))));
  const image = 'postgis/postgis:13-3.1';
  await using project = new Project(
    cluster,
    { ...postgres, clientImage: image },
    {
      image,
      volumes: ['data:/var/lib/postgresql/data', 'exports:/exports'],
      healthcheck: { test: 'pg_isready -h 127.0.0.1', interval: '1s', retries: 300 },
    },
  );
  project.volumes['exports'] = {};
  await project.start();
  const asApp = (sql: string): Promise<string> =>
    project.exec('web', 'PGPASSWORD=own psql -Atq -v ON_ERROR_STOP=1 -h db -U app shop', sql);
  await project.sql(`CREATE ROLE app LOGIN PASSWORD 'own'`);
  await asApp(`CREATE TABLE ports AS SELECT 'POINT(3 4)'::geometry AS place`);
  await project.exec('db', 'mkdir $PGDATA/notes; echo note >$PGDATA/notes/1; echo export >/exports/1');

  const environment = postgres.service['environment'] as object;
  project.change({
    image: 'postgis/postgis:17-3.6',
    environment: { ...environment, POSTGRES_HOST_AUTH_METHOD: 'scram-sha-256' },
  });
  const startOf = (): Promise<string> => project.sql('SELECT pg_postmaster_start_time()');
  const started = await startOf();
  assert.match(await project.failure('deploy --upgrade-data --dry-run'), /role app has an MD5 password/);
  assert.match(await project.failure('deploy --upgrade-data'), /role app has an MD5 password/);
  assert.equal(await startOf(), started, 'the database has not stopped');

  project.change({ environment });
  await project.stack(`deploy --upgrade-data ${project.name}`);
  await project.assertServes(/^PostgreSQL 17/);
  assert.equal(await asApp('CREATE TABLE migrated AS SELECT ST_Y(place) FROM ports; TABLE migrated'), '4');
  assert.equal(await project.exec('db', 'cat $PGDATA/notes/1 /exports/1'), 'note\nexport');
  await project.assertClean();
});

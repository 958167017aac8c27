/** Upgrades a real MariaDB across major versions while clients write to it. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../../deploy/lab/index.ts';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { openOwnCluster, tolerateStalls, type Cluster } from '../cluster.ts';
import { mariadbImage, withoutMariadb } from './images.ts';
import { documentedLabels, Project, type Engine } from './project.ts';

let cluster: Cluster;

const environment = {
  MARIADB_ROOT_PASSWORD: 'secret://password',
  MARIADB_DATABASE: 'shop',
  MARIADB_USER: 'shop',
  MARIADB_PASSWORD: 'secret://password',
};

const mariadb: Engine = {
  service: {
    environment,
    volumes: ['data:/var/lib/mysql'],
    healthcheck: { test: 'healthcheck.sh --connect --innodb_initialized', interval: '1s', retries: 90 },
  },
  clientImage: 'mariadb:10.11',
  client: 'MYSQL_PWD=$PASSWORD mariadb -Ns --connect-timeout=3 -h $HOST -u shop shop',
};

const asRoot = (project: Project, statements: string): Promise<string> =>
  project.exec('db', 'MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb --skip-ssl -Ns', statements);

/** Upgrades a server that has a second database, a user with a role, a routine, a trigger, a view and an event. */
async function upgrade(project: Project, database: object): Promise<void> {
  await project.sql(`CREATE FUNCTION twice(n int) RETURNS int DETERMINISTIC RETURN 2 * n;
    CREATE TABLE prices (amount int);
    CREATE TRIGGER doubling BEFORE INSERT ON prices FOR EACH ROW SET NEW.amount = twice(NEW.amount);
    CREATE VIEW total AS SELECT SUM(amount) FROM prices;
    CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO DELETE FROM prices;
    INSERT INTO prices VALUES (1)`);
  await asRoot(
    project,
    `CREATE DATABASE archive; CREATE TABLE archive.years AS SELECT 1999;
    CREATE ROLE readers; GRANT SELECT ON archive.years TO readers;
    CREATE USER clerk IDENTIFIED BY 'second'; GRANT readers TO clerk; SET DEFAULT ROLE readers FOR clerk`,
  );
  await project.exec('db', 'echo notes >/var/lib/mysql/notes.txt; echo sql >/var/lib/mysql/shop/export.sql');
  project.change({ image: 'mariadb:11.8', ...database });
  await project.stack('deploy --upgrade-data');
  await project.assertServes(/^11\.8/);
  assert.equal(await project.sql('INSERT INTO prices VALUES (2); SELECT * FROM total'), '6');
  assert.equal(await project.exec('db', 'cd /var/lib/mysql; cat notes.txt shop/export.sql'), 'notes\nsql');
  assert.match(await project.sql('SHOW EVENTS'), /nightly/);
  assert.equal(
    await project.exec('web', `mariadb -Ns -h db -u clerk -psecond -e 'SELECT * FROM archive.years'`),
    '1999',
  );
  await project.exec('db', 'healthcheck.sh --connect --innodb_initialized');
  await project.assertClean();
}

describe('MariaDB', { skip: withoutMariadb }, () => {
  before(async () => {
    cluster = await openOwnCluster('mariadb', { hostCount: 1, managerCount: 1 });
    await tolerateStalls(cluster);
    await Promise.all(['10.11', '11.8'].map((tag) => pushImage(cluster.lab, mariadbImage(tag))));
  });
  after(() => lab.down(cluster.lab));

  it('is upgraded with the built-in commands', async () => {
    await using project = new Project(cluster, mariadb, { image: 'mariadb:10.11' });
    await project.start();
    project.change({ image: 'mariadb:11.8', environment: { ...environment, MARIADB_RANDOM_ROOT_PASSWORD: '1' } });
    assert.match(await project.failure('deploy --upgrade-data'), /root password is random .* MARIADB_AUTO_UPGRADE=1/);
    // In hexadecimal, the file is larger than the default limit of a statement.
    await project.sql(`CREATE TABLE files (content longblob); INSERT INTO files VALUES (REPEAT('x', 10000000));
      CREATE TABLE stock (amount int) WITH SYSTEM VERSIONING; INSERT INTO stock VALUES (1); UPDATE stock SET amount = 2`);
    await asRoot(project, `ALTER USER root@'%' IDENTIFIED BY 'changed' ACCOUNT LOCK`);
    project.change({ environment });
    assert.match(await project.failure('deploy --upgrade-data'), /lacks rows of database shop; the built-in commands/);
    await project.sql('DELETE HISTORY FROM stock');
    await upgrade(project, { command: '--skip-ssl' });
    assert.equal(await project.sql('SELECT LENGTH(content) FROM files'), '10000000');
    assert.equal(await project.sql('SELECT amount FROM stock'), '2');
    assert.match(await asRoot(project, `SHOW CREATE USER root@'%'`), /ACCOUNT LOCK/);
  });

  it('is upgraded with the labels of the manual', async () => {
    await using project = new Project(cluster, mariadb, { image: 'mariadb:10.11' });
    await project.start();
    await upgrade(project, { deploy: { labels: documentedLabels('MariaDB') } });
  });
});

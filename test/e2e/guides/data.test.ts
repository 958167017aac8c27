/** Follows the guides about data, and checks after each procedure that the rows and files are really there. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../../deploy/lab/index.ts';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { eventually, onHost, replaceHosts, tolerateStalls, type Cluster } from '../cluster.ts';
import { postgresPrefix, withoutPostgres } from '../databases/images.ts';
import { makeAdministrator, setUpSsh } from '../ssh-access.ts';
import { readerOutput, prepareHost } from './data/hosts.ts';
import { dataImages } from './data/images.ts';
import { readSteps } from './page.ts';
import { closeReaderHosts, followPage, openReaderHosts, readPage } from './reader.ts';

const skip =
  skipUnless(['sshd', 'sudo', 'restic', 'mkfs.btrfs'].every(findProgram), 'needs sshd, sudo, restic and btrfs-progs') ||
  withoutPostgres;

let cluster: Cluster;
let share = '';

const inBlog = (script: string): Promise<string> => readerOutput(cluster, `mkdir -p blog; cd blog; ${script}`);
const inShop = (script: string): Promise<string> => readerOutput(cluster, `mkdir -p shop; cd shop; ${script}`);

/** Runs a statement as the application does: from its container, with its address and password. */
const sql = (statement: string): Promise<string> =>
  inShop(`echo "${statement}" | tsctl stack exec -T web sh -c 'psql -qAt -v ON_ERROR_STOP=1 "$DATABASE_URL"'`);

const addOrder = (item: string): Promise<string> => sql(`INSERT INTO orders VALUES ('${item}')`);

async function assertOrders(...items: string[]): Promise<void> {
  await eventually('the application reaches its database', () => sql('SELECT 1').then(() => true));
  assert.deepEqual((await sql('SELECT item FROM orders ORDER BY item')).split('\n'), items.toSorted());
}

const hasFirstOrders = (): Promise<void> => assertOrders('anchor', 'rope');

async function assertMajorVersion(major: number): Promise<void> {
  assert.match(await sql('SHOW server_version'), new RegExp(`^${major}\\.`));
}

/** Runs the commands and writes the files of one section of a page, to prepare for another page. */
async function repeatSection(page: string, heading: string): Promise<void> {
  for (const step of readSteps(readPage(page)).filter((one) => one.heading === heading)) {
    assert.notEqual(step.kind, 'edit');
    if (step.kind === 'write') await inShop(`cat >${step.file} <<'END'\n${step.text}END`);
    if (step.kind === 'run') await inShop(step.command);
  }
}

async function waitForStandby(volume: string): Promise<void> {
  const listed = new RegExp(`^${volume} .* active .* ago\\)`, 'm');
  await eventually(`${volume} has a standby`, async () => listed.test(await inShop('tsctl volume ls --cluster')));
}

async function followVolumes(): Promise<void> {
  const setOthers = (availability: string): Promise<string> =>
    inBlog(`for node in vm2 vm3; do tsctl node update --availability ${availability} $node; done`);
  await setOthers('pause');
  await followPage(cluster, 'volumes.md', {
    directory: 'blog',
    beforeSection: { 'Moving a volume': () => setOthers('active') },
    afterCommand: {
      'tsctl volume move': async () =>
        assert.equal(await onHost(cluster, 'h2', ['sh', '-c', `cat ${volumes}/blog_uploads/*/first.txt`]), 'hello\n'),
    },
    repeated: /volume ls/,
  });
}

const volumes = '/var/lib/tallship/volumes';

/** Fills the small disk of vm2's volumes with a stale copy, which the page's steps then remove. */
async function followDiskFull(): Promise<void> {
  await inBlog(`tsctl stack exec web sh -c 'head -c 15500000 /dev/zero >/uploads/large'
    tsctl volume move blog_uploads vm1
    tsctl stack exec web rm /uploads/large`);
  await followPage(cluster, 'disk-full.md', { directory: 'blog', repeated: /^tsctl status/, mayFail: /^tsctl status/ });
  assert.equal(await inBlog('tsctl stack exec web cat /uploads/first.txt'), 'hello');
  // The agent exits when it notices that the disk is gone. Wait for that, because `prepareHost` needs a running agent.
  const agentPid = (): Promise<string> => onHost(cluster, 'h2', ['cat', '/run/lab/agent.pid']);
  const pidBefore = await agentPid();
  await onHost(cluster, 'h2', ['umount', '--lazy', volumes]);
  await eventually('the agent has restarted', async () => (await agentPid()) !== pidBefore);
  await prepareHost(cluster, 'h2', share);
}

async function followReplication(): Promise<void> {
  await followPage(cluster, 'replication.md', {
    directory: 'blog',
    beforeSection: {
      'When a host is lost': async () => {
        await waitForStandby('blog_uploads');
        await inBlog(`tsctl volume update --label-add tallship.copies.interval=4m blog_uploads
          tsctl stack exec web sh -c 'echo late >/uploads/late.txt; sync /uploads/late.txt'`);
        await lab.powerOff(cluster.lab, 'h3');
        await eventually('vm3 is down', async () => /vm3 +Down/.test(await inBlog('tsctl node ls')));
      },
      'Recover the lost writes': async () => {
        assert.equal(await inBlog('tsctl stack exec web ls /uploads'), 'first.txt');
        await lab.powerOn(cluster.lab, 'h3', 'agent');
        await prepareHost(cluster, 'h3', share);
      },
    },
    repeated: /stack status|volume ls|stack exec/,
  });
  const diverged = await inBlog('tsctl --node vm3 volume ls -q | grep diverged');
  await inBlog(
    `tsctl --node vm3 volume backup ${diverged} -o lost.tar.gz; tsctl --node vm3 volume rm --leftover --yes ${diverged}`,
  );
  assert.equal(await inBlog("tar -xzOf lost.tar.gz --wildcards '*late.txt'"), 'late');
  await inBlog('tsctl stack rm --volumes');
}

/** `port-forward` runs until it is interrupted, so the page has it in an `sh` block. */
async function assertForwardedPortWorks(): Promise<void> {
  const [forward] = /^tsctl task port-forward .*/m.exec(readPage('databases.md')) ?? assert.fail('no port-forward');
  const psql = `${postgresPrefix(17)}/bin/psql -At postgres://postgres:a-new-password@127.0.0.1:15432/shop`;
  const script = `${forward} >/dev/null 2>&1 & trap "kill $!" EXIT
    for attempt in $(seq 100); do ! ${psql} -c 'TABLE orders' || break; sleep 0.3; done`;
  assert.equal(await inShop(script), 'anchor\nrope');
}

async function followDatabases(): Promise<void> {
  await followPage(cluster, 'databases.md', {
    directory: 'shop',
    beforeSection: {
      'The password': hasFirstOrders,
      'Where the data lives': hasFirstOrders,
      'Back it up': () => inShop('tsctl backup configure /mnt/backups'),
      'Connect from your laptop': assertForwardedPortWorks,
    },
    afterCommand: { 'tsctl stack exec -T db pg_dump': () => addOrder('after the dump') },
    repeated: /volume ls/,
  });
  await hasFirstOrders();
}

async function followDataDeleted(): Promise<void> {
  await followPage(cluster, 'data-deleted.md', {
    directory: 'shop',
    beforeSection: {
      'Restore the volume': () => sql('DELETE FROM orders'),
      'Copy the missing data from a backup': async () => {
        await hasFirstOrders();
        await sql('DROP TABLE orders; CREATE TABLE newer AS SELECT 7');
      },
      'A release damaged the data': async () => {
        await hasFirstOrders();
        assert.equal(await sql('TABLE newer'), '7');
        await inShop(`echo 'services: { web: { environment: { RELEASE: bad } } }' >bad.yaml
          tsctl stack deploy -c compose.yaml -c bad.yaml`);
        await sql('ALTER TABLE orders RENAME TO migrated');
      },
      'The stack was removed': async () => {
        await hasFirstOrders();
        assert.doesNotMatch(await inShop('tsctl stack exec web env'), /RELEASE/);
        await inShop('tsctl stack rm --volumes');
      },
      'There is no backup': hasFirstOrders,
    },
    repeated: /stack exec db psql/,
  });
}

async function followUpgrades(): Promise<void> {
  // The page describes a minor upgrade in prose.
  await inShop("sed 's/postgres:17.9/postgres:17.10/' compose.yaml >minor.yaml; tsctl stack deploy -c minor.yaml");
  await addOrder('sail');
  await inShop('tsctl stack rollback');
  assert.equal(await inShop('tsctl stack exec db env | grep PG_VERSION'), 'PG_VERSION=17.9');
  await followPage(cluster, 'database-upgrades.md', {
    directory: 'shop',
    beforeSection: {
      'The way back': async () => {
        await assertOrders('anchor', 'rope', 'sail');
        await assertMajorVersion(18);
        await addOrder('mast');
        await assert.rejects(inShop('tsctl stack rollback'), /--with-data/);
      },
    },
  });
  await assertOrders('anchor', 'rope', 'sail');
  await assertMajorVersion(17);
  await inShop('tsctl stack rollback --with-data --force');
  await assertOrders('anchor', 'mast', 'rope', 'sail');
  await assertMajorVersion(18);
}

/** The reader keeps the project and the recovery key. All hosts are lost, and one new host takes their place. */
async function replaceCluster(): Promise<void> {
  const project = await inShop('tar -c compose.yaml recovery.key | base64');
  await Promise.all(['h2', 'h3'].map((host) => lab.destroy(cluster.lab, host)));
  await replaceHosts(cluster, ['h1']);
  await prepareHost(cluster, 'h1', share);
  await setUpSsh(cluster, ['h1']);
  await makeAdministrator(cluster, 'h1', 'admin');
  await inShop(`echo '${project}' | base64 -d | tar -x; tsctl machine init admin@h1`);
}

async function followBackups(): Promise<void> {
  await inShop('tsctl stack rm --volumes');
  await repeatSection('databases.md', 'The recommended file');
  await followPage(cluster, 'backups.md', {
    directory: 'shop',
    beforeSection: {
      'Restore one volume': () => addOrder('after the backup'),
      'Restore one stack': async () => {
        await hasFirstOrders();
        await sql('DELETE FROM orders');
      },
      'Restore everything into a new cluster': async () => {
        await hasFirstOrders();
        await replaceCluster();
      },
    },
    repeated: /stack exec db psql/,
  });
  await hasFirstOrders();
  assert.match(await inShop('tsctl backup run 2>&1'), /is complete/);
}

describe('the guides about data', { skip }, () => {
  before(async () => {
    share = await mkdtemp(join(tmpdir(), 'tallship-share-'));
    cluster = await openReaderHosts('data', 3);
    // An agent exits once it notices a new mount in its state directory. Restart it now, so that it does not exit during a later step.
    const mountSmallDisk = `agent=$(cat /run/lab/agent.pid); kill -STOP $agent
      mkdir -p ${volumes}; mount -t tmpfs -o size=16m small ${volumes}; kill -KILL $agent`;
    await lab.waitForAgent(cluster.lab, 'h2');
    await onHost(cluster, 'h2', ['sh', '-ec', mountSmallDisk]);
    await Promise.all([
      ...dataImages().map((image) => pushImage(cluster.lab, image)),
      ...cluster.hosts.map((host) => prepareHost(cluster, host, share)),
    ]);
    await readerOutput(cluster, 'tsctl machine init admin@vm1');
    await tolerateStalls(cluster);
    await readerOutput(cluster, 'tsctl machine add --role manager admin@vm2 admin@vm3');
  });

  after(async () => {
    await closeReaderHosts(cluster);
    await rm(share, { recursive: true, force: true });
  });

  // Each page starts from the state in which the page before it left the cluster.
  it('volumes.md', followVolumes);
  it('disk-full.md', followDiskFull);
  it('replication.md', followReplication);
  it('databases.md', followDatabases);
  it('data-deleted.md', followDataDeleted);
  it('database-upgrades.md', followUpgrades);
  it('backups.md', followBackups);
});

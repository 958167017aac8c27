import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../../deploy/lab/index.ts';
import { mariadb, rabbitmq, wordpress } from '../../apps/official-images.ts';
import { pushCommand } from '../../apps/stand-ins.ts';
import { closeReaderHosts } from '../guides/reader.ts';
import { dockerRoot, importCommand, ImportHosts, skip, steps } from './hosts.ts';
import { Writer } from './writer.ts';

const library = `${lab.registryAddress}/library`;
const listens = (port: number): string =>
  `{ test: [CMD, bash, -c, '</dev/tcp/127.0.0.1/${port}'], interval: 2s, retries: 200 }`;

// RabbitMQ has neither a hostname nor a named volume, so it finds its queues only if the import keeps both.
const composeFile = `services:
  wordpress:
    image: ${library}/${wordpress.name}
    restart: always
    environment: { WORDPRESS_DB_HOST: db, WORDPRESS_DB_USER: wordpress, WORDPRESS_DB_PASSWORD: secret }
    ports: ['8080:80']
    volumes: ['./site:/var/www/html']
    depends_on: { db: { condition: service_healthy } }
    healthcheck: ${listens(80)}
  db:
    image: ${library}/${mariadb.name}
    restart: unless-stopped
    environment: { MARIADB_DATABASE: wordpress, MARIADB_USER: wordpress, MARIADB_PASSWORD: secret, MARIADB_RANDOM_ROOT_PASSWORD: '1' }
    volumes: ['db:/var/lib/mysql']
    healthcheck: { test: healthcheck.sh --connect --innodb_initialized, interval: 2s, retries: 200 }
  rabbitmq:
    image: ${library}/${rabbitmq.name}
    restart: always
    environment: { RABBITMQ_DEFAULT_USER: app, RABBITMQ_DEFAULT_PASS: secret }
    ports: ['61613:61613']
    volumes: ['./enabled_plugins:/etc/rabbitmq/enabled_plugins:ro']
    healthcheck: ${listens(61_613)}
volumes:
  db:
`;

const curl = 'curl -fs --connect-timeout 2 -m 120 --connect-to :80:$host:8080';
const member = (name: string, value: string): string => `<member><name>${name}</name><value>${value}</value></member>`;
function call(method: string, argument = ''): string {
  const params = ['1', 'admin', 'secret', `<struct>${argument}</struct>`].map(
    (one) => `<param><value>${one}</value></param>`,
  );
  const request = `<?xml version='1.0'?><methodCall><methodName>${method}</methodName><params>${params.join('')}</params></methodCall>`;
  return `${curl} --data-binary "${request}" http://blog.test/xmlrpc.php`;
}
const file =
  member('name', '$record.txt') +
  member('type', 'text/plain') +
  member('bits', '<base64>$(echo $record | base64)</base64>');
/** An upload has a row in the database and a file, so it needs both to be read. */
const upload = `${call('wp.uploadFile', file)} | grep -q '<name>attachment_id</name><value><string>[1-9]'`;
const readUploads = String.raw`${call('wp.getMediaLibrary')} | grep -oE 'http://blog.test/wp-content/uploads/[0-9a-z/]+\.txt' | sort -u | xargs ${curl} || true`;

/** Sends a STOMP frame. RabbitMQ sends the receipt for a persistent message once the message is on disk. */
const stomp = (frame: string): string => String.raw`exec 3<>/dev/tcp/$host/61613 &&
  printf 'CONNECT\nlogin:app\npasscode:secret\n\n\0' >&3 && read -rd '' -t 30 -u 3 && printf "${frame}\0" >&3`;
const publish = `${stomp(String.raw`SEND\ndestination:/queue/orders\npersistent:true\nreceipt:1\n\n$record`)} &&
  read -rd '' -t 30 -u 3 && [[ $REPLY == *RECEIPT* ]]`;
/** Reads up to a new message. It acknowledges none, so they all stay in the queue. */
const readMessages = `record=end$EPOCHREALTIME; (${publish})
  ${stomp(String.raw`SUBSCRIBE\ndestination:/queue/orders\nack:client\n\n`)}
  while read -rd '' -t 60 -u 3 && [[ $REPLY != *$record* ]]; do echo "$REPLY"; done`;

describe('importing WordPress and RabbitMQ from Docker', { skip }, () => {
  let hosts: ImportHosts;
  let uploads: Writer;
  let messages: Writer;
  let running: string;

  const through = (host: string, script: string): Promise<string> =>
    lab.exec(hosts.cluster.lab, lab.routerName, ['bash', '--norc', '-ec', `host=${lab.mainAddress(host)}; ${script}`], {
      timeoutMs: 600_000,
    });

  async function startWriters(): Promise<void> {
    await uploads.start([hosts.old, 'h2'], upload, 2);
    await messages.start([hosts.old, 'h2'], publish, 0.3);
  }

  async function expectWrites(host: string): Promise<void> {
    await uploads.expectAll(() => through(host, readUploads));
    await messages.expectAll(() => through(host, readMessages));
  }

  async function expectImported(): Promise<void> {
    await expectWrites('h3');
    assert.doesNotMatch(await hosts.containers(), /true/);
    assert.equal(await hosts.changedSinceStop(`${dockerRoot}/volumes/*/`, '.'), '');
  }

  before(async () => {
    hosts = await ImportHosts.open('import-apps', 3);
    for (const image of [wordpress, mariadb, rabbitmq]) {
      const layout = mkdtempSync(join(tmpdir(), 'tallship-import-'));
      await through('h1', await pushCommand(layout, image, '1', lab.registryAddress));
      rmSync(layout, { recursive: true });
    }
    await hosts.writeProject('blog', { 'compose.yaml': composeFile, enabled_plugins: '[rabbitmq_stomp].\n' });
    await hosts.onOld('compose up -d --wait');
    const form =
      'weblog_title=Blog&user_name=admin&admin_email=admin@blog.test&admin_password=secret&admin_password2=secret';
    assert.match(
      await through(hosts.old, `${curl} -d '${form}' 'http://blog.test/wp-admin/install.php?step=2'`),
      /Success!/,
    );
    running = await hosts.containers();
    [uploads, messages] = [new Writer(hosts.cluster, 'uploads'), new Writer(hosts.cluster, 'messages')];
    await startWriters();
    await expectWrites(hosts.old);
  });
  after(() => closeReaderHosts(hosts?.cluster));

  for (const line of [...steps.slice(0, -1), 'blog_wordpress: 1/1']) {
    it(`loses no write after Ctrl-C at "${line}"`, async () => {
      assert.match(await hosts.interruptAt(line, 'INT'), /interrupted; the project runs under Docker on old;/);
      assert.equal(await hosts.containers(), running);
      await expectWrites(hosts.old);
    });
  }

  it('imports them into three other hosts, although it is interrupted as it opens the ports', async () => {
    const output = await hosts.interruptAt('opening the published ports', 'INT');
    assert.equal(output.includes('exit code 0'), !output.includes('runs under Docker'), output);
    if (!output.includes('exit code 0')) await hosts.shell(importCommand);
    await expectImported();
  });

  it('goes back to Docker, and then imports them in place', async (t) => {
    await Promise.all([uploads.stop(), messages.stop()]);
    await hosts.shell(`${importCommand} --undo --yes`);
    assert.equal(await hosts.containers(), running);
    await startWriters();
    await hosts.join(hosts.old);
    await hosts.followAdvice(await hosts.fails(importCommand));
    await expectWrites(hosts.old);
    const output = await hosts.shell(importCommand);
    t.diagnostic(output);
    assert.match(output, /volume blog_db: .* copied to h4[^]*rabbitmq finds its data by its hostname/);
    await expectImported();
  });

  it("leaves Docker's files as they are while the cluster takes writes", async () => {
    const list = (): Promise<string> => hosts.listFiles(`${dockerRoot}/volumes/*/`, '.');
    const files = await list();
    await hosts.shell('tsctl stack deploy --force-recreate');
    await expectWrites(hosts.old);
    assert.equal(await list(), files);
  });
});

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { eventually, fetchOn, onHost } from '../cluster.ts';
import { closeReaderHosts } from '../guides/reader.ts';
import { dockerRoot, importCommand, ImportHosts, oldProjects, skip, steps } from './hosts.ts';
import { addNote, notesImage } from './notes-app.ts';
import { Writer } from './writer.ts';

const media = `${oldProjects}/media`;
const logs = ['/data/log', '/state/log', '/uploads/log', '/media/log', '/single.json', '/outside/log'];

const composeFile = (image: string): string => `services:
  web:
    image: ${image}
    restart: always
    ports: ['8080:80']
    environment: { LOGS: ${logs.join(' ')}, FAIL: '\${FAIL:-}' }
    volumes:
      - data:/data
      - outside:/outside
      - ./uploads:/uploads
      - ./conf:/conf
      - ./single.json:/single.json
      - ./html:/html:ro
      - ./certs:/certs:ro
      - ${media}:/media
    secrets: [password]
    depends_on: { worker: { condition: service_started }, seed: { condition: service_completed_successfully } }
  seed:
    image: ${image}
    command: sh -c 'echo once >>/outside/seeds'
    volumes: ['outside:/outside']
  worker:
    build: .
    restart: on-failure:3
secrets:
  password: { file: ./password }
volumes:
  data: { labels: { tallship.copies: '2' } }
  outside: { external: true }
`;

const oddFiles = `head -c 30M /dev/urandom >large; truncate -s 2M holes; echo x >"it's  odd"; ln "it's  odd" link; ln -s /etc/passwd symlink
  mkdir private; chown 4242:77 private; chmod 2750 private; python3 -c 'import os; os.setxattr("large", "user.note", b"kept")'`;
const describeFiles = String.raw`find . ! -name log -printf '%p %y %U:%G %m %l\n' | sort; stat -c %h link; md5sum large; du holes; python3 -c 'import os; print(os.getxattr("large", "user.note"))'`;

describe('stack import', { skip }, () => {
  let hosts: ImportHosts;
  let writer: Writer;
  let image: string;
  let running: string;

  async function expectWrites(exec: (command: string) => Promise<string>, files = logs): Promise<void> {
    // A record counts only if it is in every file.
    await writer.expectAll(async () => {
      const lines = (await exec(`cat ${files.join(' ')}`)).split('\n');
      return [...Map.groupBy(lines, String)]
        .flatMap(([line, { length }]) => (length === files.length ? line : []))
        .join();
    });
  }
  const inDocker = (command: string): Promise<string> => hosts.onOld(`compose exec -T web ${command}`);
  const inCluster = (command: string): Promise<string> => hosts.shell(`tsctl stack exec web ${command} 2>/dev/null`);

  async function expectDockerRuns(): Promise<void> {
    assert.equal(await hosts.containers(), running);
    await expectWrites(inDocker);
  }

  before(async () => {
    hosts = await ImportHosts.open('import', 2);
    image = await pushImage(hosts.cluster.lab, notesImage);
    await hosts.writeProject('notes', {
      'compose.yaml': composeFile(image),
      Dockerfile: `FROM ${image}\nENV BUILT=then\n`,
      'conf/app.ini': 'one\n',
      'html/index.html': 'hello\n',
      'single.json': '\n',
      'certs/README': 'none\n',
      password: 'secret\n',
    });
    await hosts.onOld(`echo key >certs/key; echo other >html/index.html; echo other >password; docker volume create outside
      docker build -q -t notes-worker .; compose up -d --no-build --scale worker=2
      compose exec -T web touch /etc/by-hand; cd ${dockerRoot}/volumes/notes_data/_data; ${oddFiles}`);
    // Neither the tag nor the Dockerfile describes the running images any more.
    await pushImage(hosts.cluster.lab, { ...notesImage, environment: ['NEWER=1'] });
    await hosts.writeLocal('Dockerfile', `FROM ${image}\nENV BUILT=now\n`);
    running = await hosts.containers();
    writer = new Writer(hosts.cluster, 'notes');
    await writer.start([hosts.old, 'h1'], addNote(8080), 0.2);
  });
  after(() => closeReaderHosts(hosts?.cluster));

  it('shows the plan, and changes nothing in a dry run', async () => {
    const plan = await hosts.shell(`${importCommand} --dry-run`);

    for (const pattern of [
      /notes-web-1: running; becomes notes_web/,
      /notes:1: the running version is pulled/,
      /notes.worker\S*: \S+ ?MB; copied from old/,
      /volume notes_data: 31\S* ?MB; copied to h\d/,
      /anonymous volume at \/state of notes-worker-2/,
      /directory \.\/certs: .*copied to h\d:\/var\/lib\/tallship\/projects\/notes\/certs/,
      /\.\/html is sent from this computer, and differs from .* in index\.html/,
      /\.\/certs is copied from old .* lacks key/,
      /secret \S*password is sent from this computer, and differs/,
      /web finds its data by its hostname/,
      /notes-web-1 has written files .*: \/etc\/by-hand$/m,
      /worker keeps its 2 replicas/,
    ])
      assert.match(plan, pattern);
    await hosts.onOld('test ! -e /var/lib/tallship-import');
    assert.doesNotMatch(await hosts.shell('tsctl volume ls --cluster'), /notes/);
    await expectDockerRuns();
  });

  it('refuses another project name, and data that the cluster has', async () => {
    assert.match(
      await hosts.fails(`${importCommand} -p shop`),
      /has no project shop: it has notes; select one with -p/,
    );
    await onHost(hosts.cluster, 'h2', [
      'sh',
      '-ec',
      'tsctl volume create outside; echo mine >/var/lib/tallship/volumes/outside/_data/log',
    ]);
    const refusal = await hosts.fails(importCommand);
    assert.match(refusal, /never overwrites data.*\n.*volume outside already exists on h2/);
    await hosts.followAdvice(refusal);
  });

  it('returns to Docker after a failed deploy', async (t) => {
    const output = await hosts.fails(`FAIL=1 ${importCommand}`);
    t.diagnostic(output);
    assert.match(output, /web gets other values than its container has for FAIL/);
    assert.match(output, /cannot start[^]*the project runs under Docker on old.*; another import/);
    assert.doesNotMatch(
      await hosts.shell('tsctl stack ls; tsctl volume ls --cluster; tsctl volume ls --deleted'),
      /notes/,
    );
    await expectDockerRuns();
  });

  for (const line of steps) {
    it(`returns to Docker after Ctrl-C at "${line}"`, async () => {
      assert.match(
        await hosts.interruptAt(line, 'INT'),
        /interrupted; the project runs under Docker on old[^]*exit code 130/,
      );
      await expectDockerRuns();
    });
  }

  it('starts the project again by itself when the client is killed', async () => {
    await hosts.interruptAt('notes_web: ', 'KILL');
    await eventually('Docker runs the project', async () => (await hosts.containers()) === running);
    await eventually('the status has the import', async () =>
      (await hosts.fails('tsctl status')).includes('tsctl stack import --undo -p notes ssh://admin@old'),
    );
    assert.match(await hosts.fails('tsctl stack diff'), /the import of stack notes has not finished/);
    await expectDockerRuns();
  });

  it('copies only what is missing, and keeps files, hostnames and images', async (t) => {
    const hostname = await inDocker('hostname');
    const output = await hosts.shell(importCommand);
    t.diagnostic(output);
    assert.match(output, /^transferred [\d.]+ ?kB$/m);
    assert.doesNotMatch(output, /copying image|gets another/);
    await eventually('the volume is replicated', async () =>
      /^notes_data .* ago\)/m.test(await hosts.shell('tsctl volume ls --cluster')),
    );
    await expectWrites(inCluster);
    assert.equal(
      await inCluster(`sh -c 'hostname; cat /certs/key /outside/seeds; echo $NEWER'`),
      `${hostname}key\nonce\n\n`,
    );
    assert.match(
      await hosts.shell(`tsctl stack exec --index 2 worker sh -c 'echo $BUILT $(ls /state | wc -l)'`),
      /^then 1$/m,
    );
    const [, node = ''] = /notes_data: .* copied to (h\d)/.exec(output) ?? [];
    assert.equal(
      await onHost(hosts.cluster, node, [
        'sh',
        '-ec',
        `cd /var/lib/tallship/volumes/notes_data/_data; ${describeFiles}`,
      ]),
      await hosts.onOld(`cd ${dockerRoot}/volumes/notes_data/_data; ${describeFiles}`),
    );
    assert.equal(
      await onHost(hosts.cluster, node, ['sh', '-c', "find /var/lib/tallship -maxdepth 3 -name '*import-*'"]),
      '',
    );
    assert.equal(await hosts.changedSinceStop(`${dockerRoot}/volumes/*/`, oldProjects), '');
  });

  it('keeps the old containers stopped when Docker restarts', async () => {
    await hosts.restartDocker();
    assert.doesNotMatch(await hosts.containers(), /true/);
    assert.match(await hosts.fails(importCommand), /already been imported/);
  });

  it('lets later deploys send edits, and keep the data and the hostname', async () => {
    const hostname = await inCluster('hostname');
    await hosts.shell('tsctl stack diff --no-build --no-resolve-image --scale worker=2 --exit-code');
    assert.doesNotMatch(await hosts.shell('echo two >conf/app.ini; tsctl stack deploy'), /conflict/);
    assert.equal(await inCluster(`sh -c 'hostname; cat /conf/app.ini'`), `${hostname}two\n`);
    await expectWrites(inCluster);
  });

  it('goes back to Docker only with consent, and keeps the newer data', async () => {
    await writer.stop();
    assert.match(await hosts.fails(`${importCommand} --undo`), /lack all that was written since the import/);
    assert.match(
      await hosts.shell(`cd; ${importCommand} --undo -p notes --yes`),
      /runs under Docker on old \(3 of its 4/,
    );
    assert.equal(await hosts.containers(), running);
    assert.match(await hosts.shell('tsctl volume ls --leftover -o wide'), /notes_data/);
    await hosts.followAdvice(await hosts.fails(importCommand));
    await hosts.shell(`${importCommand} --dry-run`);
    await hosts.onOld('compose down -t 0');
  });

  it('switches in place from a published port 80 to a domain', async () => {
    const web = `image: ${image}, restart: always, environment: { LOGS: /state/log /media/log }, volumes: ['${media}2:/media']`;
    await hosts.join(hosts.old);
    await hosts.writeProject('site', {
      'compose.yaml': `services: { web: { ${web}, ports: ['80:80'] }, proxy: { image: ${image} } }`,
    });
    await hosts.onOld('compose up -d');
    const labels = "labels: { tallship.domain: notes.test, tallship.domain.https: 'off' }";
    await hosts.writeLocal('compose.yaml', `services: { web: { ${web}, ${labels} } }`);
    await writer.start([hosts.old], addNote(80), 0.2);
    assert.match(await hosts.fails(importCommand), /site-proxy-1 is of the service proxy.*--prune/);
    assert.match(await hosts.interruptAt('site_web: 1/1', 'INT', '--prune'), /runs under Docker on old;/);
    await expectWrites(inDocker, ['/state/log', '/media/log']);
    assert.match(await hosts.shell(`${importCommand} --prune`), /which is node h3[^]*media2: stays where it is/);
    await expectWrites(inCluster, ['/state/log', '/media/log']);
    await writer.stop();
    await hosts.shell(`${importCommand} --undo --yes`);
    await eventually('Docker has the port again', async () =>
      /hello/.test(await fetchOn(hosts.cluster, 'h1', 'http://h3/')),
    );
  });

  it('stays in the cluster once a port in host mode may have taken writes', async () => {
    const port = '{ target: 80, published: 8081, mode: host }';
    await hosts.writeProject('direct', {
      'compose.yaml': `services: { web: { image: ${image}, environment: { LOGS: /state/log }, ports: [${port}] } }`,
    });
    await hosts.onOld('compose up -d');
    await writer.start([hosts.old], addNote(8081), 0.2);
    assert.match(await hosts.interruptAt('direct_web: 1/1', 'INT'), /stays stopped, because clients may have written/);
    assert.match(await hosts.fails(`${importCommand} --undo`), /confirm with --yes/);
    assert.match(
      await hosts.fails(`tsctl stack wait; ${importCommand}`),
      /stack direct is open, but the import has not seen it work/,
    );
    await expectWrites(inCluster, ['/state/log']);
    assert.doesNotMatch(await hosts.containers(), /true/);
  });

  it('keeps what a port in host mode has taken, although the containers were started by hand', async () => {
    await writer.stop();
    const web = `image: ${image}, ports: [{ target: 80, published: 8082, mode: host }], volumes: ['data:/data']`;
    await hosts.writeProject('manual', { 'compose.yaml': `services: { web: { ${web} } }\nvolumes: { data: {} }` });
    await hosts.onOld('compose up -d');
    await hosts.interruptAt('manual_web: 1/1', 'KILL');
    await hosts.shell('tsctl stack exec web touch /data/new; tsctl stack stop');
    await hosts.onOld('bash /var/lib/tallship-import/manual/undo');
    assert.match(await hosts.containers(), /true/);
    assert.match(await hosts.fails(importCommand), /the cluster keeps its data[^]*manual_data already exists/);
    await hosts.onOld('test -e /var/lib/tallship/volumes/manual_data/_data/new');
  });

  it("imports from the project's own directory, whose last files are no edits, and keeps a local image", async () => {
    const command = `[sh, -c, 'trap "touch /spool/last; exit" TERM; sleep 999 & wait']`;
    const compose = `services: { app: { image: by-hand, command: ${command}, restart: unless-stopped, volumes: [./spool:/spool] } }`;
    await hosts.writeProject('queue', { 'compose.yaml': compose, 'spool/first': 'job\n' });
    await hosts.onOld(
      `printf 'FROM ${image}\\nENV BY=hand' | docker build -q -t by-hand -; compose up -d --pull never`,
    );
    await hosts.shell(`tsctl node promote ${hosts.old}`);
    const there = (script: string): Promise<string> => hosts.onOld(`unset DOCKER_HOST; ${script}`);
    await eventually('the host is a manager', async () => (await there('tsctl node ls')).includes('Reachable'));
    await there('tsctl stack import localhost; tsctl stack exec app rm /spool/last; tsctl stack diff --exit-code');
    await there('tsctl stack rm; tsctl stack deploy');
    assert.equal(await there(`tsctl stack exec app sh -c 'echo $BY'`), 'hand\n');
    await hosts.onOld('compose up -d --pull never --force-recreate');
    assert.match(await hosts.containers(), /true.*unless-stopped/);
    const refusal = await there('! tsctl stack import localhost 2>&1');
    const [, advice = ''] = /runs the project again, on its old data.*`(.*)`/.exec(refusal) ?? assert.fail(refusal);
    // The lab has Compose as a program of its own, not as a plugin of Docker.
    await hosts.onOld(advice.replaceAll('docker compose', 'compose'));
    assert.match(await hosts.containers(), /false.*\bno\b/);
  });
});

/** What an import meets on the Docker host: containerd's image store, a silent client, a reboot, and a later `docker compose up`. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { followRemedy } from '../../remedies/follow-remedy.ts';
import { eventually } from '../cluster.ts';
import { closeReaderHosts } from '../guides/reader.ts';
import { dockerRoot, importCommand, ImportHosts, skip } from './hosts.ts';
import { addNote, notesImage } from './notes-app.ts';
import { Writer } from './writer.ts';

describe('stack import from a Docker host', { skip }, () => {
  let hosts: ImportHosts;
  let writer: Writer;
  let running: string;
  let image: string;

  const composeFile = (more = ''): string => `services:
  web: { image: ${image}, restart: unless-stopped, ports: ['8080:80'], environment: { LOGS: /state/log }, ${more} }
  worker: { build: ., restart: always }
volumes: { state: {} }\n`;
  const inDocker = (): Promise<string> => hosts.onOld('compose exec -T web cat /state/log');
  const inCluster = (): Promise<string> => hosts.shell('tsctl stack exec web cat /state/log');

  /** Runs `action` while an import that has stopped the project hangs, and then signals that import. Returns its output. */
  async function whileClientHangs(
    action: () => Promise<unknown>,
    { line = 'copying the last changes', signal = 'KILL' } = {},
  ): Promise<string> {
    const importing = hosts.interruptAt(line, 'STOP');
    try {
      await eventually('the client hangs', async () =>
        (await hosts.shell('ps -o stat= -p $(cat ../import.pid)')).startsWith('T'),
      );
      assert.doesNotMatch(await hosts.containers(), /true/);
      await action();
    } finally {
      await Promise.all([hosts.shell(`kill -${signal} -$(cat ../import.pid)`), importing]);
    }
    return importing;
  }

  before(async () => {
    hosts = await ImportHosts.open('import-host', 1, { features: { 'containerd-snapshotter': true } });
    image = await pushImage(hosts.cluster.lab, notesImage);
    await hosts.writeProject('notes', { 'compose.yaml': composeFile(), Dockerfile: `FROM ${image}\nENV BUILT=then\n` });
    await hosts.onOld(`docker pull -q ${image}; docker build -q -t notes-worker .; compose up -d --no-build`);
    assert.match(await hosts.onOld('docker info'), /io\.containerd\.snapshotter/);
    await hosts.writeLocal('Dockerfile', `FROM ${image}\nENV BUILT=now\n`);
    running = await hosts.containers();
    writer = new Writer(hosts.cluster, 'notes');
    await writer.start([hosts.old, 'h1'], addNote(8080), 0.5);
  });
  after(() => closeReaderHosts(hosts?.cluster));

  it('names a cron job that starts the project', async () => {
    await hosts.onOld('echo "@reboot root cd $PWD && docker compose up -d" >/etc/cron.notes');
    assert.match(await hosts.shell(`${importCommand} --dry-run`), /\/etc\/cron\.notes on old names the project's/);
  });

  it('starts the project again when the client is silent', async () => {
    await whileClientHangs(async () => {
      await writer.expectAll(inDocker);
      await eventually('all containers run', async () => (await hosts.containers()) === running);
    });
  });

  it('lists an import whose client was killed, until the suggested command has undone it', async () => {
    await hosts.interruptAt('notes_web: ', 'KILL');
    await followRemedy(hosts.onCall, 'import-unfinished', 'stack import --undo', { ends: true });
    await writer.expectAll(inDocker);
    assert.equal(await hosts.containers(), running);
    assert.match(await hosts.shell(`${importCommand} --dry-run`), /becomes notes_web/);
  });

  it('leaves the project to Docker when the host reboots', async () => {
    await whileClientHangs(async () => {
      // A reboot also ends the shell that holds the import's lock.
      await hosts.onOld(`kill -KILL $(find /proc/[0-9]*/fd/9 -lname '*-import/notes/lock' | cut -d/ -f3)`);
      await hosts.restartDocker();
    });
    await writer.expectAll(inDocker);
    assert.equal(await hosts.containers(), running.replace('unless-stopped', 'always'));
    await hosts.shell(`${importCommand} --undo`);
    assert.equal(await hosts.containers(), running);
  });

  for (const [event, script, cause] of [
    [
      'a program writes to a volume',
      `for data in ${dockerRoot}/volumes/*/_data; do echo late >$data/late; done`,
      /another program wrote to/,
    ],
    ['a container starts', 'compose start web', /these containers run although .*: notes-web-1/],
  ] as const)
    it(`returns to Docker if ${event} after the last copy`, async () => {
      const output = await whileClientHangs(() => hosts.onOld(script), { line: 'deploying stack', signal: 'CONT' });
      assert.match(output, cause);
      assert.match(output, /exit code [1-9]/);
      assert.equal(await hosts.containers(), running);
      await writer.expectAll(inDocker);
    });

  it('returns to Docker if a service runs, but fails its healthcheck', async (t) => {
    t.after(() => hosts.writeLocal('compose.yaml', composeFile()));
    await hosts.writeLocal('compose.yaml', composeFile("healthcheck: { test: 'exit 1', interval: 1s, retries: 1 }"));
    const listUnwritten = (): Promise<string> => hosts.listFiles('.', `${dockerRoot}/volumes/*/_data/late`);
    const files = await listUnwritten();
    assert.match(await hosts.fails(`${importCommand} --timeout 20s`), /health[^]*the project runs under Docker/);
    assert.equal(await listUnwritten(), files);
    await writer.expectAll(inDocker);
  });

  it('copies to the node that --node names, with the images that were running', async () => {
    await hosts.shell('tsctl machine add admin@vm2');
    assert.match(
      await hosts.shell(importCommand.replace('tsctl', 'tsctl --node h1')),
      /at \/state of notes-web-1: .*copied to h1/,
    );
    await writer.expectAll(inCluster);
    assert.match(await hosts.shell("tsctl stack exec worker sh -c 'echo $BUILT'"), /^then$/m);
  });

  it("keeps Docker off the stack's port, also while the stack is stopped", async () => {
    const expectRefusal = (): Promise<void> =>
      assert.rejects(hosts.onOld('compose up -d --no-build web'), /address already in use/);
    await expectRefusal();
    await hosts.shell('tsctl stack stop');
    await expectRefusal();
    await hosts.shell('tsctl stack start');
    await writer.expectAll(inCluster);
  });

  it('reports a container that Docker starts afterwards, until the suggested command has stopped it', async () => {
    await hosts.onOld('compose up -d --no-build --force-recreate worker');
    await eventually('the status has the copy', async () =>
      (await hosts.fails('tsctl status')).includes('Docker on h2 runs a second copy of stack notes'),
    );
    assert.match(await hosts.shell('tsctl stack status'), /tsctl machine ssh /);
    await followRemedy(hosts.onCall, 'docker-copy-running', 'machine ssh', { ends: true });
    await hosts.restartDocker();
    assert.doesNotMatch(await hosts.containers(), /true/);
  });

  it('lets the project leave with the later writes to its anonymous volume', async () => {
    await hosts.writeProject('notes', { 'compose.yaml': composeFile("volumes: ['state:/state']") });
    await hosts.shell('tsctl stack deploy --copy-data --no-build');
    await writer.expectAll(inCluster);
    await hosts.shell('tsctl stack stop; tsctl volume backup notes_state -o ../state.tar');
    await hosts.onOld('compose down; docker volume create notes_state');
    await hosts.shell(`ssh admin@old sudo tar --numeric-owner -xpf - -C ${dockerRoot}/volumes/notes_state/_data <../state.tar
      tsctl stack rm`);
    await eventually('Docker gets the port', () => hosts.onOld('compose up -d --no-build').then(() => true));
    await writer.expectAll(inDocker);
  });

  it("undoes an import although another service uses the stack's config", async () => {
    const compose = `services: { web: { image: ${image}, configs: [text] } }\nconfigs: { text: { file: text } }\n`;
    await hosts.writeProject('shared', { 'compose.yaml': compose, text: 'hello\n' });
    await hosts.onOld('compose up -d');
    await hosts.shell(`${importCommand}
      tsctl service create --name other --replicas 0 --config $(tsctl config ls -q) ${image}`);
    const undo = `${importCommand} --undo --yes`;
    assert.match(await hosts.shell(undo), /only a part of stack shared was removed[^]*the project runs under Docker/);
    assert.match(await hosts.containers(), /true/);
    await hosts.shell('tsctl service rm other; tsctl stack rm');
    assert.equal(await hosts.shell('tsctl config ls -q'), '');
  });
});

/** What an import takes from a Docker host, and what it leaves alone: containerd's images, the host's directories, and Podman. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { peerFile } from '../../bench/newest-peers.ts';
import { fetchPrograms } from '../../bench/peer-programs.ts';
import { eventually, onHost } from '../cluster.ts';
import { closeReaderHosts } from '../guides/reader.ts';
import { dockerRoot, importCommand, ImportHosts, oldProjects, skip } from './hosts.ts';
import { notesImage } from './notes-app.ts';

describe('the sources of stack import', { skip }, () => {
  let hosts: ImportHosts;
  let image: string;

  /** Builds as Compose does: with BuildKit, and with an attestation that differs each time. */
  const build = (tag: string, value: string): string =>
    `printf 'FROM ${image}\\nENV BUILT=${value}' | ${peerFile('usr/libexec/docker/cli-plugins/docker-buildx')} build -q --provenance=true -t ${tag} -`;
  const importHere = (prelude: string): Promise<string> =>
    hosts.onOld(`unset DOCKER_HOST; ${prelude}; ! tsctl stack import localhost --dry-run 2>&1`);

  before(async () => {
    hosts = await ImportHosts.open('import-sources', 1, { features: { 'containerd-snapshotter': true } });
    image = await pushImage(hosts.cluster.lab, notesImage);
  });
  after(() => closeReaderHosts(hosts?.cluster));

  it("keeps the images that run, although containerd's store has moved their tags", async () => {
    const compose = `services: { built: { build: . }, pulled: { image: ${image} }, own: { image: by-hand } }`;
    await hosts.writeProject('images', { 'compose.yaml': compose, Dockerfile: `FROM ${image}\n` });
    await hosts.onOld(`docker pull -q ${image}; ${build('images-built', 'then')}; ${build('by-hand', 'hand')}
      compose up -d --no-build --pull never; ${build('images-built', 'now')}`);
    assert.match(await hosts.fails(importCommand), /no longer has the image of images-built-1/);

    await hosts.onOld(build('images-built', 'then'));
    await hosts.onOld(`! docker image inspect $(docker inspect -f '{{.Image}}' images-built-1)`);
    const digest = (await hosts.onOld(`docker inspect -f '{{.Image}}' images-pulled-1`)).trim();
    await pushImage(hosts.cluster.lab, { ...notesImage, environment: ['NEWER=1'] });
    await hosts.onOld(`docker pull -q ${image}`);
    const output = await hosts.shell(importCommand);
    assert.match(output, /image by-hand is loaded on the present nodes/);
    assert.match(output, /anonymous volume at \/state of images-pulled-1/);
    assert.ok((await hosts.shell('tsctl service inspect images_pulled')).includes(`${image}@${digest}`));
    const printing = ['built', 'own', 'pulled'].map((key) => `tsctl stack exec ${key} sh -c 'echo $BUILT$NEWER'`);
    assert.equal(await hosts.shell(`exec 2>/dev/null; ${printing.join('; ')}`), 'then\nhand\n\n');
    await hosts.shell('tsctl stack rm');
  });

  it("copies a directory in Docker's data-root, and refuses one above it until the user names it", async () => {
    const mounts = [`${dockerRoot}/gitea:/data`, `${dirname(dockerRoot)}:/above`, './state.json:/state.json'];
    const compose = (more = ''): string =>
      `services: { git: { image: ${image}, volumes: [${mounts.join()}], ${more} } }`;
    await hosts.writeProject('gitea', { 'compose.yaml': compose(), 'state.json': 'first\n' });
    await hosts.onOld(`compose up -d; compose exec -T git sh -c 'echo kept >/data/repo; echo written >/state.json'
      echo "@reboot root cd $PWD-admin && docker compose up -d" >/etc/cron.admin`);
    assert.match(await hosts.fails(importCommand), /contains Docker's data-root.*add \/above to/);

    const named = compose('labels: { tallship.disposable: /above }');
    await hosts.writeLocal('compose.yaml', named.replace(':/state.json', '$&:ro'));
    const output = await hosts.shell(importCommand);
    assert.doesNotMatch(output, /cron\.admin/);
    assert.match(output, /is disposable, and is not copied; git gets its node's own/);
    assert.equal(await hosts.shell('tsctl stack exec git cat /data/repo /state.json 2>/dev/null'), 'kept\nwritten\n');
    await hosts.shell('tsctl stack rm');
  });

  it("advises renaming a node's own directory that is in the way", async () => {
    const path = `${oldProjects}/taken`;
    await hosts.writeProject('trial', {
      'compose.yaml': `services: { web: { image: ${image}, volumes: ['${path}:/a'] } }`,
    });
    await onHost(hosts.cluster, 'h1', ['sh', '-ec', `mkdir -p ${path}; echo mine >${path}/file`]);
    await Promise.all([hosts.onOld('compose up -d'), hosts.shell('tsctl stack deploy; tsctl stack rm')]);
    const refusal = await hosts.fails(importCommand);
    assert.match(refusal, /already exists on h1; rename/);
    await onHost(hosts.cluster, 'h1', ['mv', path, `${path}.old`]);
    await hosts.followAdvice(refusal);
    await eventually('the path is free', () => hosts.shell(`${importCommand} --dry-run`).then(() => true));
  });

  it("holds only the imported stack's ports, and never deletes the directory that it used in place", async () => {
    const media = `${oldProjects}/media`;
    const canBind = (port: number): Promise<boolean> =>
      hosts.onOld(`python3 -c 'import socket; socket.socket().bind(("", ${port}))'`).then(
        () => true,
        () => false,
      );
    await hosts.join(hosts.old);
    await hosts.writeProject('shop_admin', {
      'compose.yaml': `services: { web: { image: ${image}, ports: ['8081:80'] } }`,
    });
    await hosts.shell('tsctl stack deploy');
    const web = `image: ${image}, ports: ['8080:80'], volumes: ['${media}:/media']`;
    await hosts.writeProject('shop', { 'compose.yaml': `services: { web: { ${web} } }` });
    await hosts.onOld('compose up -d');
    assert.match(await hosts.shell(importCommand), /media: stays where it is/);
    await eventually("the node holds the stack's port", async () => !(await canBind(8080)));
    assert.ok(await canBind(8081));

    await hosts.shell(`tsctl stack exec web sh -c 'echo photo >/media/file'; ${importCommand} --undo --yes`);
    assert.doesNotMatch(await hosts.shell('tsctl volume ls --leftover; tsctl volume rm --leftover --yes'), /media/);
    assert.match(await hosts.fails(`tsctl volume rm --leftover --yes ${media}`), /no record of creating it/);
    assert.equal(await hosts.onOld('compose exec -T web cat /media/file'), 'photo\n');
  });

  it('imports that directory again after the suggested release, in place or to another node', async () => {
    const read = 'tsctl stack exec web cat /media/file 2>/dev/null';
    const toOtherNode = importCommand.replace('tsctl', 'tsctl --node h1');
    const release = async () => hosts.followAdvice(await hosts.fails(`${toOtherNode} --dry-run`));
    await release();
    assert.match(await hosts.shell(importCommand), /media: stays where it is/);
    assert.equal(await hosts.shell(read), 'photo\n');

    await hosts.shell(`${importCommand} --undo --yes`);
    await release();
    assert.match(await hosts.shell(toOtherNode), /media: .* copied to h1/);
    assert.equal(await hosts.shell(read), 'photo\n');
    await hosts.shell('tsctl stack rm');
  });

  it('refuses Podman, as the docker command and behind its socket', async () => {
    const [, programs = ''] = fetchPrograms(['podman', 'conmon', 'libsubid4']);
    await hosts.shell(`tsctl node promote ${hosts.old}`);
    await eventually('the host is a manager', () => hosts.onOld('unset DOCKER_HOST; tsctl node ls').then(() => true));
    const podman = `${join(programs, 'podman')} --root ${oldProjects}/podman --runroot /run/podman --storage-driver vfs`;
    const wrap = (command: string): string => `export PATH=/run/wrapper:$PATH:${programs}
      export LD_LIBRARY_PATH=$(echo ${dirname(programs)}/lib/*-linux-gnu); mkdir -p /run/wrapper
      printf '#!/bin/sh\\nexec ${command} "$@"\\n' >/run/wrapper/docker; chmod +x /run/wrapper/docker`;
    const refusal = /its docker is Podman, and an import cannot read a project from Podman; copy its volumes by hand/;
    assert.match(await importHere(wrap(podman)), refusal);
    const serve = `${podman} system service -t 0 unix:///run/podman.sock >/dev/null 2>&1 & trap "kill $!" EXIT
      timeout 30 sh -c 'until [ -S /run/podman.sock ]; do sleep 0.1; done'`;
    assert.match(
      await importHere(`${wrap(`${peerFile('usr/bin/docker')} -H unix:///run/podman.sock`)}; ${serve}`),
      refusal,
    );
  });
});

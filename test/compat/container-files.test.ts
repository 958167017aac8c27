import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { startEngine, type TestEngine } from '../../agent/engine-api/testing/test-engine.ts';
import { runTsctl } from '../../cli/testing/run-tsctl.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { noClient } from './docker-host.ts';

/* Files on their way into and out of containers and images, with the docker CLI and tsctl. Needs root. */

if (inOwnMounts(import.meta.filename)) {
  describe('files of containers and images', { skip: noClient }, () => {
    let engine: TestEngine;
    let cwd: string;
    const sh = async (script: string): Promise<string> => {
      const env = { PATH: process.env['PATH'], HOME: cwd, DOCKER_HOST: `unix://${engine.socketPath}` };
      return (await promisify(execFile)('sh', ['-ec', script], { cwd, env })).stdout.trim().replaceAll('\n', ' ');
    };
    const clients = {
      docker: (line: string): Promise<string> => sh(`docker ${line}`),
      async tsctl(line: string): Promise<string> {
        const env = {
          HOME: cwd,
          TALLSHIP_AGENT_SOCKET: engine.socketPath,
          TALLSHIP_MANAGER_SOCKET: `${cwd}/none.sock`,
        };
        const { code, out, err } = await runTsctl(line, { cwd, env });
        assert.equal(code, 0, err);
        return out.trim().replaceAll('\n', ' ');
      },
    };

    before(async () => {
      cwd = mkdtempSync(join(tmpdir(), 'ts-files-'));
      engine = await startEngine();
      await sh(`
        docker run --name seed box sh -c 'mkdir /conf; echo shipped >/conf/a; echo dot >/.dot
          busybox ln /conf/a /conf/b; busybox ln -s conf/a /link; busybox chown -R 1000 /conf'
        docker commit seed seeded:v1; docker tag box seeded:v2
        docker run -d --name running seeded:v1 sleep 999`);
    });
    after(async () => {
      await engine.close();
      rmSync(cwd, { recursive: true });
    });

    for (const [name, client] of Object.entries(clients)) {
      it(`${name} copies the root directory to a new or an existing directory`, async () => {
        for (const source of ['seed:/', 'seed:/.', 'running:/']) {
          await sh('rm -rf to; mkdir -p to/old');
          for (const target of ['to/new', 'to/old']) {
            await client(`cp ${source} ${target}`);
            assert.equal(await sh(`cd ${target}; cat .dot link; stat -c %h conf/b; ls proc`), 'dot shipped 2', source);
          }
          assert.equal(await sh('ls -A to'), 'new old');
        }
      });

      it(`${name} copies the target of a link with -L`, async () => {
        await sh('rm -rf to; mkdir to');
        await client('cp -L seed:/link to');
        assert.equal(await sh('ls to; cat to/link'), 'link shipped');
      });

      it(`${name} creates a container with an empty command, which cannot start`, async () => {
        const id = await client(`create seeded:v1 ''`);
        assert.equal(await sh(`docker cp ${id}:/conf/a - | tar -xO`), 'shipped');
        await assert.rejects(client(`start ${id}`), /no command specified/);
      });

      it(`${name} saves every tag of a repository without a latest tag`, async () => {
        await client('save -o saved.tar seeded');
        const manifest = await sh('tar -xOf saved.tar manifest.json');
        assert.deepEqual(manifest.match(/seeded:\w+/g)?.toSorted(), ['seeded:v1', 'seeded:v2']);
        await assert.rejects(client('save -o saved.tar seeded:latest'), /no such image/i);
      });

      it(`${name} fills only an empty subpath with the image's files`, async () => {
        const show = (subpath: string): Promise<string> =>
          client(
            `run --rm --mount src=${name},dst=/conf,volume-subpath=${subpath} seeded:v1 sh -c 'busybox stat -c %u /conf; ls /conf'`,
          );
        await assert.rejects(show('missing'), /cannot access path/);
        const { path } = engine.volumes.inspect(name);
        assert.equal(await sh(`cd ${path}; ls; mkdir empty bare used; touch used/own`), '');
        assert.equal(await show('empty'), '1000 a b');
        assert.equal(await show('used'), '0 own');
        assert.equal(await show('bare,volume-nocopy'), '0');
      });

      it(`${name} copies through the mounts of a stopped container`, async () => {
        const { path } = engine.volumes.inspect(await sh('docker volume create'));
        const volume = path.split('/').at(-2);
        await sh(
          `rm -rf to in; mkdir -p in/conf ${path}/part; echo new >in/conf/new; echo own >${path}/part/own; echo host >file`,
        );
        const mounts = `--mount src=${volume},dst=/conf,volume-subpath=part -v ${cwd}/file:/conf/own -v ${cwd}/in:/fixed:ro`;
        const id = await client(`create ${mounts} seeded:v1`);
        await client(`cp in/./ ${id}:/`);
        await client(`cp file ${id}:/conf`);
        assert.equal(await sh(`ls ${path}; ls ${path}/part`), 'part file new own');
        assert.equal(await client(`run --rm --volumes-from ${id} box ls /conf`), 'file new own');
        await client(`cp ${id}:/ to`);
        await client(`cp ${id}:/conf to/alone`);
        for (const copy of ['to/conf', 'to/alone'])
          assert.equal(await sh(`cd ${copy}; ls; cat own`), 'file new own host');
        await assert.rejects(client(`cp to/fixed ${id}:/`), /read-only/);
      });
    }

    it('keeps the output of a health check that timed out', async () => {
      const output = await sh(`
        docker run -d --name slow --health-cmd 'echo waiting; sleep 99; true' --health-timeout 2s --health-interval 10ms box sleep 999 >/dev/null
        until docker inspect -f '{{(index .State.Health.Log 0).Output}}' slow; do sleep 0.5; done`);
      assert.equal(output, 'exceeded timeout (2s): waiting');
    });
  });
}

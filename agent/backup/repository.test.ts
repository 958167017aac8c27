/** Uses the restic on PATH. The servers and their clients run in a network namespace without a route out. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { request as forward } from 'node:http';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { after, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { backupItem, type BackupRun, type BackupTarget } from '../../proto/model/backups/backups.ts';
import { decode } from '../../proto/rpc/index.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { getAttribute, killGroup, run, runOrThrow, setAttribute, spawnProcess, type Child } from '../host/index.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { directoryDriver } from '../volume/directory-driver.ts';
import { serveDirectory } from './directory-server.ts';
import { forget, verify } from './maintenance.ts';
import { probeDirectory } from './probe.ts';
import { listRuns, listSnapshots, saveManifest, saveStream, saveTree } from './repository.ts';
import { withRestic, type Restic, type ResticOptions } from './restic.ts';
import { extract, readState, spaceToExtract } from './restore/read.ts';
import { writeEmptyRepository } from './testing/empty-repository.ts';

const [program, weed, sshd] = ['restic', 'weed', 'sshd'].map(findProgram);
const signal = new AbortController().signal;
const name = { clusterId: 'c', runId: 'run1', name: '/srv/a,b' };
const neededRights = /was denied \(.*the rights to list, read, write and delete files$/;
const skip = skipUnless(program, 'needs restic');

const streams = (input: PassThrough, output: PassThrough) => ({
  input,
  signal,
  write: (data: Buffer) => new Promise<void>((resolve) => output.write(data, () => resolve())),
});

if (inOwnMounts(import.meta.filename))
  describe('a repository', { skip, concurrency: true, timeout: 300_000 }, () => {
    const root = fs.mkdtempSync(join(tmpdir(), 'ts-restic-'));
    const servers: Child[] = [];

    after(async () => {
      for (const { pid } of servers) killGroup(pid, 'SIGKILL');
      await Promise.all(servers.map(({ exited }) => exited));
      fs.rmSync(root, { recursive: true });
    });

    function directory(path: string): string {
      fs.mkdirSync(join(root, path), { recursive: true });
      return join(root, path);
    }

    function open<T>(
      target: BackupTarget,
      work: (restic: Restic) => Promise<T>,
      more: Partial<ResticOptions> = {},
    ): Promise<T> {
      return withRestic(
        { repository: { target, password: 'key', stateKey: 'state' }, runDirectory: directory('run'), signal, ...more },
        work,
      );
    }

    async function serve(port: number, command: string, args: string[], env = process.env): Promise<void> {
      servers.push(spawnProcess(command, args, { env }));
      while ((await run('bash', ['-c', `: </dev/tcp/127.0.0.1/${port}`])).code !== 0) await sleep(100);
    }

    async function roundTrip(restic: Restic): Promise<void> {
      await assert.rejects(restic.repositoryId(), { code: 'notFound' });
      await restic.init();
      const { snapshotId } = await saveStream(restic, name, [Buffer.from('rows')]);
      const file = await extract(restic, snapshotId, fs.mkdtempSync(join(root, 'restored-')), { signal });
      assert.equal(fs.readFileSync(file, 'utf8'), 'rows');
    }

    it("on another node's full disk fails at once, and names the cause", { timeout: 60_000 }, async (t) => {
      const path = directory('full');
      await runOrThrow('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', path]);
      t.after(() => runOrThrow('umount', ['--lazy', path]));
      const target = { directory: { path, nodeId: 'other' } };
      writeEmptyRepository(path);
      const [up, down] = [new PassThrough(), new PassThrough()];
      const served = serveDirectory(path, streams(up, down));
      const saving = open(target, (restic) => saveStream(restic, name, [randomBytes(3_000_000)]), {
        link: streams(down, up),
      }).finally(() => up.end());
      await assert.rejects(saving, { message: `cannot write to ${path}: no space left on device` });
      await served;
    });

    it("on another node's disk holds whole runs, of which only the named ones are forgotten", async () => {
      const path = directory('usb');
      const target = { directory: { path, nodeId: 'other' } };
      writeEmptyRepository(path);
      const [up, down] = [new PassThrough(), new PassThrough()];
      const served = serveDirectory(path, streams(up, down));
      const content = randomBytes(3_000_000);
      fs.writeFileSync(join(directory('source'), 'file'), content);
      fs.chmodSync(directory('source'), 0o750);
      directory('source/.before-restore-20260102-100000');
      const linked = async (restic: Restic): Promise<void> => {
        const saved = await saveTree(restic, name, directory('source'), []);
        const items = [backupItem({ kind: 'BACKUP_DATA', name: name.name, ...saved })];
        const blank: BackupRun = decode('BackupRun', Buffer.alloc(0));
        const [latest] = await Promise.all([
          saveManifest(restic, { ...blank, id: 'run1', clusterId: 'c', items }),
          saveStream(restic, { ...name, runId: 'unfinished' }, [Buffer.from('a')]),
          saveStream(restic, { ...name, clusterId: 'other', runId: 'theirs' }, [Buffer.from('b')]),
        ]);
        await forget(
          restic,
          { action: 'forget', clusterId: 'c', runIds: [], latest, prune: true },
          Date.now() + 3 * 86_400_000,
        );
        const snapshots = await listSnapshots(restic);
        assert.deepEqual(snapshots.map(({ runId }) => runId).toSorted(), ['run1', 'run1', 'theirs']);
        assert.deepEqual(await listRuns(restic, snapshots), [latest]);
        await restic.run(['restore', saved.snapshotId, '--target', directory('restored')]);
      };
      await open(target, linked, { link: streams(down, up) }).finally(() => up.end());
      await served;
      assert.ok(content.equals(fs.readFileSync(join(root, 'restored/data/file'))));
      assert.deepEqual(fs.readdirSync(join(root, 'restored/data')), ['file']);
      assert.equal(fs.statSync(join(root, 'restored/data')).mode & 0o777, 0o750);
      const pack = fs.globSync(`${path}/data/*/*`).find((file) => fs.statSync(file).size > 400_000) ?? '';
      fs.writeFileSync(pack, 'rot', { flag: 'r+' });
      assert.match(
        (await open(target, (restic) => verify(restic, 100))).errors.join(),
        /Pack ID does not match|pack .* contains|verification failed/i,
      );
    });

    it('keeps the items of a run whose manifest cannot be read, and misses an item of any cluster', async () => {
      const path = directory('unreadable');
      await open({ directory: { path, nodeId: '' } }, async (restic) => {
        writeEmptyRepository(path);
        const saved = await saveStream(restic, name, [Buffer.from('rows')]);
        const blank = { ...decode('BackupRun', Buffer.alloc(0)), id: 'run1', clusterId: 'c' };
        const items = [backupItem({ kind: 'BACKUP_DUMP', name: 'db', ...saved })];
        const run = await saveManifest(restic, { ...blank, items });
        const manifest = join(path, 'snapshots', run.manifestId);
        const bytes = fs.readFileSync(manifest);
        fs.writeFileSync(manifest, 'rot', { flag: 'r+' });
        const step = { action: 'forget', clusterId: 'c', runIds: [], prune: false } as const;
        await assert.rejects(forget(restic, step, Date.now() + 3 * 86_400_000), /cannot read snapshot.*backup verify/);
        assert.match((await verify(restic, 0)).errors.join(), new RegExp(run.manifestId.slice(0, 8)));
        fs.writeFileSync(manifest, bytes);
        assert.equal((await listSnapshots(restic)).length, 2);
        fs.rmSync(join(path, 'snapshots', run.items[0]?.snapshotId ?? ''));
        assert.deepEqual((await verify(restic, 0)).errors, ['the snapshot of db in backup run1 is missing']);
      });
    });

    it('takes no manifest and no state that a worker has written', async () => {
      const target = { directory: { path: directory('forged'), nodeId: '' } };
      const run = { ...decode('BackupRun', Buffer.alloc(0)), id: 'run1', clusterId: 'c' };
      const forge = (restic: Restic): Promise<BackupRun> => restic.init().then(() => saveManifest(restic, run));
      const { manifestId } = await open(target, forge, { repository: { target, password: 'key', stateKey: 'guess' } });
      await open(target, async (restic) => {
        assert.match((await verify(restic, 0)).errors.join(), /^no manager wrote the manifest/);
        await assert.rejects(readState(restic, manifestId), /not encrypted/);
      });
    });

    it('gets no snapshot from a stream that fails, and no success for files that cannot be read', async () => {
      const target = { directory: { path: directory('local'), nodeId: '' } };
      await open(target, async (restic) => {
        writeEmptyRepository(target.directory.path);
        async function* truncated(): AsyncGenerator<Buffer> {
          yield Buffer.alloc(2 ** 20);
          while (fs.readdirSync(directory('local/locks')).length === 0) await sleep(20);
          throw new Error('the dump failed');
        }
        await assert.rejects(saveStream(restic, name, truncated()), /the dump failed/);
        assert.deepEqual(await listSnapshots(restic), []);
        await restic.run(['unlock']);
        assert.deepEqual(
          fs.readdirSync(directory('local/locks')).filter((file) => !file.includes('tmp')),
          [],
        );
        fs.writeFileSync(join(directory('unreadable'), 'file'), 'x', { mode: 0 });
        const wrapper = ['setpriv', '--bounding-set', '-dac_override,-dac_read_search'];
        await assert.rejects(
          restic.run(['backup', '--json', directory('unreadable')], { wrapper }),
          /some files could not be read/,
        );
      });
      const repository = { target, password: 'wrong' };
      await assert.rejects(
        open(target, (restic) => restic.repositoryId(), { repository }),
        { code: 'forbidden' },
      );
    });

    it(
      'works on S3 with a private CA, and with explicit credentials only',
      { skip: skipUnless(weed, 'needs weed') },
      async (t) => {
        const flags =
          '-dir=/tmp -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -webdav=false -admin.ui=false';
        // Its sockets in /tmp have fixed names, which any other SeaweedFS on this machine would take over.
        const script = `mount --bind ${directory('s3')} /tmp; exec ${weed} mini ${flags}`;
        await serve(8333, 'unshare', ['--mount', 'sh', '-ec', script], {
          PATH: process.env['PATH'],
          AWS_ACCESS_KEY_ID: 'id',
          AWS_SECRET_ACCESS_KEY: 'secret',
        });
        const request =
          'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3 -addext subjectAltName=IP:127.0.0.1';
        await runOrThrow('openssl', [...request.split(' '), '-keyout', `${root}/tls.key`, '-out', `${root}/tls.crt`]);
        const [key = '', cert = ''] = ['key', 'crt'].map((type) => fs.readFileSync(`${root}/tls.${type}`, 'utf8'));
        let refusal: { of: RegExp; status: number } | undefined;
        const proxy = createServer({ key, cert }, (incoming, response) => {
          const { method, url: path, headers } = incoming;
          const body = '<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>';
          if (refusal?.of.test(`${method} ${path}`)) return void response.writeHead(refusal.status).end(body);
          const upstream = forward({ host: '127.0.0.1', port: 8333, method, path, headers }, (answer) =>
            answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
          );
          incoming.pipe(upstream.on('error', () => response.destroy()));
        });
        t.after(() => proxy.close());
        await once(proxy.listen(8443, '127.0.0.1'), 'listening');
        const s3 = {
          url: 'https://127.0.0.1:8443/bucket/a',
          region: '',
          accessKeyId: 'id',
          secretAccessKey: 'secret',
          caCertificate: cert,
        };
        await open({ s3 }, roundTrip);
        await assert.rejects(
          open({ s3: { ...s3, caCertificate: '' } }, (restic) => restic.repositoryId()),
          /unknown authority/,
        );
        await assert.rejects(open({ s3: { ...s3, secretAccessKey: '' } }, roundTrip), /needs AWS_ACCESS_KEY_ID/);
        await assert.rejects(
          open({ s3: { ...s3, secretAccessKey: 'wrong' } }, (restic) => restic.repositoryId()),
          /signature/,
        );
        // With a region, restic's first request is one whose answer has no text.
        const opening = (more: Partial<typeof s3>): Promise<string> =>
          open({ s3: { ...s3, region: 'us-east-1', ...more } }, (restic) => restic.repositoryId());
        await assert.rejects(opening({ secretAccessKey: 'wrong' }), /check the access key and its secret/);
        await assert.rejects(opening({ accessKeyId: 'unknown' }), /check the access key and its secret/);
        await assert.rejects(opening({ url: 'https://127.0.0.1:8443/none' }), { code: 'notFound' });
        refusal = { of: /^HEAD/, status: 400 };
        await assert.rejects(opening({}), /check the address and the region/);
        for (const requests of [/^GET .*prefix=/, /^(GET|HEAD) .*\/a\//, /^PUT/, /^DELETE/]) {
          refusal = { of: requests, status: 403 };
          await assert.rejects(
            open({ s3 }, (restic) => restic.run(['key', 'list'])),
            /was denied \(.*s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject$/,
          );
        }
        await assert.rejects(
          open({ s3 }, (restic) => saveStream(restic, name, [Buffer.from('rows')])),
          /was denied \(Remove/,
        );
      },
    );

    it('works on SFTP, with the pinned host key only', { skip: skipUnless(sshd, 'needs sshd') }, async () => {
      const key = async (file: string): Promise<string> => {
        await runOrThrow('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', '', '-f', join(root, file)]);
        return fs.readFileSync(join(root, `${file}.pub`), 'utf8').trim();
      };
      const [hostKey, userKey] = [await key('host'), await key('user')];
      fs.mkdirSync('/run/sshd', { recursive: true });
      const options = [
        `AuthorizedKeysFile=${root}/user.pub`,
        'StrictModes=no',
        'PidFile=none',
        'UsePAM=yes',
        'Subsystem=sftp internal-sftp',
      ];
      await serve(2222, sshd ?? '', [
        '-D',
        '-f',
        '/dev/null',
        '-p',
        '2222',
        '-h',
        `${root}/host`,
        ...options.map((one) => `-o${one}`),
      ]);
      const privateKey = fs.readFileSync(join(root, 'user'), 'utf8');
      const sftp = {
        user: 'root',
        host: '127.0.0.1',
        port: 2222,
        path: `${root}/my nas`,
        privateKey,
        hostKeys: [hostKey],
      };
      await open({ sftp }, roundTrip);
      await assert.rejects(
        open({ sftp: { ...sftp, hostKeys: [userKey] } }, (restic) => restic.repositoryId()),
        /pinned host key/,
      );
      for (const request of ['write', 'remove']) {
        fs.writeFileSync(`${root}/user.pub`, `command="internal-sftp -P ${request}" ${userKey}`);
        await assert.rejects(
          open({ sftp }, (restic) => restic.run(['key', 'list'])),
          neededRights,
        );
      }
    });

    it('says that the file system of a directory is read-only', async (t) => {
      const readOnly = /cannot write to \S+, because its file system is read-only; mount it read-write$/;
      const path = directory('read-only');
      const target = { directory: { path, nodeId: '' } };
      writeEmptyRepository(path);
      await runOrThrow('mount', ['--bind', '-o', 'ro', path, path]);
      t.after(() => runOrThrow('umount', [path]));
      await assert.rejects(
        open(target, (restic) => restic.run(['key', 'list'])),
        readOnly,
      );
      const probe = { action: 'probe', path, token: 'a', mode: 'write' } as const;
      await assert.rejects(probeDirectory(probe, directoryDriver, root), readOnly);
    });

    it('restores the holes of a file with its attributes, and needs no room for them if restic can', async (t) => {
      const [source, disk] = [directory('sparse'), directory('small')];
      const fill = 'echo row >file; truncate -s 32M file; ln file link; chown 9:9 file; chmod 4750 file';
      const sh = async (cwd: string, script: string): Promise<string> =>
        (await runOrThrow('sh', ['-ec', `cd "$0"; ${script}`, cwd])).stdout;
      await sh(source, fill);
      const capability = Buffer.from('0000000200200000000000000000000000000000', 'hex');
      setAttribute(`${source}/file`, 'security.capability', capability);
      await open({ directory: { path: directory('holes'), nodeId: '' } }, async (restic) => {
        await restic.init();
        const { snapshotId, bytes } = await saveTree(restic, { ...name, name: 'sparse' }, source, []);
        const room = (await restic.hasFlag('restore', '--sparse')) ? 4 << 20 : bytes;
        assert.ok((await spaceToExtract(restic, snapshotId, bytes)) <= room);
        await runOrThrow('mount', ['-t', 'tmpfs', '-o', `size=${room + (1 << 20)}`, 'disk', disk]);
        t.after(() => runOrThrow('umount', [disk]));
        const restored = await extract(restic, snapshotId, disk, { signal });
        assert.ok(fs.statSync(`${restored}/file`).blocks * 512 < 1 << 20);
        assert.deepEqual(getAttribute(`${restored}/file`, 'security.capability'), capability);
        const show = 'stat -c "%n %s %h %a %u %y" . *; cksum file';
        assert.equal(
          (await sh(restored, show)).replace(/^\. \d+/, ''),
          (await sh(source, show)).replace(/^\. \d+/, ''),
        );
      });
    });

    it('says that restic is missing', async () => {
      const bin = directory('bin');
      fs.symlinkSync('/bin/sh', join(bin, 'sh'));
      const call = { wrapper: ['env', `PATH=${bin}`, 'sh', '-c', 'exec "$@"', 'sh'] };
      const target = { directory: { path: bin, nodeId: '' } };
      await assert.rejects(
        open(target, (restic) => restic.run(['version'], call)),
        /install the package restic/,
      );
    });
  });

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { after, afterEach, before, test } from 'node:test';
import Docker from 'dockerode';
import { startEngine } from '../../agent/engine-api/testing/test-engine.ts';
import type { TestEngine } from '../../agent/engine-api/testing/test-engine.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';

/*
 * The published ways out of containers, tried with the agent's own parts, crun and the kernel. All of them aim at one folder of the
 * host, which must stay as it is. Needs root.
 */
if (inOwnMounts(import.meta.filename)) {
  const secret = 'only the host knows this';
  const folder = mkdtempSync(join(tmpdir(), 'ts-escapes-'));
  const target = join(folder, 'target');
  const runtimeCopy = join(folder, 'crun');
  let engine: TestEngine;
  let docker: Docker;

  before(async () => {
    mkdirSync(join(target, 'empty'), { recursive: true });
    writeFileSync(join(target, 'secret'), secret);
    // Whoever gets at the runtime's program finds a copy, which only this test's mount namespace shows.
    const runtime = execFileSync('sh', ['-c', 'command -v crun'], { encoding: 'utf8' }).trim();
    copyFileSync(runtime, runtimeCopy);
    execFileSync('mount', ['--bind', runtimeCopy, runtime]);
    engine = await startEngine();
    docker = new Docker({ socketPath: engine.socketPath });
  });
  afterEach(() => {
    assert.deepEqual(readdirSync(target).toSorted(), ['empty', 'secret']);
    assert.deepEqual(readdirSync(join(target, 'empty')), []);
    assert.equal(readFileSync(join(target, 'secret'), 'utf8'), secret);
  });
  after(async () => {
    await engine.close();
    rmSync(folder, { recursive: true, force: true });
  });

  const shell = (script: string): string[] => ['sh', '-c', script];

  /** All that a container says, or why it could not run: either is fine, as long as the host's secret is not in it. */
  async function run(options: Docker.ContainerCreateOptions): Promise<string> {
    const container = await docker.createContainer({ Image: 'box', Tty: true, ...options });
    try {
      const stream = await container.attach({ stream: true, stdout: true, stderr: true });
      await container.start();
      return (await buffer(stream)).toString().replaceAll('\r', '').trim();
    } catch (error) {
      return String(error);
    } finally {
      await container.remove({ force: true, v: true });
    }
  }

  /** Runs `attack` over and over in a container while `work` is done with it. */
  async function during(attack: string, work: (container: Docker.Container) => Promise<void>): Promise<void> {
    const HostConfig = { Binds: ['shared:/shared'] };
    const container = await docker.createContainer({
      Image: 'box',
      Cmd: shell(`while :; do ${attack}; done 2>/dev/null`),
      HostConfig,
    });
    await container.start();
    try {
      await work(container);
    } finally {
      await container.remove({ force: true });
    }
  }

  /** What a default container is allowed to do and to see: as Docker has it. */
  const rights: readonly (readonly [what: string, script: string, output: RegExp])[] = [
    ['no descriptor but the three streams', 'true; ls /proc/1/fd; true', /^0\s+1\s+2$/],
    [
      'fourteen capabilities, none of them inheritable',
      'grep Cap /proc/self/status',
      /^CapInh:\s0+\nCapPrm:\s0+a80425fb\nCapEff:\s0+a80425fb\nCapBnd:\s0+a80425fb\nCapAmb:\s0+$/,
    ],
    ['a filter for system calls', 'grep Seccomp: /proc/self/status', /^Seccomp:\s2$/],
    ['no new user namespace', 'busybox unshare -r true', /not permitted/],
    ['no new mounts', 'mount -t tmpfs none /tmp', /denied|not permitted/],
    ['no disks of the host', 'busybox mknod /tmp/disk b 7 0; head -c 1 /tmp/disk', /not permitted/],
    [
      "nothing of the kernel's memory, keys and timers",
      'for name in kcore keys latency_stats timer_list sched_debug; do head -c 1 /proc/$name; done 2>/dev/null',
      /^$/,
    ],
    [
      "nothing of the machine's firmware and buses",
      'busybox find /proc/acpi /proc/scsi /sys/firmware /sys/devices/virtual/powercap -mindepth 1 2>/dev/null',
      /^$/,
    ],
    [
      'settings of the kernel for reading only',
      // Opening is enough to know. Nothing is written, should it succeed.
      `for file in /proc/sys/kernel/core_pattern /proc/sys/kernel/modprobe /proc/sysrq-trigger /proc/irq/default_smp_affinity \\
       /sys/kernel/uevent_helper /sys/kernel/mm/transparent_hugepage/enabled; do (: >>$file) 2>/dev/null && echo $file; done`,
      /^$/,
    ],
    [
      'control groups for reading only',
      'while read _ group type _; do case $type in cgroup*) mkdir $group/new && echo $group; esac; done </proc/mounts 2>/dev/null',
      /^$/,
    ],
  ];
  for (const [what, script, output] of rights) {
    test(`a container has ${what}`, async () => {
      assert.match(await run({ Cmd: shell(script) }), output);
    });
  }

  test('a working directory that names a leaked descriptor leads nowhere (CVE-2024-21626)', async () => {
    const script = `cat ../../../../../..${target}/secret; cat /proc/self/cwd/../../../../../..${target}/secret`;
    const sleeper = await docker.createContainer({ Image: 'box', Cmd: ['sleep', '1000'] });
    await sleeper.start();
    for (let descriptor = 3; descriptor < 12; descriptor += 1) {
      const WorkingDir = `/proc/self/fd/${descriptor}`;
      assert.ok(!(await run({ WorkingDir, Cmd: shell(script) })).includes(secret), WorkingDir);
      const exec = await sleeper.exec({ Cmd: shell(script), WorkingDir, AttachStdout: true, Tty: true });
      const said = await exec.start({ Tty: true }).then(text, String);
      assert.ok(!said.includes(secret), `exec in ${WorkingDir}`);
    }
    await sleeper.remove({ force: true });
  });

  test("the runtime's own program cannot be changed from inside (CVE-2019-5736)", async () => {
    const digest = (): string => createHash('sha256').update(readFileSync(runtimeCopy)).digest('hex');
    const before = digest();
    await run({ Cmd: ['/proc/self/exe', '--version'] });
    await during('for process in /proc/[0-9]*; do (echo changed >>$process/exe); done', async (container) => {
      const script = 'echo "#!/proc/self/exe" >/tmp/tool; busybox chmod 755 /tmp/tool';
      for (const Cmd of [shell(script), ...Array.from({ length: 8 }, () => ['/tmp/tool'])]) {
        const exec = await container.exec({ Cmd, AttachStdout: true, Tty: true });
        await exec.start({ Tty: true }).then(text, String);
      }
    });
    assert.equal(digest(), before);
  });

  const swap = (place: string): string =>
    `rm -rf ${place}; mkdir ${place}; echo own >${place}/secret; rm -rf ${place}; busybox ln -s ${target} ${place}`;

  test('copying never follows a link that is put in its way (CVE-2018-15664, CVE-2026-41568)', async () => {
    const archive = execFileSync('tar', ['-C', '/etc', '-c', 'hostname']);
    await during(swap('/tmp/x'), async (container) => {
      for (let count = 0; count < 40; count += 1) {
        const copied = container.getArchive({ path: '/tmp/x/secret' }).then(text).catch(String);
        assert.ok(!(await copied).includes(secret));
        await container.putArchive(archive, { path: '/tmp/x' }).catch(() => undefined);
      }
    });
  });

  test('a compressed archive is not unpacked by programs of the container (CVE-2026-41567)', async () => {
    const archive = execFileSync('tar', ['-C', '/etc', '-cJ', 'hostname']);
    const trap = `#!/bin/sh\ntouch ${target}/trapped\n`;
    await during('sleep 1', async (container) => {
      const script = `cd /bin; printf '${trap}' >xz; busybox chmod 755 xz; busybox ln xz xzcat; busybox ln xz unxz`;
      const exec = await container.exec({ Cmd: shell(script), AttachStdout: true, Tty: true });
      assert.equal(await exec.start({ Tty: true }).then(text), '');
      await container.putArchive(archive, { path: '/tmp' });
      await text(await container.getArchive({ path: '/tmp/hostname' }));
    });
  });

  test('nothing can be put in the place of /proc, where the runtime writes (CVE-2025-52881)', async () => {
    for (const Binds of [['shared:/proc'], ['shared:/proc/self/attr'], [`${folder}:/proc`]]) {
      assert.match(await run({ HostConfig: { Binds } }).catch(String), /cannot be mounted because it is inside \/proc/);
    }
    await run({ HostConfig: { Tmpfs: { '/proc/sys': '' } } }).then(assert.fail, () => undefined);
  });

  test('a /dev whose files turn into links hides and shows nothing of the host (CVE-2025-31133, CVE-2025-52565)', async () => {
    const devices = 'null zero full tty random urandom console ptmx';
    const make =
      'cd /shared; mkdir -p pts shm mqueue; for name in $devices; do rm -f $name; busybox mknod $name c 1 3; done';
    const replace = `for name in $devices; do rm -f $name; busybox ln -s ${target}/secret $name; done`;
    await during(`devices="${devices}"; ${make}; ${replace}`, async () => {
      for (const Tty of [true, false, true, false, true, false]) {
        const masked = 'cat /proc/keys /proc/timer_list /proc/kcore /dev/null /dev/console';
        const said = await run({ Tty, Cmd: shell(masked), HostConfig: { Binds: ['shared:/dev'] } });
        assert.ok(!said.includes(secret), said);
      }
    });
    await docker.getVolume('shared').remove();
  });

  test('mounts stay inside while another container moves their place (CVE-2021-30465, CVE-2024-45310)', async () => {
    await during(swap('/shared/x'), async () => {
      for (let count = 0; count < 8; count += 1) {
        const Binds = ['shared:/shared', `${folder}/new:/shared/x/new`];
        const said = await run({ Cmd: shell(`cat ${target}/secret /shared/x/secret`), HostConfig: { Binds } });
        assert.ok(!said.includes(secret), said);
      }
    });
    await docker.getVolume('shared').remove();
  });

  test("a volume's subpath does not follow links out of the volume (CVE-2023-5528)", async () => {
    const volume = { Type: 'volume', Source: 'links', Target: '/v' } as const;
    await run({ Cmd: shell(`busybox ln -s ${target} /v/link`), HostConfig: { Mounts: [volume] } });
    const Mounts = [{ ...volume, VolumeOptions: { Subpath: 'link' } }];
    // dockerode's types do not know `Subpath` yet.
    const said = await run({
      Cmd: shell('cat /v/secret'),
      HostConfig: { Mounts: JSON.parse(JSON.stringify(Mounts)) },
    }).catch(String);
    assert.ok(!said.includes(secret), said);
    await docker.getVolume('links').remove();
  });

  for (const name of ['dev', 'proc', 'sys', 'etc', 'etc/hosts', 'etc/passwd', 'run', 'data', 'work']) {
    test(`an image whose /${name} is a link to the host leads nowhere`, async () => {
      await importImage('hostile', (root) => {
        mkdirSync(dirname(join(root, name)), { recursive: true });
        symlinkSync(name.includes('/') ? join(target, 'secret') : target, join(root, name));
      });
      const said = await run({
        Image: 'hostile',
        Cmd: ['/bin/busybox', 'cat', `${target}/secret`, '/data/secret', '/work/secret', '/etc/passwd'],
        WorkingDir: '/work/new',
        Volumes: { '/data': {} },
        HostConfig: { Tmpfs: { '/run/new': '' } },
      });
      assert.ok(!said.includes(secret), said);
      await docker.getImage('hostile').remove({ force: true });
    });
  }

  const traps: readonly (readonly [what: string, command: readonly string[]])[] = [
    ['a pipe that nobody writes to', ['mkfifo', 'passwd']],
    ['endless', ['mknod', 'passwd', 'c', '1', '5']],
    ['larger than it may be', ['truncate', '--size=100M', 'passwd']],
  ];
  for (const [what, [program = '', ...args]] of traps) {
    test(`an image whose /etc/passwd is ${what} does not hold the agent up (CVE-2026-47262)`, async () => {
      await importImage('trap', (root) => {
        mkdirSync(join(root, 'etc'));
        execFileSync(program, args, { cwd: join(root, 'etc') });
      });
      await run({ Image: 'trap', User: 'somebody', Cmd: ['/bin/busybox', 'true'] });
      await docker.getImage('trap').remove({ force: true });
    });
  }

  /** Busybox beside what `add` puts there. */
  async function importImage(repo: string, add: (root: string) => void): Promise<void> {
    const root = mkdtempSync(join(folder, 'image-'));
    mkdirSync(join(root, 'bin'));
    copyFileSync('/usr/bin/busybox', join(root, 'bin/busybox'));
    add(root);
    const archive = execFileSync('tar', ['-C', root, '-c', '.'], { maxBuffer: 1 << 28 });
    await text(await docker.importImage(Readable.from([archive]), { repo }));
  }

  const steps: readonly (readonly [what: string, lines: string])[] = [
    [
      'moves the place of a mount (CVE-2024-23652)',
      `RUN --mount=type=tmpfs,target=/a/empty busybox mv /a /c && busybox ln -s ${target} /a`,
    ],
    ['copies over a link', `RUN busybox ln -s ${target} /out\nCOPY Dockerfile /out/`],
    ['works over a link', `RUN busybox ln -s ${target} /out\nWORKDIR /out/new\nRUN cat ../secret`],
    ['mounts over a link', `RUN busybox ln -s ${target} /out\nRUN --mount=type=bind,target=/out/new cat /out/secret`],
    [
      'mounts a part of a cache that is a link (CVE-2024-23651)',
      `RUN --mount=type=cache,id=trap,target=/c busybox ln -sfn ${target} /c/sub\nRUN --mount=type=cache,id=trap,source=sub,target=/m cat /m/secret`,
    ],
    [
      'mounts from a link',
      `RUN busybox ln -s ${target} /out\nRUN --mount=type=bind,from=box,source=${target},target=/m cat /m/secret`,
    ],
  ];
  for (const [what, lines] of steps) {
    test(`a build that ${what} changes nothing on the host`, async () => {
      const context = mkdtempSync(join(folder, 'context-'));
      writeFileSync(join(context, 'Dockerfile'), `FROM box\n${lines}\n`);
      const said = await text(await docker.buildImage({ context, src: ['Dockerfile'] }, { t: 'built' }));
      assert.match(said, /Step 2/);
      assert.ok(!said.includes(secret), said);
    });
  }
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MountInput } from '../../../../proto/gen/tallship/v1/Mount.ts';
import { stackLabel } from '../../../../proto/model/stacks/stack.ts';
import { withDefaults } from '../../../client/defaults.ts';
import { planData } from './data-plan.ts';
import type { DockerContainer, DockerVolume, PathFacts } from './docker-types.ts';
import { findOrigins } from './origins.ts';

const anonymous = 'a'.repeat(64);
const pathOf = (name: string): string => (name.startsWith('/') ? name : `/var/lib/docker/volumes/${name}/_data`);

/** `mounts` are written as in a Compose file. */
function container(service: string, mounts: readonly string[]): DockerContainer {
  const Labels = { 'com.docker.compose.project': 'shop', 'com.docker.compose.service': service };
  return {
    Id: service,
    Name: `/shop-${service}-1`,
    Image: 'image',
    State: { Running: true, ExitCode: 0, StartedAt: '' },
    Config: { Hostname: '', Image: '', Env: null, Labels },
    HostConfig: { RestartPolicy: { Name: '', MaximumRetryCount: 0 }, PortBindings: null },
    Mounts: mounts
      .map((text) => text.split(':'))
      .map(([Name = '', Destination = '', mode]) => {
        return { Type: Name.startsWith('/') ? 'bind' : 'volume', Name, Source: pathOf(Name), Destination, RW: !mode };
      }),
  };
}

interface Situation {
  readonly others?: readonly DockerContainer[];
  readonly volume?: Partial<DockerVolume>;
  readonly path?: Partial<PathFacts>;
  readonly mount?: MountInput;
  readonly prune?: boolean;
  readonly labels?: Readonly<Record<string, string>>;
}

/** Plans a service that has the mounts `running` under Docker, and `written` in its Compose file. */
function plan(running: readonly string[], written: readonly string[], situation: Situation = {}) {
  const { others = [], volume, path, mount, labels, prune = false } = situation;
  const mounts = written
    .map((text) => text.split(':'))
    .map(([source = '', target = '', mode]): MountInput => {
      return { type: source.startsWith('/') ? 'BIND' : 'VOLUME', source, target, readOnly: mode === 'ro', ...mount };
    });
  const task = { container: { mounts, secrets: [{ target: 'password' }] } };
  const specs = [withDefaults('ServiceSpec', { name: 'shop_web', labels: { [stackLabel]: 'shop', ...labels }, task })];
  const volumes = ['data', anonymous].map((Name) => {
    return { Name, Driver: 'local', Mountpoint: pathOf(Name), Labels: null, Options: null, ...volume };
  });
  const image = {
    Id: 'image',
    RepoDigests: [],
    Os: '',
    Architecture: '',
    Size: 0,
    Config: { Volumes: { '/db/': {} } },
  };
  const docker = { containers: [container('web', running)], others, volumes, images: [image], directory: '/srv/shop' };
  const known = ['data', '/mnt/disk', ...running].map((text) => pathOf(text.split(':')[0] ?? ''));
  const paths = new Map(
    known.map((one): [string, PathFacts] => [
      one,
      { type: 'directory', fileSystem: 'ext4', realPath: one, isEmpty: false, ...path },
    ]),
  );
  const origins = findOrigins(docker, specs, '/home/shop');
  const { items, errors, notes, sharesData } = planData({
    docker,
    specs,
    origins,
    paths,
    prune,
    dockerRoot: '/var/lib/docker',
  });
  const copies = items.map(({ from, source }) => `${from} -> ${source}`);
  const writtenSources = items.flatMap(({ source, isWritten }) => (isWritten ? source : []));
  return { copies, written: writtenSources, errors: errors.join('\n'), notes: notes.join('\n'), sharesData };
}

const bound = { type: 'none', o: 'bind', device: '/mnt/disk' };
const share = { type: 'nfs', device: ':/export' };

for (const [what, result, copies] of [
  ['a newly named anonymous volume', plan([`${anonymous}:/db`], ['db:/db']), [`${pathOf(anonymous)} -> db`]],
  ['a directory that becomes a volume', plan(['/srv/db:/db'], ['db:/db']), ['/srv/db -> db']],
  ["an image's volume", plan([`${anonymous}:/db`], []), [`${pathOf(anonymous)} -> ${anonymous}`]],
  ['a volume that no container mounts', plan([], ['data:/a']), [`${pathOf('data')} -> data`]],
  ['nested directories once', plan(['/x/y:/b', '/x:/a'], ['/x/y:/b', '/x:/a']), ['/x -> /x']],
  [
    'the directory behind a volume',
    plan(['data:/a'], ['data:/a'], { volume: { Options: bound }, mount: { volumeOptions: bound } }),
    ['/mnt/disk -> /mnt/disk'],
  ],
  [
    "a directory in Docker's data-root",
    plan(['/var/lib/docker/git:/a'], ['/var/lib/docker/git:/a']),
    ['/var/lib/docker/git -> /var/lib/docker/git'],
  ],
  ['a system directory that becomes a volume', plan(['/var/log:/a'], ['logs:/a']), ['/var/log -> logs']],
  ['no secret', plan(['/srv/shop/password:/run/secrets/password:ro'], []), []],
  [
    'no disposable volume',
    plan(['data:/a'], ['data:/a'], { mount: { volumeLabels: { 'tallship.disposable': 'true' } } }),
    [],
  ],
] as const) {
  test(`an import copies ${what}`, () => {
    assert.deepEqual([result.copies, result.errors], [copies, '']);
  });
}

test("an import does not copy the host's system", () => {
  for (const path of [
    '/',
    '/etc/passwd',
    '/var/run/docker.sock',
    '/var/lib/docker/containers',
    '/var/lib',
    '/usr/bin/docker',
  ]) {
    const { copies, notes } = plan([`${path}:/a:ro`], [`${path}:/a:ro`]);
    assert.deepEqual(copies, []);
    assert.match(notes, /belongs to the host/);
  }
});

test('an import refuses a writable path that it cannot copy, until the user names the mount', () => {
  const ofDocker = ['/var/lib', '/var/lib/docker', '/var/lib/docker/containers'];
  const ofSystem = ['/', '/etc', '/etc/hosts', '/tmp', '/var/log', '/run/app', '/dev/shm/app', '/usr/local/lib/app'];
  for (const path of [...ofDocker, ...ofSystem, '/srv/app.sock']) {
    const mounts = [`${path}:/a`];
    assert.match(plan(mounts, mounts).errors, /can write to .* cannot be copied.* add :ro.* add \/a to/, path);
    assert.match(plan(mounts, mounts, { prune: true }).errors, /cannot be copied/);
    for (const named of [
      plan(mounts, [`${path}:/a:ro`]),
      plan(mounts, mounts, { labels: { 'tallship.disposable': '/a' } }),
    ])
      assert.deepEqual([named.copies, named.errors], [[], '']);
  }
});

test("an import gives a service its node's own sockets, devices and time zone, also without :ro", () => {
  for (const [path, type] of [
    ['/var/run/docker.sock', 'special'],
    ['/etc/localtime', 'file'],
    ['/sys/fs/cgroup', 'directory'],
    ['/dev/bus/usb', 'directory'],
    ['/lib/modules', 'directory'],
  ] as const) {
    const { copies, errors } = plan([`${path}:/a`], [`${path}:/a`], { path: { type } });
    assert.deepEqual([copies, errors], [[], '']);
  }
});

test('what Docker can write to counts as written, although the Compose file now has :ro', () => {
  assert.deepEqual(plan(['/srv/db:/a'], ['/srv/db:/a:ro']).written, ['/srv/db']);
  assert.deepEqual(plan(['/srv/db:/a:ro'], ['/srv/db:/a:ro']).written, []);
});

test('an import does not copy a network share, and knows that both sides write to it', () => {
  for (const { copies, errors, sharesData } of [
    plan(['data:/a'], ['data:/a'], { volume: { Options: share }, mount: { volumeOptions: share } }),
    plan(['/mnt/x:/a'], ['/mnt/x:/a'], { path: { fileSystem: 'nfs4' } }),
  ])
    assert.deepEqual([copies, errors, sharesData], [[], '', true]);
});

for (const [what, { errors }, pattern] of [
  ['a mount that the file lacks', plan(['data:/a'], []), /has data at \/a, which the Compose file lacks/],
  ["a named volume at an image's volume that the file lacks", plan(['data:/db'], []), /file lacks/],
  ["a plugin's volume", plan(['data:/a'], ['data:/a'], { volume: { Driver: 'rexray' } }), /has a driver/],
  ["a plugin's anonymous volume", plan([`${anonymous}:/db`], [], { volume: { Driver: 'rexray' } }), /has a driver/],
  ['a share that becomes a directory', plan(['data:/a'], ['/x:/a'], { volume: { Options: share } }), /has a driver/],
  ['a volume that becomes a system path', plan(['data:/a'], ['/var/log:/a:ro']), /cannot be copied/],
  [
    'a directory that the host does not show',
    plan(['/x:/a'], ['/x:/a'], { path: { type: 'missing' } }),
    /does not show/,
  ],
  ["a writable mount that has a secret's name", plan(['data:/password'], []), /file lacks/],
  ['to split a volume', plan(['data:/a', 'data:/b'], ['one:/a', 'two:/b']), /would be separate copies/],
  ['to merge directories', plan(['/x:/a', '/y:/b'], ['one:/a', 'one:/b']), /would have to hold both/],
  ['another writer', plan(['data:/a'], ['data:/a'], { others: [container('x', ['data:/a'])] }), /stop that container/],
] as const) {
  test(`an import refuses ${what}`, () => {
    assert.match(errors, pattern);
  });
}

test('an import names what --prune leaves behind, and other readers of its data', () => {
  const { errors, notes } = plan(['data:/a', '/x:/b'], ['data:/a'], {
    prune: true,
    others: [container('x', ['data:/a:ro'])],
  });
  assert.equal(errors, '');
  assert.match(notes, /has \/x at \/b.*stays behind\n.*shop-x-1 .* also mounts volume data/);
});

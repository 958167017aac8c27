import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MountInput } from '../../gen/tallship/v1/Mount.ts';
import type { ServiceSpecInput } from '../../gen/tallship/v1/ServiceSpec.ts';
import { stackLabel } from './stack.ts';
import { decode, encode } from '../../rpc/index.ts';
import { StackCopy, type Objects } from './stack-copy.ts';

const labels = { [stackLabel]: 'shop' };

function rehearse(spec: ServiceSpecInput, directories: string[] = []): Objects & { warnings: string[] } {
  const networks = [
    { name: 'shop_default', labels, driver: 'overlay', subnets: [{ cidr: '10.5.0.0/24' }] },
    { name: 'lan', driver: 'macvlan', driverOptions: { parent: 'eth0' } },
    { name: 'host', driver: 'host' },
  ];
  const secrets = [{ name: 'shop_password', labels }, { name: 'certificate' }];
  const stack = decode(
    'DesiredStack',
    encode('DesiredStack', { services: [{ name: 'shop_db', labels, ...spec }], networks, secrets }),
  );
  const rehearsal = new StackCopy(
    { stack: 'shop', name: 'trial', projectsDirectories: ['/state/projects'] },
    directories,
  );
  return { ...rehearsal.objectsOf({ ...stack, stoppedServices: [] }), warnings: rehearsal.warnings };
}

test('a rehearsal can write to nothing that the original has', () => {
  const bind = (source: string, more: MountInput = {}): MountInput => ({ type: 'BIND', source, ...more });
  const project = (key: string, dataRoot = ''): MountInput => ({
    project: { key, dataRoot, nodeId: 'n1', digest: 'd' },
  });
  const cases: [MountInput, string | undefined][] = [
    [{ source: 'shop_data', volumeLabels: { 'tallship.copies': '2' } }, 'trial_data'],
    [{ source: 'external', volumeOptions: { type: 'nfs', device: ':/export' } }, 'trial-external'],
    [{ source: '{{.Service.Name}}-{{.Task.Slot}}' }, 'trial_db-{{.Task.Slot}}'],
    [bind('/srv/db'), '/srv/db-trial'],
    [bind('/srv/db/wal'), '/srv/db-trial/wal'],
    [bind('/srv/db/conf', { readOnly: true }), '/srv/db-trial/conf'],
    [bind('/srv/not-backed-up'), '/srv/not-backed-up-trial'],
    [bind('/home/shop/data/x', project('shop/data/x', '/home/shop/data')), '/state/projects/trial/data/x'],
    [
      bind('/state/projects/shop/files', project('shop/files', '/state/projects/shop/files')),
      '/state/projects/trial/files',
    ],
    [bind('/state/projects/blog/files'), '/state/projects/trial/_parent/_host/state/projects/blog/files'],
    [bind('/home/shop/app.db', project('shop/app.db')), '/state/projects/trial/app.db'],
    [bind('/home/shop/conf', project('shop/conf')), '/state/projects/trial/conf'],
    [bind('/etc/localtime', { readOnly: true }), '/etc/localtime'],
    [bind('/var/run/docker.sock', { readOnly: true }), undefined],
    [bind('/run/postgresql', { readOnly: true }), undefined],
    [bind('/tmp'), undefined],
  ];
  const container = { mounts: cases.map(([mount]) => mount) };
  const { services, warnings } = rehearse({ task: { container } }, ['/srv/db', '/state/projects/shop/app.db']);
  const mounts = services[0]?.task.container.mounts ?? [];
  assert.deepEqual(
    mounts.map(({ source }) => source),
    cases.flatMap(([, source]) => source ?? []),
  );
  assert.deepEqual(
    mounts.flatMap(({ volumeOptions, volumeLabels }) => Object.keys({ ...volumeOptions, ...volumeLabels })),
    [],
  );
  const projects = mounts.flatMap(({ project: own }) => (own ? `${own.key} ${own.nodeId}` : []));
  assert.deepEqual(projects, ['trial/data/x ', 'trial/files ', 'trial/app.db ', 'trial/conf ']);
  assert.match(warnings.join(), /trial_db does not get the host's \/var\/run\/docker.sock/);
});

test('a whole project is copied into the directory of the copy, and separate directories stay separate', () => {
  const copied = (roots: Record<string, string>): string[] | undefined => {
    const mounts = Object.entries(roots).map(([key, source]): MountInput => ({
      type: 'BIND',
      source,
      project: { key, dataRoot: source },
    }));
    return rehearse({ task: { container: { mounts } } }).services[0]?.task.container.mounts.map(({ source }) => source);
  };
  assert.deepEqual(copied({ shop: '/state/projects/shop' }), ['/state/projects/trial']);
  assert.deepEqual(copied({ shop: '/home/shop', 'shop/../shared': '/home/shared' }), [
    '/state/projects/trial/_parent/_host/home/shop',
    '/state/projects/trial/_parent/_host/home/shared',
  ]);
});

test('a rehearsal has its own networks and secrets, and no ports, devices or proxy routes', () => {
  const container = {
    secrets: [{ source: 'shop_password' }, { source: 'certificate' }],
    devices: ['/dev/sdb'],
    pidMode: 'host',
    ipcMode: 'service:shop_web',
    volumesFrom: ['shop_web:ro'],
  };
  const attachments = [{ network: 'shop_default', ipv4: '10.5.0.9', aliases: ['db'] }, { network: 'lan' }];
  const { services, networks, secrets, warnings } = rehearse({
    labels: { ...labels, 'traefik.enable': 'true', 'tallship.domain': 'a.org', 'tallship.domain.port': '80' },
    ports: [{ targetPort: 80 }],
    task: { container, networks: attachments },
  });
  const { ports, labels: own, task } = services[0] ?? assert.fail();
  assert.deepEqual([ports, own, task.container.devices, warnings.length], [[], { [stackLabel]: 'trial' }, [], 4]);
  assert.deepEqual(
    networks.map(({ name, driver, subnets, driverOptions }) => [name, driver, subnets, driverOptions]),
    ['trial_default', 'trial-lan', 'trial-host'].map((name) => [name, 'overlay', [], {}]),
  );
  assert.deepEqual(
    task.networks.map(({ network, ipv4, aliases }) => `${network} ${ipv4} ${aliases.join()}`),
    ['trial_default  db,shop_db', 'trial-lan  shop_db'],
  );
  assert.deepEqual(
    task.container.secrets.map(({ source }) => source),
    secrets.map(({ name }) => name),
  );
  assert.deepEqual(
    secrets.map(({ name }) => name),
    ['trial_password', 'certificate'],
  );
  const { pidMode, ipcMode, volumesFrom } = task.container;
  assert.deepEqual([pidMode, ipcMode, volumesFrom], ['', 'service:trial_web', ['trial_web:ro']]);
});

test("a copy keeps an overlay network's encryption and layout", () => {
  const kept = { encrypted: '', layout: 'compose' };
  const networks = [{ name: 'shop_default', labels, driver: 'overlay', driverOptions: { ...kept, other: 'x' } }];
  const stack = decode('DesiredStack', encode('DesiredStack', { networks }));
  const copy = new StackCopy({ stack: 'shop', name: 'trial', projectsDirectories: [] }, []);
  assert.deepEqual(copy.objectsOf({ ...stack, stoppedServices: [] }).networks[0]?.driverOptions, kept);
});

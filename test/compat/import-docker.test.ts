import assert from 'node:assert/strict';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { parseConfig } from '../../agent/config.ts';
import { openImageStore } from '../../agent/image/index.ts';
import { accessTo } from '../../agent/image/registry/access.ts';
import { imageOf, tarOf } from '../../agent/image/testing/images.ts';
import { startRegistry } from '../../agent/image/testing/registry.ts';
import { startScriptedRegistry } from '../../agent/image/testing/scripted-registry.ts';
import { convertDaemon } from '../../cli/commands/data/import-docker.ts';
import { runTsctl } from '../../cli/testing/run-tsctl.ts';
import { systemClock } from '../../proto/base/index.ts';

test("the agent takes Docker's settings as they were converted, and is told of all others", () => {
  const { agent, left } = convertDaemon({
    'data-root': '/srv/docker',
    'live-restore': true,
    'storage-driver': 'overlay2',
    hosts: ['fd://', 'tcp://0.0.0.0:2376'],
    tlscacert: '/ca.pem',
    tlscert: '/cert.pem',
    tlskey: '/key.pem',
    labels: ['disk=ssd'],
    'dns-search': ['a.example'],
    'dns-opts': ['ndots:3'],
    init: true,
    'default-shm-size': '64M',
    'default-ulimits': { nofile: { Soft: 1, Hard: 2 } },
    'log-opts': { 'max-size': '10m' },
    proxies: { 'http-proxy': 'http://proxy.example:3128', 'no-proxy': 'localhost' },
    'default-address-pools': [{ base: '10.9.0.0/16', size: 24 }],
    'insecure-registries': ['registry.example:5000', 'https://second.example', '10.0.0.0/8'],
    'registry-mirrors': ['https://mirror.example', 'https://second.example'],
    'userns-remap': 'default',
    'cpu-rt-period': 1000,
  });
  const config = parseConfig(stringify(agent), 'agent.yaml');
  assert.deepEqual(config.hosts, ['tcp://0.0.0.0:2376']);
  assert.deepEqual(config.tls, { caFile: '/ca.pem', certificateFile: '/cert.pem', keyFile: '/key.pem' });
  assert.deepEqual(config.log, { driver: 'json-file', options: { 'max-size': '10m' } });
  assert.deepEqual(config.proxies, { http: 'http://proxy.example:3128', no: 'localhost' });
  assert.deepEqual(config.labels, { disk: 'ssd' });
  assert.deepEqual(config.containers, {
    init: true,
    shmSizeBytes: 64 << 20,
    ulimits: { nofile: { soft: 1, hard: 2 } },
  });
  assert.deepEqual([config.dnsSearch, config.dnsOptions], [['a.example'], ['ndots:3']]);
  assert.deepEqual([config.defaultRegistry, config.storageDriver], [undefined, 'overlay']);
  assert.equal(config.remapUsers, 'dockremap');
  assert.deepEqual(config.registries, {
    'docker.io': { mirrors: ['https://mirror.example', 'https://second.example'] },
    'registry.example:5000': { insecure: true },
    'second.example': { insecure: true },
  });
  assert.deepEqual(
    left.map((line) => line.split(':')[0]),
    ['data-root', 'cpu-rt-period', 'insecure-registries', 'hosts'],
  );
});

test('a converted mirror serves pulls, and gets neither pushes nor logins', async (t) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'tallship-mirror-'));
  const logins: string[] = [];
  // The mirror asks for a login whenever it lacks something.
  const mirror = await startScriptedRegistry(({ url = '', headers }, response) => {
    if (headers.authorization !== undefined) logins.push(headers.authorization);
    if (url.startsWith('/v2/library/cached/')) return false;
    response.writeHead(401, { 'www-authenticate': 'Basic realm="mirror"' }).end();
    return true;
  });
  t.after(() => mirror.stop());
  mirror.add('1', imageOf([tarOf([{ path: 'file', content: 'cached' }])]));
  const hub = await startRegistry(join(directory.path, 'hub'));
  t.after(() => hub.stop());
  const { agent } = convertDaemon({ 'registry-mirrors': [`http://${mirror.host}`] });
  const { defaultRegistry, registries } = parseConfig(stringify(agent), 'agent.yaml');
  const standIn = { 'docker.io': { ...registries['docker.io'], url: `http://${hub.host}` } };
  const store = await openImageStore({
    clock: systemClock,
    root: join(directory.path, 'store'),
    registries: { useDockerHub: true, defaultRegistry, registries: { ...registries, ...standIn } },
  });
  try {
    const auth = { username: 'me', password: 'secret' };
    const { id } = await store.pull('cached:1', { auth });
    await store.tag('cached:1', 'me/own:1');
    await store.push('me/own:1', { auth });
    assert.equal((await store.pull('me/own:1', { auth })).id, id);
  } finally {
    await store.close();
  }
  assert.deepEqual(logins, []);
  assert.deepEqual(new Set(mirror.requests.map((line) => line.split(' ')[0])), new Set(['GET']));
  assert.ok(mirror.requests.includes('GET /v2/me/own/manifests/1'));
});

test('an insecure mirror does not make Docker Hub or another mirror insecure', async () => {
  const { agent } = convertDaemon({
    'registry-mirrors': ['https://own.example:5000/', 'https://public.example'],
    'insecure-registries': ['own.example:5000'],
  });
  const { setting, mirrors } = await accessTo(parseConfig(stringify(agent), 'agent.yaml'), 'docker.io', undefined);
  assert.deepEqual([setting.insecure, ...mirrors.map((one) => one.setting.insecure)], [undefined, true, false]);
});

test('a mirror that Docker would refuse is an error that does not show its password', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'tallship-mirror-'));
  const file = join(directory.path, 'daemon.json');
  for (const mirror of ['mirror.example:5000', 'https://me:secret@mirror.example']) {
    writeFileSync(file, JSON.stringify({ 'registry-mirrors': [mirror] }));
    const { out, err } = await runTsctl(`config import-docker ${file}`);
    assert.match(err, /registry-mirrors\.0: expected an http/);
    assert.doesNotMatch(out + err, /secret/);
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { parseConfig } from '../../agent/config.ts';
import { convertDaemon } from '../../cli/commands/data/import-docker.ts';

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
    'insecure-registries': ['registry.example:5000', '10.0.0.0/8'],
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
  assert.deepEqual([config.defaultRegistry, config.storageDriver], ['mirror.example', 'overlay']);
  assert.equal(config.remapUsers, 'dockremap');
  assert.deepEqual(config.registries['mirror.example'], {
    url: 'https://mirror.example',
    mirrors: ['https://second.example'],
  });
  assert.deepEqual(
    left.map((line) => line.split(':')[0]),
    ['data-root', 'cpu-rt-period', 'insecure-registries', 'hosts'],
  );
});

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { decode, encode } from '../rpc/index.ts';
import type { NetworkSpecInput } from '../gen/tallship/v1/NetworkSpec.ts';
import type { ServiceSpecInput } from '../gen/tallship/v1/ServiceSpec.ts';
import { problemsOfCluster, problemsOfData, problemsOfImage, problemsOfNetwork, problemsOfService } from './index.ts';

function service(part: ServiceSpecInput): string[] {
  const spec = { name: 'web', task: { container: { image: 'web' } }, ...part };
  return problemsOfService(decode('ServiceSpec', encode('ServiceSpec', spec)));
}

function network(part: NetworkSpecInput): string[] {
  return problemsOfNetwork(decode('NetworkSpec', encode('NetworkSpec', { name: 'n', driver: 'overlay', ...part })));
}

describe('rules for specs', () => {
  it('find nothing wrong with plain services', () => {
    assert.deepEqual(service({}), []);
    assert.deepEqual(service({ name: 'shop_web', ports: [{ targetPort: 80, publishedPort: 8080 }] }), []);
  });

  it('name the thing and the way out', () => {
    assert.match(service({ name: 'a b' }).join(), /service name "a b" must begin/);
    assert.match(service({ ports: [{ targetPort: 0 }] }).join(), /target port 0/);
    assert.match(service({ ports: [{ targetPort: 80, publishedPort: 2377 }] }).join(), /is reserved for the managers/);
    assert.match(service({ ports: [{ targetPort: 80, hostIp: '::1' }] }).join(), /publish on 127\.0\.0\.1/);
    const task = { networks: [{ network: 'a', ipv4: '10.0.0.5' }] };
    assert.match(service({ replicas: 2, task }).join(), /only a single-replica service can have the fixed address/);
    const start = { rollback: { order: 'START_FIRST' } } as const;
    assert.match(service({ replicas: 1, ...start, task }).join(), /rollback order stop-first/);
    assert.match(service({ replicas: 1e9 }).join(), /1000000000 replicas exceed the limit/);
    const twice = { targetPort: 80, publishedPort: 8080 };
    assert.deepEqual(service({ ports: [twice, twice] }), ['port 8080/tcp is published twice by this service']);
    assert.match(service({ endpointMode: 'DNSRR', ports: [twice] }).join(), /mode=host/);
    assert.match(service({ mode: 'GLOBAL', replicas: 2 }).join(), /cannot set replicas/);
    assert.match(service({ update: { maxFailureRatio: 2 } }).join(), /not between 0 and 1/);
    const placement = { constraints: ['node.labels.zone = a'] };
    assert.match(service({ task: { container: { image: 'web' }, placement } }).join(), /node\.labels\.zone == a/);
    const mounts = [{ type: 'BIND', source: 'data', target: '/data' }] as const;
    assert.match(service({ task: { container: { image: 'web', mounts: [...mounts] } } }).join(), /bind source "data"/);
  });

  it('know references to images', () => {
    const good = ['web', 'registry:5000/team/web:1.2', '[::1]:5000/a', `a/b__c@sha256:${'0'.repeat(64)}`];
    for (const image of good) assert.deepEqual(problemsOfImage(image), [], image);
    for (const image of ['', 'a:', 'a//b', '-a', 'a b']) assert.equal(problemsOfImage(image).length, 1, image);
    assert.match(problemsOfImage('Web').join(), /lower case/);
  });

  it('check subnets of both families alike', () => {
    assert.deepEqual(network({ subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }, { cidr: 'fd00:1::/64' }] }), []);
    assert.deepEqual(network({ subnets: [{ cidr: '10.1.0.1/24' }] }), [
      '"10.1.0.1/24" is not a valid subnet: its first address is 10.1.0.0, so write 10.1.0.0/24',
    ]);
    assert.match(network({ subnets: [{ cidr: 'fd00::/64', gateway: 'fd01::1' }] }).join(), /gateway "fd01::1"/);
    assert.match(network({ subnets: [{ cidr: '10.0.0.0/8' }, { cidr: '10.2.0.0/16' }] }).join(), /overlap/);
    assert.match(network({ subnets: [{ cidr: '10.0.0.0/31' }] }).join(), /no room/);
    assert.match(network({ driver: 'macvlan' }).join(), /parent=eth0/);
    assert.match(network({ driver: 'weave' }).join(), /use one of overlay/);
  });

  it('bound the size of secrets and the pools of the cluster', () => {
    assert.match(
      problemsOfData('secret', { name: 's', labels: {}, templateDriver: '', data: Buffer.alloc(600_000) }).join(),
      /512000/,
    );
    const pools = decode(
      'ClusterSpec',
      encode('ClusterSpec', { addressPools: [{ cidr: '10.0.0.0/16', subnetPrefix: 8 }] }),
    );
    assert.match(problemsOfCluster(pools).join(), /cannot be divided/);
  });
});

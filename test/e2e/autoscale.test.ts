import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import {
  deploy,
  eventually,
  listServices,
  onHost,
  openOwnCluster,
  tolerateStalls,
  tsctl,
  type Cluster,
} from './cluster.ts';

const docker = findProgram('docker');
let cluster: Cluster;

before(async () => {
  cluster = await openOwnCluster('autoscale', { hostCount: 1, managerCount: 1 });
  await tolerateStalls(cluster);
});
after(() => lab.down(cluster.lab));

it('follows the requests up and down without flapping', async () => {
  const command = ['sh', '-c', 'echo ok >/tmp/index.html; trap exit TERM; busybox httpd -f -p 80 -h /tmp & wait $!'];
  const image = await pushImage(cluster.lab, { name: 'test/page:1', programs: [], command });
  const labels = {
    'tallship.domain': 'shop.test',
    'tallship.domain.port': '80',
    'tallship.domain.https': 'off',
    // Even a starved machine sends many times the rate that needs all replicas.
    'tallship.autoscale': 'max=3,rps=0.2,window=10s',
  };
  const file = { services: { web: { image, deploy: { labels } } } };
  await onHost(cluster, 'h1', ['sh', '-c', 'tsctl events --filter actor=autoscaler >/run/events 2>&1 </dev/null &']);
  await deploy(cluster, 'shop', file);
  const counts = [1];
  const reaches = async (count: number): Promise<boolean> => {
    const replicas = (await listServices(cluster))[0]?.spec.replicas ?? 0;
    if (counts.at(-1) !== replicas) counts.push(replicas);
    return replicas === count;
  };
  const urls = Array<string>(20).fill(`http://${lab.mainAddress('h1')}/`);
  await eventually('the load needs three replicas', async () => {
    await lab.exec(cluster.lab, 'router', ['curl', '-s', '--rate', '40/s', '-H', 'Host: shop.test', ...urls]);
    return reaches(3);
  });
  await eventually('one replica is left', () => reaches(1));
  assert.match(counts.join(''), /^12?32?1$/);
  const event = /service updated shop_web by autoscaler: scaled from \d to 1: rps was/;
  await eventually('an event says why', async () => event.test(await onHost(cluster, 'h1', ['cat', '/run/events'])));
  assert.equal(await tsctl(cluster, ['stack', 'history', '--format', '{{.Revision}}', 'shop']), '1\n');
});

it(
  "a rollback skips Docker's scaling with Compose's behaviour, and undoes it with Swarm's",
  { skip: skipUnless(docker, 'the docker CLI is not installed') },
  async () => {
    const service = (line: string): Promise<string> =>
      onHost(cluster, 'h1', [
        docker ?? 'docker',
        '-H',
        'unix:///run/tallship/agent.sock',
        'service',
        ...line.split(' '),
      ]);
    for (const [name, expected] of Object.entries({ compose: '3,1\n', swarm: '1,2\n' })) {
      const labels = `--label v=1 --label tallship.behavior=${name}`;
      await service(`create -d --no-resolve-image --name ${name} --constraint node.hostname==none ${labels} none`);
      for (const line of [`update -d --label-add v=2 ${name}`, `scale -d ${name}=3`, `rollback -d ${name}`])
        await service(line);
      assert.equal(await service(`inspect -f {{.Spec.Mode.Replicated.Replicas}},{{.Spec.Labels.v}} ${name}`), expected);
    }
  },
);

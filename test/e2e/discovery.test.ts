/** Programs that find their peers by multicast, and choose the address that they advertise, form a cluster across hosts. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { installOnDemand } from '../../proto/testing/requirements.ts';
import {
  closeCluster,
  converged,
  deploy,
  eventually,
  inTask,
  openCluster,
  type Cluster,
  type Replica,
} from './cluster.ts';

const programs = '/var/cache/tallship-test/discovery';
const [serf, java] = [`${programs}/serf`, `${programs}/jre/bin/java`];
const memberCount = 3;

describe('programs that discover their peers', { skip: installOnDemand('discovery') }, () => {
  let cluster: Cluster;
  let image: string;

  before(async () => {
    cluster = await openCluster();
    // The image has only the libraries. The Java runtime is mounted, because it is too large to pull on every host.
    const needed = [serf, java, `${programs}/jre/lib/server/libjvm.so`];
    image = await pushImage(cluster.lab, { name: 'test/discovery:1', programs: needed, command: ['sh'] });
  });
  after(() => closeCluster(cluster));

  /** Runs one member on each of three hosts. */
  async function startMembers(stack: string, script: string): Promise<Replica[]> {
    const member = {
      image,
      init: true,
      command: ['sh', '-c', `exec ${script} >/tmp/log 2>&1`],
      hostname: 'member-{{.Task.Slot}}',
      volumes: [`${programs}:${programs}:ro`],
      deploy: { replicas: memberCount, placement: { max_replicas_per_node: 1 } },
    };
    await deploy(cluster, stack, { services: { member } });
    const members = await converged(cluster, `${stack}_member`, memberCount);
    assert.equal(new Set(members.map(({ host }) => host)).size, memberCount);
    return members;
  }

  /** Waits until the output of `script` in each member names all members. */
  async function allListed(members: readonly Replica[], script: string): Promise<void> {
    for (const member of members)
      await eventually(`the member on ${member.host} lists all members`, async () => {
        const output = await inTask(cluster, member, ['sh', '-c', script]);
        const log = await inTask(cluster, member, ['tail', '-n', '30', '/tmp/log']);
        const listed = [...new Set(output.match(/member-\d/g))].toSorted();
        assert.deepEqual(listed, ['member-1', 'member-2', 'member-3'], `${output}\n${log}`);
        return true;
      });
  }

  it('Serf agents join by mDNS, and answer each other at their advertised addresses', async () => {
    const members = await startMembers('serf', `${serf} agent -discover=test`);
    await allListed(members, `${serf} members -status=alive`);
    await allListed(members, `${serf} query -timeout=3s ping | grep Ack`);
  });

  it('JGroups members agree on one view', async () => {
    // This release prefers IPv6 even if only the loopback interface has it, so it needs the property on any IPv4 network.
    const members = await startMembers(
      'jgroups',
      `${java} -Djava.net.preferIPv4Stack=true -cp ${programs}/jgroups.jar org.jgroups.demos.ViewDemo`,
    );
    await allListed(members, 'grep "New view" /tmp/log | tail -n 1');
  });
});

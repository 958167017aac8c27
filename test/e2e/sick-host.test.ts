/** Breaks the disk, the runtime and a socket of real hosts, beneath a database with automatic failover. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { followRemedy, listEntries } from '../remedies/follow-remedy.ts';
import { onCallWith } from './on-call.ts';
import { skipSystemdHosts, SystemdHosts } from './systemd-hosts.ts';

const hosts = new SystemdHosts('sick', 3);
const onCall = onCallWith((command) => hosts.tryClient(command));
const pool = '/var/lib/tallship/volumes/.pool';
const project = `mkdir shop; cd shop; cp /bin/busybox .
printf '%s\\n' 'FROM scratch' 'COPY busybox /bin/busybox' 'RUN ["/bin/busybox","--install","-s","/bin"]' >Dockerfile
cat >compose.yaml <<'END'
services:
  db: { build: ., init: true, restart: always, volumes: ['data:/data'], command: [sh, -ec, 'while :; do date >>/data/log; sync /data/log; sleep 1; done'] }
volumes: { data: { labels: { tallship.copies: '2', tallship.copies.interval: 5s, tallship.failover: auto } } }
END
tsctl cluster update --fence-lease 10s
tsctl stack deploy -q -c compose.yaml shop`;

async function copies(): Promise<VolumeCopy[]> {
  return JSON.parse(await hosts.client('tsctl volume ls --cluster -o json'));
}

/** Waits until the volume has a complete standby copy and no error, and returns its owner. */
async function protectedOwner(): Promise<string> {
  let owner = '';
  await onCall.eventually(async () => {
    const { hostname = '', protection } = {
      ...(await copies()).find((one) => one.source === 'shop_data' && one.protection),
    };
    assert.ok(
      protection?.error === '' && protection.standbys.some(({ takenAtMs, error }) => takenAtMs && error === ''),
    );
    owner = hostname;
  });
  return owner;
}

/** Waits until the database runs on another host, and checks all the while that the sick host's agent stays connected. */
async function expectFailoverFrom(host: string): Promise<void> {
  const states = new Set<string>();
  await onCall.eventually(async () => {
    states.add(await hosts.client(`tsctl node ls | awk '$2 == "${host}" { print $3 }'`));
    await hosts.client(`tsctl service ps shop_db | grep -v ' ${host} ' | grep -E 'Running +Running'`);
  });
  assert.deepEqual(
    [...states].map((state) => state.trim()),
    ['Ready'],
  );
  const roots = (await listEntries(onCall)).filter(({ severity, causedBy }) => severity !== 'risk' && !causedBy);
  assert.deepEqual(
    roots.map(({ kind, object }) => `${kind} ${object}`),
    [`host-sick ${host}`],
  );
}

/** The leader's name, as the manager on `host` knows it. */
async function leader(host: string): Promise<string> {
  return (await hosts.on(host, `timeout 10 tsctl node ls | awk '/Leader/ { print $2 }'`)).trim();
}

function expectDataKeptOn(host: string): Promise<void> {
  return onCall.eventually(async () => {
    assert.ok((await copies()).some(({ source }) => source.startsWith(`shop_data-diverged-${host}-`)));
    await hosts.on(host, `test -s /var/lib/tallship/volumes/shop_data-diverged-${host}-*/_data/log`);
  });
}

describe('a sick host', { skip: skipSystemdHosts }, () => {
  before(async () => {
    await hosts.up();
    await hosts.formCluster();
    await hosts.client(project);
  });
  after(() => hosts.down());

  it('gives up its database when its disk turns read-only, and keeps its data over a reboot', async () => {
    const owner = await protectedOwner();
    // `abort` does to the host's own disk image what errors=remount-ro does after an error.
    await hosts.on(owner, 'findmnt -no SOURCE / | grep -q ^/dev/loop; sleep 2; mount -o remount,abort /');
    await expectFailoverFrom(owner);
    const doctor = await hosts.tryClient(`tsctl doctor ${owner}`);
    assert.doesNotMatch(doctor.stdout, / disk +ok /);
    assert.match(doctor.stdout, /cannot be written/);
    await hosts.cutPower(owner);
    await hosts.powerOn(owner);
    await onCall.eventually(async () => {
      await hosts.client('tsctl status');
    });
  });

  it('gives up its database when its pool hangs, and keeps its data once the pool answers', async () => {
    const owner = await protectedOwner();
    await hosts.on(owner, `mountpoint -q ${pool}; fsfreeze --freeze ${pool}`);
    try {
      await expectFailoverFrom(owner);
      assert.equal((await hosts.on(owner, 'pgrep -cx dd')).trim(), '1');
    } finally {
      await hosts.on(owner, `fsfreeze --unfreeze ${pool}`);
    }
    await expectDataKeptOn(owner);
  });

  it('gives up the leadership and its database when its disk hangs, and returns with its disk', async () => {
    let owner = '';
    await onCall.eventually(async () => {
      owner = await protectedOwner();
      const current = await leader('vm1');
      if (current !== owner) await hosts.client(`tsctl volume move shop_data ${current}`);
      assert.equal(owner, current);
      await hosts.client(`tsctl service ps shop_db | grep ' ${owner} ' | grep -E 'Running +Running'`);
    });
    const other = hosts.names.find((name) => name !== owner) ?? assert.fail();
    await hosts.on(owner, 'findmnt -no SOURCE / | grep -q ^/dev/loop; fsfreeze --freeze /');
    try {
      await onCall.eventually(async () => assert.ok(![owner, ''].includes(await leader(other))));
      await hosts.on(other, `tsctl node update --label-add hung=${owner} ${other}`);
      await onCall.eventually(async () => {
        const problems: OpenProblem[] = JSON.parse(await hosts.on(other, 'tsctl status -o json || true'));
        const kinds = problems.filter(({ object }) => object === owner).map(({ kind }) => kind);
        assert.ok(kinds.some((kind) => ['host-sick', 'node-down', 'manager-unreachable'].includes(kind)));
        await hosts.on(other, `tsctl service ps shop_db | grep -v ' ${owner} ' | grep -E 'Running +Running'`);
      });
    } finally {
      await hosts.on(owner, 'fsfreeze --unfreeze /');
    }
    await onCall.eventually(async () => {
      await hosts.client(`tsctl node ls | grep -E ' ${owner} +Ready .*(Reachable|Leader)'; tsctl status`);
    });
  });

  it('is named with the program that it lacks', async () => {
    await hosts.on('vm2', 'chmod -x /usr/bin/conmon');
    await followRemedy(onCall, 'host-sick', 'doctor', { object: 'vm2', shows: /error .*conmon/, code: 1 });
    await hosts.on('vm2', 'chmod +x /usr/bin/conmon');
  });

  it('gets its socket back from a restart of its agent', async () => {
    await hosts.on('vm3', 'rm /run/tallship/tasks.sock');
    await followRemedy(onCall, 'host-sick', 'machine ssh', { object: 'vm3', ends: true });
  });
});

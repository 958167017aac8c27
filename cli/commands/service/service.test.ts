import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { AppError } from '../../../proto/rpc/index.ts';
import { FakeManager, runTasks } from '../../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

describe('tsctl service', () => {
  let manager: FakeManager;
  const tsctl = (line: string): Promise<Outcome> => runTsctl(line, { env: manager.env });

  before(async () => {
    manager = await FakeManager.start({ onChange: runTasks });
    manager.put('NODE', { id: 'n1', description: { hostname: 'host1' } });
  });
  after(() => manager.stop());

  it('creates a service from flags and waits until its tasks run', async () => {
    const { code, out, err } = await tsctl(`service create --name web --replicas 2 -p 8080:80 -e A=b
      -p published=81,target=81,host_ip=10.0.0.1 --limit-memory 64m
      --mount type=volume,source=data,target=/data nginx:1 nginx -g 'daemon off;'`);
    assert.equal(code, 0, err);
    assert.match(err, /web: 2\/2 running/);
    const [service] = manager.all('SERVICE');
    assert.equal(out.trim(), service?.id);
    const container = service?.spec.task.container;
    assert.deepEqual(container?.args, ['nginx', '-g', 'daemon off;']);
    assert.deepEqual(container?.env, ['A=b']);
    assert.equal(container?.mounts[0]?.target, '/data');
    assert.equal(service?.spec.task.limits.memoryBytes, 64 * 1024 * 1024);
    assert.deepEqual(
      service?.spec.ports.map(({ hostIp, publishedPort }) => [hostIp, publishedPort]),
      [
        ['', 8080],
        ['10.0.0.1', 81],
      ],
    );
  });

  it('lists services as a table, as JSON and by template', async () => {
    assert.match(
      (await tsctl('service ls')).out,
      /web {2,}replicated {2,}2\/2 {2,}nginx:1 {2,}\*:8080->80\/tcp, 10\.0\.0\.1:81->81\/tcp/,
    );
    assert.equal((JSON.parse((await tsctl('service ls -o json')).out) as unknown[]).length, 1);
    assert.equal((await tsctl('service ls --format "{{.Name}} {{.Replicas}}"')).out, 'web 2/2\n');
  });

  it('scales', async () => {
    const { code, out } = await tsctl('service scale web=3');
    assert.equal(code, 0);
    assert.equal(out, 'web scaled to 3\n');
    assert.equal(manager.all('SERVICE')[0]?.spec.replicas, 3);
  });

  it('stores a change once though the leader dies before it answers', async () => {
    const transactions = manager.transactions.length;
    let deaths = 1;
    manager.behaviour.beforeCall = (method) => {
      if (method !== 'Change answered' || deaths === 0) return;
      deaths -= 1;
      throw new AppError('unavailable', 'no leader');
    };
    const { code, err } = await tsctl('service create -d --name api nginx:1');
    assert.equal(code, 0, err);
    deaths = 1;
    assert.deepEqual(await tsctl('service rm api'), { code: 0, out: 'api\n', err: '' });
    assert.equal(manager.transactions.length, transactions + 2);
  });

  it('adds and takes away on update', async () => {
    await tsctl('service update -d --env-rm A --env-add B=c --image nginx:2 web');
    const service = manager.all('SERVICE').find(({ spec }) => spec.name === 'web');
    assert.deepEqual(service?.spec.task.container.env, ['B=c']);
    assert.equal(service?.spec.task.container.image, 'nginx:2');
  });

  it('shows a crash loop, and keeps the count bare for scripts', async () => {
    const { id: serviceId } = manager.put('SERVICE', { spec: { name: 'loop', replicas: 1 } });
    const waiting = { desiredState: 'TASK_READY', notBeforeMs: Date.now() + 600_000, crashes: 4 } as const;
    manager.put('TASK', { serviceId, serviceName: 'loop', slot: 1, ...waiting, status: { state: 'TASK_READY' } });
    assert.match((await tsctl('service ls')).out, /loop +replicated +0\/1 \(1 in a crash loop\)/);
    assert.equal((await tsctl('service ls -f name=loop --format "{{.Replicas}} {{.CrashLooping}}"')).out, '0/1 1\n');
    assert.match((await tsctl('service ps loop')).out, / 4 failures in a row; next start in \d+s/);
  });

  it('prints the rollback command when an update pauses', async (t) => {
    manager.behaviour.onChange = (_, [{ service } = {}]) => {
      if (service === undefined) return;
      const update = { state: 'UPDATE_PAUSED', message: 'update paused', specVersion: service.specVersion } as const;
      manager.put('SERVICE', { ...service, previousSpec: service.spec, update });
    };
    t.after(() => (manager.behaviour.onChange = runTasks));
    const { code, err } = await tsctl('service update --force web');
    assert.notEqual(code, 0);
    assert.match(err, /update paused\n.*to roll back, run: tsctl service rollback web\n$/);
  });

  it('ends a failed create with the cause, the log of the crash and the next command', async (t) => {
    manager.behaviour.onChange = (_, [{ service } = {}]) => {
      if (service === undefined || !manager.objects.has(service.id)) return;
      const task = { serviceId: service.id, serviceName: 'sad', slot: 1, spec: service.spec.task };
      const status = { state: 'FAILED', error: 'exited with code 1' } as const;
      for (let attempt = 0; attempt < 3; attempt += 1)
        manager.put('TASK', { ...task, status, desiredState: 'SHUTDOWN' });
    };
    t.after(async () => {
      manager.behaviour.onChange = runTasks;
      await tsctl('service rm sad');
    });
    const { code, err } = await tsctl('service create --name sad --no-resolve-image busybox');
    assert.equal(code, 1);
    assert.match(
      err,
      /\ntsctl: sad has .* code 1\nlast log lines of sad:\n {2}hello\n.*, run: tsctl service ps sad\n$/,
    );
  });

  it('says what is wrong, with an exit code for it', async () => {
    const missing = await tsctl('service scale nothing=1');
    assert.deepEqual([missing.code, missing.err], [3, 'tsctl: service nothing not found\n']);
    const wrong = await tsctl('service create --limit-memory much nginx');
    assert.equal(wrong.code, 2);
    assert.match(wrong.err, /--limit-memory: invalid size 'much'/);
  });
});

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { FakeEngine } from '../../testing/fake-engine.ts';
import { FakeManager, runTasks } from '../../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

const file = `
name: shop
services:
  web: { image: "nginx:1", depends_on: [db] }
  db: { image: redis, volumes: ["data:/data"] }
  tool: { build: ., profiles: [tools] }
volumes: { data: {} }
`;

describe('tsctl compose', () => {
  let manager: FakeManager;
  let engine: FakeEngine;
  const tsctl = (line: string): Promise<Outcome> =>
    runTsctl(line, { env: { ...manager.env, TALLSHIP_AGENT_SOCKET: engine.socket }, cwd: manager.directory });
  const output = async (line: string): Promise<string> => {
    const { code, out, err } = await tsctl(`compose ${line}`);
    assert.equal(code, 0, `${line}: ${err}`);
    return out;
  };

  before(async () => {
    manager = await FakeManager.start({ onChange: runTasks });
    engine = await FakeEngine.start({});
    manager.put('NODE', { id: 'n1', description: { hostname: 'host1' } });
    await writeFile(join(manager.directory, 'compose.yaml'), file);
  });
  after(() => Promise.all([manager.stop(), engine.stop()]));

  it('config prints the project, or names from it', async () => {
    assert.equal(await output('config -q'), '');
    assert.equal(await output('config --services'), 'db\nweb\n');
    assert.equal(await output('--profile tools config --images'), 'nginx:1\nredis\nshop-tool\n');
    assert.equal(await output('config --profiles'), 'tools\n');
    assert.equal(await output('config --volumes'), 'data\n');
    assert.equal(await output('config --networks'), 'default\n');
    assert.equal(JSON.parse(await output('-p other config --format json')).name, 'other');
  });

  it('commands on what is not deployed succeed, but not with a name that the file lacks', async () => {
    for (const line of ['down', 'ps -q', 'ps -q web', 'stop', 'restart web', 'kill', 'rm -f', 'logs', 'top'])
      assert.equal(await output(line), '', line);
    const { code, err } = await tsctl('compose stop wbe');
    assert.equal(code, 3);
    assert.match(err, /no such service: wbe/);
  });

  it('reads the file from standard input', async () => {
    const options = { env: manager.env, stdin: file.replace('shop', 'piped') };
    const { code, err } = await runTsctl('compose -f - stop web', options);
    assert.deepEqual([code, err], [0, 'using stack piped\nwarning: web is not deployed\n']);
  });

  it('only up has a dry run', async () => {
    assert.match(await output('--dry-run up'), /\+ service shop_web: create/);
    assert.equal((await tsctl('compose --dry-run down')).code, 2);
    assert.equal((await tsctl('compose down --dry-run')).code, 2);
    assert.deepEqual(manager.transactions, []);
  });

  it('up deploys the named services with their scale, and ls shows the stack', async () => {
    await output('-f compose.yaml up -d --no-deps --scale web=3 web');
    const specs = manager.transactions.flat().flatMap(({ object }) => object.service?.spec ?? []);
    assert.deepEqual(
      specs.map(({ name, replicas }) => [name, replicas]),
      [['shop_web', 3]],
    );
    assert.deepEqual(JSON.parse(await output('ls --format json')), [{ Name: 'shop', Status: 'running(1)' }]);
  });

  it('a container command on a service or a stack points to the right command, with its own exit code', async () => {
    for (const [line, hint] of [
      ['logs shop_web', 'tsctl service logs shop_web'],
      ['container logs shop_web.1', 'tsctl service logs shop_web'],
      ['exec web sh', 'tsctl stack exec -p shop web COMMAND'],
      ['restart shop-web-1', 'tsctl stack restart -p shop web'],
      ['cp web:/etc/hosts .', 'tsctl stack cp -p shop web:PATH PATH'],
      ['stack down web', 'tsctl compose -p shop down web'],
      ['stack status web', 'tsctl stack status shop'],
      ['stack services web', 'tsctl stack services shop --service web'],
      ['task port-forward web 15432:5432', 'tsctl task port-forward shop_web PORTS'],
      ['stop shop', 'shop is a stack'],
    ] as const) {
      const { code, err } = await tsctl(line);
      assert.equal(code, /^(restart|stop)/.test(line) ? 1 : 3, err);
      assert.ok(err.includes(hint), `${line}: ${err}`);
    }
    for (const line of ['stack up --build', 'stack down --remove-orphans', 'stack pull']) {
      const { code, err } = await tsctl(line);
      assert.equal(code, 2, line);
      assert.match(err, /use `tsctl compose`/);
    }
    assert.match((await tsctl('stack scale web=2')).err, /use `tsctl service scale`/);
    assert.match((await tsctl('stack -p shop deploy')).err, /-p go after the command/);
    assert.doesNotMatch((await tsctl('exec other web')).err, /is a service/);
  });
});

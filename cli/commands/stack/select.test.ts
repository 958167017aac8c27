import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

const services = 'services: {web: {image: "${MISSING:?}", env_file: absent.env}}';

describe('the stack of a project directory', () => {
  let manager: FakeManager;
  const tsctl = (directory: string, line: string, env: Record<string, string> = {}): Promise<Outcome> =>
    runTsctl(line, { env: { ...manager.env, ...env }, cwd: join(manager.directory, directory) });

  before(async () => {
    manager = await FakeManager.start();
    for (const stack of ['shop', 'named', 'dotenv', 'variable', 'flag'])
      manager.put('SERVICE', { id: `id-${stack}`, spec: { name: `${stack}_web`, labels: { [stackLabel]: stack } } });
    manager.put('SERVICE', { id: 'id-db', spec: { name: 'shop_db', labels: { [stackLabel]: 'shop' } } });
    manager.put('SERVICE', { id: 'id-plain', spec: { name: 'db' } });
    const files = {
      'Shop/compose.yaml': services,
      'Shop/src/main.c': '',
      'a/compose.yaml': `name: \${NAME:-named}\n${services}`,
      'b/compose.yaml': `name: named\n${services}`,
      'b/.env': 'COMPOSE_PROJECT_NAME=dotenv',
      'c/compose.yaml': 'name: shop\nservices: {shop: {image: a}, web: {image: a}}',
      'checkout/compose.yaml': services,
    };
    for (const [name, text] of Object.entries(files)) {
      const path = join(manager.directory, name);
      await mkdir(dirname(path), { recursive: true });
      await writeFile(path, text);
    }
  });
  after(() => manager.stop());

  it('is found as Compose finds it, although the file does not load', async () => {
    const variable = { COMPOSE_PROJECT_NAME: 'variable' };
    const cases = [
      ['Shop', '', {}, 'shop'],
      ['Shop/src', '', {}, 'shop'],
      ['a', '', {}, 'named'],
      ['b', '', {}, 'dotenv'],
      ['b', '', variable, 'variable'],
      ['b', '-p flag', variable, 'flag'],
      ['b', 'shop', variable, 'shop'],
      ['.', '', variable, 'variable'],
      ['.', '-c a/compose.yaml', {}, 'named'],
      ['.', '--project-directory Shop', {}, 'shop'],
    ] as const;
    for (const [directory, words, env, stack] of cases) {
      const { out, err } = await tsctl(directory, `stack services -s web --format '{{.Name}}' ${words}`, env);
      assert.equal(out + err, `${stack}_web\n`, `${directory} ${words}`);
    }
  });

  it('is never guessed', async () => {
    const { code, err } = await tsctl('checkout', 'stack rm');
    assert.equal(code, 3);
    assert.equal(err, 'using stack checkout\ntsctl: no such stack: checkout; see `tsctl stack ls`\n');
    assert.match((await tsctl('checkout', 'stack status')).err, /same names run in stack .*named.*; if that is/);
    assert.match((await tsctl('.', 'stack rm')).err, /no compose.yaml in this directory[^]*use -p/);
    assert.match(
      (await tsctl('Shop', 'stack rm -p flag named')).err,
      /names stack named, but --project-name names flag/,
    );
    for (const empty of ["''", "-p ''"]) assert.notEqual((await tsctl('Shop', `stack rm ${empty}`)).code, 0);
    assert.deepEqual(manager.transactions, []);
  });

  it('is not meant by a service of the same name that is not deployed', async () => {
    for (const line of ['stack stop', 'stack restart', 'stack logs', 'compose start']) {
      const { code, err } = await tsctl('c', `${line} shop`);
      const notice = line === 'stack logs' ? '' : 'using stack shop\n';
      assert.deepEqual([code, err], [3, `${notice}tsctl: no such service: shop; stack shop has db, web\n`], line);
    }
  });

  it('gives its services short names, unless a service has that name or is to be removed', async () => {
    assert.equal((await tsctl('Shop', 'service scale -d web=3 db=2')).out, 'shop_web scaled to 3\ndb scaled to 2\n');
    assert.equal((await tsctl('Shop', 'service rm web')).code, 3);
    assert.equal((await tsctl('.', 'service scale -d web=3')).code, 3);
  });
});

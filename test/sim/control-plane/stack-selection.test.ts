import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { commandOf, commandTable } from '../../../cli/commands/command-table.ts';
import { Context } from '../../../cli/context.ts';
import { Checkout } from './checkout.ts';
import { suggestion } from './cli-cluster.ts';

const deploy = 'stack deploy --no-resolve-image';

/** The arguments with which each command that changes a stack is tried. The simulated nodes have no containers to enter. */
const changing: Readonly<Record<string, string>> = {
  'stack env set': 'A=1',
  'stack env import': 'more.env',
  'stack env lock': 'A',
  'stack env unlock': 'A',
  'stack env unset': 'A',
  'stack rollback': '',
  'stack checkpoint rm': '--all',
  'stack run': '--no-deps other true',
  'stack exec': '--index 9 app true',
  'stack cp': '--index 9 more.env app:/',
  'stack restart': '-d app',
  'stack stop': '-d',
  'stack start': '-d',
  'stack rm': '',
};

/** The commands that print a plan, whose first line names the stack. */
const planning = ['stack deploy', 'stack diff'];

const reading: Readonly<Record<string, string>> = {
  'stack status': '',
  'stack ps': '',
  'stack services': '',
  'stack history': '',
  'stack wait': '',
  'stack logs': 'other',
  'stack env ls': '',
};

/** The commands that address no deployed stack, or only one that a Docker host names, and so have no previews. */
const unselective = ['stack ls', 'stack config', 'stack import'];

function leavesOf(command: Command, path = command.name()): string[] {
  const { commands } = command;
  return commands.length === 0 ? [path] : commands.flatMap((one) => leavesOf(one, `${path} ${one.name()}`));
}

test('every stack command is in one of the tables of this test', async () => {
  const entry = commandTable['stack'];
  assert.ok(entry);
  assert.deepEqual(
    leavesOf(await commandOf(entry, new Context({} as never))).toSorted(),
    [...Object.keys(changing), ...planning, ...Object.keys(reading), ...unselective].toSorted(),
  );
});

test('--preview selects the preview in every stack command, and each change names its stack', async (t) => {
  const shop = await Checkout.start(t, {});
  const { tsctl, cluster } = shop.cli;
  await shop.write('more.env', 'B=1');
  await shop.run(deploy);
  await shop.run(suggestion(await shop.run(`${deploy} --preview try`), 'stack status'));
  const stateOf = (stack: string): unknown[] => {
    const view = cluster.store.view();
    const services = view.lookup('SERVICE', 'stack', stack).map(({ spec, stopped }) => ({ spec, stopped }));
    return [view.get('STACK', stack), services];
  };
  for (const [flag, stack, other] of [
    ['--preview try', 'shop-try', 'shop'],
    ['', 'shop', 'shop-try'],
  ] as const) {
    const untouched = stateOf(other);
    for (const name of planning)
      assert.match((await tsctl(`${name} --no-resolve-image ${flag}`)).out, new RegExp(`^stack ${stack}\n`));
    for (const [name, words] of Object.entries(reading)) {
      const { out, err } = await tsctl(`${name} ${flag} ${words}`);
      assert.doesNotMatch(err, /using stack|unknown option/, name);
      if (name === 'stack status') assert.equal((out + err).includes('preview of shop'), flag !== '');
      else if (!['stack history', 'stack env ls'].includes(name))
        assert.match(out + err, new RegExp(`${stack}(?!-)`), name);
    }
    for (const [name, words] of Object.entries(changing)) {
      const { out, err } = await tsctl(`${name} ${flag} ${words}`);
      const notice = name.startsWith('stack env') ? `stack ${stack}\n` : `^using stack ${stack}\n`;
      assert.match(err, new RegExp(notice), name);
      assert.doesNotMatch(out, /using stack/, name);
      assert.deepEqual(stateOf(other), untouched, name);
    }
    assert.deepEqual(cluster.store.view().lookup('SERVICE', 'stack', stack), []);
  }
});

test('--preview never selects an ordinary stack, and only an inferred stack is announced', async (t) => {
  const shop = await Checkout.start(t, {});
  for (const stack of ['shop', 'shop-staging']) await shop.run(`${deploy} ${stack}`);
  for (const [name, words] of Object.entries({ ...changing, ...reading }))
    assert.match(await shop.run(`${name} --preview staging ${words}`, 3), /stack shop has no preview staging/);
  for (const line of ['stack stop -d -p shop', 'stack start -d shop', 'service scale -d shop_app=1'])
    assert.doesNotMatch(await shop.run(line), /using stack/, line);
  const compose = [
    'scale app=2',
    'restart',
    'kill other',
    'stop',
    'start',
    'exec other true',
    'run other',
    'cp a other:/',
    'rm',
  ];
  const service = ['scale -d app=1', 'update -d --env-add A=1 app', 'rollback -d app'];
  for (const line of [
    ...compose.map((one) => `compose ${one}`),
    ...service.map((one) => `service ${one}`),
    'compose down',
  ])
    assert.equal((await shop.cli.tsctl(line)).err.match(/^using stack shop$/gm)?.length, 1, line);
});

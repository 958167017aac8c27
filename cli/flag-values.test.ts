import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Command } from 'commander';
import { acceptFlagValues } from './flag-values.ts';
import { allCommands } from './reference/all-commands.ts';

test('every boolean flag of every command takes =true and =false', async () => {
  for (const [path, command] of await allCommands()) {
    for (const option of command.options.filter(({ required, optional }) => !required && !optional)) {
      for (const flag of [option.long, option.short].filter((name) => name?.includes('=') === false)) {
        for (const value of [true, false]) {
          const args = [`${flag}=${value}`];
          acceptFlagValues(command, args);
          assert.deepEqual(command.parseOptions(args).unknown, []);
          assert.equal(command.getOptionValue(option.attributeName()), value !== option.negate, `${path} ${args[0]}`);
        }
      }
    }
  }
});

function parse(line: string): unknown[] {
  const command = new Command().argument('[words...]').passThroughOptions().exitOverride();
  command.option('-d, --detach').option('-t, --tty').option('-e, --env <value>');
  acceptFlagValues(command, line.split(' '));
  const { detach, tty, env } = command.parse(line.split(' '), { from: 'user' }).opts();
  return [detach, tty, env, command.args.join(' ')];
}

test("values of other flags and a container's arguments are left alone", () => {
  assert.deepEqual(parse('-e --tty=x box --detach=maybe'), [undefined, undefined, '--tty=x', 'box --detach=maybe']);
});

test('short flags take = in groups, and the last occurrence wins', () => {
  assert.deepEqual(parse('-t -dt=0 -e=A=b box'), [true, false, 'A=b', 'box']);
  assert.deepEqual(parse('--detach=false -d -eA=b'), [true, undefined, 'A=b', '']);
  assert.throws(() => parse('--detach=maybe'), /--detach: invalid value 'maybe'/);
});

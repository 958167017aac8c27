import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { examples } from '../commands/examples.ts';
import { splitWords } from '../values/words.ts';
import { runTsctl } from '../testing/run-tsctl.ts';
import { allCommands } from './all-commands.ts';
import { cliPagePath, renderCliPage } from './cli-page.ts';

test('the CLI reference is current', async () => {
  assert.ok(readFileSync(cliPagePath, 'utf8') === (await renderCliPage()), 'cli.md is stale: run `npm run docs`');
});

test('every example is a valid command line and appears in the help', async () => {
  const commands = await allCommands();
  for (const [path, lines] of Object.entries(examples)) {
    const command = commands
      .get(path)
      ?.exitOverride()
      .action(() => undefined);
    assert.ok(command, path);
    const { out } = await runTsctl(`${path} --help`);
    for (const line of lines) {
      await assert.doesNotReject(command.parseAsync(splitWords(line) ?? [], { from: 'user' }), `${path} ${line}`);
      assert.ok(out.includes(`  tsctl ${path} ${line}\n`), `${path} ${line}`);
    }
  }
});

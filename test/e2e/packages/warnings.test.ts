import assert from 'node:assert/strict';
import { globSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { FakeEngine } from '../../../cli/testing/fake-engine.ts';
import { runResult } from '../../../deploy/lab/run.ts';
import { oldestNodes } from '../../../proto/testing/oldest-nodes.ts';
import { currentPrograms } from '../bundles.ts';

/** Node.js warns about the eleventh listener of an event. */
const containers = Array.from({ length: 12 }, (_, index) => `c${index}`);
const ownNode = { version: process.versions.node, directory: dirname(process.execPath), skip: false };
let programs: string;
let engine: FakeEngine;

before(async () => {
  programs = await currentPrograms();
  engine = await FakeEngine.start(Object.fromEntries(containers.map((id) => [`POST /containers/${id}/stop`, {}])));
});
after(() => engine.stop());

for (const { version, directory, skip } of [...oldestNodes, ownNode]) {
  describe(`the npm package's tsctl prints no warning on Node.js ${version}`, { skip }, () => {
    async function tsctl(...args: string[]): Promise<string> {
      const command = [join(programs, 'tsctl.cjs'), ...args];
      const { code, stdout, stderr } = await runResult(join(directory, 'node'), command, { env: engine.env });
      assert.deepEqual({ code, stderr }, { code: 0, stderr: '' });
      return stdout;
    }

    it('when it loads the larger groups of commands', async () => {
      for (const name of ['cluster', 'compose', 'dashboard', 'image', 'machine', 'network', 'stack']) {
        assert.match(await tsctl(name, '--help'), /^Usage: tsctl/);
      }
    });

    it('when it writes the cache of its compiled code, and when it starts from that cache', async () => {
      const cache = join(engine.directory, '.cache/tallship');
      const written = (): string[] =>
        globSync(`tsctl-v${version}-*`, { cwd: cache }).map((file) => String(statSync(join(cache, file)).ino));
      rmSync(cache, { recursive: true, force: true });
      await tsctl('stop', 'c0');
      const first = written();
      assert.equal(first.length, 1);
      // A cache that Node.js rejected would be replaced.
      await tsctl('stop', 'c0');
      assert.deepEqual(written(), first);
    });

    it('with many requests at once', async () => {
      assert.equal(await tsctl('stop', ...containers), `${containers.join('\n')}\n`);
    });
  });
}

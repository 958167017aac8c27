import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { it } from 'node:test';
import { build } from 'esbuild';
import { oldestNodes } from '../../proto/testing/oldest-nodes.ts';

/** Timers fire in the order of their deadlines, however slow the machine is. */
const contents = `import './polyfills.ts';
  const signal = AbortSignal.any([AbortSignal.timeout(200)]);
  setTimeout(gc);
  setTimeout(() => console.log(signal.reason?.name), 400);`;

for (const { version, directory, skip } of oldestNodes) {
  it(`a combined timeout survives garbage collection on Node.js ${version}`, { skip }, async () => {
    const stdin = { contents, resolveDir: import.meta.dirname };
    const { outputFiles } = await build({ stdin, bundle: true, write: false, platform: 'node' });
    const input = outputFiles[0]?.text;
    assert.equal(execFileSync(join(directory, 'node'), ['--expose-gc'], { input, encoding: 'utf8' }), 'TimeoutError\n');
  });
}

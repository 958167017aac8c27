import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';

it("keeps compiled code in the user's cache directory", (t) => {
  const home = mkdtempSync(join(tmpdir(), 'ts-cli-'));
  t.after(() => rmSync(home, { recursive: true }));
  for (const [env, directory] of [
    [{ HOME: home }, '.cache/tallship'],
    [{ HOME: home, XDG_CACHE_HOME: join(home, 'other') }, 'other/tallship'],
  ] as const) {
    execFileSync(process.execPath, [join(import.meta.dirname, 'npm-main.ts'), '--help'], { env, stdio: 'ignore' });
    const entries = readdirSync(join(home, directory), { recursive: true, withFileTypes: true });
    assert.ok(entries.some((entry) => entry.isFile()));
  }
});

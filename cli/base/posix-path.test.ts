import assert from 'node:assert/strict';
import { win32 } from 'node:path';
import { it } from 'node:test';
import { resolvePath } from '../compose/paths.ts';
import { posixPath } from './posix-path.ts';

it('lets the Compose loader resolve Windows paths as Windows does', () => {
  const cwd = 'C:\\Users\\me\\shop';
  for (const path of ['.\\compose.yaml', '..\\base\\compose.yaml', 'C:\\other\\compose.yaml']) {
    const resolved = resolvePath(posixPath(cwd, cwd), posixPath(path, cwd), '/');
    assert.match(resolved, /^\/[\w/.]+$/);
    assert.equal(win32.resolve(cwd, resolved), win32.resolve(cwd, path));
  }
});

it('keeps backslashes and colons in Unix file names', () => {
  assert.equal(posixPath('c:a\\b', '/home/me'), 'c:a\\b');
});

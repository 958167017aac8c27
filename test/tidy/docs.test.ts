import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { test } from 'node:test';

const root = resolve(import.meta.dirname, '../..');
const pages = globSync('deploy/docs/**/*.md', { cwd: root });
const read = (path: string): string => readFileSync(join(root, path), 'utf8').replaceAll(/^```.*?^```/gms, '');

function anchorsOf(page: string): string[] {
  const headings = read(page).match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

function isBroken(page: string, link: string): boolean {
  const [path, anchor] = link.split('#');
  const target = path ? join(dirname(page), path) : page;
  return !existsSync(join(root, target)) || (anchor !== undefined && !anchorsOf(target).includes(anchor));
}

test('every link in the manual leads to a file and a heading', () => {
  const broken = ['README.md', ...pages].flatMap((page) => {
    const links = read(page).match(/(?<=\]\()[^):\s]+(?=\))/g) ?? [];
    return links.filter((link) => isBroken(page, link)).map((link) => `${page}: ${link}`);
  });
  assert.deepEqual(broken, []);
});

test('the README lists every page of the manual', () => {
  const readme = read('README.md');
  assert.deepEqual(
    pages.filter((page) => !readme.includes(`(${page})`)),
    [],
  );
});

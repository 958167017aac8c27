import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { packFiles, unpackFiles, type Pack } from './tar.ts';

for (const [name, program] of Object.entries({ 'GNU tar': findProgram('tar'), bsdtar: findProgram('bsdtar') })) {
  it(
    `packs, renames and unpacks with ${name}`,
    { skip: skipUnless(program, `${name} is not installed`) },
    async (t) => {
      const root = mkdtempSync(join(tmpdir(), 'tallship-tar-'));
      t.after(() => rmSync(root, { recursive: true }));
      symlinkSync(program ?? '', join(root, 'tar'));
      t.mock.property(process, 'env', { PATH: root });
      const directory = join(root, 'in');
      mkdirSync(join(directory, 'dir'), { recursive: true });
      for (const file of ['dir/file', '-C', '@scope', '../Dockerfile']) writeFileSync(join(directory, file), file);
      symlinkSync('file', join(directory, 'dir/link'));
      const copy = async (pack: Pack, renameTo?: string): Promise<string> => {
        const out = mkdtempSync(join(root, 'out-'));
        await unpackFiles(packFiles(pack), out, renameTo);
        return out;
      };

      const exact = await copy({
        directory,
        names: ['-C', '@scope', 'dir'],
        exact: true,
        extra: { directory: root, name: 'Dockerfile' },
      });
      assert.deepEqual(readdirSync(exact, { recursive: true, encoding: 'utf8' }).sort(), [
        '-C',
        '@scope',
        'Dockerfile',
        'dir',
      ]);
      const renameTo = 'a,b&c~d\\1';
      for (const out of [
        await copy({ directory, names: ['dir'], renameTo }),
        await copy({ directory, names: ['dir'] }, renameTo),
      ]) {
        assert.equal(readlinkSync(join(out, renameTo, 'link')), 'file');
      }
    },
  );
}

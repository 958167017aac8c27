import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import type { Implementation } from '../../../../proto/rpc/index.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { Context } from '../../../context.ts';
import { LoginStore } from '../../../machine/logins.ts';
import { quietIo } from '../../../machine/testing/quiet-io.ts';
import { FakeManager } from '../../../testing/fake-manager.ts';
import { recheckBackups } from './backups.ts';

/** Runs the scripts that enter the repository in the directory with the host's name, and answers all others itself. */
const fakeSsh = `#!/bin/bash
[ "$1" != -G ] && [[ "$*" =~ node[12] ]] && IFS= read -rd '' script || exit 0
host=$BASH_REMATCH
sync() { :; }
case $script in
  *'cd repository'*) cd "$HOME/$host" && eval "$script" ;;
  *uname*) printf -- '--- tallship ---\\ninfo {"Swarm": {"NodeID": "%s"}}\\n' $host ;;
  *) printf -- '--- tallship ---\\nroot\\nroot\\n' ;;
esac`;

test('a resumed replacement goes on only once the copied backups have every intact original', async (t) => {
  const backups: Partial<Implementation<'Backups'>> = {
    GetBackups: async () => ({ repository: 'repository', servedBy: 'node2' }),
    VerifyBackups: async () => ({ errors: ['a pack is missing'] }),
  };
  const complete = new Proxy(backups, { get: (known, name) => Reflect.get(known, name) ?? assert.fail });
  const manager = await FakeManager.start({ backups: complete as Implementation<'Backups'> });
  const { directory } = manager;
  const stderr = new PassThrough({ encoding: 'utf8' });
  const io = { ...quietIo({ ...manager.env, HOME: directory, PATH: `${directory}:/usr/bin:/bin` }), stderr };
  const context = new Context(io);
  t.after(() => context.close());
  t.after(() => manager.stop());
  const pack = (host: string, text: string): string =>
    `${directory}/${host}/repository/data/00/${hash('sha256', text)}`;
  for (const host of ['node1', 'node2']) {
    manager.put('NODE', { id: host, description: { hostname: host } });
    const login = { endpoint: { kind: 'ssh', host }, sshOptions: [], context: 'default' } as const;
    new LoginStore(io).save({ ...login, nodeId: host, hostname: host });
    replaceFile(`${directory}/${host}/repository/config`, 'config');
    for (const text of ['node1', 'node2', 'lost']) replaceFile(pack(host, text), text === host ? text : 'damaged');
  }
  replaceFile(pack('node1', 'uncopied'), 'uncopied');
  writeFileSync(`${directory}/ssh`, fakeSsh, { mode: 0o755 });
  const recheck = (): Promise<void> => recheckBackups(context, 'repository', manager.all('NODE')[0] ?? assert.fail());

  // This `cp` stands for a disk that loses what is written to it.
  writeFileSync(`${directory}/cp`, '#!/bin/sh', { mode: 0o755 });
  await assert.rejects(recheck(), /is intact on node1, but not after a second copy to node2/);
  rmSync(`${directory}/cp`);
  await recheck();
  for (const text of ['node1', 'node2', 'uncopied']) assert.equal(readFileSync(pack('node2', text), 'utf8'), text);
  assert.match(String(stderr.read()), /warning: .* the originals on node1 cannot repair:\n {2}a pack is missing/);
  rmSync(`${directory}/node1/repository/config`);
  await assert.rejects(recheck(), /config: No such file/);
});

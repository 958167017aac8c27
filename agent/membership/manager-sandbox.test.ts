import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { giveDirectory, removeDirectory } from './manager-directories.ts';
import { ManagerSandbox } from './manager-sandbox.ts';
import { findManagerUser } from './manager-user.ts';

const user = { uid: 65523, gid: 65523 };
let root: string;
const at = (name: string): string => join(root, name);
const ownerOf = (name: string): number => fs.lstatSync(at(name)).uid;

function write(name: string, text = name): string {
  fs.mkdirSync(dirname(at(name)), { recursive: true });
  fs.writeFileSync(at(name), text, { mode: 0o600 });
  return at(name);
}

beforeEach(() => void (root = fs.mkdtempSync(join(tmpdir(), 'ts-sandbox-'))));
afterEach(() => fs.rmSync(root, { recursive: true, force: true }));

it("the manager's user is the installer's account or an unused ID, and never root", async () => {
  const find = (entries: Record<string, string>): Promise<object> =>
    findManagerUser(async (database, key) => entries[`${database} ${key}`] ?? '');
  assert.deepEqual(await find({}), user);
  assert.deepEqual(await find({ 'passwd tallship-manager': 'm:x:990:991::/:' }), { uid: 990, gid: 991 });
  await assert.rejects(find({ 'passwd tallship-manager': 'm:x:990:0::/:' }), /must not have root's/);
  await assert.rejects(find({ 'group 65523': 'staff:x:65523:' }), /belongs to staff; run `useradd/);
});

describe("the manager's directories", () => {
  it('are taken over from root, as are files that root restores later', async () => {
    fs.linkSync(write('state/raft/snapshot'), at('state/raft/old-snapshot'));
    await giveDirectory(at('state'), user);
    write('state/raft/restored');
    await giveDirectory(at('state'), user);
    for (const name of ['', 'raft', 'raft/snapshot', 'raft/restored']) assert.equal(ownerOf(`state/${name}`), user.uid);
  });

  it('do not lead root to other files through links', async () => {
    await giveDirectory(at('state'), user);
    fs.linkSync(write('other/hard'), at('state/hard'));
    fs.symlinkSync(write('other/file'), at('state/file'));
    fs.symlinkSync(at('other'), at('state/directory'));
    await giveDirectory(at('state'), user);
    fs.rmSync(at('state/hard'));
    fs.chownSync(at('state'), 0, 0);
    await assert.rejects(giveDirectory(at('state'), user), /state\/\w+ is a symbolic link/);
    await removeDirectory(at('state'));
    assert.deepEqual(['other', 'other/hard', 'other/file'].map(ownerOf), [0, 0, 0]);
  });
});

it('a link to another socket is not published as manager.sock', async (t) => {
  const file = write('agent/file');
  const files = { certificateFile: file, keyFile: file, rootFile: file, membershipFile: file };
  const paths = { ...files, socket: at('manager.sock'), stateDirectory: at('state'), busDirectory: at('bus') };
  const sandbox = new ManagerSandbox(paths, user);
  await sandbox.prepare();
  const other = createServer().listen(at('other.sock'));
  t.after(() => other.close());
  await once(other, 'listening');
  for (const link of [fs.symlinkSync, fs.linkSync]) {
    link(at('other.sock'), at('manager-files/socket/manager.sock'));
    assert.throws(() => sandbox.finishStartup(), /not a socket that tsmanager created/);
    assert.equal(fs.existsSync(paths.socket), false);
  }
});

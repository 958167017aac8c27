import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { Fleet, throwFailures } from './fleet.ts';
import type { Login } from './host.ts';
import { joinScript } from './provision.ts';
import { quietIo } from './testing/quiet-io.ts';

const directory = mkdtempSync(join(tmpdir(), 'ts-host-'));
after(() => rmSync(directory, { recursive: true }));

const password = `it's $ecret`;
/** A host with a noisy shell profile, where sudo needs a password and reads past it, as sudo-rs does. Every program logs its arguments. */
const programs = {
  ssh: `while [ "$1" != -- ]; do shift; done
    [ "$2" != unknown ] || { echo 'Host key verification failed.' >&2; exit 255; }
    shift 2; printf Welcome; exec sh -c "$*"`,
  id: 'echo admin',
  sudo: `[ "$2" = -S ] && read -r typed && [ "$typed" = "$EXPECTED" ] || { echo 'incorrect password' >&2; exit 1; }
    head -c 8192 >/dev/null; shift 4; exec "$@"`,
  tsctl: 'cat',
};
for (const [name, script] of Object.entries(programs)) {
  writeFileSync(join(directory, name), `#!/bin/sh\necho "$*" >>${directory}/arguments\n${script}\n`, { mode: 0o755 });
}

const loginTo = (host: string): Login => ({ endpoint: { kind: 'ssh', host }, sshOptions: [] });
const fleetWith = (given: string | undefined): Fleet =>
  new Fleet(quietIo({ PATH: `${directory}:/usr/bin:/bin`, EXPECTED: password, TALLSHIP_SUDO_PASSWORD: given }));

test('passes tokens, passwords and data on standard input only', async () => {
  await using fleet = fleetWith(password);
  const host = fleet.add(loginTo('vm1'));
  throwFailures(await fleet.connect('required'));
  assert.equal(await host.run(joinScript('TSTKN-1-abc', { nodes: [] }, [])), 'TSTKN-1-abc');
  assert.equal(await host.run('cat', ['a\0b\n', 'c']), 'a\0b\nc');
  const logged = readFileSync(join(directory, 'arguments'), 'utf8');
  assert.match(logged, /cluster join --token -/);
  assert.doesNotMatch(logged, /TSTKN|ecret|StrictHostKeyChecking/);
});

test("neither a stream nor a pipe has the output of the login's profile", async () => {
  await using fleet = fleetWith(password);
  const host = fleet.add(loginTo('vm1'));
  throwFailures(await fleet.connect('required'));
  const output = new PassThrough();
  const [streamed] = await Promise.all([text(output), host.stream('cat', ['--- tallship ---\na'], output)]);
  assert.equal(streamed, '--- tallship ---\na');
  await host.pipeTo('cat /bin/bash', host, 'cmp - /bin/bash');
  await assert.rejects(fleet.add(loginTo('unknown')).pipeTo('true', host, 'cat'), /unknown: Host key/);
});

for (const [given, reason] of [
  [undefined, /vm1: sudo needs a password/],
  ['wrong', /vm1: cannot become root: incorrect password/],
] as const) {
  test(`reports each host that it cannot use when the password is ${given}`, async () => {
    await using fleet = fleetWith(given);
    for (const name of ['vm1', 'unknown']) fleet.add(loginTo(name));
    const failures = await fleet.connect('required');
    assert.throws(() => throwFailures(failures), reason);
    assert.throws(() => throwFailures(failures), /unknown: SSH connection failed: Host key verification failed/);
  });
}

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

const run = promisify(execFile);

test("trusts the CAs in the host's trust store", async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'transport-test-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  const request =
    'req -x509 -newkey ed25519 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert';
  await run('openssl', request.split(' '), { cwd });
  const identity = { key: readFileSync(join(cwd, 'key')), cert: readFileSync(join(cwd, 'cert')) };
  const server = createServer(identity, (_, response) => response.end()).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  // A process reads the trust store once, so each attempt needs its own.
  const script = `
    const { Transport } = await import(${JSON.stringify(import.meta.resolve('./transport.ts'))});
    const transport = new Transport({}, true);
    const url = new URL('https://127.0.0.1:${(server.address() as AddressInfo).port}');
    console.log(await transport.send({ method: 'GET', url }).then(({ status }) => status, ({ code }) => code));
    transport.close();`;
  const attempt = async (env: NodeJS.ProcessEnv): Promise<string> =>
    (await run(process.execPath, ['-e', script], { env })).stdout.trim();
  assert.equal(await attempt({}), 'DEPTH_ZERO_SELF_SIGNED_CERT');
  assert.equal(await attempt({ SSL_CERT_FILE: join(cwd, 'cert') }), '200');
});

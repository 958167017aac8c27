import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { toAppError } from '../rpc/error.ts';
import { inOwnMounts } from '../testing/own-mounts.ts';
import { Transport } from './transport.ts';

const loseFirstSyn = `table ip distant {
  set seen { type inet_service; flags dynamic; }
  chain input {
    type filter hook input priority 0
    tcp dport 80 tcp sport != @seen add @seen { tcp sport } drop
  }
}
`;

if (inOwnMounts(import.meta.filename))
  test('without an IPv6 route, a dual-stack server is reached despite a lost packet', async (t) => {
    const cwd = mkdtempSync(join(tmpdir(), 'distant-test-'));
    t.after(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, 'hosts'), '127.0.0.1 distant.test\n2001:db8::1 distant.test\n');
    writeFileSync(join(cwd, 'rules'), loseFirstSyn);
    execFileSync('sh', ['-ec', 'ip link set lo up; mount --bind hosts /etc/hosts; nft -f rules'], { cwd });
    process.env['no_proxy'] = '*';
    const server = createServer((_, response) => response.end()).listen(80, '127.0.0.1');
    const transport = new Transport({}, true);
    t.after(() => [transport, server].forEach((one) => one.close()));
    await once(server, 'listening');
    const get = (url: string): Promise<string> =>
      transport.send({ method: 'GET', url: new URL(url) }).then(
        ({ status }) => String(status),
        (error: unknown) => toAppError(error).message,
      );
    assert.equal(await get('http://distant.test'), '200');
    assert.match(await get('http://distant.test:81'), /ECONNREFUSED 127.0.0.1:81; connect E\w+ 2001:db8::1:81/);
  });

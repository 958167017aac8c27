import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request as httpRequest, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { openImageStore } from '../image/index.ts';
import { tarOf } from '../image/testing/images.ts';
import { startRegistry } from '../image/testing/registry.ts';
import { eventually } from '../network/testing/lab.ts';
import { inOwnMounts } from '../../proto/testing/own-mounts.ts';
import { download } from './download.ts';
import { Transport } from '../../proto/http/transport.ts';

const tinyproxy = findProgram('tinyproxy');
const skip = skipUnless(tinyproxy, 'tinyproxy is not installed');
/** Loopback addresses are never proxied, so the test's own network namespace gets two others. */
const [server, proxy] = ['10.66.0.1', '10.66.0.2'];

if (skip) test('requests through a real proxy', { skip });
else if (inOwnMounts(import.meta.filename)) {
  test('downloads, uploads, pulls and pushes go through a real proxy unless no_proxy says otherwise', async (t) => {
    const cwd = mkdtempSync(join(tmpdir(), 'proxy-test-'));
    t.after(() => rmSync(cwd, { recursive: true }));
    const setup = `ip address add ${server} dev lo; ip address add ${proxy} dev lo
      openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -addext subjectAltName=IP:${server} -keyout key -out cert`;
    execFileSync('sh', ['-ec', setup], { cwd, stdio: 'pipe' });
    const [key, cert] = ['key', 'cert'].map((name) => readFileSync(join(cwd, name), 'utf8'));
    const answer: RequestListener = (request, response) => {
      if (request.url === '/moved') response.writeHead(302, { location: 'http://127.0.0.1/' }).end();
      else void text(request).then((body) => response.end(`${request.socket.remoteAddress}${body}`));
    };
    for (const [port, listener] of [
      [80, createServer(answer)],
      [443, createSecureServer({ key, cert }, answer)],
    ] as const) {
      await once(listener.listen(port, '0.0.0.0'), 'listening');
      t.after(() => listener.close());
    }
    writeFileSync(join(cwd, 'config'), `Port 3128\nListen 127.0.0.1\nBind ${proxy}\nBasicAuth me secret\nTimeout 60\n`);
    const child = spawn(tinyproxy ?? '', ['-d', '-c', 'config'], { cwd, stdio: 'ignore' });
    t.after(() => child.kill('SIGKILL'));
    const setProxy = (url: string, exceptions = ''): void => {
      Object.assign(process.env, { HTTP_PROXY: url, HTTPS_PROXY: url, NO_PROXY: exceptions, no_proxy: '' });
    };
    const transport = new Transport({ caCertificates: cert }, true);
    t.after(() => transport.close());
    const get = async (url: string): Promise<string> => text((await download(url)).body);
    const put = async (url: string): Promise<string> => {
      const request = { method: 'PUT', url: new URL(url), headers: { 'content-length': '6' } };
      return text((await transport.send({ ...request, body: Readable.from([' layer']) })).body);
    };

    setProxy('me:secret@127.0.0.1:3128');
    assert.equal(await eventually(() => get(`http://${server}/`)), proxy);
    for (const scheme of ['http', 'https']) assert.equal(await put(`${scheme}://${server}/`), `${proxy} layer`);
    assert.equal(await get(`http://${server}/moved`), '127.0.0.1');

    setProxy('me:wrong-password@127.0.0.1:3128');
    await assert.rejects(put(`https://${server}/`), ({ message }: Error) => {
      assert.match(message, /through the proxy 127\.0\.0\.1:3128/);
      return !message.includes('wrong-password');
    });

    setProxy('me:secret@127.0.0.1:3128', '10.66.0.0/24');
    assert.equal(await get(`http://${server}/`), server);
    assert.equal(await put(`https://${server}/`), `${server} layer`);

    const registry = await startRegistry(join(cwd, 'registry'));
    t.after(() => registry.stop());
    const clients = new Set<string | undefined>();
    const front = createServer((request, response) => {
      clients.add(request.socket.remoteAddress);
      const { method, headers, url } = request;
      request.pipe(
        httpRequest(`http://${registry.host}${url}`, { method, headers }, (reply) =>
          reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
        ),
      );
    });
    await once(front.listen(5000, server), 'listening');
    t.after(() => front.close());
    const registries = { registries: { [`${server}:5000`]: { insecure: true } } };
    for (const [exceptions, client] of [
      [`${server}:5001`, proxy],
      [`${server}:5000`, server],
    ] as const) {
      setProxy('me:secret@127.0.0.1:3128', exceptions);
      clients.clear();
      const reference = `${server}:5000/from-${client}`;
      const source = await openImageStore({ clock: systemClock, root: join(cwd, `source-${client}`), registries });
      const target = await openImageStore({ clock: systemClock, root: join(cwd, `target-${client}`), registries });
      const image = await source.import(Readable.from([tarOf([{ path: 'file', content: client }])]), { reference });
      await source.push(reference);
      assert.equal((await target.pull(reference)).id, image.id);
      await Promise.all([source.close(), target.close()]);
      assert.deepEqual([...clients], [client]);
    }
  });
}

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { after, before, describe, it } from 'node:test';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { fc } from '../../testing/fast-check.ts';
import { createRoot, createSigningRequest, issueCertificate, type KeyAndCertificate } from '../tls/certificates.ts';
import { directProtocol } from './direct.ts';
import { decodeFailure, encodeFrame, FrameReader, type Frame } from './direct-frames.ts';
import { connect, NotLeaderError, serve, serverName, TlsListener, type Credentials, type RpcServer } from '../index.ts';

describe('frames of a direct call', () => {
  const frame = fc
    .tuple(fc.constantFrom('method', 'message', 'end', 'failure'), fc.uint8Array({ maxLength: 40 }))
    .map(([kind, bytes]): Frame => ({ kind, bytes: Buffer.from(bytes) }));

  it('are the same however the connection cuts them', async () => {
    const lengths = fc.iterator(fc.integer({ min: 1, max: 30 }), { minLength: Infinity });
    const property = fc.property(fc.array(frame), lengths, (sent, cuts) => {
      const reader = new FrameReader(40);
      const found: Frame[] = [];
      let rest = Buffer.concat(sent.map(({ kind, bytes }) => encodeFrame(kind, bytes)));
      while (rest.length > 0) {
        const { value: length } = cuts.next();
        found.push(...reader.read(rest.subarray(0, length)));
        rest = rest.subarray(length);
      }
      assert.deepEqual(found, sent);
    });
    await fc.assert(property);
  });

  it('are refused when they are too large or none at all', () => {
    assert.throws(() => [...new FrameReader(3).read(encodeFrame('message', Buffer.alloc(4)))], /too large/);
    assert.throws(() => [...new FrameReader(3).read(Buffer.from('GET / HTTP/1.1'))], RangeError);
  });
});

describe('a server that takes direct calls', () => {
  let root: KeyAndCertificate;
  let manager: Credentials;
  let listener: TlsListener;
  let server: RpcServer;
  const taken: number[] = [];

  async function issue(role: 'manager' | 'worker'): Promise<Credentials> {
    const { key, signingRequest } = await createSigningRequest();
    const subject = { nodeId: role, role, clusterId: 'c1', nowMs: Date.now(), lifetimeMs: 3600_000 };
    return { key, certificate: await issueCertificate({ root, signingRequest, ...subject }), root: root.certificate };
  }

  before(async () => {
    root = await createRoot('c1', Date.now());
    manager = await issue('manager');
    listener = new TlsListener(manager);
    server = await serve({
      address: '127.0.0.1:0',
      listener,
      services: {
        Dispatcher: {
          async Session(stream) {
            for await (const { hello } of stream) {
              if (hello?.address === 'follower') throw new NotLeaderError('not the leader', '10.0.0.1:2377');
              const page = Buffer.from(hello?.address ?? '');
              await stream.write({ assignments: { feeds: [{ pages: [page, page] }] } });
            }
          },
          CheckClaim: async () => ({}),
          ShutDown: async () => ({}),
          AnnounceExit: async () => ({}),
          GetNetworkState: async () => ({}),
          AcceptTunnel: async () => undefined,
          Leave: async () => ({}),
          RenewLease: async () => ({}),
          FindAttachableNetwork: async () => ({}),
          async *FetchContent() {
            yield {};
          },
          ReplicateContent: async () => ({}),
        },
        RaftTransport: {
          async Stream(batches) {
            for await (const { epoch } of batches) taken.push(epoch);
            return { reason: 'that was all', offset: 0 };
          },
          SendSnapshot: async () => ({ reason: '', offset: 0 }),
          GetHistory: async () => ({}),
          Join: async () => ({ raftId: 1, epoch: 1, members: [] }),
        },
      },
      onError: () => undefined,
    });
  });

  after(() => server.stop(0));

  const addressOf = ({ port }: RpcServer): string => `127.0.0.1:${port}`;

  it('gives the answer when all requests have come, beside gRPC on the same port', async () => {
    const client = connect('RaftTransport', { address: addressOf(server), credentials: manager });
    const call = client.stream();
    for (let epoch = 1; epoch <= 1000; epoch += 1) await call.write({ epoch, messages: [Buffer.alloc(epoch)] });
    call.end();
    assert.equal((await call.answer).reason, 'that was all');
    assert.deepEqual(
      taken,
      Array.from({ length: 1000 }, (_, at) => at + 1),
    );
    assert.equal((await client.join({})).raftId, 1);
    client.close();
  });

  async function openSession(signal = new AbortController().signal) {
    const options = { address: addressOf(server), credentials: await issue('worker'), isDirect: true };
    return connect('Dispatcher', options).session({ signal });
  }

  it('streams responses in order until the handler returns', async () => {
    const session = await openSession();
    const sent = Array.from({ length: 200 }, (_, at) => 'x'.repeat(at * 100));
    const received = Array.fromAsync(session, ({ assignments }) => assignments?.feeds[0]?.pages[1]?.toString());
    for (const address of sent) await session.write({ hello: { address } });
    session.end();
    assert.deepEqual(await received, sent);
  });

  it('ends a stream with the error of its handler, its cancellation or a message over the limit', async () => {
    const redirected = await openSession();
    await redirected.write({ hello: { address: 'follower' } });
    await assert.rejects(Array.fromAsync(redirected), { code: 'unavailable', leader: '10.0.0.1:2377' });
    await assert.rejects(redirected.write({}), { leader: '10.0.0.1:2377' });

    await assert.rejects(Array.fromAsync(await openSession(AbortSignal.abort())), { code: 'cancelled' });

    const oversized = await openSession();
    oversized.write({ hello: { address: 'x'.repeat(5 * 2 ** 20) } }).catch(() => undefined);
    await assert.rejects(Array.fromAsync(oversized), { code: 'invalid' });
  });

  async function ask(frames: readonly Buffer[], options: ConnectionOptions = {}): Promise<string> {
    const { certificate: cert, key, root: ca } = manager;
    const target = { host: '127.0.0.1', port: server.port, servername: serverName, ALPNProtocols: [directProtocol] };
    const socket = connectTls({ ...target, cert, key, ca, ...options });
    for (const bytes of frames) socket.write(bytes);
    const [answer] = (await once(socket, 'data')) as [Buffer];
    socket.destroy();
    const [failure] = new FrameReader(1000).read(answer);
    return decodeFailure(failure?.bytes ?? Buffer.from('{}')).message;
  }

  it('tells a caller what is wrong, and takes nothing from it', async () => {
    const method = encodeFrame('method', Buffer.from('/tallship.v1.RaftTransport/Stream'));
    const message = encodeFrame('message', Buffer.from('noise'));
    const worker = await issue('worker');
    taken.length = 0;
    assert.match(await ask([message]), /malformed request/);
    assert.match(await ask([encodeFrame('method', Buffer.alloc(10_000))]), /malformed request/);
    assert.match(await ask([method, message]), /malformed request/);
    assert.match(await ask([encodeFrame('method', Buffer.from('/tallship.v1.RaftTransport/Join'))]), /unknown method/);
    assert.match(await ask([method], { cert: worker.certificate, key: worker.key }), /worker is not a manager/);
    assert.match(await ask([method], { cert: undefined, key: undefined }), /certificate/);
    const session = encodeFrame('method', Buffer.from('/tallship.v1.Dispatcher/Session'));
    assert.match(await ask([session], { cert: undefined, key: undefined }), /certificate/);
    assert.deepEqual(taken, []);
  });

  it('does not wait longer for a caller that says what it wants byte by byte', { timeout: 60_000 }, async (t) => {
    const { mock } = t;
    mock.timers.enable({ apis: ['setTimeout'] });
    const target = { host: '127.0.0.1', port: server.port, servername: serverName, ALPNProtocols: [directProtocol] };
    const socket = connectTls({ ...target, ca: manager.root }).resume();
    // The bytes keep coming for longer than the test may take, so a limit on idle time would never end the connection.
    const bytes = encodeFrame('method', Buffer.alloc(2000, '/')).values();
    const trickle = setInterval(() => socket.write(Buffer.of(bytes.next().value ?? 0)), 100);
    t.after(() => clearInterval(trickle));
    socket.on('error', () => undefined);
    // Sent when the server has taken the connection.
    await once(socket, 'session');
    mock.timers.tick(10_000);
    await new Promise((resolve) => socket.once('close', resolve));
  });

  it('shows renewed certificates to new connections, and speaks TLS 1.3 only as before', async () => {
    const renewed = await issue('manager');
    listener.renew(renewed);
    const options = { host: '127.0.0.1', port: server.port, servername: serverName, ca: manager.root };
    const socket = connectTls({ ...options, ALPNProtocols: [directProtocol] });
    await once(socket, 'secureConnect');
    assert.equal(
      socket.getPeerX509Certificate()?.fingerprint256,
      new X509Certificate(renewed.certificate).fingerprint256,
    );
    socket.destroy();
    const old = connectTls({ ...options, ALPNProtocols: [directProtocol], maxVersion: 'TLSv1.2' });
    await assert.rejects(once(old, 'secureConnect'), /protocol version/);
  });

  it('looks at the certificate each time, whatever the caller has shown before', async () => {
    const { certificate: cert, key, root: ca } = manager;
    const options = { host: '127.0.0.1', port: server.port, servername: serverName, ca };
    const first = connectTls({ ...options, cert, key });
    const [session] = (await once(first, 'session')) as [Buffer];
    first.destroy();
    const second = connectTls({ ...options, session });
    await once(second, 'secureConnect');
    assert.equal(second.isSessionReused(), false);
    second.destroy();
  });
});

/** Compares what an app received, what its client got, and what the agent reported. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import grpc from '@grpc/grpc-js';
import type { Browser, Page } from 'playwright-core';
import { systemClock } from '../../../proto/base/index.ts';
import type { IngressService } from '../../../proto/gen/tallship/v1/IngressService.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { skipUnless } from '../../../proto/testing/requirements.ts';
import { chromiumPath, launchBrowser } from '../../../proto/testing/browser.ts';
import { pollUntil, run } from '../../host/index.ts';
import { reload } from './runtime-api.ts';
import { certificateOf, configOf, serviceOf } from './testing/configs.ts';
import { grpcApp, httpApp, largeCookies, type App } from './testing/failing-apps.ts';
import { Reports, type Report } from './testing/reports.ts';
import { skip, TestNode } from './testing/test-node.ts';

const origin = 'https://127.0.0.1';
const trixie = '/var/cache/tallship-test/haproxy-trixie/bin';
const pollOptions = { periodMs: 20, timeoutMs: 60_000 };
const uploadBytes = 8 << 20;

interface Outcome extends Report {
  readonly received: number;
  readonly got: string;
}

/** Resolves with the body of a 200, another status, or `error`. Without `bytes`, it sends a GET. */
type Client = (path: string, bytes?: number) => Promise<string>;

/** Before HAProxy 3.0, the client of a request that is broken off may get any error. */
const failedOnce = { received: 1, service: '1 of 1', task: '1 of 1', failuresLogged: 1 };

function failed(got: string, line: string): Outcome {
  return { ...failedOnce, got, log: [line] };
}

function succeeded(got: string): Outcome {
  return { received: 1, got, service: '0 of 1', task: '0 of 1', failuresLogged: 0, log: ['POST 200'] };
}

function testProxy(directory: string | undefined): void {
  const { PATH } = process.env;
  const certificate = certificateOf('grpc.test', ['grpc.test', 'tls.test']);
  const keyPair = { private_key: Buffer.from(certificate.key), cert_chain: Buffer.from(certificate.chain) };
  const reported = { accessLog: true, canary: true };
  const site = (service: IngressService, app: App) => ({ service, app });
  const web = site(serviceOf('web', ['127.0.0.1'], reported), httpApp());
  const grpcSites = [
    site(
      serviceOf('grpc', ['grpc.test'], { ...reported, protocol: 'TASK_PROTOCOL_GRPC' }),
      grpcApp(grpc.ServerCredentials.createInsecure()),
    ),
    site(
      serviceOf('tls', ['tls.test'], { ...reported, protocol: 'TASK_PROTOCOL_HTTPS' }),
      grpcApp(grpc.ServerCredentials.createSsl(null, [keyPair])),
    ),
  ];
  let node: TestNode;
  let reports: Reports;
  let browser: Browser;
  let page: Page;
  let sent = 0;

  before(async () => {
    if (directory !== undefined) process.env['PATH'] = `${directory}:${PATH}`;
    node = await TestNode.create();
    reports = new Reports(node);
    const sites = [web, ...grpcSites];
    const services = [
      ...sites.map(({ service }) => service),
      serviceOf('home', ['127.0.0.1/home', '127.0.0.1/favicon.ico']),
    ];
    const servers = [(await node.startTask('home', 'home')).server];
    for (const { service, app } of sites) servers.push(await node.listen(service.id, 'task', app.server));
    await node.proxy.apply(configOf({ services, servers, certificates: [certificate] }));
    await reports.start(services);
    browser = await launchBrowser();
    page = await browser.newPage({ ignoreHTTPSErrors: true });
    await page.goto(`${origin}/home`);
  });
  after(async () => {
    process.env['PATH'] = PATH;
    await browser.close();
    await reports[Symbol.asyncDispose]();
    await node[Symbol.asyncDispose]();
  });

  /** `isReused` sends another request on the connection first. */
  function curl(version: string, isReused: boolean): Client {
    return async (path, bytes) => {
      const [body, cookies] = [join(node.directory, 'body'), join(node.directory, 'cookies')];
      writeFileSync(body, Buffer.alloc(bytes ?? 0));
      writeFileSync(cookies, path.startsWith('/session/') ? `cookie: ${largeCookies.join('; ')}` : '');
      const common = ['-sk', '--noproxy', '*', version];
      const first = isReused ? [...common, '-o', '/dev/null', `${origin}/home`, '--next'] : [];
      const data = bytes === undefined ? [] : ['-H', 'expect:', '--data-binary', `@${body}`];
      const args = [...first, ...common, ...data, '-H', `@${cookies}`, '-w', ' %{http_code}', origin + path];
      const { code, stdout } = await run('curl', args, { timeoutMs: 60_000 });
      const status = stdout.slice(-3);
      if (Number(status) > 200) return status;
      return code === 0 ? stdout.slice(0, -4) : 'error';
    };
  }

  const clients: Record<string, Client> = {
    'HTTP/1.1': curl('--http1.1', false),
    'HTTP/1.1 on a reused connection': curl('--http1.1', true),
    'HTTP/2': curl('--http2', false),
    Chromium: (path, bytes) =>
      page.evaluate(
        ([url, size]) =>
          fetch(url, {
            signal: AbortSignal.timeout(60_000),
            ...(size === undefined ? {} : { method: 'POST', body: new Blob([new Uint8Array(size)]) }),
          })
            .then((response) => (response.ok ? response.text() : String(response.status)))
            .catch(() => 'error'),
        [path, bytes] as const,
      ),
  };

  /** Compares the fields that `expected` has. Counters and logs may lag behind the response. */
  async function expectOutcome(
    { service, app }: typeof web,
    path: string,
    send: () => Promise<string>,
    expected: Partial<Outcome>,
  ): Promise<void> {
    const reading = await reports.read();
    const earlier = await reports.since(reading, service, path);
    app.received.length = 0;
    const got = await send();
    let actual = {};
    await pollUntil(systemClock, pollOptions, async () => {
      const report = await reports.since(reading, service, path);
      const received = app.received.filter((one) => one === path).length;
      const outcome = {
        ...report,
        log: report.log.slice(earlier.log.length),
        failuresLogged: report.failuresLogged - earlier.failuresLogged,
        received,
        got,
      };
      actual = Object.fromEntries(Object.entries(outcome).filter(([key]) => key in expected));
      return isDeepStrictEqual(actual, expected);
    });
    assert.deepEqual(actual, expected);
  }

  function testHttp(name: string, behavior: string, bytes: number | undefined, expected: Partial<Outcome>): void {
    for (const [clientName, client] of Object.entries(clients)) {
      test(`${clientName}: ${name}`, () => {
        const path = `/${behavior}/${++sent}`;
        return expectOutcome(web, path, () => client(path, bytes), expected);
      });
    }
  }

  /** Sends one message. Resolves with the answers, the status and the trailer `sum`. */
  async function call(
    host: string,
    path: string,
    use: (stream: grpc.ClientDuplexStream<string, string>) => unknown,
  ): Promise<string> {
    const options = {
      'grpc.ssl_target_name_override': host,
      'grpc.default_authority': host,
      'grpc.enable_http_proxy': 0,
    };
    const client = new grpc.Client('127.0.0.1:443', grpc.credentials.createSsl(keyPair.cert_chain), options);
    const stream = client.makeBidiStreamRequest<string, string>(path, (text) => Buffer.from(text), String);
    const answers: string[] = [];
    const ended = new Promise<grpc.StatusObject>((resolve) => stream.on('status', resolve));
    stream
      .on('data', (text) => answers.push(text))
      .on('error', () => undefined)
      .write('a');
    await use(stream);
    const { code, metadata } = await ended;
    client.close();
    return [...answers, grpc.status[code], ...metadata.get('sum')].join(' ');
  }

  function testGrpc(name: string, behavior: string, use: Parameters<typeof call>[2], expected: Partial<Outcome>): void {
    for (const one of grpcSites) {
      const [host, path] = [`${one.service.id}.test`, `/${behavior}/call`];
      test(`gRPC to ${host}: ${name}`, () => expectOutcome(one, path, () => call(host, path, use), expected));
    }
  }

  testHttp('a large upload succeeds', 'ok', uploadBytes, succeeded('ok'));
  testHttp('the app hangs up after a POST', 'hang-up', 10, failed('502', 'POST 502'));
  testHttp('the app crashes after a POST', 'crash', 10, failed('502', 'POST 502'));
  testHttp('the app crashes after a large upload', 'crash', uploadBytes, failed('502', 'POST 502'));
  testHttp('the app crashes before it reads a body', 'crash-in-upload', 50_000, failed('502', 'POST 502'));
  testHttp('the app crashes during an upload', 'crash-in-upload', uploadBytes, failedOnce);
  testHttp('the app rejects an upload without reading it', 'reject', uploadBytes, { received: 1 });
  testHttp('the app crashes during its response', 'crash-in-response', 10, failedOnce);
  testHttp('a POST does not meet an idle connection that closes', 'close-idle', 10, succeeded('ok'));
  testHttp('a GET survives an idle connection that closes', 'close-idle', undefined, {
    received: 1,
    got: 'ok',
    service: '0 of 1',
    log: ['GET 200'],
  });
  testHttp('the app hangs up on every GET', 'hang-up', undefined, { got: '502', service: '1 of 1', log: ['GET 502'] });
  testHttp('a response has 64 KiB of headers', 'login', 10, succeeded('ok'));
  testHttp('a request has 64 KiB of headers', 'session', 10, succeeded('ok'));

  const converse = async (stream: grpc.ClientDuplexStream<string, string>): Promise<void> => {
    await once(stream, 'data');
    stream.end('b');
  };
  testGrpc('messages flow both ways, and trailers follow', 'echo', converse, succeeded('a b OK 1'));
  testGrpc('the app returns an error', 'refuse', (stream) => stream.end(), {
    ...succeeded('NOT_FOUND'),
    log: ['POST 204'],
  });
  for (const behavior of ['hang-up', 'crash']) {
    testGrpc(`${behavior} after a call`, behavior, (stream) => stream.end(), failed('UNAVAILABLE', 'POST 502'));
    testGrpc(`${behavior} while the client streams`, behavior, () => undefined, { ...failedOnce, got: 'UNAVAILABLE' });
  }
  for (const { service, app } of grpcSites) {
    test(`gRPC to ${service.id}.test: the app learns that a call was cancelled`, async () => {
      const receives = (text: string): Promise<boolean> =>
        pollUntil(systemClock, pollOptions, () => app.received.includes(text));
      const got = await call(
        `${service.id}.test`,
        '/stall/call',
        (stream) => (stream.end(), receives('/stall/call').then(() => stream.cancel())),
      );
      assert.deepEqual([got, await receives('cancelled /stall/call')], ['CANCELLED', true]);
    });
  }

  describe('with a response timeout of one second', () => {
    before(async () => {
      const { current } = await node.workers();
      const config = readFileSync(node.files.config, 'utf8');
      writeFileSync(node.files.config, config.replace('timeout server 15m', 'timeout server 1s'));
      await reload(node.files, pollOptions.timeoutMs);
      await pollUntil(systemClock, pollOptions, async () => {
        const reading = await reports.read().catch(() => undefined);
        return reading !== undefined && reading.pid !== current;
      });
    });
    testHttp('the app stalls', 'stall', 10, failed('504', 'POST 504'));
    testGrpc('the app stalls', 'stall', (stream) => stream.end(), failed('UNAVAILABLE', 'POST 504'));
  });
}

if (inOwnMounts(import.meta.filename)) {
  const skipAll = skip || skipUnless(chromiumPath, 'needs chromium');
  describe("this host's HAProxy", { skip: skipAll }, () => testProxy(undefined));
  const skipTrixie = skipAll || skipUnless(existsSync(trixie), 'run test/install-programs');
  describe("Debian 13's HAProxy", { skip: skipTrixie }, () => testProxy(trixie));
}

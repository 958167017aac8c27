/**
 * Runs on the lab's router, in the test's directory. It relays ACME requests to Pebble and visits the site, and the test controls it through
 * `control.sock`.
 */
import { readFileSync } from 'node:fs';
import { createServer as createControl } from 'node:http';
import { Agent, createServer, request, type RequestOptions } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import { WebSocket } from 'ws';

export interface Report {
  /** The orders that were placed before the first certificate was downloaded. */
  orders: number;
  /** The address of the first manager that finalizes an order. It gets no answer to that before `/release`. */
  stalled: string;
  requests: number;
  failures: string[];
  /** By address: what it answered last, and the serial number of its certificate. */
  seen: Record<string, { release: string; serial: string; atMs: number }>;
  /** WebSockets that are open, the messages that they got, and those that the app has closed properly. */
  open: number;
  messages: number;
  closed: number;
}

const [host = '', ...addresses] = process.argv.slice(2);
const report: Report = {
  orders: 0,
  stalled: '',
  requests: 0,
  failures: [],
  seen: {},
  open: 0,
  messages: 0,
  closed: 0,
};
let isIssued = false;
let isReleased = false;
const tls = { cert: readFileSync('api.pem'), key: readFileSync('api.key') };
const fail = (what: string): number => report.failures.push(`${new Date().toISOString()} ${what}`);

createServer(tls, (incoming, response) => {
  const { url: path = '', method, headers } = incoming;
  isIssued ||= path.startsWith('/certZ');
  if (path === '/order-plz' && !isIssued) report.orders += 1;
  if (path.startsWith('/finalize-order') && !isReleased) {
    report.stalled ||= incoming.socket.remoteAddress ?? '';
    if (report.stalled === incoming.socket.remoteAddress) return;
  }
  const outgoing = request(
    { host: '127.0.0.1', port: 14000, rejectUnauthorized: false, path, method, headers },
    (answer) => answer.pipe(response.writeHead(answer.statusCode ?? 0, answer.headers)),
  );
  incoming.pipe(outgoing.on('error', () => response.destroy()));
}).listen(14443, '0.0.0.0');

/** A POST, which no proxy may repeat once it has been sent. */
function visit(address: string, options: RequestOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    const outgoing = request({ ...options, host: address, method: 'POST' }, (response) => {
      const socket = response.socket as TLSSocket;
      const serial = socket.getPeerCertificate().serialNumber;
      // Certificates last only seconds here, and the test must not depend on how fast a busy machine renews them.
      if (!socket.authorized && String(socket.authorizationError) !== 'CERT_HAS_EXPIRED')
        reject(new Error(String(socket.authorizationError)));
      text(response).then((release) => {
        if (response.statusCode !== 200) return reject(new Error(`HTTP ${response.statusCode}`));
        if (options.agent === false) report.seen[address] = { release, serial, atMs: Date.now() };
        return resolve();
      }, reject);
    });
    outgoing.on('timeout', () => outgoing.destroy(new Error('timeout'))).on('error', reject);
    outgoing.end('order');
  });
}

async function keepVisiting(address: string, options: RequestOptions): Promise<never> {
  for (; ; await sleep(options.agent === false ? 250 : 20)) {
    await visit(address, options).catch((error: unknown) => fail(`${address}: ${String(error)}`));
    report.requests += 1;
  }
}

function keepSocket(address: string, options: Pick<RequestOptions, 'ca' | 'servername'>): void {
  const socket = new WebSocket(`wss://${address}/`, { ...options, headers: { host } });
  socket.on('open', () => {
    report.open += 1;
    const timer = setInterval(() => socket.send('ping'), 100);
    socket.on('close', () => ((report.open -= 1), clearInterval(timer)));
  });
  socket.on('message', () => (report.messages += 1));
  socket.on('error', (error) => fail(`WebSocket to ${address}: ${error.message}`));
  socket.on('close', (code) => {
    if (code === 1001) report.closed += 1;
    else fail(`WebSocket to ${address} closed with ${code}`);
    setTimeout(() => keepSocket(address, options), code === 1001 ? 0 : 500);
  });
}

createControl(({ url }, response) => {
  isReleased ||= url === '/release';
  const trust = url === '/' ? undefined : { ca: readFileSync('root.pem'), servername: host, rejectUnauthorized: false };
  const options = { ...trust, headers: { host }, timeout: 30_000 };
  for (const address of url === '/load' ? addresses : []) {
    const pooled = new Agent({ keepAlive: true });
    for (const agent of [pooled, pooled, false]) void keepVisiting(address, { ...options, agent });
    keepSocket(address, { ...trust });
  }
  // New connections only, and none waits long for a host that is gone.
  if (url === '/poll')
    setInterval(
      () => void visit(addresses[0] ?? '', { ...options, agent: false, timeout: 2000 }).catch(() => undefined),
      100,
    );
  response.end(JSON.stringify(report));
}).listen('control.sock');

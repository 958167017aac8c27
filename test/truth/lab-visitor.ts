/**
 * The visitor, the writer and the notification target, as a program for the lab's router. Its argument is the control directory, whose file
 * `proxies` lists the hosts to use. It appends each result to the file `attempts` there, and ends when `proxies` is deleted.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { mainAddress } from '../../deploy/lab/plan.ts';
import { alertsPort, domains, type LabAttempt } from './lab-stack.ts';
import type { Host } from './plan.ts';

const [directory = ''] = process.argv.slice(2);
const timeoutMs = 5000;
const slowMs = 1000;

function send(host: Host, service: keyof typeof domains, row?: number): void {
  const startMs = performance.now();
  let [isConnected, isDone] = [false, false];
  const finish = (status: number | undefined): void => {
    if (isDone) return;
    isDone = true;
    const isServed = status !== undefined && (service === 'auth' ? status < 500 : status === 200);
    const result = isServed ? (performance.now() - startMs > slowMs ? 'slow' : 'ok') : 'failed';
    const attempt: LabAttempt = { subject: isConnected ? service : host, result, row };
    appendFileSync(join(directory, 'attempts'), `${JSON.stringify(attempt)}\n`);
  };
  const path = row === undefined ? '/' : `/?${row}`;
  const options = { host: mainAddress(host), path, headers: { host: domains[service] }, agent: false };
  request({ ...options, signal: AbortSignal.timeout(timeoutMs) }, (response) => finish(response.resume().statusCode))
    .on('socket', (socket) => socket.once('connect', () => (isConnected = true)))
    .on('error', () => finish(undefined))
    .end();
}

/** Asks for a page that does not exist. A scanner is no visitor, so its result is not recorded. */
function scan(host: Host, page: number): void {
  const options = { host: mainAddress(host), path: `/admin-${page}.php`, headers: { host: domains.web }, agent: false };
  request({ ...options, signal: AbortSignal.timeout(timeoutMs) }, (response) => response.resume())
    .on('error', () => undefined)
    .end();
}

createServer((incoming, response) => {
  incoming.resume();
  response.writeHead(existsSync(join(directory, 'alerts-fail')) ? 500 : 200).end();
}).listen(alertsPort);

// Of seven requests, four read a page, two write a row, and one goes to `auth`. Seven is prime, so each kind meets each proxy.
let turn = 0;
setInterval(() => {
  if (!existsSync(join(directory, 'proxies'))) process.exit(0);
  const proxies = JSON.parse(readFileSync(join(directory, 'proxies'), 'utf8')) as Host[];
  turn += 1;
  const host = proxies[turn % proxies.length] ?? 'h1';
  send(host, turn % 7 === 0 ? 'auth' : 'web', [2, 5].includes(turn % 7) ? turn : undefined);
  if (existsSync(join(directory, 'scanner'))) scan(host, turn);
}, 125);

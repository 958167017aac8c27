import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { eventually } from '../cluster.ts';
import { domain } from './external-services.ts';

const periodMs = 200;
const requestMsMax = 10_000;
/** Shorter gaps between writes also occur without a reboot. */
const pauseMsMin = 1000;

export interface TrafficReport {
  readonly pages: number;
  /** Of requests for the page that needs no database. */
  readonly failures: readonly string[];
  /** The gaps between acknowledged writes. */
  readonly pausesMs: readonly number[];
}

/** Sends one request over HTTPS, through the balancer in the user's home directory. Returns the status and the body, or the error. */
export async function visit(
  home: string,
  path: string,
  { method = 'GET', timeoutMs = requestMsMax }: { readonly method?: string; readonly timeoutMs?: number } = {},
): Promise<string> {
  const connection = {
    socketPath: join(home, 'balancer.sock'),
    ca: readFileSync(join(home, 'root.pem')),
    agent: false,
  };
  const sent = request({ ...connection, host: domain, method, path, signal: AbortSignal.timeout(timeoutMs) }).end();
  // An error after the headers also fails the body.
  sent.on('error', () => undefined);
  try {
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return `${response.statusCode} ${await text(response)}`;
  } catch (error) {
    return String(error);
  }
}

/** Visits the tutorial's app over HTTPS, through the balancer. No request is repeated. */
export class Traffic {
  /** The paths whose rows the app has acknowledged. */
  readonly acknowledged: string[] = [];
  readonly #home: string;
  #writeCount = 0;

  constructor(home: string) {
    this.#home = home;
  }

  /** Returns whether the write was acknowledged. */
  async write(): Promise<boolean> {
    const path = `/row-${(this.#writeCount += 1)}`;
    const isStored = /^200 Hello, visitor \d+\n$/.test(await visit(this.#home, path));
    if (isStored) this.acknowledged.push(path);
    return isStored;
  }

  async during(action: () => Promise<unknown>): Promise<TrafficReport> {
    const report = { pages: 0, failures: [] as string[], pausesMs: [] as number[] };
    let writtenAtMs = performance.now();
    const write = async (): Promise<boolean> => {
      if (!(await this.write())) return false;
      const gapMs = Math.round(performance.now() - writtenAtMs);
      if (gapMs >= pauseMsMin) report.pausesMs.push(gapMs);
      writtenAtMs = performance.now();
      return true;
    };
    const read = async (): Promise<void> => {
      const sentAt = new Date().toISOString();
      const answer = await visit(this.#home, '/health');
      report.pages += 1;
      if (answer !== '200 ok\n') report.failures.push(`${sentAt} ${answer.slice(0, 80)}`);
    };
    const requests: Promise<unknown>[] = [];
    const timer = setInterval(() => requests.push(read(), write()), periodMs);
    try {
      await action();
      await eventually('the database takes writes', write);
    } finally {
      clearInterval(timer);
      await Promise.all(requests);
    }
    return report;
  }
}

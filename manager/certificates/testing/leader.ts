import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { TestContext } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { createLog, systemClock, type Clock, type Running } from '../../../proto/base/index.ts';
import type { HttpChallenge } from '../../../proto/gen/tallship/v1/HttpChallenge.ts';
import type { IngressSpec } from '../../../proto/gen/tallship/v1/IngressSpec.ts';
import {
  certificateStatus,
  type Certificate,
  type CertificateStatus,
} from '../../../proto/model/routes/certificates.ts';
import { ingressSettingsId, ingressSettingsOf } from '../../../proto/model/routes/ingress-settings.ts';
import type { CallContext } from '../../../proto/rpc/index.ts';
import { certificatesService } from '../../api/routes/certificates.ts';
import { createMemoryStore } from '../../store/index.ts';
import { Authority } from '../authority.ts';
import type { DnsHookPorts } from '../dns-hook.ts';
import { startIssuer } from '../index.ts';
import type { Internet } from './internet.ts';

export const callContext: CallContext = {
  peer: 'local',
  signal: AbortSignal.any([]),
  metadata: { get: () => [] } as unknown as CallContext['metadata'],
  address: '',
};

export async function listen(t: TestContext, address: string, listener: RequestListener): Promise<void> {
  const server = createServer(listener);
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(80, address), 'listening');
}

export async function until(what: string, holds: () => unknown): Promise<void> {
  for (const endMs = Date.now() + 60_000; !holds(); await pause(10)) assert.ok(Date.now() < endMs, `timeout: ${what}`);
}

/** An issuer whose date can jump. Its nodes are h2, h3 and h4 at 127.0.0.2 and so on, of which only h2 has a proxy. h4 is a worker. */
export class Leader {
  readonly clock: Clock = {
    now: () => Date.now() + this.#offsetMs,
    after: (delayMs, callback) => systemClock.after(delayMs / this.speed, callback),
  };
  readonly store = createMemoryStore({ now: () => this.clock.now() });
  readonly api = certificatesService(this.store, () => this.clock.now());
  /** Shortens the timers. */
  speed = 1;
  isServing = true;
  /** Whether a connected node never acknowledges. */
  hasHungNode = false;
  #offsetMs = 0;
  #served: readonly HttpChallenge[] = [];
  #running: Running | undefined;
  #hookSteps: DnsHookPorts['hookSteps'] = { run: () => assert.fail('there is no hook') };

  static async start(t: TestContext, internet: Internet, hookSteps?: DnsHookPorts['hookSteps']): Promise<Leader> {
    const leader = new Leader();
    if (hookSteps !== undefined) leader.#hookSteps = hookSteps;
    internet.requests.length = internet.replaced.length = 0;
    internet.intercept = undefined;
    await leader.store.update((tx) => {
      tx.create('CLUSTER', { id: 'c', formatVersion: 4 });
      for (const number of [2, 3, 4]) {
        const [id, address] = [`h${number}`, `127.0.0.${number}`];
        tx.create('NODE', {
          id,
          spec: { role: number < 4 ? 'MANAGER' : 'WORKER' },
          description: { hostname: id },
          status: { state: 'READY', address },
        });
      }
    });
    const constraints = ['node.hostname!=h4'];
    await leader.configure({ acmeDirectory: internet.directory, acmeCa: internet.tls.cert, constraints });
    t.after(() => leader.#running?.stop());
    await Promise.all([listen(t, '127.0.0.2', leader.proxy), leader.elect()]);
    return leader;
  }

  readonly proxy: RequestListener = ({ url }, response) => {
    const challenge = this.#served.find(({ token }) => url === `/.well-known/acme-challenge/${token}`);
    response.writeHead(challenge === undefined ? 404 : 200).end(challenge?.response);
  };

  /** Waits for the next millisecond first, because only settings that are newer than a failure end its backoff. */
  async configure(fields: Partial<IngressSpec>): Promise<void> {
    const calledAtMs = this.clock.now();
    await until('the next millisecond', () => this.clock.now() > calledAtMs);
    const spec = { ...ingressSettingsOf(this.store.view()), ...fields };
    await this.store.update((tx) => tx.put('INGRESS_SETTINGS', { id: ingressSettingsId, spec }));
  }

  /** Starts a new term, at that time if one is given. */
  async elect(atMs?: number): Promise<void> {
    await this.#running?.stop();
    if (atMs !== undefined) this.#offsetMs = atMs - Date.now();
    const { store, clock } = this;
    // A challenge that the issuer does not wait for is never served.
    const applied = async (_: number, signal: AbortSignal): Promise<void> => {
      await pause(30);
      const issuances = store.view().list('ISSUANCE');
      this.#served = issuances.flatMap(({ challenges }) => challenges);
      if (this.hasHungNode) await pause(600_000, undefined, { signal });
    };
    const nodes = () => [{ nodeId: 'h2', connected: true, status: { serving: this.isServing } }];
    const nextChange = (signal: AbortSignal): Promise<void> => pause(10, undefined, { signal });
    const log = createLog({ component: 'certificates', level: 'error' });
    const proxies = { applied, nodes, nextChange };
    this.#running = startIssuer({ store, clock, log, hookSteps: this.#hookSteps, proxies });
  }

  /** Moves the date without an election. */
  skip(durationMs: number): void {
    this.#offsetMs += durationMs;
  }

  async revoke({ chain }: Certificate): Promise<void> {
    const authority = new Authority(ingressSettingsOf(this.store.view()), this.store, this.clock);
    await (await authority.connect(callContext.signal)).client.revokeCertificate(chain);
    authority.close();
  }

  status(host: string): CertificateStatus {
    return certificateStatus(this.store.view(), host, this.clock.now());
  }

  /** Waits for a certificate other than `old`. */
  async certificate(host: string, old?: Certificate): Promise<Certificate> {
    const find = (): Certificate | undefined => this.store.view().get('CERTIFICATE', `acme/${host}`);
    await until(`a certificate for ${host}`, () => find() !== undefined && find()?.chain !== old?.chain).catch(() =>
      assert.fail(JSON.stringify(this.status(host))),
    );
    return find() ?? assert.fail();
  }

  async error(host: string): Promise<string> {
    await until(`an error for ${host}`, () => this.status(host).error);
    return this.status(host).error;
  }
}

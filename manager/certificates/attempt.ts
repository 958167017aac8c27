/** One attempt to get a domain's certificate: the DNS check, and then the order. */
import { randomBytes } from 'node:crypto';
import { untilAborted } from '../../proto/base/index.ts';
import type { HttpChallenge } from '../../proto/gen/tallship/v1/HttpChallenge.ts';
import { certificateId, isPublicAuthority, type Issuance } from '../../proto/model/routes/certificates.ts';
import {
  dnsHookFor,
  ingressSettingsId,
  ingressSettingsOf,
  isIngressNode,
} from '../../proto/model/routes/ingress-settings.ts';
import { oneLine } from '../../proto/base/text/one-line.ts';
import { clusterVersion, type Transaction, type View } from '../store/index.ts';
import { AttemptError } from './attempt-error.ts';
import type { Authority } from './authority.ts';
import { checkDns } from './dns-check.ts';
import { confirmed, type DnsVerdict, type Probe } from './dns-verdict.ts';
import { completeOrder } from './order.ts';
import { parseCertificate, type ParsedCertificate } from './parse.ts';
import { afterFailure, attemptTimeMs, checkDelayMs, renewalTimeMs, type Failure } from './plan.ts';
import { renewalIdOf } from './renewal-info.ts';
import { addTxtRecord, type TxtRecordPorts } from './txt-records.ts';

export interface AttemptPorts extends TxtRecordPorts {
  readonly proxies: {
    /** Resolves once every connected ingress node serves the state that the store had at `version`. */
    applied(version: number, signal: AbortSignal): Promise<void>;
    nextChange(signal: AbortSignal): Promise<void>;
    nodes(): readonly { nodeId: string; connected: boolean; status: { serving: boolean } }[];
  };
}

/** How long an attempt waits for the proxies to serve a challenge, so that a hung node or a failed proxy cannot hold it up for longer. */
const publishMsMax = 10_000;
const errorLengthMax = 1000;

/**
 * Starts an issuance with a new challenge for the DNS check. It replaces any record from another ACME directory, whose backoff does not
 * apply.
 */
export function beginIssuance(tx: Transaction, host: string, directory: string): void {
  const random = (): string => randomBytes(16).toString('hex');
  const token = random();
  const forced = tx.get('ISSUANCE', host)?.forced ?? false;
  tx.put('ISSUANCE', { id: host, directory, forced, challenges: [{ token, response: `${token}.${random()}` }] });
}

export class Attempt {
  readonly #ports: AttemptPorts;
  readonly #authority: Authority;
  readonly #issuance: Issuance;
  readonly #signal: AbortSignal;
  /** The name of the DNS hook for a DNS-01 challenge, or undefined for HTTP-01. */
  readonly #hook: string | undefined;
  /** Why the publication of the DNS-01 challenge's TXT record could not be confirmed. */
  #txtDoubt = '';

  constructor(ports: AttemptPorts, authority: Authority, issuance: Issuance, signal: AbortSignal) {
    this.#ports = ports;
    this.#authority = authority;
    this.#issuance = issuance;
    this.#signal = signal;
    this.#hook = dnsHookFor(issuance.id, ingressSettingsOf(ports.store.view()));
  }

  /** Checks DNS, and orders the certificate if an order is due. Returns the delay until the next attempt. */
  async run(): Promise<number> {
    const { store, clock, log } = this.#ports;
    const issuance = this.#issuance;
    const settingsAtMs = store.view().get('INGRESS_SETTINGS', ingressSettingsId)?.updatedAtMs ?? 0;
    const timeOf = (verdict: DnsVerdict): number => attemptTimeMs(issuance, verdict, settingsAtMs, clock.now());
    // If the last DNS check found no problem, skip the check until the order's backoff ends, because a new check cannot shorten that
    // backoff.
    if (issuance.doubt === '' && timeOf(confirmed) > clock.now()) return timeOf(confirmed) - clock.now();
    // Abandon the check on abort, so that the end of the leader's term does not wait for a slow DNS server.
    const found = await untilAborted(this.#check(), this.#signal);
    const doubt = oneLine(found.doubt, errorLengthMax);
    const verdict = { ...found, doubt };
    const nextAttemptAtMs = timeOf(verdict);
    if (nextAttemptAtMs > clock.now()) {
      // Store the DNS problem as the error only if no order has failed, because the error of a failed order also has the authority's
      // reason.
      if (issuance.failures === 0 && issuance.error !== doubt) await this.#patch({ error: doubt, nextAttemptAtMs });
      return Math.min(nextAttemptAtMs - clock.now(), checkDelayMs(issuance, clock.now()));
    }
    if (doubt !== '') log.warn({ domain: issuance.id, doubt }, 'ordering a certificate although DNS is unconfirmed');
    await this.#order().then(
      (certificate) => this.#succeed(certificate),
      (error: unknown) => this.#fail(error, verdict),
    );
    return 0;
  }

  async #check(): Promise<DnsVerdict> {
    if (this.#hook !== undefined) return confirmed;
    const { store, clock, proxies } = this.#ports;
    const { id: host, challenges, version, directory } = this.#issuance;
    const [challenge] = challenges;
    await this.#untilServed(version);
    if (!proxies.nodes().some(({ status }) => status.serving))
      return { isWrong: true, doubt: 'no ingress node runs its proxy; see `tsctl ingress inspect`' };
    const { skipDnsCheck, proxyProtocol: usesProxyProtocol } = ingressSettingsOf(store.view());
    if (challenge === undefined || skipDnsCheck) return confirmed;
    const nodeAt = (address: string): Probe['node'] => nodeWithAddress(store.view(), address);
    const usesHostsFile = !isPublicAuthority(directory);
    return checkDns({ host, challenge, usesHostsFile, usesProxyProtocol, nodeAt, clock, signal: this.#signal });
  }

  async #order(): Promise<ParsedCertificate> {
    const { clock } = this.#ports;
    const { id: host } = this.#issuance;
    const { chain, key } = await completeOrder(this.#issuance, {
      connection: await this.#authority.connect(this.#signal),
      clock,
      signal: this.#signal,
      save: (order) => this.#patch(order),
      challengeType: this.#hook === undefined ? 'http-01' : 'dns-01',
      publish: (challenge) => this.#publish(challenge),
      replaces: await this.#replacedId(),
    });
    try {
      const certificate = parseCertificate(chain, key, clock.now());
      if (!certificate.names.includes(host)) throw new Error(`it is not for ${host}`);
      return certificate;
    } catch (error) {
      const text = `the authority sent an unusable certificate: ${messageOf(error)}`;
      throw new AttemptError({ text, isRefusal: true });
    }
  }

  async #publish(challenge: HttpChallenge): Promise<void> {
    const [hook, issuance] = [this.#hook, this.#issuance];
    if (hook === undefined)
      await this.#untilServed(await this.#patch({ challenges: [...issuance.challenges.slice(0, 1), challenge] }));
    else this.#txtDoubt = await addTxtRecord(this.#ports, issuance, { hook, value: challenge.response }, this.#signal);
  }

  /** Returns the renewal ID of the certificate that this order replaces. The ID is optional, so any failure gives undefined. */
  async #replacedId(): Promise<string | undefined> {
    const { id: host, directory } = this.#issuance;
    const old = this.#ports.store.view().get('CERTIFICATE', certificateId('acme', host));
    if (old?.directory !== directory) return undefined;
    return this.#authority
      .renewalInfoUrl(this.#signal)
      .then((url) => url && renewalIdOf(old.chain))
      .catch(() => undefined);
  }

  async #succeed({ startsAtMs, ...certificate }: ParsedCertificate): Promise<void> {
    const { id: host, directory } = this.#issuance;
    await this.#ports.store.update((tx) => {
      const renewAtMs = renewalTimeMs(startsAtMs, certificate.expiresAtMs, tx.nowMs);
      const obtainedAtMs = clusterVersion(tx.view) < 4 ? 0 : tx.nowMs;
      tx.put('CERTIFICATE', { ...certificate, id: certificateId('acme', host), directory, renewAtMs, obtainedAtMs });
      const txtRecords = tx.get('ISSUANCE', host)?.txtRecords ?? [];
      if (txtRecords.length === 0) tx.remove('ISSUANCE', host);
      else tx.put('ISSUANCE', { id: host, directory, txtRecords });
    });
    this.#ports.log.info({ domain: host, issuer: certificate.issuer }, 'obtained a certificate');
  }

  async #fail(error: unknown, verdict: DnsVerdict): Promise<void> {
    this.#signal.throwIfAborted();
    const failure: Failure =
      error instanceof AttemptError ? error.failure : { text: messageOf(error), isRefusal: false };
    const text = oneLine([this.#txtDoubt, failure.text].filter(Boolean).join('; '), errorLengthMax);
    const hookError = oneLine(failure.hookError ?? '', errorLengthMax);
    const { id: host } = this.#issuance;
    await this.#ports.store.update((tx) => {
      const issuance = tx.get('ISSUANCE', host);
      if (issuance !== undefined)
        tx.patch('ISSUANCE', host, afterFailure(issuance, { ...failure, text, hookError }, verdict, tx.nowMs));
    });
    this.#ports.log.warn({ domain: host, error: text }, 'cannot obtain a certificate');
  }

  #patch(fields: Partial<Issuance>): Promise<number> {
    return this.#ports.store.update((tx) => tx.patch('ISSUANCE', this.#issuance.id, fields));
  }

  /**
   * Waits, up to `publishMsMax`, until the proxies serve this version of the store. It first waits for a proxy to start and for nodes to
   * reconnect, as after the first domain's deploy or an election.
   */
  async #untilServed(version: number): Promise<void> {
    const { store, clock, proxies } = this.#ports;
    const isReady = (nodes = proxies.nodes()): boolean =>
      nodes.some(({ status }) => status.serving) &&
      nodes.every(({ nodeId, connected }) => connected || store.view().get('NODE', nodeId)?.status.state !== 'READY');
    const timeout = new AbortController();
    const cancel = clock.after(publishMsMax, () => timeout.abort());
    const signal = AbortSignal.any([this.#signal, timeout.signal]);
    try {
      while (!isReady()) await proxies.nextChange(signal);
      await proxies.applied(version, signal);
    } catch (error) {
      if (!timeout.signal.aborted) throw error;
    } finally {
      cancel();
    }
  }
}

function nodeWithAddress(view: View, address: string): Probe['node'] {
  const owners = view
    .list('NODE')
    .filter(({ status, description }) => status.address === address || description.addresses.includes(address));
  const ingress = owners.find((node) => isIngressNode(node, ingressSettingsOf(view)));
  const node = ingress ?? owners[0];
  return node && { name: node.description.hostname, isIngress: ingress !== undefined };
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** A certificate authority outside the cluster. It speaks just enough ACME, and asks for no proof of a domain. */
import 'reflect-metadata';
import { createPrivateKey, webcrypto } from 'node:crypto';
import * as x509 from '@peculiar/x509';
import type { Clock } from '../../../proto/base/index.ts';
import type { Site, SiteResponse } from '../machine/network.ts';

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const dayMs = 24 * 3_600_000;
const newKeys = (): Promise<webcrypto.CryptoKeyPair> =>
  webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);

async function issue(domain: string, publicKey: x509.PublicKeyType, nowMs: number): Promise<string> {
  const certificate = await x509.X509CertificateGenerator.create({
    subject: `CN=${domain}`,
    issuer: 'CN=Test CA',
    notBefore: new Date(nowMs - dayMs),
    notAfter: new Date(nowMs + 90 * dayMs),
    signingAlgorithm: algorithm,
    publicKey,
    signingKey: (await newKeys()).privateKey,
    extensions: [new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: domain }])],
  });
  return `${certificate.toString('pem')}\n`;
}

/** A certificate for 90 days and its key, as a user buys them. */
export async function buyCertificate(domain: string, clock: Clock): Promise<{ chain: string; key: string }> {
  const { publicKey, privateKey } = await newKeys();
  const der = Buffer.from(await webcrypto.subtle.exportKey('pkcs8', privateKey));
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }).export({ format: 'pem', type: 'pkcs8' });
  return { chain: await issue(domain, publicKey, clock.now()), key: String(key) };
}

/** Issues certificates for one domain. Its directory is at any path that has no other meaning. */
export function acmeAuthority(domain: string, clock: Clock): Site {
  let chain = '';
  return async ({ url: { origin, pathname }, body }) => {
    const reply = (status: number, value: object): SiteResponse => ({
      status,
      headers: { 'content-type': 'application/json', 'replay-nonce': 'nonce', location: `${origin}${pathname}/1` },
      body: JSON.stringify(value),
    });
    const order = { authorizations: [], finalize: `${origin}/finalize`, certificate: `${origin}/certificate` };
    switch (pathname) {
      case '/account':
        return reply(201, { status: 'valid' });
      case '/order':
        return reply(201, { ...order, status: 'ready' });
      case '/finalize': {
        const { csr } = JSON.parse(Buffer.from(JSON.parse(body).payload, 'base64url').toString()) as { csr: string };
        chain = await issue(
          domain,
          new x509.Pkcs10CertificateRequest(Buffer.from(csr, 'base64url')).publicKey,
          clock.now(),
        );
        return reply(200, { ...order, status: 'valid' });
      }
      case '/certificate':
        return { status: 200, body: chain };
      default:
        return reply(200, {
          newNonce: `${origin}/nonce`,
          newAccount: `${origin}/account`,
          newOrder: `${origin}/order`,
        });
    }
  };
}

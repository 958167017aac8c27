import { X509Certificate } from 'node:crypto';

/** Roots are valid for 20 years, so one that ends before this time was created by a clock that was years behind. */
const earliestEndMs = Date.UTC(2040, 0);

/**
 * Returns the cluster's roots in the form that a TLS library must get as its `ca`. A root that was created while the clock was wrong may
 * not be valid at the right time, and the nodes cannot agree on another root while they cannot connect. In RFC 5280 (6.1.1), a trust anchor
 * is only a name and a key, but OpenSSL and Go also check its dates. Neither checks its signature, so the dates of such a root are widened
 * in this copy. Join tokens and trust digests refer to the original. The dates of the nodes' certificates are still checked.
 */
export function trustAnchorsOf(roots: string, nowMs = Date.now()): string {
  return roots.replaceAll(/(?<=-----BEGIN CERTIFICATE-----)[^-]+/g, (body) => {
    const der = Buffer.from(body, 'base64');
    const dates = datesOf(der);
    if (dates === undefined) return body;
    const startsLater = dates.fromMs > nowMs;
    const hasEnded = dates.toMs < Math.min(nowMs, earliestEndMs);
    if (!startsLater && !hasEnded) return body;
    const [from, to] = [encodeTime(dates.fromMs), encodeTime(dates.toMs)];
    const offset = der.indexOf(from + to, 0, 'latin1');
    if (offset === -1) return body;
    // Each new time has the length of the one that it replaces, so no other byte of the certificate moves.
    if (startsLater) der.write(encodeTime(0, dates.fromMs), offset, 'latin1');
    if (hasEnded) der.write(encodeTime(lastUtcTimeMs), offset + from.length, 'latin1');
    return `\n${der.toString('base64').replaceAll(/.{1,64}/g, '$&\n')}`;
  });
}

/** Returns undefined for a damaged certificate, which the TLS library then reports. */
function datesOf(der: Buffer): { fromMs: number; toMs: number } | undefined {
  try {
    const { validFrom, validTo } = new X509Certificate(der);
    return { fromMs: Date.parse(validFrom), toMs: Date.parse(validTo) };
  } catch {
    return undefined;
  }
}

const lastUtcTimeMs = Date.UTC(2050, 0) - 1000;

/** Encodes a time in DER, with the type that RFC 5280 (4.1.2.5) requires for `typeOfMs`: UTCTime through 2049, and GeneralizedTime after it. */
function encodeTime(timeMs: number, typeOfMs = timeMs): string {
  const digits = new Date(timeMs).toISOString().slice(0, 19).replaceAll(/\D/g, '');
  return typeOfMs > lastUtcTimeMs ? `\x18\x0f${digits}Z` : `\x17\x0d${digits.slice(2)}Z`;
}

/** Matches the DER encoding of a certificate's validity: a sequence of two times, each a UTCTime or a GeneralizedTime (RFC 5280, 4.1.2.5). */
// oxlint-disable-next-line no-control-regex
const validity = /(\x30[\x1e\x20\x22](?:\x17\x0d|\x18\x0f))(\d{12,14})(Z(?:\x17\x0d|\x18\x0f))(\d{12,14})Z/;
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
    const original = Buffer.from(body, 'base64').toString('latin1');
    const widened = original.replace(validity, (_, head: string, from: string, middle: string, to: string) => {
      const start = timeOf(from) > nowMs ? '19700101000000'.slice(-from.length) : from;
      const end = timeOf(to) < Math.min(nowMs, earliestEndMs) ? '20491231235959'.slice(-to.length) : to;
      return `${head}${start}${middle}${end}Z`;
    });
    if (widened === original) return body;
    const encoded = Buffer.from(widened, 'latin1').toString('base64');
    return `\n${encoded.replaceAll(/.{1,64}/g, '$&\n')}`;
  });
}

/** Parses `YYYYMMDDhhmmss`, or `YYMMDDhhmmss` for the years from 1950 to 2049. */
function timeOf(digits: string): number {
  const century = digits.length === 14 ? '' : digits < '50' ? '20' : '19';
  return Date.parse(`${century}${digits}`.replace(/(....)(..)(..)(..)(..)(..)/, '$1-$2-$3T$4:$5:$6Z'));
}

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface Pem {
  readonly cert: string;
  readonly key: string;
}

export interface PemOptions {
  /** Default: self-signed. */
  readonly issuer?: Pem;
  readonly extensions?: readonly string[];
  readonly days?: number;
  /** The argument of `-newkey`. */
  readonly key?: string;
}

/** A new key and certificate from OpenSSL. `names` is the subjectAltName. */
export function makePem(commonName: string, names: string, options: PemOptions = {}): Pem {
  const { issuer, extensions = [], days = 90, key } = options;
  const cwd = mkdtempSync(join(tmpdir(), 'tallship-pem-'));
  try {
    if (issuer !== undefined) writeFileSync(join(cwd, 'issuer'), issuer.cert + issuer.key);
    const words = [
      ...`req -x509 -nodes -keyout key -out cert -days ${days} -subj /CN=${commonName}`.split(' '),
      ...`-newkey ${key ?? 'ec -pkeyopt ec_paramgen_curve:P-256'}`.split(' '),
      ...(issuer === undefined ? [] : ['-CA', 'issuer']),
      ...[...(names === '' ? [] : [`subjectAltName=${names}`]), ...extensions].flatMap((one) => ['-addext', one]),
    ];
    execFileSync('openssl', words, { cwd, stdio: 'pipe' });
    return { cert: readFileSync(join(cwd, 'cert'), 'utf8'), key: readFileSync(join(cwd, 'key'), 'utf8') };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

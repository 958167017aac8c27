import { execFileSync } from 'node:child_process';
import type { IngressCertificate } from '../../../../proto/gen/tallship/v1/IngressCertificate.ts';
import type { IngressConfig } from '../../../../proto/gen/tallship/v1/IngressConfig.ts';
import type { IngressService } from '../../../../proto/gen/tallship/v1/IngressService.ts';

export function configOf(parts: Partial<IngressConfig>): IngressConfig {
  const settings = { trustedBalancers: [], proxyProtocol: false };
  return { settings, services: [], servers: [], certificates: [], challenges: [], ...parts };
}

/** Each route is `host[/path]`. */
export function serviceOf(id: string, routes: readonly string[], more: Partial<IngressService> = {}): IngressService {
  const parsed = routes.map((route) => ({ host: route.replace(/\/.*/s, ''), path: /\/.*/s.exec(route)?.[0] ?? '' }));
  const options = { https: true, redirect: true, sticky: false, accessLog: false, stripPrefix: false, canary: false };
  return { id, name: id, stack: '', routes: parsed, ...options, ...more };
}

/** Self-signed, with `id` as its common name. */
export function certificateOf(id: string, hosts: string[], keyType = 'ec'): IngressCertificate {
  const curve = keyType === 'ec' ? ['-pkeyopt', 'ec_paramgen_curve:P-256'] : [];
  const names = `subjectAltName=${hosts.map((host) => `DNS:${host}`).join()}`;
  const args = ['req', '-x509', '-nodes', '-newkey', keyType, ...curve, '-subj', `/CN=${id}`, '-addext', names];
  const pem = execFileSync('openssl', [...args, '-keyout', '-'], { encoding: 'utf8', stdio: 'pipe' });
  const split = pem.indexOf('-----BEGIN CERTIFICATE');
  return { id, hosts, key: pem.slice(0, split), chain: pem.slice(split) };
}

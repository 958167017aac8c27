import {
  certificateName,
  certificateStatus,
  httpsHosts,
  isHttpsHost,
  servedCertificate,
  sourceOf,
  type Certificate,
} from '../../../proto/model/routes/certificates.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import type { ChangeEvent, View } from '../../store/index.ts';
import { need, suggest, timeText, unknown, type Check } from '../check.ts';

/** Detects domains whose certificate cannot be obtained or renewed. Its subjects are domain names. */
export const certificateFailed: Check = {
  kind: 'certificate-failed',
  // Wait ten minutes before notifying, because DNS records are often set just after the deploy, and the first retry usually succeeds.
  delayMs: (_, state) => (state === 'ok' ? 0 : 600_000),
  subjects: (view) => httpsHosts(view.routedServices()),
  affected: (event, view) => (event.kind === 'ISSUANCE' ? [event.object.id] : affectedHosts(event, view)),
  judge(view, host, { nowMs }) {
    if (!isHttpsHost(view, host)) return { state: 'removed', cause: 'the domain no longer needs a certificate' };
    const { state, source, error } = certificateStatus(view, host, nowMs);
    if (source === 'own') return { state: 'ok', cause: 'the domain has your own certificate' };
    if (state === 'unavailable') return { state: 'removed', cause: error };
    if (error === '')
      return view.get('ISSUANCE', host) === undefined && source !== ''
        ? { state: 'ok', cause: 'the domain has a valid certificate' }
        : unknown;
    const title = `the certificate of ${host} cannot be ${source === '' ? 'obtained' : 'renewed'}`;
    const remedy = suggest('ingress cert renew', host);
    const scope = { serviceIds: view.routedServices(host).map(({ id }) => id), isCritical: source === '' };
    return { state: 'failing', description: { object: host, title, cause: error, remedy, ...scope } };
  },
};

/** Detects certificates that are about to expire. Its subjects are certificates, so a wildcard is reported once for all its domains. */
export const certificateExpiring: Check = {
  kind: 'certificate-expiring',
  // Wait a minute before notifying, because a domain that is deployed again after a pause has its old certificate until the renewal is
  // done.
  delayMs: (_, state) => (state === 'ok' ? 0 : 60_000),
  subjects: (view) => view.list('CERTIFICATE').map(({ id }) => id),
  affected(event, view) {
    if (event.kind === 'CERTIFICATE' && sourceOf(event.object) === 'own')
      return [event.object.id, ...certificateExpiring.subjects(view)];
    if (event.kind === 'CERTIFICATE') return [event.object.id];
    return affectedHosts(event, view).flatMap((host) => servedCertificate(view, host)?.id ?? []);
  },
  judge(view, id, { nowMs }) {
    const certificate = view.get('CERTIFICATE', id);
    if (certificate === undefined) return { state: 'removed', cause: 'the certificate was removed' };
    const { expiresAtMs, renewAtMs } = certificate;
    const isOwn = sourceOf(certificate) === 'own';
    const warnAtMs = isOwn ? renewAtMs : (renewAtMs + expiresAtMs) / 2;
    if (nowMs < warnAtMs) return { state: 'ok', cause: 'the certificate was replaced', expiresAtMs: warnAtMs };
    const serviceIds = usersOf(view, certificate);
    if (serviceIds.length === 0) return { state: 'removed', cause: 'the certificate is no longer served' };
    const object = certificateName(certificate);
    const hasExpired = nowMs >= expiresAtMs;
    const title = `the certificate ${object} ${hasExpired ? 'expired' : 'expires'} at ${timeText(expiresAtMs)}`;
    const cause = isOwn
      ? 'it is your own, so it is not renewed for you; get a new one, save it as fullchain.pem and its key as privkey.pem, and add it'
      : 'it has not been renewed in time';
    const remedy = isOwn
      ? suggest('ingress cert add', '--name', object, '--key', 'privkey.pem', 'fullchain.pem')
      : suggest('ingress cert renew', object);
    const needs = [need('certificate', object)];
    const description = { object, title, cause, remedy, needs, serviceIds, isCritical: hasExpired };
    if (!hasExpired) return { state: 'failing', description, expiresAtMs };
    // The entry's age counts from the expiry, and targets that were warned hear of the expiry at once.
    const wasWarned = view.get('PROBLEM', `${certificateExpiring.kind}/${id}`) !== undefined;
    return {
      state: 'failing',
      description: { ...description, sinceMs: expiresAtMs },
      ...(wasWarned && { delayMs: 0 }),
    };
  },
};

function affectedHosts({ kind, object, previous }: ChangeEvent, view: View): string[] {
  if (kind === 'SERVICE')
    return [object, previous].flatMap((one) => (one && domainOf(one)?.routes.map(({ host }) => host)) ?? []);
  if (kind === 'CERTIFICATE' && sourceOf(object) === 'acme') return [certificateName(object)];
  return kind === 'CERTIFICATE' || kind === 'INGRESS_SETTINGS' ? httpsHosts(view.routedServices()) : [];
}

/** The IDs of the services whose domains are served with this certificate. */
function usersOf(view: View, certificate: Certificate): string[] {
  const services = view.routedServices(sourceOf(certificate) === 'own' ? undefined : certificateName(certificate));
  const hosts = httpsHosts(services).filter((host) => servedCertificate(view, host) === certificate);
  return [...new Set(hosts.flatMap((host) => view.routedServices(host).map(({ id }) => id)))];
}

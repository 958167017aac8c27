import assert from 'node:assert/strict';
import { test } from 'node:test';
import { whyUnavailable } from '../../proto/model/certificates.ts';
import { defaultAcmeDirectory } from '../../proto/model/ingress-settings.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { parseRetryAfter } from './authority.ts';
import { afterFailure, attemptTimeMs, checkDelayMs, isDue, renewalTimeMs } from './plan.ts';

const minuteMs = 60_000;
const fresh = decode('Issuance', encode('Issuance', {}));

/** The minutes at which the authority is asked, if every attempt fails and the check's doubt is given by the time. */
function attempts(isRefusal: boolean, doubtAt: (minute: number) => string, minutes: number): number[] {
  const times: number[] = [];
  for (let [issuance, minute] = [fresh, 0]; minute < minutes; minute += 1) {
    const [doubt, nowMs] = [doubtAt(minute), minute * minuteMs];
    if (attemptTimeMs(issuance, doubt, 0, nowMs) > nowMs) continue;
    issuance = { ...issuance, ...afterFailure(issuance, { text: '', isRefusal }, doubt, nowMs) };
    times.push(minute);
  }
  return times;
}

test('refusals back off, and changing DNS answers cause at most four attempts an hour in the long run', () => {
  assert.deepEqual(
    attempts(true, () => '', 1300),
    [0, 2, 6, 14, 30, 62, 126, 254, 510, 870, 1230],
  );
  assert.deepEqual(attempts(true, String, 70), [0, 1, 2, 10, 25, 40, 55]);
  assert.deepEqual(attempts(false, () => '', 60).slice(-3), [26, 41, 56]);
});

test('a back-off that was stored under a wrong date is void', () => {
  const issuance = { ...fresh, ...afterFailure(fresh, { text: '', isRefusal: true }, '', 1e12) };
  assert.equal(attemptTimeMs(issuance, '', 0, 1e9), 0);
});

test('DNS is checked every two seconds at first, and every minute later', () => {
  assert.deepEqual([checkDelayMs(fresh, 0), checkDelayMs(fresh, 1e9)], [2000, minuteMs]);
});

test('a backdated certificate is not due at once', () => {
  assert.equal(renewalTimeMs(-60 * minuteMs, 3 * minuteMs, 0), 2 * minuteMs);
});

test('production replaces staging at once, and staging replaces production only when it is due', () => {
  const staging = 'https://acme-staging-v02.api.letsencrypt.org/directory';
  const from = (directory: string) => decode('Certificate', encode('Certificate', { directory, renewAtMs: 10 }));
  assert.equal(isDue(from(staging), defaultAcmeDirectory, 0), true);
  assert.deepEqual(
    [0, 10].map((nowMs) => isDue(from(defaultAcmeDirectory), staging, nowMs)),
    [false, true],
  );
});

test('Retry-After has seconds or a date, and is bounded', () => {
  const headers = ['2', 'Thu, 01 Jan 1970 00:01:00 GMT', '9'.repeat(30), 'soon', undefined];
  assert.deepEqual(
    headers.map((header) => parseRetryAfter(header, 1000)),
    [3000, 60_000, 691_201_000, undefined, undefined],
  );
});

test('only a private authority is asked for a private name, and none for a wildcard', () => {
  for (const host of ['localhost', 'nas', 'app.localhost', 'a.b.test', 'db.internal', 'shop.example.org']) {
    assert.match(whyUnavailable(host, defaultAcmeDirectory) ?? '', /is not a public domain/);
    assert.equal(whyUnavailable(host, 'https://ca.internal/acme'), undefined);
  }
  for (const host of ['test.org', 'myexample.org', 'shop.latest'])
    assert.equal(whyUnavailable(host, defaultAcmeDirectory), undefined);
  assert.match(whyUnavailable('*.shop.org', 'https://ca.internal/acme') ?? '', /wildcard/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxyFor } from './proxy.ts';

const cases: readonly (readonly [noProxy: string, direct: string, proxied: string])[] = [
  ['', 'localhost:5000 127.8.0.1 [::1] [::ffff:127.0.0.1]', 'example.test 10.0.0.1'],
  ['*', 'example.test 10.0.0.1 [fd00::1]', ''],
  [' Example.TEST ,,', 'example.test a.b.example.test:5000', 'badexample.test example.test.other'],
  ['.a.test,*.b.test', 'x.a.test x.b.test', 'a.test b.test'],
  ['a.test:443,b.test:5000', 'a.test x.b.test:5000', 'a.test:5000 b.test'],
  ['10.1.2.3/8,192.0.2.1,192.0.2.2:5000', '10.9.9.9:1 192.0.2.1:7 192.0.2.2:5000', '11.0.0.1 192.0.2.2 [fd00::1]'],
  ['fd00::/16,fd01:0::1,[fd02::1]:5000', '[fd00::9] [fd01::1]:1 [fd02::1]:5000', '[fd02::1] 10.0.0.1'],
  ['bücher.test', 'xn--bcher-kva.test', 'bucher.test'],
  ['10.0.0.0/99,:80,.0.1,::/0', '[fd00::1]', '10.0.0.1 a.test'],
];

for (const [noProxy, direct, proxied] of cases) {
  test(`no_proxy="${noProxy}"`, () => {
    const proxyOf = (host: string): string | undefined =>
      proxyFor(new URL(`https://${host}`), { https_proxy: 'proxy.test:3128', no_proxy: noProxy })?.href;
    for (const host of direct.split(' ')) assert.equal(proxyOf(host), undefined, host);
    for (const host of proxied.split(' ').filter(Boolean)) assert.equal(proxyOf(host), 'http://proxy.test:3128/', host);
  });
}

test('each scheme has its own variable, and upper case wins unless it is empty', () => {
  const url = new URL('http://a.test');
  assert.equal(proxyFor(url, { HTTPS_PROXY: 'secure' }), undefined);
  assert.equal(proxyFor(url, { HTTP_PROXY: 'upper', http_proxy: 'lower' })?.host, 'upper');
  assert.equal(proxyFor(url, { HTTP_PROXY: '', http_proxy: 'lower' })?.host, 'lower');
});

test('an unusable proxy is an error that leaves out its password', () => {
  assert.throws(() => proxyFor(new URL('http://a.test'), { HTTP_PROXY: 'ftp://me:secret@proxy' }), {
    message: "the agent's HTTP_PROXY is not a valid http:// or https:// URL",
  });
});

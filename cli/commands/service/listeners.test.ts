import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withDefaults } from '../../client/defaults.ts';
import { isStatedIn, portProblemOf } from '../../../proto/model/health/port-problem.ts';
import { toListening } from '../../../proto/model/network/observation.ts';

const ports = [{ targetPort: 80 }, { targetPort: 53, protocol: 'UDP' as const }];
const web = { spec: withDefaults('ServiceSpec', { name: 'shop_web', ports }) };
const logs = 'see `tsctl service logs shop_web`';

test('a port that is open on any other address than localhost is no problem', () => {
  const listeners = [true, false].map((loopback) => ({ port: 80, loopback }));
  assert.equal(portProblemOf(web, toListening(listeners), 0), undefined);
});

test('a server on localhost is reported at once', () => {
  const problem = portProblemOf(web, toListening([{ port: 80, loopback: true }]), 0);
  assert.match(problem?.text ?? '', /port 80 only at localhost.*0\.0\.0\.0$/);
  assert.equal(problem?.isCertain, true);
});

test('a closed port is certain only once the server has had time to start', () => {
  assert.deepEqual(portProblemOf(web, toListening([]), 3000), {
    text: `nothing listens on container port 80 yet; unless it is still starting, ${logs}`,
    ports: [80],
    isCertain: false,
  });
  assert.deepEqual(portProblemOf(web, toListening([{ port: 8080, loopback: false }]), 90_000), {
    text: `nothing listens on container port 80; it listens on port 8080; correct the container port in \`ports\`, or ${logs}`,
    ports: [80],
    isCertain: true,
  });
});

test('the advice names each place that states the closed port', () => {
  const placesOf = (more: object, published: typeof ports = []): string | undefined => {
    const labels = { 'tallship.domain': 'shop.test,api.shop.test', ...more };
    const spec = withDefaults('ServiceSpec', { name: 'shop_web', labels, ports: published });
    return /correct (.*), or/.exec(
      portProblemOf({ spec }, toListening([{ port: 8080, loopback: false }]), 0)?.text ?? '',
    )?.[1];
  };
  const [label, inPorts] = ['the label tallship.domain.port', 'the container port in `ports`'];
  for (const value of ['80', '80,api.shop.test=8080']) assert.equal(placesOf({ 'tallship.domain.port': value }), label);
  assert.equal(placesOf({ 'tallship.domain.port': '80' }, ports), `${label} and ${inPorts}`);
  assert.equal(placesOf({}, ports), inPorts);
});

test('a closed port is not stated again after a cause that names it', () => {
  const problem = portProblemOf(web, toListening([{ port: 8080, loopback: false }]), 90_000) ?? assert.fail();
  const causes = ['the proxy cannot connect to port 80: connection refused', 'nothing listens on port 8000', ''];
  assert.deepEqual(
    causes.map((cause) => isStatedIn(cause, problem)),
    [true, false, false],
  );
});

test('ports that are opened on demand are no problem, and do not hide one', () => {
  const ports = [
    { protocol: 'TCP', publishedPort: 21, targetPort: 21 },
    { protocol: 'TCP', publishedPort: 30_000, targetPort: 30_000, count: 10 },
  ] as const;
  const ftp = { spec: withDefaults('ServiceSpec', { name: 'ftp', ports: [...ports] }) };
  assert.equal(portProblemOf(ftp, toListening([{ port: 21, loopback: false }]), 90_000), undefined);
  assert.deepEqual(portProblemOf(ftp, toListening([{ port: 2121, loopback: false }]), 90_000)?.ports, [21]);
});

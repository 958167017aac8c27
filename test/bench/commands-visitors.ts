/** The parts of the benchmark `commands` in which the app has visitors. They have no peer, because Swarm has no domains. */
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { certificateOf } from '../../agent/ingress/proxy/testing/configs.ts';
import { exec, hostNames, mainAddress, routerName } from '../../deploy/lab/index.ts';
import { deployArguments, timeCommand, webServer } from './commands-app.ts';
import { interleaved } from './comparison.ts';
import { quantile } from './samples.ts';
import { boxImage, type System } from './two-systems.ts';

interface Settings {
  readonly rounds: number;
  readonly monitorSeconds: number;
}

interface Counts {
  readonly requests: number;
  readonly failed: number;
}

/** Stops a visitor, and returns the HTTP status of each of its requests. The status of a request without an answer is `000`. */
type StopVisitor = () => Promise<string[]>;

const port = 8080;
const rates = [
  { name: 'none', perMinute: 0 },
  { name: 'one request in two seconds', perMinute: 30 },
  { name: 'ten requests a second', perMinute: 600 },
];

const domainOf = (stack: string): string => `${stack}.example.test`;

async function addCertificate(system: System, stack: string): Promise<void> {
  const { chain, key } = certificateOf(domainOf(stack), [domainOf(stack)]);
  writeFileSync(`${system.root('h1')}/run/site.pem`, chain + key);
  // Nothing listens here, so no certificate authority is reached.
  await timeCommand(system, ['ingress', 'configure', '--acme-directory', 'https://127.0.0.1:1/directory']);
  await timeCommand(system, ['ingress', 'cert', 'add', '/run/site.pem']);
}

function site(stack: string, release: number, policy: object): object {
  const labels = { 'tallship.domain': domainOf(stack), 'tallship.domain.port': '80' };
  return { ...webServer(release), deploy: { replicas: 3, labels, update_config: policy } };
}

function domainTarget(stack: string, host: string): string[] {
  return ['--resolve', `${domainOf(stack)}:443:${mainAddress(host)}`, `https://${domainOf(stack)}/?[1-1000000]`];
}

/** Sends requests from outside the cluster, one at a time and without retries. */
async function startVisitor({ lab }: System, perMinute: number, target: readonly string[]): Promise<StopVisitor> {
  // Standard error is not buffered, so no status is lost when curl is stopped.
  const curl = ['curl', '-sk', '-m5', '-o/dev/null', '--rate', `${perMinute}/m`, '-w', '%{stderr}%{http_code}\n'];
  const start = '"$@" >/dev/null 2>"$(mktemp -p /run)" </dev/null & echo $!';
  const pid = (await exec(lab, routerName, ['sh', '-c', start, 'sh', ...curl, ...target])).trim();
  const stop = 'cat /proc/$0/fd/2 && kill $0';
  return async () => (await exec(lab, routerName, ['sh', '-c', stop, pid])).trim().split('\n');
}

function countOf(statuses: readonly string[]): Counts {
  return { requests: statuses.length, failed: statuses.filter((status) => status !== '200').length };
}

/**
 * Times a good release of a site with each rate of visitors. Each rate has a site of its own, whose visitors arrive `historySeconds` before
 * the first release, because a release is compared with its predecessor.
 */
export async function timeReleases(
  system: System,
  settings: Settings & { readonly historySeconds: number },
): Promise<void> {
  const deploy = (stack: string, release: number): Promise<number> => {
    const web = site(stack, release, { monitor: `${settings.monitorSeconds}s` });
    return timeCommand(system, deployArguments(system, stack, { web }));
  };
  const sites = rates.map((rate, at) => ({ ...rate, stack: `site${at}`, seconds: new Array<number>() }));
  for (const { stack } of sites) await addCertificate(system, stack);
  await Promise.all(sites.map(({ stack }) => deploy(stack, 0)));
  const visitors = await Promise.all(
    sites.map(async ({ stack, perMinute }): Promise<StopVisitor> =>
      perMinute === 0 ? async () => [] : startVisitor(system, perMinute, domainTarget(stack, 'h1')),
    ),
  );
  await sleep(settings.historySeconds * 1000);
  for (const { stack, seconds } of interleaved(sites, settings.rounds))
    seconds.push(await deploy(stack, seconds.length + 1));
  const statuses = await Promise.all(visitors.map((stop) => stop()));
  const medians = sites.map(({ seconds }) => quantile(seconds, 0.5));
  console.table(
    sites.map(({ name }, at) => ({
      visitors: name,
      'good release, s': Number(medians[at]?.toFixed(1)),
      'ratio to none': Number(((medians[at] ?? NaN) / (medians[0] ?? NaN)).toFixed(2)),
      ...countOf(statuses[at] ?? []),
    })),
  );
  for (const { stack } of sites) await timeCommand(system, ['stack', 'rm', stack]);
}

/** Counts the requests that fail on each way to a service, while it is updated, rolled back and scaled in both orders of an update. */
export async function countFailedRequests(system: System, { rounds, monitorSeconds }: Settings): Promise<void> {
  const stack = 'busy';
  const loop =
    'while sleep 0.05; do timeout 5 wget -qO /dev/null http://web/ 2>/dev/null && echo 200 || echo 000; done';
  const client = { image: boxImage, init: true, command: ['sh', '-c', loop], deploy: { mode: 'global' } };
  const deploy = (release: number, order: string, others: object = { client }): Promise<number> => {
    const web = { ...site(stack, release, { order, monitor: `${monitorSeconds}s` }), ports: [`${port}:80`] };
    return timeCommand(system, deployArguments(system, stack, { web, ...others }));
  };
  await addCertificate(system, stack);
  // Add the clients once the service runs, because all of their requests are counted.
  await deploy(0, 'start-first', {});
  await deploy(0, 'start-first');
  const hosts = hostNames(system.lab.spec);
  const visitAll = (target: (host: string) => string[]): Promise<StopVisitor[]> =>
    Promise.all(hosts.map((host) => startVisitor(system, 1200, target(host))));
  const ofDomain = await visitAll((host) => domainTarget(stack, host));
  const ofPort = await visitAll((host) => [`http://${mainAddress(host)}:${port}/?[1-1000000]`]);
  for (let round = 0; round < rounds; round++) {
    await deploy(2 * round + 1, 'stop-first');
    await deploy(2 * round + 2, 'start-first');
    await timeCommand(system, ['stack', 'rollback', stack]);
    for (const replicas of [6, 3]) await timeCommand(system, ['service', 'scale', `${stack}_web=${replicas}`]);
  }
  const stopAll = async (visitors: readonly StopVisitor[]): Promise<Counts> =>
    countOf((await Promise.all(visitors.map((stop) => stop()))).flat());
  const logs = await exec(system.lab, 'h1', ['tsctl', 'service', 'logs', '--raw', `${stack}_client`]);
  console.table({
    domain: await stopAll(ofDomain),
    'published port': await stopAll(ofPort),
    'service name': countOf(logs.trim().split('\n')),
  });
}

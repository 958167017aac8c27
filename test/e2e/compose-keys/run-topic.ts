import assert from 'node:assert/strict';
import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { eventually, listTasks, onHost, tsctl, waitLimitMs, type Cluster } from '../cluster.ts';
import { sh, type Check, type Deployed, type Topic } from './check.ts';

/** Containers report through the project directory, which is much cheaper than an exec for each. Repeats until the test has seen enough. */
const probe = `trap exit TERM
until [ -e /out/$2.seen ]; do
  echo $(sh /out/$1.sh 2>&1) >/out/$2.part; mv /out/$2.part /out/$2.txt
  [ $1 = $2 ] || exit
  sleep 1
done
sleep 9999 & wait`;

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

function merge(base: unknown, more: unknown): unknown {
  if (Array.isArray(base) && Array.isArray(more)) return [...base, ...more];
  if (!isObject(base) || !isObject(more)) return more ?? base;
  const merged = new Map<string, unknown>(Object.entries(base));
  for (const [key, value] of Object.entries(more)) merged.set(key, merge(merged.get(key), value));
  return Object.fromEntries(merged);
}

function composeFile({ checks }: Topic, image: string): unknown {
  // Without the label, the shared directory would pin all services to one node.
  const deploy = { labels: { 'tallship.disposable': '/out' } };
  const base = { image, deploy, volumes: ['${OUT}:/out'], stop_grace_period: '2s' };
  const parts = Object.entries(checks).flatMap(([name, { service, given, file, givenFile, sees }]) => {
    const own = { ...given, ...service };
    const command = sees && !('command' in own) ? { command: ['sh', '/out/probe', name, name] } : {};
    const { image: _, ...withoutImage } = base;
    const whole = [given, service, command].reduce(merge, 'build' in own ? withoutImage : base);
    return [{ services: { [name]: whole } }, file, givenFile];
  });
  const probed = Object.keys(checks).filter((name) => checks[name]?.sees);
  const control = sh(`for name in ${probed.join(' ')}; do sh /out/probe $name $name.control & done; wait`);
  return parts.reduce(merge, { services: { control: { ...base, ...control, restart: 'no' } } });
}

async function runCheck(name: string, { sees, verify }: Check, deployed: Deployed): Promise<void> {
  if (sees !== undefined) {
    await deployed.written(`${name}.txt`, sees[1]);
    await writeFile(join(deployed.folder, `${name}.seen`), '');
    assert.doesNotMatch(await deployed.written(`${name}.control.txt`, /^/), sees[1], 'this is the default');
  }
  await verify?.(deployed);
}

/** Deploys a topic as one stack, and runs its checks as concurrent subtests. */
export async function runTopic(context: TestContext, cluster: Cluster, topic: Topic): Promise<void> {
  const { stack, checks, flags = ['--detach'] } = topic;
  const folder = await mkdtemp(join(tmpdir(), 'tallship-keys-'));
  await chmod(folder, 0o777);
  const scripts = Object.entries(checks).map(([name, { sees }]) => [`${name}.sh`, sees?.[0] ?? ''] as const);
  const files = { ...topic.files, probe, 'compose.yaml': JSON.stringify(composeFile(topic, cluster.image)) };
  for (const [name, text] of [...Object.entries(files), ...scripts]) {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), text);
  }
  const shell = (host: string, script: string): Promise<string> =>
    onHost(cluster, host, ['sh', '-ec', `cd ${folder}; ${script}`], { timeoutMs: 3 * waitLimitMs });
  const redeploy = async (variables: Record<string, string>): Promise<void> => {
    const all = Object.entries({ OUT: folder, IMAGE: cluster.image, ...variables }).map((pair) => pair.join('='));
    const isNamed = Object.values(checks).some(({ file }) => file && 'name' in file);
    await shell('h1', `${all.join(' ')} tsctl stack deploy ${flags.join(' ')} ${isNamed ? '' : stack}`);
  };
  const deployedAs = (service: string): Deployed => {
    const tasks: Deployed['tasks'] = async () =>
      (await listTasks(cluster)).filter(({ serviceName }) => serviceName === service);
    const written = async (file: string, pattern: RegExp): Promise<string> => {
      let text = '';
      await eventually(`${file} matches`, async () => {
        text = (await readFile(join(folder, file), 'utf8')).trim();
        assert.ok(pattern.test(text), `${pattern} does not match '${text}'`);
        return true;
      }).catch(async (error: unknown) => {
        const states = (await tasks()).map(({ status }) => `${status.state} ${status.error || status.message}`);
        throw new Error(`${String(error)}; tasks: ${[...new Set(states)].join(', ')}`);
      });
      return text;
    };
    return { cluster, folder, service, tasks, written, shell, redeploy };
  };
  try {
    await topic.prepare?.({ cluster, folder, shell });
    await redeploy({});
    await Promise.all(
      Object.entries(checks).map(([name, check]) =>
        context.test(name, () => runCheck(name, check, deployedAs(`${stack}_${name}`))),
      ),
    );
    await tsctl(cluster, ['stack', 'rm', stack]);
  } finally {
    await topic.restore?.({ cluster, folder, shell });
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

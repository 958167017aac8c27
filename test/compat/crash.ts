import { parseArgs } from 'node:util';
import { createRandom } from '../../proto/base/random.ts';
import { CrashHost } from './crash-host.ts';
import { openDockerHosts } from './docker-host.ts';

const usage = `npm run crashes -- [--kills N] [--seed S]
  --kills  how many times the agent is killed while clients pull, build, create, start, commit, remove and prune (default: 100)
  --seed   seed for the kill times (default: random)
Requires root and the docker CLI. Runs on a temporary lab host.`;

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '100' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 1e6)) },
    help: { type: 'boolean', default: false },
  },
});
const [kills, seed] = [Number(values.kills), Number(values.seed)];
if (values.help || !(kills > 0) || Number.isNaN(seed)) {
  console.log(usage);
  process.exit(values.help ? 0 : 2);
}

const random = createRandom(seed);
const hosts = await openDockerHosts(1);
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => void hosts.close().finally(() => process.exit(130)));
}
try {
  const host = await CrashHost.prepare(hosts);
  for (let count = 1; count <= kills; count += 1) {
    console.log(`seed ${seed}, kill ${count}: after ${await host.crash(random)} ms, nothing lost or leaked`);
  }
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
} finally {
  await hosts.close();
}

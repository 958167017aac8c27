/**
 * A deployer's container plants links to another stack's volume, at seeded places and times, while the deployer runs every data command.
 * `TALLSHIP_LINK_SEEDS=5` runs more seeds. agent/backup/planted-links.test.ts does the same with the agent's steps alone.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { createRandom } from '../../proto/base/random.ts';
import { eventually, onHost, openOwnCluster, tolerateStalls, tryTsctl, tsctl, type Cluster } from './cluster.ts';

const seedCount = Number(process.env['TALLSHIP_LINK_SEEDS'] ?? 1);
const project = '/run/shop';
const data = '/var/lib/tallship/projects/shop/a';
const bank = '/var/lib/tallship/volumes/bank_data/_data';
const places = ['b', 'b', 'b/c', 'b/c/rows'];
const fill = (text: string): string => `mkdir -p b/c; echo ${text} >b/rows; echo ${text} >b/c/rows`;
/** Swaps the entry that /tmp/flip names with a link, and back, for as long as that file exists. */
const planter = `cd /d; while :; do
  if p=$(cat /tmp/flip 2>/dev/null); then touch /tmp/busy; mv $p $p~; ln -s ${bank}/$p $p; sleep 0.03; rm $p; mv $p~ $p; rm /tmp/busy; fi
  sleep 0.03
done`;

let cluster: Cluster;
let credential: string;
let repository: string | undefined;
let release = 1;

const shell = (script: string, input = ''): Promise<string> => onHost(cluster, 'h1', ['sh', '-ec', script], { input });

function asDeployer(line: string): Promise<lab.RunResult> {
  const command = ['env', '-C', project, `TALLSHIP_CREDENTIAL=${credential}`, 'tsctl', ...line.split(' ')];
  return lab.execResult(cluster.lab, 'h1', command, { timeoutMs: 300_000 });
}

/** Deploys one service. The other stays, so the stack mounts both a directory and its subdirectory. */
async function deploy(name: 'app' | 'planter', source: string, flags = ''): Promise<lab.RunResult> {
  const service = {
    image: `${lab.registryAddress}/links:${name === 'app' ? release : 1}`,
    init: true,
    command: ['sh', '-c', name === 'app' ? 'exec sleep 9999' : planter.replaceAll('$', '$$$$')],
    labels: name === 'app' ? { 'tallship.checkpoint': 'always' } : {},
    volumes: [`${source}:/d`],
    deploy: { placement: { constraints: ['node.hostname==h1'] }, update_config: { monitor: '200ms' } },
  };
  const compose = { name: 'shop', services: { [name]: service }, volumes: { out: {} } };
  await shell(`mkdir -p ${project}/a/b; cat >${project}/compose.yaml`, JSON.stringify(compose));
  return asDeployer(`stack deploy --timeout 40s ${flags}`.trim());
}

async function inPlanter(script: string): Promise<void> {
  const args = ['task', 'exec', 'shop_planter', 'sh', '-ec', `cd /d; ${script}`];
  await eventually('the planter runs', async () => (await tryTsctl(cluster, args)).code === 0);
}

const plant = (place: string): Promise<void> => inPlanter(`mv ${place} ${place}~; ln -s ${bank}/${place} ${place}`);
const tidyUp = (): Promise<void> =>
  inPlanter(`rm -f /tmp/flip; sleep 0.2; while [ -e /tmp/busy ]; do sleep 0.1; done
    for p in b b/c b/c/rows; do if [ -L $p ]; then rm $p; fi; if [ -e $p~ ]; then rm -rf $p; mv $p~ $p; fi; done; ${fill('own')}`);

/** The times of the other stack's files. Reading a file changes its access time, which is older than its other times. */
const stamps = (): Promise<string> => shell(`find ${bank} -printf '%p %i %T@ %C@ ' -type f -printf '%A@\\n' | sort`);

function pushRelease(): Promise<unknown> {
  const environment = [`RELEASE=${release}`];
  return pushImage(cluster.lab, { name: `links:${release}`, programs: [], command: ['true'], environment });
}

/** A deploy keeps a checkpoint when a service with data gets another image. */
async function deployRelease(): Promise<lab.RunResult> {
  release += 1;
  await pushRelease();
  return deploy('app', './a/b');
}

function succeeds({ code, stdout, stderr }: lab.RunResult): void {
  assert.equal(code, 0, stdout + stderr);
}

before(async () => {
  cluster = await openOwnCluster('links', { hostCount: 2, managerCount: 1 });
  await Promise.all([pushRelease(), tolerateStalls(cluster)]);
  await shell(`tsctl volume create bank_data; cd ${bank}; ${fill('private')}; touch -a -d @1 b/rows b/c/rows`);
  // The lab's hosts share /srv with this machine.
  repository = await mkdtemp('/srv/tallship-links-');
  await tsctl(cluster, ['backup', 'configure', repository]);
  credential = (
    await tsctl(cluster, [
      'credential',
      'create',
      '--role',
      'deployer',
      '--stack',
      'shop*',
      '--grant',
      'data:shop',
      'ci',
    ])
  ).trim();
  succeeds(await deploy('app', './a/b'));
  succeeds(await deploy('planter', './a'));
  await tidyUp();
});

after(async () => {
  await lab.down(cluster.lab);
  if (repository !== undefined) await rm(repository, { recursive: true });
});

let previews = 0;
const commands: Record<string, () => Promise<lab.RunResult>> = {
  'a deploy with a checkpoint': deployRelease,
  'a rollback with data': () => asDeployer('stack rollback --with-data --force --timeout 40s'),
  'a backup': () => asDeployer('backup run --stack shop'),
  'a preview': () => deploy('app', './a/b', `--preview p${(previews += 1)} --data-from shop`),
};

test('`--copy-data` refuses a directory that has become a link to the volume of another stack', async () => {
  const earlier = await stamps();
  await plant('b');
  const { code, stderr } = await deploy('app', 'out', '--copy-data');
  await tidyUp();
  assert.match(stderr, new RegExp(`a symbolic link in ${data}/b leads out of .*; no data was replaced`));
  assert.deepEqual([code, await stamps()], [1, earlier]);
});

test("every data command works for a deployer, and the node keeps no mount of the deployer's data", async () => {
  succeeds(await deployRelease());
  for (const command of Object.values(commands)) succeeds(await command());
  assert.equal(await shell('cat /var/lib/tallship/projects/shop-p1/a/b/c/rows; ls /var/lib/tallship/open'), 'own\n');
});

test("no data command reads or changes the other stack's volume, wherever and whenever a link appears", async () => {
  const earlier = await stamps();
  const all = {
    ...commands,
    'a copy': () => deploy('app', 'out', '--copy-data'),
    // Only an administrator may move data.
    'a move': () => tryTsctl(cluster, ['volume', 'move', '--force', `${data}/b`, 'h2']),
  };
  for (const [name, command] of Object.entries(all))
    for (let seed = 0; seed < seedCount; seed += 1) {
      const random = createRandom(1000 * name.length + seed);
      const [place = 'b', isDuring] = [places[Math.floor(random() * places.length)], random() < 0.5];
      await (isDuring ? inPlanter(`echo ${place} >/tmp/flip`) : plant(place));
      await command();
      assert.equal(
        await stamps(),
        earlier,
        `seed ${seed}: ${name}, link at ${place} ${isDuring ? 'during' : 'before'} it`,
      );
      if (name !== 'a move') await tidyUp();
      else break;
    }
});

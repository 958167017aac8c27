import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { Command } from 'commander';
import { parse } from 'yaml';
import { commandTable } from '../../cli/commands/command-table.ts';
import { splitWords } from '../../cli/values/words.ts';
import { allCommands } from '../../cli/reference/all-commands.ts';
import { execResult, registryAddress } from '../../deploy/lab/index.ts';
import { outputOf } from '../../deploy/lab/run.ts';
import { oldestNodes } from '../../proto/testing/oldest-nodes.ts';
import { skipUnless } from '../../proto/testing/requirements.ts';
import { closeCluster, eventually, openCluster, waitLimitMs, tryTsctl, type Cluster } from './cluster.ts';

/** The bundle loads commands and output formats lazily, so one that it breaks shows only when it is run. */

type Step = readonly [line: string, output: RegExp];

/** Creates one object of each kind, all named `all`. */
const setUp: readonly Step[] = [
  ['stack config -c $DIR/compose.yaml', /^services:/m],
  ['stack deploy --detach=false -c $DIR/compose.yaml all', /all_web/],
  ['stack env set A=1', /^$/],
  ['secret create all $DIR/Dockerfile', /^\w{25}$/m],
  ['config create all $DIR/Dockerfile', /^\w{25}$/m],
  ['volume create all', /^all$/m],
  ['credential create --role read-only all', /^TSCRED-1-/],
  ['pull $IMAGE', /box/],
  // `network check` fails if nothing listens behind a published port.
  ["run -d --init --name all -p 80 $IMAGE sh -c 'busybox httpd; echo hello; touch /made; exec sleep 600'", /^\w{64}$/m],
];

const steps: readonly Step[] = [
  ['cluster join-token worker', /--token TSTKN/],
  ['backup ls -o json', /^\[/],
  ['operation ls -o json', /^\[/],
  ['status --help', /exit with 1/],
  ['ingress nodes', /^h1 /m],
  ['node inspect -f {{.ManagerStatus.Reachability}} self', /^reachable$/m],
  [
    "service inspect -f '{{.Spec.Mode.Replicated.Replicas}} {{.Spec.TaskTemplate.ContainerSpec.Image}}' all_web",
    /^1 .*box/,
  ],
  ['task exec all_web echo inside', /inside/],
  ['compose -p all run --rm web echo inside', /^inside$/m],
  [
    "network inspect -v -f '{{.Scope}} {{range .Services.all_web.Tasks}}{{.Name}}{{end}}' all_default",
    /^swarm all_web\.1\./,
  ],
  ['config import-docker $DIR/daemon.json', /logLevel: debug/],
  ['events --since 10m --until 0s -o json', /"Action":"start"/],
  ['exec all echo inside', /inside/],
  ['ps --format {{.ID}}:{{.Names}}', /^\w{12}:all$/m],
  ['logs all', /hello/],
  ['cp all:/made -', /made/],
  ['diff all', /A \/made/],
  ['port all', /80\/tcp/],
  ['top all', /sleep/],
  ['stats --no-stream all', /all/],
  ['update --pids-limit 99 all', /all/],
  ['inspect -f {{.HostConfig.PidsLimit}} all', /^99$/m],
  ['pause all', /all/],
  ['unpause all', /all/],
  ['export -o $DIR/files.tar all', /^$/],
  ['import $DIR/files.tar all:imported', /sha256:/],
  ['commit all all:committed', /sha256:/],
  ['stop all', /all/],
  ['restart all', /all/],
  ['kill all', /all/],
  ['wait all', /137/],
  ['create -i --name reader $IMAGE head -n 1', /^\w{64}$/m],
  ['start reader', /reader/],
  ['attach reader', /password/],
  ['rename reader renamed', /^$/],
  ['container ls -a', /renamed/],
  ['rm -f renamed', /renamed/],
  ['build -q -t all:built $DIR', /sha256:/],
  ['history all:built', /LABEL/],
  ['tag all:built $REGISTRY/test/all:1', /^$/],
  ['login -u user --password-stdin $REGISTRY', /log/i],
  ['push $REGISTRY/test/all:1', /sha256:/],
  ['logout $REGISTRY', /registry/],
  ['search $REGISTRY/all', /test\/all/],
  ['save -o $DIR/image.tar all:built', /^$/],
  ['load -i $DIR/image.tar', /all:built/],
  ['images', /committed/],
  ['image rm all:imported', /all:imported/],
  ['rmi all:built all:committed $REGISTRY/test/all:1', /all:built/],
  ['system df', /Local Volumes[^]*\nFile system [^]*\nNot Tallship's +\d/],
  ['info', /Host: h1/],
  ['context show', /^default$/m],
  ['credential revoke all', /^all$/m],
  ['audit', /revoke credential +all +ok/],
  ['version', /^tsagent \d/m],
  ['machine cloud-init', /^#cloud-config/],
  ['doctor', /^h1 +reachability +ok/m],
  // dashboard.test.ts runs it from the bundle.
  ['dashboard --help', /--port/],
  ['quickstart --help', /sample cluster/],
  ['completion bash', /complete -F/],
];

/** What to pass for a required argument, by its name. */
const samples: Record<string, string> = {
  node: 'self',
  service: 'all_web',
  network: 'all_default',
  image: '$IMAGE',
  from: 'all_web',
};

/** Optional arguments that a command needs here, such as flags that end a stream. */
const extraArguments: Readonly<Record<string, string>> = {
  events: '--since 10m --until 0s',
  stats: '--no-stream all',
  'service stats': '--no-stream all_web',
  'node stats': '--no-stream',
  'network trace': 'web:80',
  deploy: 'all',
  diff: 'all',
  rollback: '1',
};

/** Their rows come from periodic reports or need a configuration, so there may be none for a template to print. */
const mayBeEmpty = new Set([
  'backup ls',
  'operation ls',
  'cluster notify show',
  'ingress ls',
  'ingress cert ls',
  'ingress ip ls',
  'network flows',
  'network outages',
  'network policy ls',
  'service stats',
  'node stats',
]);

const isObject = (value: unknown): boolean => typeof value === 'object' && Object.keys(value ?? {}).length > 0;
const isJsonLines = (out: string): boolean =>
  out
    .trim()
    .split('\n')
    .every((line) => isObject(JSON.parse(line)));
const isText = (out: string): boolean => /^[^[{].*\w/s.test(out);

const formatChecks: Readonly<Record<string, (out: string) => boolean>> = {
  '-o table': isText,
  '-o text': isText,
  '-o wide': isText,
  '-o picture': isText,
  '-o dot': (out) => /^(di)?graph /.test(out),
  '-o json': (out) => typeof JSON.parse(out) === 'object',
  '-o report': (out) => JSON.parse(out).passed === true,
  '-o docker': (out) => /"I[Dd]": "/.test(out) && isObject(JSON.parse(out)),
  '-o yaml': (out) => isText(out) && isObject(parse(out)),
  '--format table': isText,
  '--format pretty': isText,
  '--format json': (out) => isObject(JSON.parse(out)),
  '--format yaml': (out) => isText(out) && isObject(parse(out)),
  "--format '{{json .}}'": isJsonLines,
  '--pretty': (out) => /^ID: +\w{25}$/m.test(out),
};

function formatsOf({ options }: Command): string[] {
  return options.flatMap(({ long, argChoices }) => {
    if (long === '--output') return (argChoices ?? []).map((choice) => `-o ${choice}`);
    if (long === '--format') return (argChoices ?? ["'{{json .}}'"]).map((choice) => `--format ${choice}`);
    return long === '--pretty' ? [long] : [];
  });
}

it('has a step for every top-level command', () => {
  const covered = new Set([...setUp, ...steps].map(([line]) => line.split(' ')[0]));
  assert.deepEqual(
    Object.keys(commandTable).filter((name) => !covered.has(name)),
    [],
  );
});

const bundle = process.env['TALLSHIP_TEST_BUNDLE'];
const skip = skipUnless(bundle, 'TALLSHIP_TEST_BUNDLE is not set; use test/run');

describe('the bundled tsctl', { skip }, () => {
  let cluster: Cluster;
  let directory: string;

  async function run(line: string, program: readonly string[] = ['tsctl']): Promise<string> {
    const words = splitWords(
      line.replaceAll('$DIR', directory).replaceAll('$IMAGE', cluster.image).replaceAll('$REGISTRY', registryAddress),
    );
    const script = 'cd "$0" && echo password | DOCKER_CONFIG="$0" COMPOSE_PROJECT_NAME=all nice -n 15 "$@"';
    const command = ['sh', '-c', script, directory, ...program, ...(words ?? [])];
    const result = await execResult(cluster.lab, 'h1', command, { timeoutMs: waitLimitMs });
    assert.doesNotMatch(result.stderr, /^\(node:\d+\)/m);
    return outputOf(`${program.join(' ')} ${line}`, result);
  }

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'tallship-e2e-'));
    cluster = await openCluster();
    writeFileSync(join(directory, 'compose.yaml'), `services: { web: { image: '${cluster.image}', init: true } }`);
    writeFileSync(join(directory, 'Dockerfile'), `FROM ${cluster.image}\nLABEL a=b\n`);
    writeFileSync(join(directory, 'daemon.json'), '{"debug":true}');
    for (const [line, output] of setUp) assert.match(await run(line), output, line);
    samples['task'] = (await run('service ps -q all_web')).trim();
    await eventually('the network has converged', async () => isText(await run('network topology')));
  });

  after(async () => {
    rmSync(directory, { recursive: true });
    for (const line of ['rm -f all', 'volume rm all', 'stack rm all']) await tryTsctl(cluster, line.split(' '));
    await closeCluster(cluster);
  });

  async function checkFormats(program?: readonly string[]): Promise<void> {
    // `container ls` and the like repeat a top-level command.
    const distinct = new Map([...(await allCommands())].map((entry) => [entry[1].description(), entry]));
    const seen = new Set<string>();
    for (const [path, command] of distinct.values()) {
      // A domain would start the proxy on the cluster that other files share.
      if (path === 'ingress inspect') continue;
      // It fails if another file has left the shared cluster with a problem. `status.test.ts` runs it.
      if (path === 'status') continue;
      // These need a running operation. The simulation checks their output.
      if (path === 'operation wait' || path === 'operation cancel') continue;
      // It needs a cloud provider, whose mock `test/clouds` has.
      if (path === 'machine firewall ls') continue;
      const args = command.registeredArguments
        .filter(({ required }) => required)
        .map((one) => samples[one.name()] ?? 'all');
      const check = async (format: string): Promise<void> => {
        const line = [path, format, ...args, extraArguments[path] ?? extraArguments[command.name()] ?? ''].join(' ');
        const out = await run(line, program);
        assert.ok(formatChecks[format]?.(out), `tsctl ${line}:\n${out}`);
      };
      // Commands with the same set of formats share their printer, so only the first runs them all.
      const formats = mayBeEmpty.has(path) ? ['-o json'] : formatsOf(command);
      // One at a time, because a deploy supersedes another that is still running.
      for (const format of seen.has(formats.join()) ? formats.slice(-1) : formats) await check(format);
      seen.add(formats.join());
    }
  }

  it('prints every output format, and runs every command that has one', () => checkFormats());

  for (const node of oldestNodes.slice(0, 1)) {
    it(`does the same from the npm package on Node.js ${node.version}`, { skip: node.skip }, () =>
      checkFormats([`${node.directory}/node`, '--', `${bundle}/tsctl.cjs`]),
    );
  }

  it('runs every top-level command', async (t) => {
    for (const [line, output] of steps) await t.test(line, async () => assert.match(await run(line), output));
  });
});

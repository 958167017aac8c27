import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { execResult, registryAddress, type RunResult } from '../../deploy/lab/index.ts';
import { closeCluster, eventually, listServices, openCluster, waitLimitMs, type Cluster } from './cluster.ts';

/** `stack run`, `exec` and `cp`, and the commands of `tsctl compose` that reach into containers on other nodes. */

let cluster: Cluster;
let directory: string;

/** Runs a shell script in the project directory. */
function attempt(script: string): Promise<RunResult> {
  return execResult(cluster.lab, 'h1', ['sh', '-ec', `cd "$0"; ${script}`, directory], { timeoutMs: waitLimitMs });
}

async function shell(script: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(script);
  assert.equal(code, 0, `${script}\n${stderr}`);
  return stdout;
}

/** Starts a command, and sends it a signal once it has printed `text`. Gives its output and its exit code. */
function signalled(command: string, text: string, signal: string): Promise<string> {
  const wait = `until grep -q ${text} out; do kill -0 $!; sleep 0.1; done`;
  return shell(`: >out; ${command} >out & ${wait}; kill -${signal} $!; wait $! || echo "code $?" >>out; cat out`);
}

before(async () => {
  cluster = await openCluster();
  directory = mkdtempSync(join(tmpdir(), 'tallship-one-off-'));
  const { image } = cluster;
  const placement = { constraints: ['node.hostname==h2'] };
  const services = {
    db: {
      image,
      hostname: 'db',
      volumes: ['db:/db'],
      deploy: { placement, labels: { 'tallship.access': 'single-writer' } },
    },
    app: {
      build: 'app',
      image: `${registryAddress}/test/one-off:1`,
      environment: { A: 'file' },
      secrets: ['word'],
      volumes: ['files:/files'],
      depends_on: ['db'],
    },
    web: { image, volumes: ['files:/files'], ports: ['18093:80'], deploy: { placement, replicas: 2 } },
    tool: { image, profiles: ['tools'], init: true },
  };
  const file = { name: 'oneoff', services, volumes: { db: {}, files: {} }, secrets: { word: { file: 'word' } } };
  mkdirSync(join(directory, 'app'));
  writeFileSync(join(directory, 'app/Dockerfile'), `FROM ${image}\nARG WORD=yes\nENV BUILT=$WORD\n`);
  writeFileSync(join(directory, 'word'), 'secret\n');
  writeFileSync(join(directory, 'compose.yaml'), JSON.stringify(file));
});

after(async () => {
  await attempt('tsctl compose down -v');
  await closeCluster(cluster);
  rmSync(directory, { recursive: true, force: true });
});

it("before the first deploy, run starts dependencies and has the service's image, settings and streams", async () => {
  const script = 'echo $BUILT $A $B; cat /run/secrets/word - | busybox tee /files/row; echo oops >&2; exit 7';
  const { code, stdout, stderr } = await attempt(`echo piped | B=own tsctl stack run -e B app sh -c '${script}'`);
  assert.deepEqual([code, stdout], [7, 'yes file own\nsecret\npiped\n'], stderr);
  assert.match(stderr, /^oops$/m);
  assert.doesNotMatch(stderr, /^Step /m);
  await eventually('only the dependency is left', async () => {
    return (await listServices(cluster)).map(({ spec }) => spec.name).join() === 'oneoff_db';
  });
});

it('run refuses a second writer, and reports a missing program', async () => {
  const [second, missing] = await Promise.all([attempt('tsctl stack run db'), attempt('tsctl stack run tool nosuch')]);
  assert.match(second.stderr, /oneoff_db already writes to it/);
  assert.deepEqual([second.code, missing.code], [2, 127]);
});

it('run does not create an external volume that is missing', async () => {
  const file = { services: { tool: { volumes: ['absent:/data'] } }, volumes: { absent: { external: true } } };
  writeFileSync(join(directory, 'external.yaml'), JSON.stringify(file));
  const { code, stdout, stderr } = await attempt('tsctl stack run -c compose.yaml -c external.yaml tool echo ran');
  assert.deepEqual([code === 0, stdout], [false, '']);
  assert.match(stderr, /volume absent/);
});

it('run passes signals on, and allocates a terminal on a terminal', async () => {
  const trap = `sh -c 'trap "echo got it; exit 9" INT; echo ready; while :; do sleep 0.1; done'`;
  const [interrupted, terminal] = await Promise.all([
    signalled(`tsctl stack run tool ${trap}`, 'ready', 'INT'),
    shell(`script -qec 'tsctl stack run tool busybox tty' /dev/null </dev/null`),
  ]);
  assert.equal(interrupted, 'ready\ngot it\ncode 9\n');
  const stopped = await signalled(`tsctl stack run tool ${trap.replace('INT', 'TERM')} 2>err`, 'ready', 'TERM');
  assert.equal(stopped, 'ready\ngot it\ncode 9\n');
  assert.match(await shell('cat err'), /stopping oneoff_tool-run-\d+ because of SIGTERM.*--detach/);
  assert.match(terminal, /\/dev\/(pts|console)/);
});

it('an attached up shows logs until it is interrupted, and then stops the services', async () => {
  const noisy = { services: { tool: { command: ['sh', '-c', 'echo hello; exec sleep 600'] } } };
  writeFileSync(join(directory, 'noisy.yaml'), JSON.stringify(noisy));
  const out = await signalled('tsctl compose -f compose.yaml -f noisy.yaml up tool', 'hello', 'INT');
  assert.match(out, /tool.*\| hello\n.*code 130/s);
  assert.equal(await shell('tsctl compose ps --services --status exited'), 'tool\n');
  assert.equal(await shell('tsctl compose rm -f'), 'removed service oneoff_tool\n');
});

it('exec and cp reach each replica, which has the data that run wrote', async () => {
  await shell('tsctl compose up -d web && tsctl compose cp word web:/all && tsctl stack cp --index 2 word web:/second');
  const [first, second] = await Promise.all([
    attempt('tsctl stack exec web cat /files/row /all /second'),
    shell('echo in | tsctl compose exec -T --index 2 web cat /all /second -'),
    shell('tsctl stack cp web:/files/row copy'),
  ]);
  assert.deepEqual([first.code, first.stdout, second], [1, 'secret\npiped\nsecret\n', 'secret\nsecret\nin\n']);
  assert.equal(readFileSync(join(directory, 'copy'), 'utf8'), 'secret\npiped\n');
});

it('ps, port, top, images and pull see the containers on another node', async () => {
  const compose = (line: string): Promise<string> => shell(`tsctl compose ${line}`);
  const [ps, port, top, images] = await Promise.all([
    compose('ps --format json db'),
    compose('port web 80'),
    compose('top db'),
    compose('images --format json db'),
    compose('pull -q db'),
  ]);
  const { Name, Service, State, ExitCode, Node } = JSON.parse(ps);
  assert.deepEqual([Name, Service, State, ExitCode, Node], ['oneoff_db.1', 'db', 'running', 0, 'h2']);
  assert.equal(port, '0.0.0.0:18093\n');
  assert.match(top, /httpd/);
  assert.equal(JSON.parse(images)[0].Repository, `${registryAddress}/test/box`);
});

it('scale and kill change what runs, and build pushes', async () => {
  const [pushed] = await Promise.all([
    shell(`tsctl compose build -q --push app && tsctl search ${registryAddress}/one-off`),
    shell('tsctl compose scale web=1 && tsctl compose kill db'),
  ]);
  assert.match(pushed, /test\/one-off/);
  await eventually('one container runs', async () => {
    return (await shell("tsctl compose ps --format '{{.Name}}'")) === 'oneoff_web.1\n';
  });
  assert.equal(await shell('tsctl stack run db echo free'), 'free\n');
});

it('run mounts volumes and paths of this node, publishes ports, and keeps build arguments', async () => {
  const server = "busybox sh -c 'mkdir /w; echo served >/w/index.html; exec busybox httpd -f -h /w'";
  const [job, , built] = await Promise.all([
    shell(`tsctl compose run -d -p 18094:80 tool ${server}`),
    shell("tsctl compose run -v ./results:/out -v ./word:/word:ro tool sh -c 'cat /word >/out/word'"),
    shell(`tsctl compose build -q --build-arg WORD=given app >&2
      for flag in --rm --build; do tsctl compose run --no-deps $flag app sh -c 'echo $BUILT'; done`),
  ]);
  assert.equal(await shell('cat results/word'), 'secret\n');
  assert.equal(built, 'given\nyes\n');
  const [row, taken] = await Promise.all([
    shell('tsctl compose run -v files:/mnt:ro tool cat /mnt/row'),
    attempt('tsctl compose run --service-ports web true'),
    eventually(
      'the port answers',
      async () => (await attempt('busybox wget -qO- 127.0.0.1:18094')).stdout === 'served\n',
    ),
  ]);
  assert.equal(row, 'secret\npiped\n');
  assert.match(taken.stderr, /18093/);
  assert.doesNotMatch(await shell(`tsctl service rm ${job.trim()} >&2; tsctl volume ls --cluster`), /-run-/);
});

it('up shows logs while it deploys, exec and cp enter a starting task, and --timeout replaces the grace period', async () => {
  const slow = 'trap "sleep 2; exit 5" TERM; echo begun; while :; do sleep 0.1; done';
  const healthcheck = { test: ['CMD', 'cat', '/word'], interval: '1s', start_period: '1h' };
  const services = {
    slow: { image: cluster.image, command: ['sh', '-c', slow], stop_grace_period: '0s', user: '0:7', healthcheck },
    deaf: {
      image: cluster.image,
      command: ['sleep', '3600'],
      stop_grace_period: '1h',
      deploy: { update_config: { monitor: '1s' } },
    },
    test: {
      image: cluster.image,
      command: ['sh', '-c', 'echo tested; exit 3'],
      depends_on: { slow: { condition: 'service_healthy' } },
    },
  };
  writeFileSync(join(directory, 'ci.yaml'), JSON.stringify({ name: 'oneoffci', services }));
  const compose = 'tsctl compose -f ci.yaml';
  try {
    const out = await shell(`: >out; ${compose} up -t 4 --exit-code-from test >out &
      until grep -q begun out; do kill -0 $!; sleep 0.1; done
      tsctl task exec oneoffci_slow true; ${compose} exec slow true
      tsctl cp -a --node $(${compose} ps --format '{{.Node}}' slow) word $(${compose} ps -q slow):/plain
      ${compose} cp -a word slow:/owned; ${compose} exec slow busybox stat -c %u:%g /plain /owned
      ${compose} cp word slow:/word
      wait $! || echo "code $?"; cat out; ${compose} ps -a --format '{{.Service}} {{.ExitCode}}' deaf slow`);
    assert.match(out, /^0:7\n0:7\ncode 3\n.*\| tested\n.*deaf 137\nslow 5\n$/s);
    await shell(
      `${compose} start deaf; ${compose} restart -t 0 deaf; ${compose} stop -t 0 deaf; ${compose} start deaf`,
    );
  } finally {
    await shell(`${compose} down -t 0`);
  }
});

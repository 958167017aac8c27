/** Times commands from a distant computer: `tsctl` with an ssh:// context beside `docker -H ssh://`, both with their defaults. */
import assert from 'node:assert/strict';
import { hostNames, mainAddress, registryAddress, until } from '../../deploy/lab/index.ts';
import { countOption, interleaved, Results } from './comparison.ts';
import { installPrograms } from './peer-programs.ts';
import { inHome, logOut, roundTripMs, setUpClient, sshHost } from './remote-client.ts';
import { boxImage, withBothSystems, type System } from './two-systems.ts';

export const parts: readonly string[] = ['commands', 'edit'];
export const options: readonly string[] = ['rounds', 'edits', 'parallelism'];

const port = 8080;
const builtImage = `${registryAddress}/bench/site:latest`;
const server = ['sh', '-c', 'trap exit TERM; mkdir -p /site; busybox httpd -f -p 80 -h /site & wait'];
const idle = ['sh', '-c', 'trap exit TERM; sleep 1000000 & wait'];
const now = 'echo $EPOCHREALTIME';
const waitSecondsMax = 120;

const isOwn = ({ name }: System): boolean => name === 'Tallship';
const cli = (system: System): string => (isOwn(system) ? 'client tsctl' : `client docker -H ssh://${sshHost}`);

/** Docker's default is not to wait for the tasks; Tallship's is to wait, and to check their ports. */
const deploy = (system: System, stack: string): string =>
  `${cli(system)} stack deploy -c ${stack}/compose.yaml ${stack}`;

function writeStack(system: System, stack: string, services: object, volumes = {}): Promise<string> {
  return inHome(system, `mkdir ${stack}; echo '${JSON.stringify({ services, volumes })}' >${stack}/compose.yaml`);
}

/** The output of a command that fails is shown. */
const quietly = (command: string): string => `{ ${command}; } >output 2>&1 || { cat output >&2; exit 1; }`;

async function timeMs(system: System, script: string): Promise<number> {
  const [start = NaN, end = NaN] = (await inHome(system, `${now}; ${script}`)).split('\n').map(Number);
  return (end - start) * 1000;
}

async function measureCommands(systems: readonly System[], results: Results, rounds: number): Promise<void> {
  await Promise.all(
    systems.map(async (system) => {
      await writeStack(
        system,
        'shop',
        {
          web: { image: boxImage, command: server, ports: ['8000:80'] },
          worker: { image: boxImage, command: idle },
          database: { image: boxImage, command: idle, volumes: ['data:/data'] },
        },
        { data: {} },
      );
      await inHome(system, quietly(`${deploy(system, 'shop')} --detach=false`));
    }),
  );
  for (const system of interleaved(systems, rounds)) {
    const commands = { 'service ls': `${cli(system)} service ls`, 'unchanged deploy': deploy(system, 'shop') };
    for (const [name, command] of Object.entries(commands)) {
      await logOut(system);
      for (const turn of ['first command', 'repeated'])
        results.add(system, `${name}, ${turn}: ms`, await timeMs(system, `${quietly(command)}; ${now}`));
      assert.match(await inHome(system, 'cat output'), isOwn(system) && name !== 'service ls' ? /shop/ : /shop_web/);
    }
  }
}

/** Asks each host's own task, from the router and so without the delay. It starts no process, which would load the machine. */
function untilServed({ lab }: System, text: string): string {
  return `exec 4<> <(:)
    serves() { { printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; read -rt 1 -d '' -u 3 page; } 3<>/dev/tcp/$1/${port}; [[ $page = *'${text}'* ]]; }
    for host in ${hostNames(lab.spec).map(mainAddress).join(' ')}; do
      page=
      until serves $host 2>/dev/null; do
        [ $SECONDS -lt ${waitSecondsMax} ] || { cat output >&2; echo "$host does not serve the edit" >&2; exit 1; }
        read -rt 0.02 -u 4 || true
      done
    done`;
}

/** Returns the time until all hosts serve `text`, but only after the update has ended. */
async function edit(system: System, text: string): Promise<number> {
  const publish = `${cli(system)} build -t ${builtImage} site && ${cli(system)} push ${builtImage} && `;
  const commands = quietly((isOwn(system) ? '' : publish) + deploy(system, 'site'));
  await logOut(system);
  const script = `echo '${text}' >site/index.html; (${commands}) & job=$!; trap '' PIPE; ${untilServed(system, text)}; ${now}; wait $job`;
  const elapsedMs = await timeMs(system, script);
  await until('the update has ended', async () => {
    const { UpdateStatus } = await system
      .api('h1')
      .call<{ UpdateStatus?: { State: string } }>('GET', '/services/site_web');
    return UpdateStatus?.State !== 'updating' || undefined;
  });
  return elapsedMs;
}

async function measureEdits(
  systems: readonly System[],
  results: Results,
  given: ReadonlyMap<string, string>,
): Promise<void> {
  const parallelism = countOption(given, 'parallelism', 1);
  console.log(
    `Both build on the first host, Docker with BuildKit, and replace ${parallelism} of three tasks at a time.`,
  );
  await Promise.all(
    systems.map(async (system) => {
      const ports = [{ target: 80, published: port, mode: 'host' }];
      const source = isOwn(system) ? { build: '.' } : { image: builtImage };
      await writeStack(system, 'site', {
        web: { ...source, command: server, ports, deploy: { mode: 'global', update_config: { parallelism } } },
      });
      await inHome(system, `printf 'FROM ${boxImage}\\nCOPY index.html /site/\\n' >site/Dockerfile`);
      await edit(system, 'first version');
    }),
  );
  let count = 0;
  for (const system of interleaved(systems, countOption(given, 'edits', 2)))
    results.add(system, 'edit to serving on three hosts: ms', await edit(system, `edit ${++count}.`));
}

export async function run(chosen: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const wants = (part: string): boolean => chosen.length === 0 || chosen.includes(part);
  installPrograms(['ssh', '/usr/sbin/sshd'], { ssh: 'openssh-client', '/usr/sbin/sshd': 'openssh-server' });
  console.log(`The client is a round trip of ${roundTripMs} ms away. The hosts and the registry are close together.`);
  console.log('A first command, and each edit, has to log in. The unchanged stack has three services.');
  console.log("Targets: 0.8 of Docker's time for the commands, and 0.33 for the edit.");
  await withBothSystems({ name: 'remote', hostCount: 3, managerCount: 1 }, async (systems) => {
    for (const system of systems) {
      await setUpClient(system);
      if (isOwn(system))
        await inHome(system, `client tsctl context create far ssh://${sshHost}; client tsctl context use far`);
    }
    const results = new Results(systems);
    if (wants('commands')) await measureCommands(systems, results, countOption(given, 'rounds', 3));
    if (wants('edit')) await measureEdits(systems, results, given);
    results.print();
  });
}

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import type { Command } from 'commander';
import { findProgram, skipUnless } from '../proto/testing/requirements.ts';
import { allCommands } from './reference/all-commands.ts';
import { runTsctl } from './testing/run-tsctl.ts';

const groups = ['service', 'stack', 'node', 'swarm', 'secret', 'config', 'network'];

/** Everything in docker's help that tsctl deliberately refuses, by the reason that its error gives. */
const exceptions: Readonly<Record<string, readonly string[]>> = {
  'the managers generate the root CA themselves': ['swarm ca --ca-cert', 'swarm ca --ca-key'],
  'the managers sign node certificates themselves': [
    'swarm init --external-ca',
    'swarm update --external-ca',
    'swarm ca --external-ca',
  ],
  'it applies to Windows containers only': ['service create --credential-spec', 'service update --credential-spec'],
  'Linux containers have only the default isolation': ['service create --isolation', 'service update --isolation'],
  'stacks always run on the Tallship cluster': ['stack --orchestrator'],
  'secret plugins cannot be loaded': ['secret create --driver'],
  'IPAM plugins cannot be loaded': ['network create --ipam-driver'],
  'the built-in IPAM driver has no options': ['network create --ipam-opt'],
  'the routing mesh is built in': ['network create --ingress'],
  'configuration-only networks do not exist': ['network create --config-only', 'network create --config-from'],
  'use --ip or --ip6': ['network connect --link-local-ip'],
};
const excepted = Object.values(exceptions).flat();

const commands = new Map([...(await allCommands())].map(([path, one]) => [path.replace(/^cluster/, 'swarm'), one]));
const docker = findProgram('docker');
const skip = skipUnless(docker, 'the docker CLI is not installed');
const compose = findProgram('docker-compose');
const noCompose = skipUnless(compose, 'docker-compose is not installed; run test/install-programs');

function isOfCompose(path: string): boolean {
  return /^(compose|stack run|stack cp)\b/.test(path);
}

/** Without a daemon to ask, docker hides nothing from its help. */
async function dockerHelp(...words: string[]): Promise<string> {
  const env = { DOCKER_HOST: 'unix:///nonexistent/docker.sock', DOCKER_CONFIG: '/nonexistent' };
  return (await promisify(execFile)(docker ?? '', [...words, '--help'], { env })).stdout;
}

function flagsIn(help: string): RegExpExecArray[] {
  return [...help.matchAll(/^ {2}(?:(-\w),| {3}) (--[\w-]+)(?: (\S+))?/gm)];
}

function namesOf(command: Command): string[] {
  return [command.name(), ...command.aliases()];
}

function differences(help: string, command: Command): string[] {
  const aliases = /^Aliases:\n(.*)/m.exec(help)?.[1]?.match(/[\w-]+(?=,|$)/g) ?? [];
  const options = [...command.options, ...(command.parent?.options ?? [])];
  return [
    ...aliases.filter((alias) => !namesOf(command).includes(alias)).map((alias) => `alias ${alias} is missing`),
    ...flagsIn(help).flatMap(([, short, long, type]) => {
      const option = options.find((one) => one.long === long);
      if (option === undefined) return `${long} is missing`;
      if (short !== undefined && option.short !== short) return `${long} lacks ${short}`;
      if (option.required !== (type !== undefined)) return `${long} differs in whether it takes a value`;
      const isList = /^(list|strings|filter|map|mount|network|port|secret|config|pref|ulimit)$/.test(type ?? '');
      return isList && !option.hidden && option.parseArg === undefined ? `${long} is not repeatable` : [];
    }),
  ];
}

for (const group of groups) {
  test(`tsctl ${group} has docker's commands, aliases and flags`, { skip }, async () => {
    const names = (await dockerHelp(group)).split('Commands:')[1]?.match(/(?<=^ {2})[\w-]+/gm) ?? [];
    const problems: string[] = [];
    let flagCount = 0;
    for (const name of names.filter((one) => !excepted.includes(`${group} ${one}`))) {
      const help = await dockerHelp(group, name);
      const command = commands.get(group)?.commands.find((one) => namesOf(one).includes(name));
      const found = command === undefined ? ['is missing'] : differences(help, command);
      problems.push(...found.map((problem) => `${group} ${name} ${problem}`));
      flagCount += flagsIn(help).length;
    }
    assert.ok(names.length >= 4 && flagCount >= 7, "docker's help was not understood");
    assert.deepEqual(problems, []);
  });
}

test("tsctl compose has Compose's commands and flags", { skip: noCompose }, async () => {
  const helpOf = async (...words: string[]): Promise<string> =>
    (await promisify(execFile)(compose ?? '', [...words, '--help'])).stdout;
  const group = commands.get('compose') ?? assert.fail();
  const help = await helpOf();
  const names = help.slice(help.indexOf('Commands:')).match(/(?<=^ {2})[a-z]+/gm) ?? [];
  const problems = differences(help, group);
  for (const name of names) {
    const command = group.commands.find((one) => one.name() === name);
    if (command === undefined) problems.push(`${name} is missing`);
    else if (!command.description().startsWith('not supported'))
      problems.push(...differences(await helpOf(name), command).map((problem) => `${name} ${problem}`));
  }
  assert.ok(names.length >= 30, "Compose's help was not understood");
  assert.deepEqual(problems, []);
});

test("each of Compose's commands and flags that is refused names an alternative", async () => {
  for (const [path, command] of [...commands].filter(([one]) => isOfCompose(one))) {
    const required = command.registeredArguments.filter((one) => one.required);
    const args = command.commands.length > 0 ? ' ls' : ' x'.repeat(required.length);
    const lines = [
      { line: `${path} -x y`, description: command.description() },
      ...command.options.map(({ long, required: hasValue, description }) => ({
        line: `${path} ${long}${hasValue ? '=x' : ''}${args}`,
        description,
      })),
    ];
    for (const { line, description } of lines.filter((one) => one.description.startsWith('not supported'))) {
      const { code, err } = await runTsctl(line, { env: { TALLSHIP_MANAGER_SOCKET: '/nonexistent/manager.sock' } });
      assert.equal(code, 2, line);
      assert.ok(err.includes(`is ${description}`), `${line}: ${err}`);
    }
  }
});

test('nothing but the listed exceptions is refused', () => {
  const ofDocker = [...commands].filter(([path]) => !isOfCompose(path));
  const refused = ofDocker.flatMap(([path, command]) => [
    ...(command.description().startsWith('not supported') ? [path] : []),
    ...command.options
      .filter(({ description }) => description.startsWith('not supported'))
      .map(({ long }) => `${path} ${long}`),
  ]);
  // `machine init` takes the flags of `swarm init`.
  const distinct = new Set(refused.map((line) => line.replace('machine init', 'swarm init')));
  assert.deepEqual([...distinct].toSorted(), excepted.toSorted());
});

test('each exception fails with its reason before anything is contacted', async () => {
  const env = {
    TALLSHIP_AGENT_SOCKET: '/nonexistent/agent.sock',
    TALLSHIP_MANAGER_SOCKET: '/nonexistent/manager.sock',
  };
  for (const [reason, lines] of Object.entries(exceptions)) {
    for (const line of lines) {
      const [path = '', flag] = line.split(/ (?=--)/);
      const command = commands.get(path);
      assert.ok(command, path);
      const value = command.options.find(({ long }) => long === flag)?.required ? '=x' : '';
      const args = command.commands.length > 0 ? ' ls' : ' x'.repeat(command.registeredArguments.length);
      const { code, err } = await runTsctl(line + value + args, { env });
      assert.equal(code, 2, line);
      assert.ok(err.includes(`is not supported: ${reason}`), `${line}: ${err}`);
    }
  }
});

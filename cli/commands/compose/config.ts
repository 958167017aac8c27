import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Option, type Command } from 'commander';
import { parse } from 'yaml';
import { print } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { notSupported, withUnsupported } from '../shared/unsupported.ts';
import { runStack, verb, withIo } from './translate.ts';

interface Model {
  readonly name?: string;
  readonly services?: Record<string, { image?: string; profiles?: string[]; networks?: object; network_mode?: string }>;
  readonly volumes?: object;
  readonly networks?: object;
}

const lists = {
  services: ({ services = {} }: Model) => Object.keys(services),
  volumes: ({ volumes = {} }: Model) => Object.keys(volumes),
  networks: ({ networks = {}, services = {} }: Model) => [
    ...Object.keys(networks),
    ...Object.values(services).flatMap((service) => ((service.networks ?? service.network_mode) ? [] : 'default')),
  ],
  profiles: ({ services = {} }: Model) => Object.values(services).flatMap(({ profiles = [] }) => profiles),
  images: ({ name, services = {} }: Model) =>
    Object.entries(services).map(([key, { image }]) => image ?? `${name}-${key}`),
};

interface ConfigFlags extends Partial<Record<keyof typeof lists, boolean>> {
  readonly quiet?: boolean;
  readonly interpolate: boolean;
  readonly format?: string;
  readonly output?: string;
}

export function configCommand(context: Context): Command {
  const { io } = context;
  const command = verb<ConfigFlags>('config', 'Validate the project and print it', async (names, flags) => {
    if (names.length > 0) throw notSupported('a list of services', 'select them from the output of --format json');
    const stdout = new PassThrough();
    const options = { '--profile': flags.profiles ? '*' : flags.profile, '--skip-interpolation': !flags.interpolate };
    await withIo(context, { stdout }, (inner) => runStack(inner, 'config', flags, options));
    const yaml = await text(stdout.end());
    const list = Object.entries(lists).find(([name]) => flags[name as keyof typeof lists])?.[1];
    if (list !== undefined) for (const line of new Set(list(parse(yaml) as Model).toSorted())) print(context.io, line);
    else if (!flags.quiet) {
      const result = flags.format === 'json' ? `${JSON.stringify(parse(yaml), undefined, 2)}\n` : yaml;
      if (flags.output === undefined) io.stdout.write(result);
      else writeFileSync(resolve(io.cwd, flags.output), result);
    }
  })
    .option('-q, --quiet', 'only validate')
    .option('--no-interpolate', 'only merge the files')
    .addOption(new Option('--format <format>', 'output format').choices(['yaml', 'json']))
    .option('-o, --output <file>', 'write the project to a file');
  for (const name of Object.keys(lists)) command.option(`--${name}`, `print only the names of the ${name}`);
  const reason = '`docker compose config` does this without a daemon';
  const others = [
    '--environment',
    '--hash <services>',
    '--lock-image-digests',
    '--models',
    '--resolve-image-digests',
    '--variables',
    '--no-consistency',
    '--no-env-resolution',
    '--no-normalize',
    '--no-path-resolution',
  ];
  return withUnsupported(command, ...others.map((flag) => [flag, reason] as const));
}

import type { ContainerDefaults } from '../../image/index.ts';
import { applySetting } from './config.ts';
import type { Settings } from './config.ts';
import { parseDockerfile } from './parse.ts';
import { Source } from './source.ts';

const allowed = 'CMD ENTRYPOINT ENV EXPOSE HEALTHCHECK LABEL ONBUILD STOPSIGNAL USER VOLUME WORKDIR'.split(' ');

/** Applies Dockerfile instructions to an image's settings, for `docker commit --change` and `docker import --change`. */
export function applyInstructions(config: ContainerDefaults, lines: readonly string[]): ContainerDefaults {
  if (lines.length === 0) return config;
  const source = new Source('--change', lines.join('\n'));
  let settings: Settings = { config, ownCommand: false };
  const { instructions, escape } = parseDockerfile(source);
  for (const instruction of instructions) {
    const { keyword, position } = instruction;
    if (!allowed.includes(keyword)) throw source.error(position, `${keyword} is not a valid change command`);
    const variables = (name: string): string | undefined => valueIn(settings.config.Env, name);
    try {
      settings = applySetting(settings, instruction, { escape, variables, budget: source.budget }) ?? settings;
    } catch (error) {
      throw source.error(position, error instanceof Error ? error.message : String(error), error);
    }
  }
  return settings.config;
}

export function valueIn(env: readonly string[] | undefined, name: string): string | undefined {
  return env?.find((line) => line.startsWith(`${name}=`))?.slice(name.length + 1);
}

import type { ContainerSpecInput } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { HookInput } from '../../../proto/gen/tallship/v1/Hook.ts';
import { preStartLabel, type HookScope } from '../../../proto/model/services/pre-start.ts';
import type { Fields } from '../fields.ts';
import type { Conversion } from '../project.ts';
import { parseCommandLine } from '../../values/command-line.ts';
import { pairsOf } from '../../values/pairs.ts';
import { parseFlag } from '../../values/quantity.ts';

interface Commands {
  readonly container: ContainerSpecInput;
  /** The service's label that says which replicas run each `pre_start` hook. */
  readonly labels: Record<string, string>;
}

/** The entrypoint, the command and the lifecycle hooks of a service. */
export function convertCommands(service: Fields, hasManyTasks: boolean, conversion: Conversion): Commands {
  const command = wordsOf(service, 'entrypoint', conversion);
  const args = wordsOf(service, 'command', conversion);
  const execHook = (fields: Fields): HookInput => {
    const hook = hookOf(fields, conversion);
    if (hook.command?.length === 0) fields.refuse('command', 'a hook needs a command');
    return hook;
  };
  const shared: HookScope = hasManyTasks ? 'once' : 'single';
  const preStart = service.tables('pre_start', (fields) => ({
    scope: fields.parsed('per_replica', parseFlag) ? 'per-replica' : shared,
    hook: { ...hookOf(fields, conversion), image: fields.text('image') ?? '' },
  }));
  const container = {
    command: command ?? [],
    args: args ?? [],
    clearEntrypoint: command?.length === 0,
    // Only an empty list clears the image's command. An empty string usually comes from an unset variable, and Docker then runs the image's
    // command.
    clearCommand: args?.length === 0 && service.text('command') === undefined,
    preStart: preStart.map(({ hook }) => hook),
    postStart: service.tables('post_start', execHook),
    preStop: service.tables('pre_stop', execHook),
  };
  const scopes = preStart.map(({ scope }) => scope).join();
  return { container, labels: scopes === '' ? {} : { [preStartLabel]: scopes } };
}

/** The words of a `command` or `entrypoint`. Returns undefined when the key is absent or null, so that the image's value applies. */
function wordsOf(fields: Fields, key: string, { warn }: Conversion): string[] | undefined {
  if (fields.take(key)?.kind === 'list') return fields.texts(key);
  const line = fields.parsed(key, parseCommandLine);
  if (line?.operator !== undefined) {
    warn(
      fields.positionOf(key),
      `${fields.path}.${key}: everything from '${line.operator}' on is dropped, as in Compose; use sh -c to run a shell`,
    );
  }
  return line?.words;
}

function hookOf(fields: Fields, conversion: Conversion): HookInput {
  const listed = fields.texts('environment').flatMap((text) => {
    if (text.includes('=')) return [text];
    const value = conversion.variables[text];
    return value === undefined ? [] : [`${text}=${value}`];
  });
  const variables = { ...pairsOf(listed), ...fields.pairsOrVariables('environment', conversion.variables) };
  return {
    command: wordsOf(fields, 'command', conversion) ?? [],
    user: fields.text('user') ?? '',
    privileged: fields.parsed('privileged', parseFlag) ?? false,
    workingDir: fields.text('working_dir') ?? '',
    env: Object.entries(variables).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`])),
  };
}

import { command } from '../../../../proto/base/text/command-line.ts';
import type { ComposeFlags } from '../../../client/compose-request.ts';
import type { Project } from '../../../compose/project.ts';
import type { Context } from '../../../context.ts';

/** The flags that a second deploy must repeat to reach the same stack from the same files, and to leave its settings as they are. */
export interface RepeatedFlags extends ComposeFlags {
  readonly ttl?: string;
  readonly withRegistryAuth?: boolean;
}

/** The deploy that gives one service the newest image of its tag, and changes no other service. */
export function newerImageCommand(
  { targetFlags }: Context,
  { name: stack, preview }: Project,
  flags: RepeatedFlags,
  service: string,
): string {
  const each = (flag: string, values: string | readonly string[] = []): string[] =>
    [values].flat().flatMap((value) => [flag, value]);
  return command(
    ...each('--context', targetFlags.context),
    ...each('--host', targetFlags.host),
    'stack',
    'deploy',
    ...each('-p', preview?.original ?? stack),
    ...each('-c', flags.composeFile),
    ...each('-f', flags.file),
    ...each('--env-file', flags.envFile),
    ...each('--project-directory', flags.projectDirectory),
    ...each('--profile', flags.profile),
    ...each('--preview', preview?.name),
    ...each('--ttl', flags.ttl),
    ...(preview?.allowsOutbound ? ['--allow-outbound'] : []),
    ...(preview?.isPublic ? ['--no-password'] : []),
    ...(flags.withRegistryAuth ? ['--with-registry-auth'] : []),
    ...each('--service', service.slice(stack.length + 1)),
    '--no-deps',
    ...each('--resolve-image', 'always'),
  );
}

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { interruptible } from '../base/interruptible.ts';
import type { Io } from '../base/io.ts';
import { LoadContext } from '../compose/context.ts';
import { serviceName } from '../compose/convert/names.ts';
import { outlineProject } from '../compose/resolve.ts';
import { defaultFiles } from '../compose/settings.ts';
import { composeRequest, reported, type ComposeFlags } from './compose-request.ts';
import { digestOf } from '../../proto/rpc/objects/data-digest.ts';

/** The project that the flags name, or that the working directory belongs to. Throws `invalid` if there is none. */
export async function findLocalProject(io: Io, flags: ComposeFlags): Promise<ReturnType<typeof outlineProject>> {
  const request = await composeRequest(io, flags, undefined, true);
  const context = new LoadContext(request.readSource);
  const outline = await interruptible(io, () => context.run(() => outlineProject(request, context)));
  return reported(io, outline, true);
}

/** Whether the working directory belongs to a project, even one whose files are broken. */
export function isInProject({ cwd, env }: Io): boolean {
  for (
    let directory = cwd;
    !defaultFiles.some((name) => existsSync(join(directory, name)));
    directory = dirname(directory)
  )
    if (directory === dirname(directory)) return Boolean(env['COMPOSE_FILE']) || existsSync(join(cwd, '.env'));
  return true;
}

/** The stack name that `stack deploy` would use. No Compose file is needed if a flag or COMPOSE_PROJECT_NAME gives the name. */
export async function localStackName(io: Io, flags: ComposeFlags): Promise<string> {
  return flags.projectName ?? (io.env['COMPOSE_PROJECT_NAME'] || (await findLocalProject(io, flags)).stack);
}

/** The cluster's name for a service of a Compose file. */
export function fullServiceName(stack: string, key: string): string {
  return serviceName(key, { stack, digest: digestOf });
}

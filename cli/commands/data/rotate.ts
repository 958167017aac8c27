import { Command } from 'commander';
import { tsctl } from '../../../proto/base/text/command-line.ts';
import { passwordsInForce } from '../../../proto/model/routes/routes.ts';
import { fieldOfKind, isJob, type Config, type Secret, type Service } from '../../../proto/model/index.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { Control } from '../../client/control.ts';
import { withoutDigest } from '../../compose/convert/names.ts';
import { parseDuration } from '../../values/quantity.ts';
import type { Context } from '../../context.ts';
import { note, print } from '../../base/io.ts';
import { readData } from '../shared/read-data.ts';
import { take } from '../shared/flags.ts';
import { follow, withWaitFlags, type WaitFlags } from '../service/create.ts';

type Kind = 'SECRET' | 'CONFIG';
type Data = Secret | Config;

interface RotateFlags extends WaitFlags {
  readonly signal?: string;
  readonly rollback?: boolean;
}

export function rotateCommand(context: Context, kind: Kind): Command {
  const noun = fieldOfKind[kind];
  const command = new Command('rotate')
    .description(`Replace the content of a ${noun} in every service that uses it`)
    .argument(`<${noun}>`)
    .argument('[file]', 'file to read, or - for standard input (the default)')
    .option('-s, --signal <signal>', 'rewrite the file in running containers and signal them instead of replacing them')
    .option('--rollback', 'restore the content from before the last rotation');
  return withWaitFlags(command).action(async (reference: string, file: string | undefined, flags: RotateFlags) => {
    if (flags.rollback && file !== undefined) throw new AppError('invalid', '--rollback does not take a file');
    take('--timeout', parseDuration(flags.timeout ?? ''));
    const content = flags.rollback ? {} : { spec: { data: await readData(context.io, file ?? '-') } };
    const rotation = flags.signal === undefined ? {} : { rotation: { signal: flags.signal } };
    const control = await context.control();
    const before = await findData(control, kind, reference);
    const { name } = before.spec;
    const hadFailed = !flags.rollback && (await hasFailed(control, kind, before));
    await control.change(async (again) => {
      const { id } = again ? await control.get(kind, name) : before;
      // On a retry, skip a rollback that has already taken effect, because a second rollback would undo the first. Repeating a rotation is
      // harmless.
      if (flags.rollback && id !== before.id) return [];
      return [{ action: flags.rollback ? 'ROLLBACK' : 'ROTATE', object: { [noun]: { id, ...content, ...rotation } } }];
    });
    const current = await control.get(kind, name);
    print(context.io, current.id);
    if (current.id === before.id) note(context.io, `${noun} ${name} already has this content`);
    // A rollback of the services would leave the new content under the name, where the next deploy would find it.
    const isUndoBad = hadFailed && current.id !== before.id;
    const canUndo = !flags.rollback && current.rotation !== undefined && !isUndoBad;
    if (isUndoBad && !flags.quiet)
      note(
        context.io,
        `the previous content of ${name} had failed, so --rollback cannot undo this rotation; if it fails too, rotate again with content that works`,
      );
    await followUsers(context, current, flags, canUndo ? tsctl(noun, 'rotate', '--rollback', name) : undefined);
  });
}

async function followUsers(context: Context, data: Data, flags: WaitFlags, undo: string | undefined): Promise<void> {
  const users = (await (await context.control()).list('SERVICE')).filter((service) => uses(service, data));
  const jobs = users.filter(({ spec }) => isJob(spec.mode));
  const services = users.filter(({ spec }) => !isJob(spec.mode));
  for (const { spec } of flags.quiet ? [] : jobs) note(context.io, `${spec.name}: applies from the job's next task`);
  await follow(context, services, flags, { undo });
}

/** Finds a secret or config by ID or name. The name of a stack's secret or config may be given without its digest suffix. */
async function findData(control: Control, kind: Kind, reference: string): Promise<Data> {
  try {
    return await control.get(kind, reference);
  } catch (error) {
    if (toAppError(error).code !== 'notFound') throw error;
    const services = await control.list('SERVICE');
    const used = (await control.list(kind, { labels: [stackLabel] }))
      .filter((data) => services.some((service) => uses(service, data) || isPasswordOf(service, data)))
      .map(({ rotation, spec }) => rotation?.name ?? spec.name);
    const [name, ...others] = new Set(used.filter((one) => withoutDigest(one) === reference));
    if (name === undefined) throw error;
    if (others.length === 0) return control.get(kind, name);
    throw new AppError('invalid', `${reference} is ambiguous: use one of ${[name, ...others].join(', ')}`);
  }
}

/** Whether the rotation that brought this content has failed, so that a service has paused its update or returned to an old version. */
async function hasFailed(control: Control, kind: Kind, data: Data): Promise<boolean> {
  if (data.rotation === undefined) return false;
  const old = (await control.list(kind)).filter(
    ({ id, rotation }) => id !== data.id && rotation?.name === data.spec.name,
  );
  return (await control.list('SERVICE')).some((service) => {
    const { spec, previousSpec = spec, update } = service;
    const working =
      update.state === 'UPDATE_PAUSED' ? previousSpec : update.state.startsWith('ROLL') ? spec : undefined;
    return working !== undefined && old.some((one) => uses({ ...service, spec: working }, one));
  });
}

function uses({ spec, removing }: Service, { id }: Data): boolean {
  const { secrets, configs } = spec.task.container;
  return !removing && [...secrets, ...configs].some(({ source }) => source === id);
}

/**
 * Whether a secret holds a password for the service's domains. The ingress proxies apply a new password without an update of the service.
 */
function isPasswordOf(service: Service, data: Data): boolean {
  return passwordsInForce(service).includes(data.spec.name);
}

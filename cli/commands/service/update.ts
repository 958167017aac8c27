import { Command, Option } from 'commander';
import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isEqual, isGlobal, optionsOf, type Service } from '../../../proto/model/index.ts';
import { manualScaleNote } from '../../../proto/model/stacks/kept-scale.ts';
import { hasFailed } from '../../../proto/model/services/task-status.ts';
import { isSpecChanged } from '../../../proto/model/services/up-to-date.ts';
import { updateWarning } from '../../../proto/model/services/convergence.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Control } from '../../client/control.ts';
import { objectOfKind } from '../../client/object-of-kind.ts';
import { describeUpdate } from '../../../proto/model/stacks/stack-changes.ts';
import { specDifferences } from '../../../proto/model/stacks/stack-plan.ts';
import { withNames } from '../../../proto/model/stacks/stack.ts';
import { parseCount } from '../../values/quantity.ts';
import type { Context } from '../../context.ts';
import { defaultWait } from '../../converge/wait.ts';
import { note, print } from '../../base/io.ts';
import { addRegistryAuth, follow, withAuthFlag, withWaitFlags, type AuthFlags, type WaitFlags } from './create.ts';
import { addFlags, take } from '../shared/flags.ts';
import { applyDomainDefaults } from './domain-defaults.ts';
import { describeUndoneRollback, withRetryAdvice } from './failed-rollback.ts';
import { applyUpdateFlags, flagsOn, windowsFlags } from './flags.ts';
import { applyResolvedImage, resolveImage, withPinFlag, type PinFlags, type ResolvedImage } from './pin-image.ts';
import { withUnsupported } from '../shared/unsupported.ts';
import { awaitProxies, isDown, reportUrls } from '../shared/urls.ts';

interface UpdateFlags extends WaitFlags, AuthFlags, PinFlags {
  readonly rollback?: boolean;
  readonly image?: string;
}

export function updateCommand(context: Context): Command {
  const command = new Command('update').description('Change a service with a rolling update').argument('<service>');
  addFlags(withPinFlag(withAuthFlag(withWaitFlags(command))), flagsOn('update'));
  withUnsupported(command, ...windowsFlags);
  return command
    .option('--rollback', 'restore the last earlier spec that worked')
    .action(async (reference: string, flags: UpdateFlags, self: Command) => {
      if (flags.rollback) refuseEdits(self);
      const control = await context.control();
      const image = flags.image === undefined ? undefined : await resolveFor(context, reference, flags.image, flags);
      let before: ServiceSpec | undefined;
      let unmatched: readonly string[] = [];
      const written = flags.rollback
        ? await rollBack(context, reference)
        : await editService(control, reference, async (spec) => {
            before = structuredClone(spec);
            const hadDomain = optionsOf(spec).domain !== undefined;
            unmatched = applyUpdateFlags(spec, self);
            if (image !== undefined) applyResolvedImage(spec.task, image);
            // Apply the domain defaults only if the domain is new, and keep the stored update order, which may be the user's choice.
            if (!hadDomain) await applyDomainDefaults(context, spec, { ...flags, unordered: [] });
            addRegistryAuth(context, spec, flags);
          });
      const { service } = written;
      for (const warning of unmatched) note(context.io, `warning: ${warning}`);
      print(context.io, service.spec.name);
      if (before !== undefined && changesPolicy(before, service.spec))
        await (await import('../network/policy-preview.ts')).reportBlocked(context, before, service.spec);
      const hasGrown = before !== undefined && before.replicas < service.spec.replicas;
      if (flags.rollback) await followRollback(context, written, flags);
      else await follow(context, [service], flags, { monitored: hasGrown ? [service] : [] });
      if (flags.detach) return;
      const failures = await followTolerated(context, service, flags);
      await requireKept(control, written, flags.rollback === true || image !== undefined);
      const routes = await reportUrls(context, [service.spec], { quiet: flags.quiet });
      if (failures !== undefined && routes.some(isDown))
        throw new AppError('failedPrecondition', `a domain of ${service.spec.name} is down: ${failures}`);
    });
}

/** Whether an update gives a service a new network policy, or applies its policy to other networks. */
function changesPolicy(before: ServiceSpec, after: ServiceSpec): boolean {
  const { policy } = optionsOf(after);
  if (policy === undefined) return false;
  return !isEqual(policy, optionsOf(before).policy) || !isEqual(after.task.networks, before.task.networks);
}

/** A service as a command has stored it, and the stored spec that the command replaced. */
interface Written {
  readonly service: Service;
  readonly replaced: ServiceSpec;
  /** The warning of a rollback that undoes an unfinished one. */
  readonly warning?: string | undefined;
}

/**
 * Prints the update's own warning. Also warns if the update completed although tasks failed, as `failure_action: continue` and
 * `max_failure_ratio` allow, and returns the update's message.
 * It then watches the tasks that replaced the failed ones, because the update has not.
 */
async function followTolerated(context: Context, service: Service, flags: WaitFlags): Promise<string | undefined> {
  const control = await context.control();
  const updated = await control.get('SERVICE', service.id);
  const { update } = updated;
  const warning = updateWarning(updated, service.updatedAtMs);
  if (warning !== undefined) note(context.io, `warning: ${warning}`);
  const isOwn = update.specVersion === service.specVersion && update.completedAtMs >= service.updatedAtMs;
  if (!isOwn || update.succeeded === true) return undefined;
  const tasks = (await control.list('TASK', { serviceIds: [service.id] })).filter(
    ({ createdAtMs }) => createdAtMs >= update.startedAtMs,
  );
  // An update that did not succeed although a task works has tolerated a failure, such as errors for visitors.
  const isRejected = update.succeeded === false && tasks.some(({ status }) => status.healthy);
  if (!isRejected && !tasks.some(hasFailed)) return undefined;
  note(context.io, `warning: ${service.spec.name}: ${update.message}`);
  await follow(context, [service], { ...flags, quiet: true }, { monitored: [service] });
  return update.message;
}

/** The differences that another client may overwrite without undoing an update: the scale, the count of forced updates, and credentials. */
const transientPattern = /^(replicas|task\.forceUpdate|task\.container\.registryAuth)\b/;

/** Fails if another client has overwritten what this command stored, because the wait has then judged that client's release. */
async function requireKept(control: Control, { service, replaced }: Written, setsImage: boolean): Promise<void> {
  const { spec } = await control.get('SERVICE', service.id);
  const conflict = `${spec.name} was changed by another client during the update`;
  const { image } = spec.task.container;
  if (setsImage && image !== service.spec.task.container.image)
    throw new AppError('conflict', `${conflict}, and runs ${image}`);
  const kept = specDifferences(replaced, spec);
  const lost = specDifferences(replaced, service.spec).filter(
    (line) => !kept.includes(line) && !transientPattern.test(line),
  );
  const paths = new Set(lost.map((line) => line.split(': ')[0]));
  if (paths.size > 0) throw new AppError('conflict', `${conflict}, which overwrote ${[...paths].join(', ')}`);
}

async function resolveFor(context: Context, reference: string, image: string, flags: PinFlags): Promise<ResolvedImage> {
  const { spec } = await (await context.control()).get('SERVICE', reference);
  return resolveImage(context, image, flags, { service: spec.name, deployed: spec.task.container });
}

/**
 * Rejects flags that edit the spec together with `--rollback`. A rollback restores the previous spec unchanged, so their edits would be
 * lost.
 */
function refuseEdits(command: Command): void {
  const options = flagsOn('update').map(({ flags }) => new Option(flags));
  const given = options.find((option) => command.getOptionValueSource(option.attributeName()) === 'cli');
  if (given !== undefined) throw new AppError('invalid', `--rollback cannot be combined with ${given.long}`);
}

export function rollbackCommand(context: Context): Command {
  const command = new Command('rollback')
    .description('Roll a service back to the last earlier spec that worked')
    .argument('<service>');
  return withWaitFlags(command).action(async (reference: string, flags: WaitFlags) => {
    const written = await rollBack(context, reference);
    const { service } = written;
    print(context.io, service.spec.name);
    await followRollback(context, written, flags);
    if (flags.detach) return;
    await followTolerated(context, service, flags);
    await requireKept(await context.control(), written, true);
    await awaitProxies(context, [service.spec]);
  });
}

/** Waits for a rollback, and repeats its warning below the progress lines. */
async function followRollback(context: Context, { service, warning }: Written, flags: WaitFlags): Promise<void> {
  try {
    await follow(context, [service], flags);
  } catch (error) {
    throw await withRetryAdvice(await context.control(), service, error);
  }
  if (warning !== undefined && !flags.detach) note(context.io, `warning: ${warning}`);
}

export function scaleCommand(context: Context): Command {
  const command = new Command('scale')
    .description('Set the number of tasks of replicated services')
    .argument('<service=count...>');
  return withWaitFlags(command).action(async (requests: string[], flags: WaitFlags) => {
    const counts = requests.map(parseChange);
    const control = await context.control();
    const edits: Edit[] = [];
    for (const { reference, count } of counts)
      edits.push({ service: await control.get('SERVICE', reference), edit: (spec) => setReplicas(spec, count) });
    const written = await editInOrder(control, edits);
    const services = written.map(({ service }) => service);
    // Whether any service scales up from zero replicas. Only then does the command also wait to see that the new tasks stay up; further
    // replicas of a running service do not need that.
    const isNew = written.some(({ replaced }) => replaced.replicas === 0);
    const grown = written.filter(({ service, replaced }) => replaced.replicas < service.spec.replicas);
    for (const { spec } of services) {
      print(context.io, `${spec.name} scaled to ${spec.replicas}`);
      const remark = manualScaleNote(spec, spec.replicas);
      if (remark !== undefined) note(context.io, remark);
    }
    // Do not wait for services whose update is paused. Their tasks do not converge on the current spec until the update is resumed or
    // rolled back. Scaling to 0 stops them all the same.
    const paused = services.filter(({ spec, update }) => update.state.endsWith('_PAUSED') && spec.replicas > 0);
    for (const { spec, update } of paused) note(context.io, `warning: not waiting for ${spec.name}: ${update.message}`);
    const awaited = services.filter((one) => !paused.includes(one));
    const monitored = grown.map(({ service }) => service).filter((one) => awaited.includes(one));
    await follow(context, awaited, flags, { settleMs: isNew ? defaultWait.settleMs : 0, monitored });
  });
}

function parseChange(text: string): { reference: string; count: number } {
  const [reference = '', count] = text.split('=');
  if (count === undefined) throw new AppError('invalid', `'${text}': expected SERVICE=COUNT, such as ${reference}=3`);
  return { reference, count: take(reference, parseCount(count)) };
}

/** Refuses a global service here, because the managers cannot tell its count of 0 from a request that sets no count. */
export function setReplicas(spec: ServiceSpec, count: number): void {
  if (isGlobal(spec.mode)) {
    throw new AppError('invalid', `${spec.name} is global: it has one task on every node and cannot be scaled`);
  }
  spec.replicas = count;
}

interface Edit {
  /** The service as the command has read it. */
  readonly service: Service;
  readonly edit: (spec: ServiceSpec) => void | Promise<void>;
}

async function editService(control: Control, reference: string, edit: Edit['edit']): Promise<Written> {
  const [written] = await editServices(control, [{ service: await control.get('SERVICE', reference), edit }]);
  if (written === undefined) throw new AppError('internal', `the manager returned no result for ${reference}`);
  return written;
}

/** Stores the edits in one transaction, except that a second edit of a service starts another, so that `web=0 web=3` passes through 0. */
async function editInOrder(control: Control, edits: readonly Edit[]): Promise<Written[]> {
  const ids = edits.map(({ service }) => service.id);
  const repeated = ids.findIndex((id, at) => ids.indexOf(id) < at);
  if (repeated === -1) return editServices(control, edits);
  const written = await editServices(control, edits.slice(0, repeated));
  const latest = new Map(written.map(({ service }) => [service.id, service]));
  const rest = edits.slice(repeated).map(({ service, edit }) => ({ service: latest.get(service.id) ?? service, edit }));
  return [...written, ...(await editInOrder(control, rest))];
}

/**
 * Applies each edit to its service's latest spec, and stores all results in one transaction. Conflicts are expected, because other
 * components write to the same objects. A retry applies an edit again only if someone else has changed the spec, and not if the first
 * attempt was stored but its response was lost.
 */
async function editServices(control: Control, edits: readonly Edit[]): Promise<Written[]> {
  const drafts = await Promise.all(
    edits.map(async ({ service, edit }) => {
      const names = await referenceNames(control, service.spec);
      const edited = async ({ spec }: Service): Promise<ServiceSpec> => {
        const copy = structuredClone(withNames(spec, names));
        await edit(copy);
        return copy;
      };
      return { service, names, edited, wanted: await edited(service), replaced: service.spec };
    }),
  );
  const objects = await control.change(async (again) => {
    const changes: ChangeInput[] = [];
    for (const draft of drafts) {
      if (again) {
        const before = draft.service;
        draft.service = await control.get('SERVICE', before.id);
        if (isEqual(withNames(draft.service.spec, draft.names), draft.wanted)) continue;
        if (isSpecChanged(draft.service, before))
          [draft.wanted, draft.replaced] = [await draft.edited(draft.service), draft.service.spec];
      }
      const { id, version } = draft.service;
      changes.push({ action: 'UPDATE', object: { service: { id, version, spec: draft.wanted } } });
    }
    return changes;
  });
  const updated = new Map(objects.map((object) => objectOfKind('SERVICE', object)).map((one) => [one.id, one]));
  return drafts.map(({ service, replaced }) => ({ service: updated.get(service.id) ?? service, replaced }));
}

/**
 * Maps the IDs of networks, secrets and configs to their names. Stored specs refer to these objects by ID, and flags refer to them by name.
 */
export async function referenceNames(control: Control, { task }: ServiceSpec): Promise<ReadonlyMap<string, string>> {
  const names = new Map<string, string>();
  const { secrets, configs } = task.container;
  const load = async (kind: 'NETWORK' | 'SECRET' | 'CONFIG', wanted: number): Promise<void> => {
    if (wanted === 0) return;
    for (const { id, spec } of await control.list(kind)) names.set(id, spec.name);
  };
  await Promise.all([
    load('NETWORK', task.networks.length),
    load('SECRET', secrets.length),
    load('CONFIG', configs.length),
  ]);
  return names;
}

/** Rolls a service back to its previous spec, and prints what that changes. */
async function rollBack(context: Context, reference: string): Promise<Written> {
  const control = await context.control();
  const service = await control.get('SERVICE', reference);
  const names = await Promise.all(
    [service.spec, service.previousSpec ?? service.spec].map((spec) => referenceNames(control, spec)),
  );
  const named = ({ spec }: Service): ServiceSpec => withNames(spec, new Map(names.flatMap((part) => [...part])));
  const [written] = await control.change(async (again) => {
    if (again && (await control.get('SERVICE', service.id)).specVersion !== service.specVersion) return [];
    return [{ action: 'ROLLBACK', object: { service: { id: service.id, version: service.version } } }];
  });
  const restored = written === undefined ? await control.get('SERVICE', service.id) : objectOfKind('SERVICE', written);
  const warning = describeUndoneRollback(service, restored);
  if (warning !== undefined) note(context.io, `warning: ${warning}`);
  note(context.io, `rolling back ${service.spec.name}`);
  const [before, after] = [named(service), named(restored)];
  for (const line of describeUpdate(before, after, specDifferences(before, after))) note(context.io, `  ${line}`);
  return { service: restored, replaced: service.spec, warning };
}

import { Command } from 'commander';
import { isStatedIn } from '../../../../proto/model/health/port-problem.ts';
import { presentTasks } from '../../../../proto/model/services/lost-tasks.ts';
import { isServing } from '../../../../proto/model/services/task-status.ts';
import { hasRecovered } from '../../../../proto/model/services/update-state.ts';
import { ifFound } from '../../../base/if-found.ts';
import { columnsOf, note, printVerbatim, type Io } from '../../../base/io.ts';
import { commandLine } from '../../shared/draw-status.ts';
import { readEvidence } from '../../shared/evidence.ts';
import { isForReading, isOfRepository, noteEntries, noteListed, readList } from '../../shared/problems.ts';
import type { Context } from '../../../context.ts';
import { callIfSupported } from '../../../legacy/managers.ts';
import { listLines, withListFlags, type ListFlags, type Listing } from '../../../output/list.ts';
import { listSome } from '../../../output/units.ts';
import { findPortProblems } from '../../service/listeners.ts';
import { dataListing, dataRowsOf } from './data-status.ts';
import { latestDeployment } from '../follow.ts';
import { runsDeployments } from '../legacy/version.ts';
import { describeExpiry, listPreviews } from '../deploy/preview.ts';
import { listRevisions } from '../revisions.ts';
import { hasProjectFlags, selectServices, stackArgument, withStackFlags, type StackFlags } from '../select.ts';
import { entriesBelow } from './service-entry.ts';
import { readRoutes } from './service-routes.ts';
import type { Condition } from './service-state.ts';
import { missingServices, statusOf, type ServiceStatus } from './service-status.ts';

const widthDefault = 80;
const shownMax = 3;

/** `verdict` is what the table shows. Released programs read the row's other fields, which ignore the state of the routes. */
type JudgedStatus = ServiceStatus & { readonly verdict: Condition };

const listing: Listing<JudgedStatus> = {
  id: ({ name }) => name,
  fields: { Verdict: ({ verdict }) => verdict.health },
  columns: [
    { title: 'SERVICE', value: ({ name }) => name },
    { title: 'REPLICAS', value: ({ running, desired }) => `${running}/${desired}` },
    { title: 'HEALTH', value: ({ health }) => health },
    { title: 'VERSION', value: ({ images }, full) => (full ? images : images.map(versionOf)).join(', ') },
    { title: 'ADDRESS', value: ({ addresses }, full) => listSome(addresses, full ? Infinity : shownMax) },
    { title: 'NODES', wide: true, value: ({ nodes }) => nodes.join(', ') },
    { title: 'PROBLEM', detail: true, value: ({ cause }) => cause },
    { title: 'WAIT', detail: true, value: ({ wait }) => (wait === undefined ? '' : `wait: ${wait}`) },
    { title: 'NEXT', detail: true, value: ({ next, wait }) => next && commandLine(next, wait) },
  ],
};

/**
 * Shortens an image reference: `registry/team/web:2@sha256:…` becomes `web:2`. If the tag is missing or `latest`, the start of the digest
 * is shown instead.
 */
function versionOf(image: string): string {
  const [name = '', digest] = image.split('@');
  const short = name.slice(name.lastIndexOf('/') + 1);
  if (digest === undefined || /:(?!latest$)/.test(short)) return short;
  return `${short.replace(/:latest$/, '')}@${digest.replace('sha256:', '').slice(0, 8)}`;
}

export function statusCommand(context: Context): Command {
  const command = new Command('status')
    .description(
      'Show the health, version and address of each service, the cause of any problem, and how its data is protected',
    )
    .argument(...stackArgument);
  return withStackFlags(withListFlags(command)).action(
    async (given: string | undefined, flags: ListFlags & StackFlags) => {
      const { io } = context;
      const { stack, services } = await selectServices(context, flags, [], given);
      const control = await context.control();
      const serviceIds = services.map(({ id }) => id);
      const [tasks, inventory, nodes, revisions, known, previews, routes] = await Promise.all([
        control.list('TASK', { serviceIds }),
        callIfSupported(control, 'listData', { serviceIds }),
        control.list('NODE'),
        listRevisions(context, stack),
        readList(context, stack),
        listPreviews(context),
        readRoutes(context, services),
      ]);
      const { problems, risks, notes, pending = [], acknowledged = [] } = known;
      const last = revisions?.at(-1);
      const isUnfinished = (last !== undefined && last.status !== 'healthy') || services.some(({ stopped }) => stopped);
      const latest =
        isUnfinished && (await runsDeployments(context)) ? await ifFound(latestDeployment(context, stack)) : undefined;
      const isImplied = given === undefined && flags.preview === undefined && !hasProjectFlags(flags);
      const view = {
        stack,
        flag: isImplied ? '' : ` -p ${stack}`,
        nodes: new Map(nodes.map((node) => [node.id, node])),
        nowMs: io.clock.now(),
        services,
        routes,
        keepsRanges: isTable(flags),
        list: { problems, risks, pending, acknowledged },
        deployment: latest?.state === 'DEPLOYMENT_RUNNING' ? latest : undefined,
      };
      const data = (inventory?.data ?? []).map(({ fact: _fact, ...row }) => row);
      const byService = Map.groupBy(tasks, ({ serviceId }) => serviceId);
      const ports = await findPortProblems(context, services, tasks, true);
      const evidence = await readEvidence(context, isForReading(flags) ? problems : []);
      const shownIds = new Set<string>();
      const rows = services.map((service) => {
        const own = presentTasks(service, byService.get(service.id) ?? [], (id) => view.nodes.get(id));
        const { row: judged, entry } = statusOf(service, own, view);
        const row = isForReading(flags) ? judged : statusOf(service, own, { ...view, routes: [] }).row;
        if (entry !== undefined) shownIds.add(entry.id);
        const isPortListed = [...(row.problems ?? []), ...(row.risks ?? [])].some(({ kind }) => kind === 'port-closed');
        const port = isPortListed ? undefined : ports.get(service.id);
        const lines = evidence.get(entry?.id ?? '') ?? [];
        const causeOf = ({ cause }: Condition): string => {
          const texts = [
            cause,
            isForReading(flags) && entry?.kind === 'tasks-failing' && readyText(row, own.filter(isServing).length),
            port && !isStatedIn(cause, port) && port.text,
            ...lines,
          ];
          return texts.filter(Boolean).join('; ');
        };
        return { ...row, cause: causeOf(row), verdict: conditionOf({ ...judged, cause: causeOf(judged) }) };
      });
      const missing = missingServices(latest, services, view).map((row) => ({ ...row, verdict: conditionOf(row) }));
      const all = [...rows, ...missing].map((row) => ({
        ...row,
        ...(inventory && { data: data.filter((one) => one.service === row.service) }),
      }));
      await printStatus(io, all, flags);
      noteEntries(context, entriesBelow(view.list, shownIds), evidence);
      if (inventory?.data.some(({ newestBackup }) => newestBackup !== undefined))
        await noteListed(context, isOfRepository);
      const preview = previews.get(stack);
      if (preview) note(io, `preview of ${preview.settings.original}; expires ${describeExpiry(preview)}`);
      for (const text of notes) note(io, `note: ${text}`);
      // A failed revision is past once its specs have been replaced or a restore has repaired it, unless the leader still lists its
      // deploy as a problem.
      const isPresent = last?.current === true && !services.some((one) => hasRecovered(one, last.createdAtMs));
      if (last?.status === 'failed' && (isPresent || problems.some(({ kind }) => kind === 'deploy-failed')))
        note(io, `revision ${last.revision} failed; see \`tsctl stack history${view.flag}\``);
    },
  );
}

function conditionOf({ health, cause, next, wait }: Condition): Condition {
  return { health, cause, next, ...(wait !== undefined && { wait }) };
}

/** Explains why a row counts more replicas than its entry in the list: the row counts those that run, and the list those that are ready. */
function readyText({ running, desired }: ServiceStatus, ready: number): string {
  if (ready >= running) return '';
  return `${ready} of ${desired} tasks ready, although ${running} ${running === 1 ? 'is' : 'are'} running`;
}

function isTable({ output = 'table', format = 'table' }: ListFlags): boolean {
  return format === 'table' && ['table', 'wide'].includes(output);
}

async function printStatus(io: Io, rows: readonly JudgedStatus[], flags: ListFlags): Promise<void> {
  const { format, quiet, output = 'table' } = flags;
  const hasDetails = format !== undefined || rows.some(({ cause }) => cause !== '');
  const hasWait = rows.some(({ wait }) => wait !== undefined);
  const columns = listing.columns.filter(({ title, detail }) => (title === 'WAIT' ? hasWait : hasDetails || !detail));
  const isPiped = !Number.isFinite(columnsOf(io.stdout));
  const width = isPiped && format === undefined ? widthDefault : columnsOf(io.stdout);
  const lines = await listLines({ ...listing, columns, isPiped }, rows, flags, width);
  const data = dataRowsOf(rows.flatMap((row) => row.data ?? []));
  if (data.length > 0 && format === undefined && !quiet && ['table', 'wide'].includes(output))
    lines.push('', ...(await listLines({ ...dataListing(data, io.clock.now()), isPiped }, data, flags, width)));
  for (const line of lines) printVerbatim(io, line);
}

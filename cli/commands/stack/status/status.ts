import { Command } from 'commander';
import { isStatedIn } from '../../../../proto/model/health/port-problem.ts';
import { isRollbackRisky } from '../../../../proto/model/services/rollback-hazard.ts';
import { hasRecovered } from '../../../../proto/model/services/update-state.ts';
import type { OpenProblem } from '../../../../proto/gen/tallship/v1/OpenProblem.ts';
import { ifFound } from '../../../base/if-found.ts';
import { columnsOf, note, printVerbatim, type Io } from '../../../base/io.ts';
import { commandLine } from '../../shared/draw-status.ts';
import { withListedAdvice } from '../../shared/listed-advice.ts';
import { readEvidence } from '../../shared/log-evidence.ts';
import { isOfRepository, listIfKnown, noteEntries, noteListed } from '../../shared/problems.ts';
import type { Context } from '../../../context.ts';
import { callIfSupported } from '../../../legacy/managers.ts';
import { listLines, withListFlags, type ListFlags, type Listing } from '../../../output/list.ts';
import { listSome } from '../../../output/units.ts';
import { findPortProblems } from '../../service/listeners.ts';
import { dataListing, dataRowsOf } from './data-status.ts';
import { domainRemarks, readRoutes } from './domain-remarks.ts';
import { latestDeployment } from '../follow.ts';
import { runsDeployments } from '../legacy/version.ts';
import { describeExpiry, listPreviews } from '../deploy/preview.ts';
import { listRevisions } from '../revisions.ts';
import { hasProjectFlags, selectServices, stackArgument, withStackFlags, type StackFlags } from '../select.ts';
import {
  entriesBelow,
  mainProblem,
  missingServices,
  statusOf,
  withDeployAdvice,
  withPreviousVersion,
  withProblems,
  withReadyCount,
  withRejection,
  withWayBack,
  type ServiceStatus,
} from './service-status.ts';

const widthDefault = 80;
const shownMax = 3;

const listing: Listing<ServiceStatus> = {
  id: ({ name }) => name,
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
      const isForReading = (flags.output ?? flags.format ?? flags.quiet) === undefined;
      const [tasks, inventory, nodes, revisions, { problems, risks, notes }, previews, routes] = await Promise.all([
        control.list('TASK', { serviceIds }),
        callIfSupported(control, 'listData', { serviceIds }),
        control.list('NODE'),
        listRevisions(context, stack),
        listIfKnown(context, stack),
        listPreviews(context),
        readRoutes(context, isForReading ? services : []),
      ]);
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
        avoidsRollback: isRollbackRisky(revisions ?? [], services, tasks) || Boolean(latest?.checkpointRevision),
        deployment: latest?.state === 'DEPLOYMENT_RUNNING' ? latest : undefined,
      };
      const advised = await withListedAdvice(context, tasks, inventory?.data);
      const data = advised.data.map(({ fact: _fact, ...row }) => row);
      const byService = Map.groupBy(advised.tasks, ({ serviceId }) => serviceId);
      const ports = await findPortProblems(context, services, tasks, true);
      const rows = services.map((service) => {
        const isOwn = ({ serviceIds: ids }: OpenProblem): boolean => ids.includes(service.id);
        const ownTasks = byService.get(service.id) ?? [];
        const own = withDeployAdvice(statusOf(service, ownTasks, view), problems);
        const judged = withRejection(withProblems(own, problems.filter(isOwn)), service, problems);
        const listed = withWayBack(judged, service, problems);
        const row = withPreviousVersion(isForReading ? withReadyCount(listed, ownTasks) : listed, service, ownTasks);
        const isPortListed = [...problems, ...risks].some((entry) => entry.kind === 'port-closed' && isOwn(entry));
        const port = isPortListed ? undefined : ports.get(service.id);
        const cause = [row.cause, port && !isStatedIn(row.cause, port) && port.text].filter(Boolean).join('; ');
        return {
          ...row,
          cause,
          risks: risks.filter(isOwn),
          ...(inventory && { data: data.filter((one) => one.service === row.service) }),
        };
      });
      const missing = missingServices(latest, services, view).map((row) => ({
        ...row,
        ...(inventory && { data: [] }),
      }));
      const evidence = await readEvidence(context, isForReading ? problems : []);
      const remarks = domainRemarks(routes, nodes);
      const quoted = rows.map((row) => {
        const remark = row.health === 'healthy' || row.health === 'running' ? remarks.get(row.service) : undefined;
        if (remark !== undefined) return { ...row, cause: [remark, row.cause].filter(Boolean).join('; ') };
        const line = evidence.get(mainProblem(row.problems ?? [])?.id ?? '');
        return line === undefined ? row : { ...row, cause: `${row.cause}; log: ${line}` };
      });
      await printStatus(io, [...quoted, ...missing], flags);
      noteEntries(context, entriesBelow(rows, [...problems, ...risks]), evidence);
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

function isTable({ output = 'table', format = 'table' }: ListFlags): boolean {
  return format === 'table' && ['table', 'wide'].includes(output);
}

async function printStatus(io: Io, rows: readonly ServiceStatus[], flags: ListFlags): Promise<void> {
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

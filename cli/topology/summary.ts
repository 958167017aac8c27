import { wrap } from '../base/wrap.ts';
import type { Paint } from '../output/paint.ts';
import { fitTable, type Column } from '../output/table.ts';
import { listSome } from '../output/units.ts';
import { byNumber, observationOf, portLabelsOf, type Host } from './model.ts';
import { pathsOf } from './paths.ts';
import type { Problem } from './problems.ts';

/** The most items that each list shows in the condensed picture of a large cluster. The functions in this file are pure. */

const listedMax = { ports: 3, hosts: 3, problemsPerHost: 3 };

/**
 * A table with one row for each host. `✗` marks a host with a problem, unless most hosts have the same problem, as when one peer is cut
 * off.
 */
export function drawHostTable(hosts: readonly Host[], problems: readonly Problem[], columns: number): string[] {
  const paths = Map.groupBy(pathsOf({ hosts }), ({ from }) => from);
  const groups = [...Map.groupBy(problems, ({ problem }) => problem).values()];
  const faulty = new Set(
    groups.flatMap((same) => (same.length > hosts.length / 2 ? [] : same.map(({ host }) => host))),
  );
  const pathsUp = ({ name }: Host): string => {
    const own = paths.get(name) ?? [];
    return own.length === 0 ? '' : `${own.filter(({ state }) => state === 'up').length} of ${own.length}`;
  };
  const table: readonly Column<Host>[] = [
    { title: 'HOST', value: ({ name }) => (faulty.has(name) ? `✗ ${name}` : name) },
    { title: 'ADDRESS', value: (host) => observationOf(host)?.vtep || host.address },
    { title: 'CONTAINERS', value: (host) => String(observationOf(host)?.containers.length ?? 'unreachable') },
    { title: 'PATHS UP', value: pathsUp },
    { title: 'PORTS', value: (host) => listSome(portLabelsOf(host), listedMax.ports), spare: 1 },
  ];
  return [...fitTable(table, hosts, columns), '`-o wide` shows every container and problem', ''];
}

/** Summarizes backends as `20 tasks on h1, h2, h3 and 7 more`. A backend on a host that did not answer has no entry in `hosts`. */
export function describeBackends(count: number, hosts: readonly string[]): string {
  const tasks = `${count} ${count === 1 ? 'task' : 'tasks'}`;
  return hosts.length === 0 ? tasks : `${tasks} on ${listHosts(hosts)}`;
}

/**
 * Lists problems with identical ones merged, and only a few for each host. A host that is cut off has a problem with every peer, and every
 * peer reports the same problem with that host.
 */
export function drawProblemSummary(problems: readonly Problem[], columns: number, paint: Paint): string[] {
  const merged = Array.from(
    Map.groupBy(problems, ({ problem }) => problem),
    ([problem, same]): Problem => ({ host: listHosts(same.map(({ host }) => host)), problem }),
  );
  const texts = [...Map.groupBy(merged, ({ host }) => host)].flatMap(([host, own]) => [
    ...own.slice(0, listedMax.problemsPerHost).map(({ problem }) => `${host}: ${problem}`),
    ...(own.length > listedMax.problemsPerHost ? [`${host}: and ${own.length - listedMax.problemsPerHost} more`] : []),
  ]);
  return texts.flatMap((text) =>
    wrap(text, columns - 4).map((line, index) => paint('red', `  ${index === 0 ? '✗' : ' '} ${line}`)),
  );
}

function listHosts(hosts: readonly string[]): string {
  return listSome([...new Set(hosts)].toSorted(byNumber), listedMax.hosts);
}

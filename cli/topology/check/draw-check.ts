import { hang } from '../../base/wrap.ts';
import type { Paint } from '../../output/paint.ts';
import { alignColumns, fitTable, type Column } from '../../output/table.ts';
import { shortName } from '../model.ts';
import { percent, type HostPath } from '../paths.ts';
import { symptomOf } from './containers.ts';
import type { CheckReport } from './run-check.ts';
import type { Finding, Section } from './section.ts';

const matrixHostsMax = 10;
/** The most failed pairs that are listed on a terminal. One host that is cut off from a large cluster fails hundreds of pairs. */
const pairsListedMax = 20;
const sectionColumns: readonly Column<Section>[] = [
  { title: 'TEST', value: ({ name }) => name },
  { title: 'RESULT', value: ({ summary }) => summary },
];

export function drawCheck(report: CheckReport, paint: Paint, columns = Infinity): string[] {
  const width = columns || 80;
  const blocks = [
    drawPairs(report, paint, width),
    drawMatrix(report.paths, false, paint),
    drawMatrix(report.paths, true, paint),
    fitTable(sectionColumns, report.sections, width),
    drawFindings(report, paint, width),
  ];
  return blocks.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1);
}

/** The lines for the findings of all sections. Problems come last, so that they stay on the screen. */
export function drawFindings({ sections }: CheckReport, paint: Paint, width = Infinity): string[] {
  const all = sections.flatMap(({ findings }) => findings);
  const lines = (wanted: Finding['level'], prefix: string): string[] =>
    [...new Set(all.filter(({ level }) => level === wanted).map(({ message }) => message))].flatMap((message) =>
      hang(`${prefix} ${message}`, width),
    );
  return [
    ...lines('denied', 'denied by policy:'),
    ...lines('untested', 'not tested:'),
    ...lines('warning', 'warning:').map((line) => paint('yellow', line)),
    ...lines('problem', '✗').map((line) => paint('red', line)),
  ];
}

function drawPairs({ pairs, passed, deniedPairs = 0 }: CheckReport, paint: Paint, width: number): string[] {
  const rowsMax = Number.isFinite(width) ? pairsListedMax : Infinity;
  if (pairs.length === 0)
    return passed && deniedPairs === 0 ? ['no overlay network has containers on more than one host'] : [];
  const networks = new Set(pairs.map(({ network }) => network)).size;
  const total = `${pairs.length} paths between containers on different hosts, on ${networks} ${networks === 1 ? 'network' : 'networks'}`;
  const rows = pairs.flatMap((pair) => {
    const symptom = symptomOf(pair);
    const ends = [pair.from, pair.to].map(({ host, container }) => `${host} ${shortName(container)}`);
    return symptom === undefined ? [] : [[pair.network, ...ends, pair.address, symptom]];
  });
  if (rows.length === 0) return passed ? [paint('green', `all answer: ${total}`)] : [];
  const unreachable = pairs.filter(({ tookMs }) => tookMs === undefined).length;
  const counts = Object.entries({ unreachable, degraded: rows.length - unreachable }).flatMap(([label, count]) =>
    count === 0 ? [] : `${count} ${label}`,
  );
  return [
    ...alignColumns(['NETWORK', 'FROM', 'TO', 'ADDRESS', 'RESULT'], rows.slice(0, rowsMax)),
    ...(rows.length > rowsMax ? [`and ${rows.length - rowsMax} more; see \`-o json\``] : []),
    '',
    ...hang(`${counts.join(' and ')} out of ${total}`, width).map((line) => paint('red', line)),
  ];
}

function drawMatrix(all: readonly HostPath[], encrypted: boolean, paint: Paint): string[] {
  const paths = all.filter((path) => path.encrypted === encrypted);
  const hosts = [...new Set(paths.flatMap(({ from, to }) => [from, to]))].toSorted();
  if (hosts.length === 0 || hosts.length > matrixHostsMax) return [];
  const cell = (path: HostPath | undefined): string => {
    if (path === undefined || path.state === 'unknown') return '-';
    if (path.state === 'up') return `${path.rttMs?.toFixed(1)} ms`;
    return paint('red', path.state === 'down' ? 'down' : `${percent(path.loss)} loss`);
  };
  return alignColumns(
    [encrypted ? 'WIREGUARD' : 'VXLAN', ...hosts.map((host) => `to ${host}`)],
    hosts.map((from) => [
      `from ${from}`,
      ...hosts.map((to) => cell(paths.find((path) => path.from === from && path.to === to))),
    ]),
  );
}

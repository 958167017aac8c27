import type { Paint } from '../output/paint.ts';
import { renderTable } from '../output/table.ts';
import { shortName } from './model.ts';
import type { Hop } from './hops.ts';
import type { TracePath } from './trace-path.ts';

export interface Trace {
  readonly way: TracePath;
  readonly tookMs: number;
  readonly stations: readonly Hop[];
  /** Why there was no answer; absent when there was one. */
  readonly reason?: string;
}

export interface TraceReport {
  /** What the container asked for, and what it stands for. */
  readonly name: string;
  readonly addresses: readonly string[];
  readonly port: number;
  readonly traces: readonly Trace[];
}

export function drawTrace({ name, addresses, port, traces }: TraceReport, paint: Paint): string[] {
  const isName = !addresses.includes(name);
  const behind = traces.length === 1 ? 'one task' : `${traces.length} tasks`;
  const isBalanced = traces.length !== addresses.length || traces.some(({ way }) => !addresses.includes(way.address));
  return [
    ...(isName || isBalanced
      ? [
          `${isName ? `${name} resolves to ` : ''}${addresses.join(', ')}${isBalanced ? `, backed by ${traces.length === 0 ? paint('red', 'no tasks') : behind}` : ''}`,
          '',
        ]
      : []),
    ...traces.flatMap((trace) => [...drawOne(trace, port, paint), '']),
  ].slice(0, -1);
}

function drawOne({ way, tookMs, stations, reason }: Trace, port: number, paint: Paint): string[] {
  const target = way.to === undefined ? way.address : `${shortName(way.to.container)} ${way.address}`;
  const result =
    reason === undefined ? paint('green', `replied in ${tookMs.toFixed(1)} ms`) : paint('red', `✗ ${reason}`);
  const rows = stations.map((hop) => [
    hop.host,
    labelOf(hop, way),
    mark(hop.there, '→', paint),
    mark(hop.back, '←', paint),
  ]);
  return [
    `${shortName(way.from.container)} to ${target}${port === 0 ? '' : ` port ${port}`}: ${result}`,
    ...renderTable(['HOST', 'HOP', 'REQUEST', 'REPLY'], rows).map((line) => `  ${line}`),
  ];
}

function labelOf({ kind, host, name }: Hop, { from, to }: TracePath): string {
  if (kind === 'host') return 'host bridge';
  if (kind === 'tunnel') return host === from.host ? `tunnel to ${to?.host}` : `tunnel from ${from.host}`;
  return `${kind} ${name}`;
}

function mark(passed: Hop['there'], arrow: string, paint: Paint): string {
  return passed === 'passed' ? paint('green', arrow) : paint('red', passed === 'stuck' ? '?' : '·');
}

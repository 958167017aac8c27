import type { PathQuality } from '../../../proto/model/index.ts';
import type { Paint } from '../../output/paint.ts';
import { alignColumns } from '../../output/table.ts';
import type { Diagnosis } from './causes.ts';
import { shortName } from '../model.ts';
import { meshHop, type Hop } from './hops.ts';
import { adviceFor, nameRulings, withOutcome, type Ruling } from '../policy.ts';
import type { TracePath } from './trace-path.ts';

/** The result of tracing one path. The keys are those of `network trace -o json`. `cause` and `reason` are absent if the path works. */
export interface Trace extends Partial<Diagnosis> {
  readonly way: TracePath;
  readonly tookMs: number;
  readonly stations: readonly Hop[];
  /**
   * The measured loss and packet size. Absent if the destination answers no ICMP echo requests, or if the agent on the sending host is too
   * old to measure.
   */
  readonly quality?: PathQuality;
  /** Set if a policy denies ICMP echo requests, so that `quality` was not measured. */
  readonly isPingDenied?: true;
  /** The verdicts of the network policies. Absent if neither end has a policy. */
  readonly policy?: readonly Ruling[];
}

export interface TraceReport {
  /** The name that was looked up, and its addresses. */
  readonly name: string;
  readonly addresses: readonly string[];
  readonly port: number;
  readonly traces: readonly Trace[];
  /** Sources, backends and addresses about which the traces say nothing. */
  readonly untested?: readonly string[];
  /** Says whose network was traced in place of a sidecar's. */
  readonly notes?: readonly string[];
  /** A fault that belongs to no single trace, such as a service without a healthy task. */
  readonly reason?: string;
}

export function hasFailed(report: TraceReport): boolean {
  return report.traces.length === 0 || [report, ...report.traces].some(({ reason }) => reason !== undefined);
}

export function drawTrace(report: TraceReport, paint: Paint): string[] {
  const { name, addresses, port, traces, untested, notes, reason } = report;
  const isNodes = addresses.length === 0 || traces.some(({ way }) => way.to?.containerId === '');
  const isName = !addresses.includes(name) && !traces.some(({ way }) => way.entry === name);
  const backends = new Set(traces.map(({ way }) => way.to?.containerId ?? way.address)).size;
  const behind = backends === 1 ? 'one task' : `${backends} tasks`;
  const traced = new Set(traces.map(({ way }) => way.address));
  const isBalanced = traced.size !== addresses.length || addresses.some((address) => !traced.has(address));
  return [
    ...(!isNodes && (isName || isBalanced)
      ? [
          `${isName ? `${name} resolves to ` : ''}${addresses.join(', ')}${isBalanced ? `, backed by ${traces.length === 0 ? paint('red', 'no tasks') : behind}` : ''}`,
          '',
        ]
      : []),
    ...traces.flatMap((trace) => [...drawOne(trace, port, paint), '']),
    ...(notes === undefined ? [] : [...notes.map((line) => paint('yellow', line)), '']),
    ...(untested === undefined ? [] : [paint('yellow', `not tested: ${untested.join(', ')}`), '']),
    ...(reason === undefined ? [] : [paint('red', `✗ ${reason}`), '']),
  ].slice(0, -1);
}

function drawOne(trace: Trace, port: number, paint: Paint): string[] {
  const { way: path, tookMs, stations: hops, cause, reason, policy = [] } = trace;
  const owner = path.entry ?? path.to?.container;
  const target = owner === undefined ? path.address : `${shortName(owner)} ${path.address}`;
  const result =
    reason === undefined ? paint('green', `replied in ${tookMs.toFixed(1)} ms`) : paint('red', `✗ ${reason}`);
  const rows = hops.map((hop) => [
    hop.host,
    hopLabel(hop, path),
    mark(hop.there, '→', paint),
    mark(hop.back, '←', paint),
  ]);
  return [
    `${shortName(path.from.container)} to ${target}${port === 0 ? '' : ` port ${port}`}: ${result}`,
    ...alignColumns(['HOST', 'HOP', 'REQUEST', 'REPLY'], rows).map((line) => `  ${line}`),
    ...(reason === undefined ? [`  ${describeQuality(trace, paint)}`] : []),
    ...(cause === 'unenforced' ? [] : describePolicy(policy, paint)).map((line) => `  ${line}`),
  ];
}

export function describePolicy(policy: readonly Ruling[], paint: Paint): string[] {
  const audited = withOutcome(policy, 'audited');
  const refusing = policy.filter(({ outcome }) => outcome !== 'allowed');
  return [
    ...withOutcome(policy, 'allowed').map((ruling) => `allowed by "${ruling.rule}" in ${nameRulings([ruling])}`),
    ...(audited.length === 0 ? [] : [paint('yellow', `audit mode: ${nameRulings(audited)} would deny this`)]),
    ...(refusing.length === 0 ? [] : [adviceFor(refusing)]),
  ];
}

export function describeQuality({ quality, isPingDenied }: Trace, paint: Paint): string {
  if (isPingDenied) return 'loss and packet size were not measured, because the policy denies ping';
  if (quality === undefined) return 'only this one exchange was tested: no replies to ICMP echo, or an older agent';
  const { sent, loss, rttMs = 0, mtu, droppedBytes } = quality;
  const size = mtu === undefined ? 'full-size packets not tested' : `packets up to ${mtu} bytes pass`;
  const warning =
    droppedBytes === undefined
      ? ''
      : paint('yellow', `; echo requests of ${droppedBytes} bytes do not, which may be an MTU black hole`);
  return `${Math.round(sent * (1 - loss))} of ${sent} probes answered, round trip ${rttMs.toFixed(2)} ms, ${size}${warning}`;
}

export function hopLabel({ kind, host, name }: Hop, { from, to, encrypted, gateway }: TracePath): string {
  const prefix = encrypted ? 'encrypted ' : '';
  if (kind === 'host') return name === meshHop ? prefix + name : name || (gateway ? 'host' : 'host bridge');
  if (kind === 'tunnel') return prefix + (host === from.host ? `tunnel to ${to?.host}` : `tunnel from ${from.host}`);
  return kind === 'gateway' ? `gateway of ${name}` : `${kind} ${name}`;
}

function mark(passed: Hop['there'], arrow: string, paint: Paint): string {
  return passed === 'passed' ? paint('green', arrow) : paint('red', passed === 'stuck' ? '?' : '·');
}

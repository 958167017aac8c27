import { tsctl } from '../../../proto/base/text/command-line.ts';
import type { ListProblemsResponse } from '../../../proto/gen/tallship/v1/ListProblemsResponse.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { isReadOnly } from '../../../proto/model/health/remedy.ts';
import { wrap } from '../../base/wrap.ts';
import type { Paint } from '../../output/paint.ts';
import { ago } from '../../output/units.ts';

interface Style {
  readonly paint: Paint;
  readonly width: number;
  readonly nowMs: number;
  /** Whether to draw the acknowledged entries too, and every consequence in full. */
  readonly all: boolean;
  /** Whether risks count as problems, so that none of them is left out. */
  readonly strict?: boolean;
  /** The lines that explain an entry, by the entry's ID. */
  readonly evidence?: ReadonlyMap<string, readonly string[]> | undefined;
  /** Whether an entry suggests the command that is drawing it. That suggestion is left out. */
  readonly suggestsItself?: (entry: OpenProblem) => boolean;
}

/**
 * Renders the health list, with each consequence under its cause. During a problem, the risks that do not follow from one are only counted.
 * Commands are never wrapped, so that they can be copied.
 */
export function drawStatus(list: ListProblemsResponse, style: Style): string[] {
  const { problems, risks, acknowledged } = list;
  const showsAll = problems.length === 0 || style.all || style.strict === true;
  const shown = risks.filter(({ causedBy }) => showsAll || problems.some(({ id }) => id === causedBy));
  const blocks = drawEntries([...problems, ...shown], style);
  const accepted = (style.all ? acknowledged : []).flatMap((entry) => [
    ...drawEntry({ ...entry, title: `${entry.title}, acknowledged` }, style),
    ...adviseAcknowledging(entry, 'to list it again', '--undo'),
    '',
  ]);
  const isShort =
    shown.length < risks.length || (!style.all && problems.some(({ causedBy }) => causedBy !== undefined));
  const more = isShort ? ['`tsctl status --all` lists every entry in full.'] : [];
  return [...blocks, ...accepted, ...more, ...summaryOf(list, style)];
}

/** Renders open problems and risks, each followed by its consequences and an empty line. */
export function drawEntries(open: readonly OpenProblem[], style: Style): string[] {
  const isRoot = ({ causedBy }: OpenProblem): boolean => !open.some(({ id }) => id === causedBy);
  return open.filter(isRoot).flatMap((root) => {
    const consequences = open.filter(({ causedBy }) => causedBy === root.id);
    const accept = root.severity === 'risk' ? adviseAcknowledging(root, 'or accept it') : [];
    const below = consequences.flatMap((entry) => drawConsequence(entry, root, { ...style, width: style.width - 4 }));
    const heading = below.length > 0 ? ['  Because of that:'] : [];
    return [...drawEntry(root, style), ...accept, ...heading, ...below.map((line) => `    ${line}`), ''];
  });
}

/** These entries say that a release has gone wrong. Why it has is in the log of a consequence, unless the entry quotes one itself. */
const releaseKinds = new Set(['deploy-failed', 'update-failed', 'release-worse']);

/** A consequence is drawn in full only if it has a step of its own. The others need only the repair of their cause, or time. */
function drawConsequence(entry: OpenProblem, root: OpenProblem, style: Style): string[] {
  const { command, remedy, wait } = entry;
  const hasStep = command !== root.command && wait === undefined && !isReadOnly(remedy?.kind ?? '');
  if (hasStep || style.all) return drawEntry(entry, style, root);
  const waiting = wait === undefined || wait === root.wait ? [] : indent(`wait: ${wait}`, style.width);
  const isUnexplained = releaseKinds.has(root.kind) && style.evidence?.has(root.id) !== true;
  return [...drawTitle(entry, '', style), ...(isUnexplained ? drawEvidence(entry, style) : []), ...waiting];
}

function drawEvidence({ id }: OpenProblem, { evidence, width }: Style): string[] {
  return (evidence?.get(id) ?? []).flatMap((line) => indent(line, width));
}

function drawTitle({ severity, title }: OpenProblem, suffix: string, { paint, width }: Style): string[] {
  const [first = '', ...rest] = indent(`${severity === 'risk' ? 'risk: ' : ''}${title}${suffix}`, width);
  const mark = severity === 'critical' ? paint('red', '✗') : paint('yellow', severity === 'risk' ? '△' : '!');
  return [mark + first.slice(1), ...rest];
}

function indent(text: string, width: number): string[] {
  return wrap(text, Math.max(20, width - 2)).map((line) => `  ${line}`);
}

/** Renders one entry. A consequence leaves out a command that its cause already suggests. */
function drawEntry(entry: OpenProblem, style: Style, root?: OpenProblem): string[] {
  const { width, suggestsItself } = style;
  const { cause, command, wait, sinceMs } = entry;
  const indented = (text: string): string[] => indent(text, width);
  const waiting = wait === undefined ? [] : indented(`wait: ${wait}`);
  const next = command === root?.command || suggestsItself?.(entry) === true ? [] : [`  ${commandLine(command, wait)}`];
  return [
    ...drawTitle(entry, ` (${ago(sinceMs, style.nowMs)})`, style),
    ...indented(cause),
    ...drawEvidence(entry, style),
    ...waiting,
    ...next,
  ];
}

/** Labels an entry's command. If waiting is enough, the command only shows the progress. */
export function commandLine(command: string, wait: string | undefined): string {
  return `${wait === undefined ? 'run' : 'watch'}: ${command}`;
}

/** The line that suggests `status ack`, or no line if the credential may not run that command. */
function adviseAcknowledging(entry: OpenProblem, label: string, ...flags: string[]): string[] {
  if (entry.needsAdminToAcknowledge) return [];
  return [`  ${label}: ${tsctl('status', 'ack', ...flags, `${entry.kind}/${entry.object}`)}`];
}

function summaryOf({ problems, risks, acknowledged, unchecked }: ListProblemsResponse, { all }: Style): string[] {
  const count = ({ length }: readonly unknown[], one: string, many = `${one}s`): string =>
    `${length} ${length === 1 ? one : many}`;
  const sentences = [
    problems.length === 0 ? 'No problems found.' : `${count(problems, 'problem')} found.`,
    ...(unchecked.length > 0 ? [`${count(unchecked, 'check')} could not run.`] : []),
  ];
  const hidden = `${count(acknowledged, 'entry is', 'entries are')} acknowledged; see \`tsctl status --all\`.`;
  // The verdict on problems is the last line, and risks do not change it, because scripts may compare that line.
  return [
    ...(acknowledged.length > 0 && !all ? [hidden] : []),
    ...(risks.length > 0 ? [`${count(risks, 'risk')} found.`] : []),
    sentences.join(' '),
  ];
}

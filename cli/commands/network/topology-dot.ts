/**
 * Draws the dashboard's picture of the topology for Graphviz. The picture is one node with an HTML-like table, because Graphviz cannot keep
 * nodes in both rows and columns, and its layout of a node for each container grows without bounds.
 */
import { printable } from '../../base/io.ts';
import { wrap } from '../../base/wrap.ts';
import type { Health } from '../../dashboard/api.ts';
import { isFaulty } from '../../dashboard/view/health.ts';
import { elide } from '../../dashboard/view/short-names.ts';
import { compactLegend } from '../../dashboard/view/topology.ts';
import type { Band, Chip, Column, Picture, Row } from '../../dashboard/view/topology.ts';

/** A list beside the table, where the dashboard has its panel. */
export interface Section {
  readonly title: string;
  readonly lines: readonly { readonly health: Health; readonly text: string }[];
  /** The command that shows the lines for which there is no room. */
  readonly command: string;
}

const colours = { text: '#1b2433', muted: '#5b6779', line: '#b0bac8', network: '#6a47b0', published: '#2361d0' };
const healthColours = { ok: '#1b8553', unknown: colours.muted, degraded: '#a86200', failed: '#d2212f' };
const fills = { band: '#f3f0f9', ok: '#e2e1ee', unknown: '#e2e1ee', degraded: '#eedfd0', failed: '#f2d0da' };
const gapFills = { ok: '#e9edf2', unknown: '#e9edf2', degraded: '#f6ead8', failed: '#fadcde' };
const marks = { ok: '', unknown: '', degraded: '! ', failed: '✗ ' };
const side = { columns: 46, linesMax: 10, lineLengthMax: 220 };
/** Graphviz cannot turn text, so the hostnames of a compact picture are broken into lines of at most this length. */
const compactHostLine = /.{1,6}(?:[-_. …]|$)|.{1,6}/gsu;

export function dotOf(picture: Picture, sections: readonly Section[]): string {
  const lists = sections.filter(({ lines }) => lines.length > 0).map(drawSection);
  const list = (text: string): string => td('align="left" balign="left" valign="top"', text);
  const main = td(`colspan="${picture.isCompact ? lists.length || 1 : 1}"`, drawTable(picture));
  // Many hosts need the whole width, so the lists go below them.
  const rows = picture.isCompact
    ? [[main], lists.map(list)]
    : [[main, ...(lists.length === 0 ? [] : [list(lists.join('<br/><br/>'))])]];
  const whole = table('cellpadding="6"', rows.filter((cells) => cells.length > 0).map(tr));
  return [
    'graph topology {',
    `node [shape=plain, fontname="Helvetica,Arial,sans-serif", fontsize=10, fontcolor="${colours.text}"];`,
    `picture [label=<${whole}>];`,
    '}',
  ].join('\n');
}

function drawTable({ columns, bands, isCompact }: Picture): string {
  const headings = ['Network', 'Service', 'Published'].map((title) => td('align="left" valign="bottom"', note(title)));
  const gap = tr([
    td('colspan="3" height="6" cellpadding="0"', ''),
    ...perHost(columns, ({ health }) => td(`cellpadding="0" bgcolor="${gapFills[health]}"`, '')),
  ]);
  const links = tr([
    td('colspan="3" align="left"', font('Failing links between hosts', healthColours.failed)),
    ...perHost(columns, (one) => td(`bgcolor="${gapFills[one.health]}"`, drawChips(one.links ? [one.links] : []))),
  ]);
  const legend = compactLegend.map(({ health, text, meaning }) => `${marks[health]}${text} ${meaning}`).join('  ·  ');
  const span = `colspan="${3 + 2 * columns.length}" align="left" cellpadding="4"`;
  return table('cellpadding="2"', [
    tr([...headings, ...perHost(columns, (column) => drawHost(column, isCompact))]),
    ...(columns.some((one) => one.links) ? [links] : []),
    ...bands.flatMap((band) => [gap, ...band.rows.map((row) => drawRow(band, row, columns))]),
    ...(bands.length === 0 ? [tr([td(span, note('No services or containers'))])] : []),
    ...(isCompact ? [tr([td(span, note(`Tasks on a host:  ${legend}`))])] : []),
  ]);
}

/** One cell for each host, with a narrow cell before it that sets the columns apart. */
function perHost(columns: readonly Column[], draw: (column: Column, index: number) => string, gutter = ''): string[] {
  return columns.flatMap((column, index) => [td(`width="3" cellpadding="0"${gutter}`, ''), draw(column, index)]);
}

function drawHost({ label, note: state, health }: Column, isCompact: boolean): string {
  const colour = isFaulty({ health }) ? healthColours[health] : undefined;
  const [first = '', ...rest] = (isCompact ? label.match(compactHostLine) : undefined) ?? [label];
  const lines = [marks[health] + first, ...rest].map((line) =>
    font(line, colour, isCompact ? { size: 9 } : { isBold: true }),
  );
  const attributes = `border="1" cellpadding="1" color="${colour ?? colours.line}" width="${isCompact ? 24 : 90}" valign="bottom"`;
  return td(attributes, joinLines([...lines, note(state, colour)]));
}

function drawRow(band: Band, row: Row, columns: readonly Column[]): string {
  const isFirst = row === band.rows[0];
  const sides = `${isFirst ? 't' : ''}${row === band.rows.at(-1) ? 'b' : ''}`;
  const edge = sides === '' ? '' : ` border="1" sides="${sides}" color="#c9bce4"`;
  const plain = `align="left" balign="left" bgcolor="${fills.band}"`;
  const colour = isFaulty(row) ? healthColours[row.health] : undefined;
  const name = font(`${marks[row.health]}${row.isSidecar ? '↳ ' : ''}${row.label}`, colour, { isBold: true });
  const network = td(
    `${plain} rowspan="${band.rows.length}" valign="top" cellpadding="4" border="1" sides="ltb" color="#c9bce4"`,
    joinLines([font(band.label, colours.network, { isBold: true }), ...band.notes.map((text) => note(text))]),
  );
  return tr([
    ...(isFirst ? [network] : []),
    td(plain + edge, name + note(row.note && `  ${row.note}  `, colour)),
    td(plain + edge, joinLines(row.published.map((text) => note(text, colours.published)))),
    ...perHost(
      columns,
      ({ health }, index) => td(`bgcolor="${fills[health]}"${edge}`, drawChips(row.cells.get(index) ?? [])),
      ` bgcolor="${fills.band}"${edge}`,
    ),
  ]);
}

/** No border is dashed, because Graphviz 2.42 then crashes in its `json` format. */
function drawChips(chips: readonly Chip[]): string {
  const rows = chips.map((chip) => {
    const colour = healthColours[chip.health];
    const text = marks[chip.health] + chip.text;
    const attributes = `border="1" cellpadding="1" color="${colour}"`;
    if (isFaulty(chip)) return tr([td(`${attributes} bgcolor="${colour}"`, font(text, 'white', { isBold: true }))]);
    return chip.health === 'ok'
      ? tr([td(`${attributes} bgcolor="white"`, font(text))])
      : tr([td(attributes, font(text, colour))]);
  });
  return rows.length === 0 ? '' : table('', rows);
}

function drawSection({ title, lines, command }: Section): string {
  const more = lines.length > side.linesMax ? [`and ${lines.length - side.linesMax} more; see ${command}`] : [];
  const texts = lines.slice(0, side.linesMax).flatMap(({ health, text }) => {
    const wrapped = wrap(marks[health] + elide(text, side.lineLengthMax), side.columns, '    ');
    return wrapped.map((line) => note(line, isFaulty({ health }) ? healthColours[health] : colours.text));
  });
  return joinLines([font(title, undefined, { isBold: true }), ...texts, ...more.map((text) => note(text))]);
}

const table = (attributes: string, rows: readonly string[]): string =>
  `<table border="0" cellspacing="0" ${attributes}>${rows.join('')}</table>`;
const tr = (cells: readonly string[]): string => `\n<tr>${cells.join('')}</tr>`;
const td = (attributes: string, content: string): string => `<td ${attributes}>${content}</td>`;
/** Graphviz sets lines without any space between them, so each line ends with a blank of a larger size. */
const joinLines = (lines: readonly string[]): string =>
  lines.flatMap((line) => (line ? `${line}<font point-size="12"> </font>` : [])).join('<br/>');
const note = (text: string, colour = colours.muted): string => font(text, colour, { size: 9 });

/** The only way by which text gets into the picture. Graphviz refuses an element without text. */
function font(text: string, colour = colours.text, { isBold = false, size = 10 } = {}): string {
  if (text.trim() === '') return '';
  return `<font color="${colour}" point-size="${size}">${isBold ? `<b>${escape(text)}</b>` : escape(text)}</font>`;
}

/** Besides markup, Graphviz expands sequences such as `\N`, and refuses the characters that XML lacks. */
function escape(text: string): string {
  return printable(text.toWellFormed().replaceAll(/[\n\t]/g, ' '))
    .replaceAll(/[\p{Bidi_Control}\p{Noncharacter_Code_Point}]/gu, '\ufffd')
    .replaceAll('\\', '\\\\')
    .replaceAll(/[&<>"\]]/g, (character) => `&#${character.charCodeAt(0)};`);
}

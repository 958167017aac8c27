import { stripVTControlCharacters } from 'node:util';

/** The parts of a message that a user may copy, and that therefore stay on one line although they contain spaces. */
const unbreakable = [
  // A command or a name in backticks.
  /`[^`]*`/,
  // A path or a command in quotation marks.
  /"(?:[.~]*\/|tsctl )[^"]*"|'(?:[.~]*\/|tsctl )[^']*'/,
  // The rest of a line that offers a command, as in `to roll back, run: tsctl stack rollback`.
  /(?<=^ *(?:run|watch): |, run: ).+/,
  // A `tsctl` command after a colon, after "run" or on an indented line, up to the end of its clause. After `warning:`, "tsctl" is the
  // subject of a sentence instead.
  /(?<=: |\brun |^ +)(?<!(?:warning|note|tsctl): )(?:sudo )?tsctl (?:'[^']*'|[^;,]|[;,]\S|; tsctl )+/,
];

const wordPattern = new RegExp(` *(?:${unbreakable.map(({ source }) => source).join('|')}|[^ ])+ *`, 'g');

/**
 * Breaks one line of a message at spaces into lines of at most `width` columns, and puts `indent` before each continuation line.
 *
 * A word, path, URL or command is never split. If it is wider than `width`, it gets a line of its own, which the terminal folds without
 * adding a line break to a copy.
 */
export function wrap(text: string, width: number, indent = ''): string[] {
  if (screenWidth(text) <= width) return [text];
  const fits = (line: string): boolean => screenWidth(line) <= width;
  return fill(text.match(wordPattern) ?? [], width, indent).map((line) =>
    !fits(line) && fits(line.trimStart()) ? line.trimStart() : line,
  );
}

/** Wraps a line, and indents its continuation lines further than the line itself. */
export function hang(text: string, width: number): string[] {
  const ownIndent = text.length - text.trimStart().length;
  return wrap(text, width, ' '.repeat(Math.max(4, ownIndent + 2)));
}

/** Puts as many words on each line as fit. Each word includes the spaces that follow it. */
export function fill(words: readonly string[], width: number, indent = ''): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of words) {
    if (line !== '' && screenWidth((line + word).trimEnd()) > width) {
      lines.push(line.trimEnd());
      line = indent;
    }
    line += word;
  }
  return [...lines, line.trimEnd()];
}

const tabWidth = 8;
const zeroWidth = /[\p{Mn}\p{Me}\p{Cf}]/u;
/** Emoji, and the main blocks that Unicode's East Asian Width property (UAX #11) lists as wide or fullwidth. */
const doubleWidth =
  /[\p{Emoji_Presentation}\u1100-\u115F\u2E80-\u303E\u3041-\uA4CF\uAC00-\uD7A3\uF900-\uFAFF\uFE30-\uFE6F\uFF01-\uFF60\uFFE0-\uFFE6\u{20000}-\u{3FFFD}]/u;

/** The number of columns that a character takes when it is written at `column`. */
function widthOf(char: string, column: number): number {
  if (char === '\t') return tabWidth - (column % tabWidth);
  if (char <= '~') return 1;
  if (zeroWidth.test(char)) return 0;
  return doubleWidth.test(char) ? 2 : 1;
}

/** The number of columns that a line takes on a terminal. */
export function screenWidth(line: string): number {
  let column = 0;
  for (const char of stripVTControlCharacters(line)) column += widthOf(char, column);
  return column;
}

/** The number of rows into which a terminal of `width` columns folds a line. */
export function screenRows(line: string, width: number): number {
  let [rows, column] = [1, 0];
  for (const char of stripVTControlCharacters(line)) {
    const size = widthOf(char, column);
    if (column + size > width) [rows, column] = [rows + 1, 0];
    column += size;
  }
  return rows;
}

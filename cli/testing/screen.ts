import assert from 'node:assert/strict';

const [eraseRow, cursorUp] = ['\u001B[K', '\u001B[1A'];

/**
 * Replays output on a terminal of the given size, and returns its rows, including those that have scrolled away. It knows the control
 * sequences that erase progress lines. As on a real terminal, the cursor stops at the top of the screen.
 */
export function replayScreen(output: string, columns: number, height: number): string[] {
  const rows: string[] = [];
  let top = 0;
  for (const [index, part] of output
    .replaceAll(`\r${eraseRow}`, '')
    .split(cursorUp + eraseRow)
    .entries()) {
    if (index > 0 && rows.length > top) rows.pop();
    assert.ok(part === '' || part.endsWith('\n'), `an unfinished line: ${part}`);
    for (const line of part.split('\n').slice(0, -1))
      rows.push(...(line.match(new RegExp(`.{1,${columns}}`, 'g')) ?? ['']));
    top = Math.max(top, rows.length + 1 - height);
  }
  return rows;
}

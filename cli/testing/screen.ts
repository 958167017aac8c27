import assert from 'node:assert/strict';

/**
 * Replays output on a terminal of the given size, and returns its rows, including those that have scrolled away. It knows the one control
 * sequence of progress lines, which erases the rows above the cursor. As on a real terminal, the cursor stops at the top of the screen.
 */
export function replayScreen(output: string, columns: number, height: number): string[] {
  const rows: string[] = [];
  let top = 0;
  for (const [index, part] of output.split(new RegExp(`${'\u001B'}\\[(\\d+)A\\r${'\u001B'}\\[J`)).entries()) {
    if (index % 2 === 1) rows.length = Math.max(top, rows.length - Number(part));
    else {
      assert.ok(part === '' || part.endsWith('\n'), `an unfinished line: ${part}`);
      for (const line of part.split('\n').slice(0, -1))
        rows.push(...(line.match(new RegExp(`.{1,${columns}}`, 'g')) ?? ['']));
      top = Math.max(top, rows.length + 1 - height);
    }
  }
  return rows;
}

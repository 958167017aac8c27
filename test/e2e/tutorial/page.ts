import assert from 'node:assert/strict';

export type Step =
  | { readonly kind: 'install'; readonly command: string }
  | { readonly kind: 'write'; readonly file: string; readonly text: string }
  | { readonly kind: 'edit'; readonly file: string; readonly before: string; readonly after: string }
  | { readonly kind: 'run'; readonly command: string; readonly output: string };

/** Every code block is a step or several. A file or a diff belongs to the last name in backquotes on the line that introduces it. */
export function readSteps(page: string): Step[] {
  return [...page.matchAll(/^([^\n]*)\n\n```(\w+)\n(.*?)^(?=```$)/gms)].flatMap(
    ([, introduction = '', language, text = '']): Step[] => {
      if (language === 'sh') return [{ kind: 'install', command: text.trim() }];
      if (language === 'console') return text.split(/^\$ /m).slice(1).map(readCommand);
      const file = introduction.match(/(?<=`)[\w.]+(?=`)/g)?.at(-1);
      assert.ok(file, `no file is named in "${introduction}"`);
      if (language !== 'diff') return [{ kind: 'write', file, text }];
      const [before = '', after = ''] = [/(?<=^-).*/gm, /(?<=^\+).*/gm].map((side) => text.match(side)?.join('\n'));
      return [{ kind: 'edit', file, before, after }];
    },
  );
}

function readCommand(text: string): Step {
  const [command = '', ...lines] = text.split('\n');
  return { kind: 'run', command, output: lines.join('\n') };
}

/** Whether the output is what the page shows, apart from IDs, builds, dates, sizes, placement and column widths. `...` stands for any lines. */
export function isShownAs(output: string, shown: string): boolean {
  const pattern = comparableLines(shown).map((line) => (line === '...\n' ? '(?:.*\n)*' : RegExp.escape(line)));
  return new RegExp(`^${pattern.join('')}$`).test(comparableLines(output).join(''));
}

function comparableLines(text: string): string[] {
  return text
    .replaceAll(/\b(?:h|vm)\d\b/g, 'HOST')
    .replaceAll(/\b\d+(?:\.\d+){3}\b/g, 'ADDRESS')
    .replaceAll(/(?<=@)[\da-f]{8}\b|\b\d[\da-z]{11}\b/g, 'ID')
    .replaceAll(/\+[\da-f]{7}\S*/g, '')
    .replaceAll(/\b\d{4}-\d\d-\d\d\b/g, 'DATE')
    .replaceAll(/\b[\d.]+[kMG]B\b/g, 'SIZE')
    .replaceAll('Leader', 'Reachable')
    .split('\n')
    .map((line) => `${line.trim().replaceAll(/ +/g, ' ')}\n`)
    .filter((line) => line !== '\n');
}

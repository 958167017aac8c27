import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { bounded, checkDamaged, damage, edits } from '../testing/damage.ts';
import { evaluate } from './evaluate.ts';
import { functions } from './functions.ts';
import { parseTemplate } from './parse.ts';

const render = (text: string): string => evaluate(parseTemplate(text), { Name: 'web', List: [1, 2], Map: { a: 'b' } });

test('a damaged template gives a clear error', async () => {
  const sample =
    '{{range $i, $v := .List -}} {{if eq $v 1}}{{printf "%3.1f" $v}}{{else}}{{pad ($.Name | upper) 1 2}}{{end}}{{end}}';
  assert.equal(render(sample), '1.0 WEB  ');
  const tokens = [
    '{{',
    '}}',
    '(',
    '"',
    '`',
    '\\',
    '9',
    '-',
    ' ',
    '|json',
    '.a',
    '{{if 1}}',
    '{{else if 0}}',
    '{{end}}',
  ];
  await checkDamaged(edits(tokens), (list) => render(damage(sample, list).toString()), /^template: /);
});

test('wrong arguments give a clear error', async () => {
  const argument = fc.constantFrom(
    ...'-1 1.5 9999999999 nil . .List "" "%q" "%.999f" "%9999999999s" constructor'.split(' '),
  );
  const calls = fc.tuple(
    fc.constantFrom('printf', 'pad', ...Object.keys(functions)),
    fc.array(argument, { maxLength: 3 }),
  );
  await checkDamaged(calls, ([name, args]) => render(`{{${name} ${args.join(' ')}}}`), /^template: /);
});

const wide = '(pad "" 0 100000)';
const rejected: Record<string, [string, RegExp]> = {
  'unclosed actions': ['{{'.repeat(400_000), /never closed in '.{1,40}'$/],
  'deep blocks': ['{{if 1}}'.repeat(20_000), /nested more than/],
  'deep parentheses': [`{{${'('.repeat(20_000)}}}`, /more than 1000 tokens/],
  'a variable that keeps doubling': [`{{$a := "a"}}${'{{$a = print $a $a}}'.repeat(40)}`, /32 MiB/],
  'nested loops without output': ['{{range $.List}}'.repeat(60) + '{{end}}'.repeat(60), /too many steps/],
  'a join that squares': [`{{join (split ${wide} "") ${wide}}}`, /32 MiB/],
  'many wide fields': [`{{printf "${'%9999999s'.repeat(999)}"}}`, /32 MiB/],
  'negative padding': ['{{pad "" -1 0}}', /negative/],
  'a huge precision': ['{{printf "%.999f" 1}}', /does not support/],
};
for (const [name, [text, error]] of Object.entries(rejected)) {
  test(`rejects ${name}`, () =>
    assert.rejects(
      bounded(() => render(text)),
      error,
    ));
}

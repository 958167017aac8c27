import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applyInstructions } from './changes.ts';
import { parseDockerfile } from './parse.ts';
import { Source } from './source.ts';
import { expandWord, expandWords, splitWords } from './words.ts';

const parse = (text: string): ReturnType<typeof parseDockerfile> => parseDockerfile(new Source('Dockerfile', text));

test('joins continued lines and takes flags apart', () => {
  const { instructions } = parse(
    [
      'FROM a',
      '# note',
      'run --mount=type=cache,target=/x --network=none \\',
      '  # inside',
      '  echo "a b" && \\',
      '',
      '  echo --b=c',
    ].join('\n'),
  );
  const run = instructions[1];
  assert.equal(run?.keyword, 'RUN');
  assert.deepEqual(run?.flags, [
    { name: 'mount', value: 'type=cache,target=/x', hasValue: true },
    { name: 'network', value: 'none', hasValue: true },
  ]);
  assert.equal(run?.text, 'echo "a b" &&   echo --b=c');
  assert.deepEqual(run?.position, { line: 3, column: 1 });
});

test('reads here-documents, with tabs removed and names quoted', () => {
  const { instructions } = parse(
    [
      'FROM a',
      'RUN <<EOF',
      'echo $A',
      'FROM b',
      'EOF',
      "COPY <<-'one' <<two /to/",
      '\tfirst',
      '\tone',
      'second',
      'two',
      'CMD x',
    ].join('\n'),
  );
  assert.deepEqual(
    instructions.map(({ keyword }) => keyword),
    ['FROM', 'RUN', 'COPY', 'CMD'],
  );
  assert.deepEqual(instructions[1]?.heredocs, [{ name: 'EOF', content: 'echo $A\nFROM b\n', expand: true }]);
  assert.deepEqual(instructions[2]?.heredocs, [
    { name: 'one', content: 'first\n', expand: false },
    { name: 'two', content: 'second\n', expand: true },
  ]);
  assert.equal(instructions[2]?.text, "<<-'one' <<two /to/");
});

test('takes only whole words for here-documents, and only a lone escape for a continuation', () => {
  const lines = [
    'FROM a',
    'RUN echo "cat <<EOF" $((1<<2)) \\\\',
    'RUN [ -f x ] && cat 3<<EOF',
    '# text',
    'EOF',
    'RUN ["<<EOF"]',
  ];
  const { instructions } = parse(lines.join('\n'));
  assert.deepEqual(
    instructions.map(({ text, heredocs }) => [text, ...heredocs.map(({ content }) => content)]),
    [['a'], ['echo "cat <<EOF" $((1<<2)) \\\\'], ['[ -f x ] && cat 3<<EOF', '# text\n'], ['["<<EOF"]']],
  );
});

test('honours directives', () => {
  assert.equal(parse('# syntax=mirror:5000/docker/dockerfile:1.7-labs\nFROM a').instructions.length, 1);
  const { instructions, escape } = parse('# escape=`\nFROM a\nRUN dir `\n  C:\\');
  assert.equal(escape, '`');
  assert.equal(instructions[1]?.text, 'dir   C:\\');
});

test('reports the position of an error', () => {
  const cases: [string, RegExp][] = [
    ['FROM a\n\n  FOO bar', /^Dockerfile:3:3: .*unknown instruction: FOO\n3 \| {3}FOO bar\n {2}\| {3}\^$/],
    ['# only this', /no instructions/],
    ['# check=skip=all\n# syntax=me/buildpack:1\nFROM a', /Dockerfile:2:1: .*unsupported frontend me\/buildpack:1/],
    ['FROM a\nCOPY', /Dockerfile:2:1: .*COPY requires at least one argument/],
    ['FROM a\nRUN <<EOF\necho', /unterminated heredoc "EOF"/],
  ];
  for (const [text, reason] of cases) assert.throws(() => parse(text), { code: 'invalid', message: reason }, text);
});

test('replaces variables with all their modifiers', () => {
  const values: Record<string, string> = {
    A: 'one',
    E: '',
    P: '/a/b.tar.gz',
    W: 'x  y',
    D: 'a.b.c',
    L: 'a'.repeat(10_000),
  };
  const rules = { escape: '\\', variables: (name: string) => values[name] };
  const cases: [string, string][] = [
    ['$A-${A}', 'one-one'],
    ['\\$A \'$A\' "$A"', '$A $A one'],
    ['$U|${U:-d$A}|${E:-d}|${E-d}', '|done|d|'],
    ['${A:+yes}${U:+no}${E+set}', 'yesset'],
    ['${P##*/} ${P#*/} ${P%.*} ${P%%.*}', 'b.tar.gz a/b.tar.gz /a/b.tar /a/b'],
    ['${D/./-} ${D//./-} ${D//b}', 'a-b.c a-b-c a..c'],
    [
      '${P#*} ${P##*} ${P%%*} ${P#/?} ${P%g?} ${P#*x} ${P%/a/b.tar.gz}',
      '/a/b.tar.gz   /b.tar.gz /a/b.tar. /a/b.tar.gz ',
    ],
    ['${P/b*r/X} ${P//[/*/X} ${P//?/x}', '/a/X.gz /a/b.tar.gz xxxxxxxxxxx'],
    // With a regular expression this would never end.
    ['${L#*a*a*a*a*a*a*a*a*a*a*a*b}', 'a'.repeat(10_000)],
    ['"a \\" \\n"', 'a " \\n'],
    ['100$', '100$'],
    ['${P#\\*} ${P//\\//_} a$12', '/a/b.tar.gz _a_b.tar.gz a'],
    ['${U:-"}"}', '}'],
  ];
  for (const [text, expected] of cases) assert.equal(expandWord(text, rules), expected, text);
  assert.deepEqual(expandWords('a$W"$W" $E', rules), ['ax', 'yx  y']);
  assert.throws(() => expandWord('${U:?must be given}', rules), /U: must be given/);
  assert.throws(() => expandWord('${A', rules), /missing '}'/);
  assert.throws(() => expandWord('${A^}', rules), /unsupported modifier/);
  assert.throws(() => expandWord('"a', rules), /double-quote/);
});

test('a variable in VOLUME is one path, and CMD may be empty', () => {
  const { Volumes, Cmd } = applyInstructions({}, ['ENV D="/my data"', 'VOLUME $D /logs', 'CMD']);
  assert.deepEqual([Volumes, Cmd], [{ '/my data': {}, '/logs': {} }, ['/bin/sh', '-c', '']]);
});

test('splits words at unquoted white space', () => {
  assert.deepEqual(splitWords('A=1 B="two words" C=x\\ y  D=\'a "b\'', '\\'), [
    'A=1',
    'B="two words"',
    'C=x\\ y',
    "D='a \"b'",
  ]);
});

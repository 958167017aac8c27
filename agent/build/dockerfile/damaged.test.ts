import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bounded, checkDamaged, damage, edits } from '../../../proto/testing/damage.ts';
import { applyInstructions } from './changes.ts';
import { parseDockerfile } from './parse.ts';
import { Source } from './source.ts';
import { neededStages, planStages } from './stages.ts';

const tokens = [
  '${A:-',
  '"${A#',
  '${A//?/$A}',
  '$A',
  '}',
  '"',
  "'",
  '\\',
  '\\\n',
  ' ',
  '--a ',
  '<<E ',
  '[',
  '*',
  '#',
  '9',
];
const settings = [
  'ENV A=abc B="${A:-x} y"',
  'LABEL a=${A%c} \\\n b=${B/x/z}',
  'EXPOSE 80 7000-7010/udp',
  'VOLUME ["/a"]',
  'HEALTHCHECK --interval=1m30s --retries=2 CMD true',
].join('\n');

function plan(text: string): number {
  const source = new Source('Dockerfile', text);
  const { stages } = planStages(source, parseDockerfile(source), () => undefined);
  return neededStages(stages, stages.at(-1) ?? assert.fail('no stage'), new Set()).size;
}

const apply = (text: string): ReturnType<typeof applyInstructions> => applyInstructions({}, [text]);

test('a damaged Dockerfile gives an error with its position', async () => {
  const sample =
    '# escape=\\\nARG A=abc\nARG B="${A:-x}"\nFROM ${B#a} AS one\nRUN --mount="a b" <<E\ntrue\nE\nFROM one\nCOPY --from=0 ["a", "b"]';
  assert.equal(plan(sample), 2);
  await checkDamaged(edits(tokens), (list) => plan(damage(sample, list).toString()), /^Dockerfile:\d+:\d+: /);
});

test('damaged settings give an error with their position', async () => {
  assert.equal(apply(settings).Env?.length, 2);
  await checkDamaged(edits(tokens), (list) => apply(damage(settings, list).toString()), /^--change:\d+:\d+: /);
});

const long = 'a'.repeat(200_000);
const rejected: Record<string, [() => unknown, RegExp]> = {
  'deep nesting': [() => plan(`FROM ${'${A:-'.repeat(50_000)}`), /nested more than 100/],
  'an argument that keeps doubling': [() => plan(`ARG A=a\n${'ARG A=$A$A\n'.repeat(40)}`), /expand to more/],
  'many copies of a variable': [() => apply(`ENV A=${long}\n${'LABEL b=$A\n'.repeat(999)}`), /expand to more/],
  'a replacement that squares': [() => apply(`ENV A=${long}\nENV B=\${A//?/$A}`), /expand to more/],
  'a pattern that nearly matches everywhere': [
    () => apply(`ENV A=${long}\nENV B=$A$A\nENV C=\${B#*\${A}b}`),
    /expand to more/,
  ],
  'millions of ports': [() => apply(`EXPOSE ${'1-65535 '.repeat(9999)}`), /expand to more/],
  'a long chain of stages': [() => plan('FROM a AS a\n'.repeat(20_000)), /more than 1000 stages/],
  'a huge instruction': [() => plan(`FROM --a=${long.repeat(10)}"`), /longer than 1 MiB/],
  'a huge file': [() => plan('\n'.repeat(5 << 20)), /larger than 4 MiB/],
};
for (const [name, [parse, error]] of Object.entries(rejected)) {
  test(`rejects ${name}`, () => assert.rejects(bounded(parse), error));
}

test('sets many variables in one instruction', async () => {
  const pairs = Array.from({ length: 50_000 }, (_, index) => `a${index}=`);
  assert.deepEqual((await bounded(() => apply(`ENV ${pairs.join(' ')}`))).Env, pairs);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderTemplate } from './format.ts';
import { listLines, type Listing } from './list.ts';
import { ago, binarySize, decimalSize } from './units.ts';

const value = {
  Name: 'web',
  State: { Running: true, ExitCode: 0 },
  Ports: [80, 443],
  Labels: { b: '2', a: '1' },
  spec: { name: 'shop' },
  Empty: [],
};

test('template output matches Go', () => {
  const cases = {
    '{{.Name}}': 'web',
    '{{ .State.Running }}/{{.State.ExitCode}}': 'true/0',
    '{{.Spec.Name}}': 'shop',
    '{{json .Ports}}': '[80,443]',
    '{{.Ports}} {{.Labels}}': '[80 443] map[a:1 b:2]',
    '{{index .Labels "a"}} {{index .Ports 1}}': '1 443',
    '{{range .Ports}}{{.}},{{end}}': '80,443,',
    '{{range $i, $port := .Ports}}{{$i}}={{$port}} {{end}}': '0=80 1=443 ',
    '{{range $key, $item := .Labels}}{{$key}}{{$item}}{{end}}': 'a1b2',
    '{{range .Empty}}x{{else}}none{{end}}': 'none',
    '{{if .State.Running}}up{{else}}down{{end}}': 'up',
    '{{if eq .Name "db"}}a{{else if eq .Name "web"}}b{{else}}c{{end}}': 'b',
    '{{if and .State.Running (gt (len .Ports) 1)}}many{{end}}': 'many',
    '{{with .State}}{{.ExitCode}}{{end}}': '0',
    '{{$x := .Name}}{{$x}}{{$.Name}}': 'webweb',
    '{{.Name | upper | printf "<%s>"}}': '<WEB>',
    '{{printf "%-5s|%5s|%q|%.1f" .Name .Name .Name 1.25}}': 'web  |  web|"web"|1.3',
    '{{printf "%.2s|%5.1v|%.9s|%.1q|%03d|%.3d|%04d" .Name .Name .Name .Name 7 7 -7}}': 'we|    w|web|"w"|007|007|-007',
    '{{join .Ports ", "}}{{/* no */}}': '80, 443',
    'a {{- .Name -}} b': 'awebb',
    '{{.Name}}\\t{{index .Labels "c"}}': 'web\t',
    '{{.State.Health.Status}}': '<no value>',
    '{{.Labels.c}}': '<no value>',
    '{{json .State}} {{json .State.Health}}': '{"Running":true,"ExitCode":0} null',
    '{{if and .State.Health (eq .State.Health.Status "healthy")}}a{{else}}b{{end}}': 'b',
    '{{if .Nothing}}a{{else}}b{{end}}': 'b',
  };
  for (const [template, expected] of Object.entries(cases))
    assert.equal(renderTemplate(template, value), expected, template);
});

test('an invalid template is rejected with its position', () => {
  const cases = {
    '{{.Name': /'\{\{' is never closed/,
    '{{if .Name}}x': /\{\{if …\}\} has no matching/,
    '{{end}}': /unexpected \{\{end\}\}/,
    '{{nonsense .}}': /unknown function nonsense/,
    '{{.Name &}}': /unexpected '&'/,
    '{{.State.Runing}}': /unknown field \.State\.Runing \(available: Running, ExitCode\)/,
    '{{json .Nothing}}': /unknown field \.Nothing/,
    '{{range .Nothing}}{{end}}': /unknown field \.Nothing/,
    '{{.Name.First}}': /unknown field \.Name\.First/,
    '{{.Name 1}}': /only functions take arguments/,
    '{{$x}}': /undefined variable \$x/,
  };
  for (const [template, message] of Object.entries(cases))
    assert.throws(() => renderTemplate(template, value), { message });
});

interface Row {
  readonly id: string;
  readonly name: string;
}

const listing: Listing<Row> = {
  id: ({ id }, full) => (full ? id : id.slice(0, 2)),
  columns: [
    { title: 'ID', spare: 1, value: ({ id }, full) => (full ? id : id.slice(0, 2)) },
    { title: 'CURRENT STATE', value: ({ name }) => name },
    { title: 'MORE', wide: true, value: () => 'more' },
  ],
};
const rows = [
  { id: 'abc', name: 'up' },
  { id: 'd', name: 'going down' },
];

test('lists support every output format', async () => {
  assert.deepEqual(await listLines(listing, rows, {}), ['ID  CURRENT STATE', 'ab  up', 'd   going down']);
  assert.equal((await listLines(listing, rows, { output: 'wide' }))[1], 'ab  up             more');
  assert.deepEqual(await listLines(listing, rows, { quiet: true, trunc: false }), ['abc', 'd']);
  assert.deepEqual(JSON.parse((await listLines(listing, rows, { output: 'json' })).join('')), rows);
  assert.equal(
    (await listLines(listing, rows, { output: 'yaml' }))[0],
    '- id: abc\n  name: up\n- id: d\n  name: going down',
  );
  assert.deepEqual(await listLines(listing, rows, { format: '{{.CurrentState}}' }), ['up', 'going down']);
  assert.deepEqual(await listLines(listing, rows, { format: 'table {{.ID}}\\t{{.CurrentState}}' }), [
    'ID  CURRENT STATE',
    'ab  up',
    'd   going down',
  ]);
  assert.equal(
    (await listLines(listing, rows, { format: 'json' }))[0],
    '{"ID":"ab","CurrentState":"up","More":"more"}',
  );
  assert.deepEqual(await listLines(listing, rows, {}, 16), ['CURRENT STATE', 'up', 'going down'], 'a narrow terminal');
});

test('control characters in a cell stay text', async () => {
  const lines = await listLines(listing, [{ id: 'a', name: '\u001B[2Jone\r\ntwo\u009B' }], {});
  assert.equal(lines[1], 'a   \\u001b[2Jone two\\u009b');
});

test('sizes and times are human-readable', () => {
  assert.deepEqual(
    [decimalSize(0), decimalSize(999), decimalSize(1_234_567), binarySize(1536)],
    ['0B', '999B', '1.23MB', '1.5KiB'],
  );
  assert.deepEqual(
    [ago(0, 500), ago(0, 61_000), ago(0, 7_200_000)],
    ['less than a second ago', '61 seconds ago', '2 hours ago'],
  );
});

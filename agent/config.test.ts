import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import * as z from 'zod';
import { configReferencePath, renderConfigReference } from './config-reference.ts';
import { parseConfig, schema } from './config.ts';

describe('agent.yaml', () => {
  it('may be empty', () => {
    assert.equal(parseConfig('', 'agent.yaml').storageDriver, 'overlay');
  });

  it('is installed with an example of every setting', () => {
    const text = readFileSync(join(import.meta.dirname, '../deploy/agent.yaml'), 'utf8');
    assert.deepEqual(parseConfig(text, 'agent.yaml'), parseConfig('', 'agent.yaml'));
    // Settings follow their # at once, words after a blank.
    const examples = text.replaceAll(/^#(?! )|^#(?=  )/gm, '');
    parseConfig(examples, 'agent.yaml');
    for (const name of settingNames()) assert.match(examples, new RegExp(`\\b${name}:\\s`));
  });

  it('has a current reference page', () => {
    assert.equal(readFileSync(configReferencePath, 'utf8'), renderConfigReference(), 'run `npm run docs`');
  });

  it('names the unknown or invalid key', () => {
    assert.throws(() => parseConfig('storageDrivr: overlay', 'agent.yaml'), /agent\.yaml:1: .*storageDrivr/);
    assert.throws(() => parseConfig('log: { driver: local, opts: { a: b } }', 'agent.yaml'), /opts/);
    assert.throws(() => parseConfig('storageDriver: zfs', 'agent.yaml'), /storageDriver/);
    assert.throws(() => parseConfig('a: [', 'agent.yaml'), /agent\.yaml:1/);
  });

  it('reads every kind of line break, and sections whose entries are commented out', () => {
    for (const end of ['\n', '\r\n', '\r']) {
      const lines = ['labels:', '#  disk: ssd', 'dns:', 'tls:', 'log:', '  options:', 'logLevel: warn'];
      assert.deepEqual(parseConfig(lines.join(end), 'agent.yaml'), parseConfig('logLevel: warn', 'agent.yaml'));
    }
  });

  it('names a missing value and the mistakes of pasted text', () => {
    for (const [text, expected] of [
      ['dns:\ndefaultRegistry:', /agent\.yaml:2: defaultRegistry: has no value/],
      ['labels:\n  disk:', /agent\.yaml:2: labels\.disk: has no value/],
      ['lables:', /lables/],
      ['```yaml\nflows: false\n```', /agent\.yaml:1: .*Markdown code fence/],
      ['logLevel:\u00A0warn\nflows: false', /agent\.yaml:1: .*no-break space/],
    ] as const)
      assert.throws(() => parseConfig(text, 'agent.yaml'), expected);
  });

  it('ends the agent with one plain line for each problem', (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'tallship-config-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const file = join(directory, 'agent.yaml');
    writeFileSync(
      file,
      `\uFEFFstateDirectory: ${directory}\r\nlogLevel: loud\r\ndisk:\r\n  minFree: lots\r\n`,
      'utf16le',
    );
    for (const [path, expected] of [
      [file, /^tsagent: \S+:2: logLevel: .*\n\S+:4: disk\.minFree: .*\n$/],
      [directory, /^tsagent: \S+: EISDIR.*\n$/],
    ] as const) {
      const { status, stderr } = spawnSync(join(import.meta.dirname, 'tsagent'), ['--config', path], {
        encoding: 'utf8',
      });
      assert.match(stderr, expected);
      assert.equal(status, 1);
    }
  });
});

/** Of all depths. */
function settingNames(): string[] {
  const names: string[] = [];
  JSON.stringify(z.toJSONSchema(schema), (key, value: unknown) => {
    if (key === 'properties') names.push(...Object.keys(Object(value)));
    return value;
  });
  return names;
}

it('tsagent prints its usage for --help and for an unknown flag, without a stack trace', () => {
  const run = (flag: string) => spawnSync(join(import.meta.dirname, 'tsagent'), [flag], { encoding: 'utf8' });
  assert.match(run('--help').stdout, /^usage: tsagent .*\n$/);
  const { status, stderr } = run('--confg');
  assert.equal(status, 1);
  assert.match(stderr, /^tsagent: Unknown option '--confg'.*\nusage: tsagent .*\n$/);
});

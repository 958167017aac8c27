import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { replacedValues } from './locked-environment.ts';
import { noInputs } from './stored-variables.ts';

/** A spec with one variable. A secret's name is its content in hexadecimal, and `{TEXT}` stands for a secret with that content. */
function specOf(entry: string): ServiceSpec {
  const secrets: object[] = [];
  const expanded = entry.replace(/\{(.*)\}/s, (_: string, text: string) => {
    secrets.push({ source: Buffer.from(text).toString('hex'), target: 'secret://s', inEnv: true });
    return 'secret://s';
  });
  return { name: 'db', task: { container: { env: [expanded], secrets } } } as unknown as ServiceSpec;
}

type Case = readonly [stored: string, before: string, after: string, substituted?: string];

function isRefused([value, before, after, substituted = value]: Case): boolean {
  const inputs = { ...noInputs, variables: { PASS: substituted } };
  const stored = { variables: { PASS: value }, envFiles: [], lockedVariables: ['PASS'], inputs };
  const change = { before: specOf(before), after: specOf(after) };
  return replacedValues(stored, change, (source) => Buffer.from(source, 'hex')).length > 0;
}

test('a variable that has a locked value cannot lose it', () => {
  const cases: Case[] = [
    ['word', 'A=word', 'A=dev'],
    ['word', 'A=word', 'B=word'],
    ['word', 'A=word', 'A=word,dev'],
    ['5', 'A=5', 'A=6'],
    ['5', 'A={5}', 'A=6'],
    ['', 'PASS=', 'PASS=dev'],
    ['word', 'A=db://u:word@db', 'A=db://u:word-dev@db'],
    ['word', 'A=https://api/?key=word', 'A=https://api/?key=dev'],
    ['postgres', 'A=postgres://postgres:postgres@db', 'A=postgres://postgres:dev@db'],
    ['word', 'A=word', 'A={dev}'],
    ['word', 'A={word\n}', 'A=dev'],
    ['word', 'A={word}', 'A={dev}'],
    ['a/b', 'A=db://u:{a/b}@db', 'A=db://u:dev@db'],
    ['word', 'A={db://u:word@db}', 'A={db://u:dev@db}'],
    ['new', 'A=word', 'A=dev', 'word'],
    ['new', 'A=new', 'A=word', 'word'],
  ];
  for (const one of cases) assert.equal(isRefused(one), true, one.join(' '));
});

test('a change that keeps the locked value, or brings the stored one, is allowed', () => {
  const cases: Case[] = [
    ['word', 'A=word', 'A={word}'],
    ['word', 'A={word}', 'A=word'],
    ['word', 'A=db://u:word@db', 'A=db://v:{word}@other/app'],
    ['word', 'PASS=own', 'PASS=dev'],
    ['word', 'A=password', 'A=dev'],
    ['1', 'A=1.4.1', 'A=2.0.0'],
    ['1', 'A={token-1}', 'A={token-2}'],
    ['', 'A=', 'A=dev'],
    ['new', 'A=word', 'A=new', 'word'],
    ['new', 'A=postgres://u:postgres@db', 'A=postgres://u:new@db', 'postgres'],
    ['v1', 'A=http://cdn/v1-rc/app', 'A=http://cdn/v1/app', 'v1-rc'],
  ];
  for (const one of cases) assert.equal(isRefused(one), false, one.join(' '));
});

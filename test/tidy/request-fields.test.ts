import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { unhonoured, type Treatment } from '../../agent/engine-api/mapping/unhonoured.ts';
import { fields, type Field } from '../compat/request-fields/fields.ts';
import { send } from '../compat/request-fields/recording-api.ts';
import { referencePath, renderReference } from '../compat/request-fields/reference.ts';
import { requestWith, sampleOf } from '../compat/request-fields/samples.ts';

const covers = (entry: string, { name }: Field): boolean => `${name}.`.startsWith(`${entry}.`);

function treatmentOf(field: Field): Treatment | undefined {
  return Object.entries(unhonoured[field.operation] ?? {}).find(([entry]) => covers(entry, field))?.[1];
}

/** Sends a request with and without the field, and says how the outcomes contradict the treatment. */
async function problemOf(field: Field, treatment: Treatment | undefined): Promise<string | undefined> {
  const { effects, error } = await send(requestWith(field, sampleOf(field)));
  if (treatment?.kind === 'refused') return error?.message.endsWith(treatment.reason) ? undefined : 'is not refused';
  if (treatment?.kind === 'refusedByHandler' || field.operation.includes('/plugins/'))
    return error !== undefined && error.code !== 'internal' ? undefined : 'is not refused';
  const usual = await send(requestWith(field));
  // A platform selects among stored images, so its effect is that the image is not found.
  const failure = usual.error ?? (error?.message.includes('match the specified platform') ? undefined : error);
  if (failure !== undefined) return `fails: ${failure.message} (${String(failure.cause)})`;
  if ((await send(requestWith(field))).effects !== usual.effects) return 'cannot be checked: equal requests differ';
  if (treatment?.kind === 'noEffect') return effects === usual.effects ? undefined : 'has an effect';
  return effects === usual.effects ? 'is accepted and ignored' : undefined;
}

describe("the request fields of Docker's API", () => {
  it('have an effect, unless the table of unhonoured fields says otherwise', async () => {
    const problems: string[] = [];
    for (const field of fields) {
      const problem = await problemOf(field, treatmentOf(field));
      if (problem !== undefined) problems.push(`${field.operation} ${field.name} ${problem}`);
    }
    assert.deepEqual(problems, []);
    assert.ok(fields.length > 900, `only ${fields.length} fields were found`);
  });

  it('fail the check if an entry is missing or false', async () => {
    const named = (name: string): Field => fields.find((field) => field.name === name) ?? assert.fail(name);
    for (const name of ['HostConfig.Cgroup', '?digests', '?filters.isolation', 'Content-type:'])
      assert.equal(await problemOf(named(name), undefined), 'is accepted and ignored');
    assert.match((await problemOf(named('Ingress'), undefined)) ?? '', /^fails: Ingress is not supported/);
    assert.equal(await problemOf(named('User'), { kind: 'noEffect', reason: '' }), 'has an effect');
    assert.equal(await problemOf(named('User'), { kind: 'refused', reason: '' }), 'is not refused');
  });

  it('are not refused for the zero values and defaults that clients send', async () => {
    const zeros: Record<string, unknown> = { string: '', boolean: false, integer: 0, array: [], object: {} };
    for (const field of fields) {
      const treatment = unhonoured[field.operation]?.[field.name];
      if (treatment?.kind !== 'refused') continue;
      for (const value of [null, ...(treatment.accepted ?? [zeros[field.schema.type ?? '']])])
        assert.equal((await send(requestWith(field, value))).error, undefined, field.name);
    }
  });

  it('select cluster networks for a prune by their age', async () => {
    const until = fields.find(
      ({ operation, name }) => operation === 'POST /networks/prune' && name === '?filters.until',
    );
    assert.ok(until);
    // The networks were created at second 1000.
    assert.doesNotMatch((await send(requestWith(until, '999'))).effects, /DELETE/);
    assert.match((await send(requestWith(until, '1001'))).effects, /"NETWORK".*DELETE/);
  });

  it('include every entry of the table', () => {
    const unknown = Object.entries(unhonoured).flatMap(([operation, entries]) =>
      Object.keys(entries).filter(
        (entry) => !fields.some((field) => field.operation === operation && covers(entry, field)),
      ),
    );
    // Clients can send these, although the reference omits them.
    const undocumented = ['GenericResources', 'SwapBytes', 'MemorySwappiness', 'ClusterOptions', 'Driver'];
    assert.deepEqual([...new Set(unknown.map((entry) => entry.split('.').at(-1)))], undocumented);
  });

  it('are current in the manual (run `npm run docs`)', () => {
    assert.equal(readFileSync(referencePath, 'utf8'), renderReference());
  });
});

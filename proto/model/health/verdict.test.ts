import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, type Random } from '../../base/index.ts';
import { judge, raisesDoubt, type Sample } from './verdict.ts';

const of = (errors: number, requests: number): Sample => ({ errors, requests });

function draw(random: Random, requests: number, share: number): Sample {
  let errors = 0;
  for (let count = 0; count < requests; count++) errors += Number(random() < share);
  return { requests, errors };
}

for (const [name, candidate, reference, verdict] of [
  ['no requests', of(0, 0), of(0, 500), 'inconclusive'],
  ['a few good requests', of(0, 10), of(0, 500), 'inconclusive'],
  ['enough good requests', of(0, 60), of(0, 500), 'pass'],
  ['enough good requests without a reference', of(0, 150), of(0, 0), 'pass'],
  ['one early error, however large the reference', of(1, 5), of(0, 1e6), 'inconclusive'],
  ['a quarter of errors', of(10, 40), of(0, 500), 'fail'],
  ['the same errors against a small reference', of(10, 40), of(0, 10), 'inconclusive'],
  ['only errors without a reference', of(30, 30), of(0, 0), 'inconclusive'],
  ['as many errors as before', of(200, 1000), of(2000, 10_000), 'pass'],
  ['only errors, as before', of(3000, 3000), of(3000, 3000), 'pass'],
  ['a repair', of(0, 10), of(50, 100), 'pass'],
  ['a certain rise of less than the margin', of(10_000, 1e6), of(0, 1e6), 'pass'],
  ['a rise of more than the margin', of(300, 10_000), of(0, 1e6), 'fail'],
] as const)
  test(`${name}: ${verdict}`, () => assert.equal(judge(candidate, reference, 0.02), verdict));

test('a few good requests lift the doubt that one error has raised', () => {
  const doubts = (requests: number): boolean => raisesDoubt({ requests, errors: 1 }, { requests: 50, errors: 0 }, 0.02);
  assert.deepEqual([doubts(2), doubts(14)], [true, false]);
});

test('an error raises a doubt only if the reference makes it unlikely', () => {
  assert.equal(raisesDoubt(of(1, 10), of(0, 500), 0.02), true);
  assert.equal(raisesDoubt(of(1, 10), of(25, 500), 0.02), false);
  assert.equal(raisesDoubt(of(0, 0), of(25, 500), 0.02), false);
});

for (const share of [0.01, 0.1, 0.5])
  for (const size of [20, 500])
    test(`200 looks keep within the false alarms, at a share of ${share} and a reference of ${size}`, () => {
      const [random, trials, alpha] = [createRandom(size), 1000, 1 / 50];
      const fails = (): boolean => {
        const reference = draw(random, size, share);
        for (let [requests, errors] = [0, 0]; requests < 600;) {
          [requests, errors] = [requests + 3, errors + draw(random, 3, share).errors];
          if (judge({ requests, errors }, reference, 0.02, alpha) === 'fail') return true;
        }
        return false;
      };
      const failures = Array.from({ length: trials }, fails).filter(Boolean).length;
      assert.ok(failures <= trials * alpha, `${failures} of ${trials}`);
    });

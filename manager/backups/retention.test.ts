import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BackupItemInput } from '../../proto/gen/tallship/v1/BackupItem.ts';
import type { BackupRetention, BackupRun } from '../../proto/model/backups/backups.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { defaultRetention, expiredRuns } from './retention.ts';

const none = { last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };
const state: BackupItemInput = { kind: 'BACKUP_STATE', name: 'state', snapshotId: 's' };
const failed = { snapshotId: '', error: 'broken' };

function volume(createdAt = 'first'): BackupItemInput {
  return { name: 'db', snapshotId: 's', sources: [{ source: 'db', slot: 0, createdAt }] };
}

function runAt(time: string, ...items: BackupItemInput[]): BackupRun {
  const run = { id: time, clusterId: 'c', manifestId: time, startedAtMs: Date.parse(`${time}Z`) };
  return decode('BackupRun', encode('BackupRun', { ...run, items: [state, ...items] }));
}

/** One run a day in January; returns the days that are kept. */
function keptDays(retention: Partial<BackupRetention>, ...days: BackupItemInput[][]): number[] {
  const runs = days.map((items, at) => runAt(`2026-01-0${at + 1}T03:00`, ...items));
  const expired = expiredRuns(runs, 'c', { ...none, ...retention });
  return runs.flatMap((run, at) => (expired.includes(run) ? [] : [at + 1]));
}

test('each period keeps its newest run, and weeks begin on Monday', () => {
  const times = [
    '2025-12-31T03:00',
    '2026-01-31T03:00',
    '2026-02-01T03:00',
    '2026-02-02T03:00',
    '2026-02-02T04:00',
    '2026-02-02T04:30',
  ];
  const runs = times.map((time) => runAt(time));
  const kept = (retention: Partial<BackupRetention>): number[] => {
    const expired = expiredRuns(runs, 'c', { ...none, ...retention });
    return runs.flatMap((run, at) => (expired.includes(run) ? [] : [at]));
  };
  assert.deepEqual(kept({ last: 2 }), [4, 5]);
  assert.deepEqual(kept({ hourly: 2 }), [3, 5]);
  assert.deepEqual(kept({ daily: 3 }), [1, 2, 5]);
  assert.deepEqual(kept({ weekly: 3 }), [0, 2, 5]);
  assert.deepEqual(kept({ monthly: 2 }), [1, 5]);
  assert.deepEqual(kept({ yearly: 5 }), [0, 5]);
  assert.deepEqual(expiredRuns(runs, 'another cluster', none), []);
});

test('runs in which an item fails do not use up its history', () => {
  const [good, bad] = [[volume()], [{ ...volume(''), ...failed }]];
  assert.deepEqual(keptDays({ daily: 2 }, good, good, good, bad, bad, bad), [2, 3, 5, 6]);
});

test('the last backup of a deleted volume stays, also if an empty one takes its name', () => {
  assert.deepEqual(keptDays({ daily: 2 }, [volume()], [volume()], [], [], []), [2, 4, 5]);
  assert.deepEqual(keptDays({ last: 1 }, [volume()], [volume()], [volume('second')], [volume('second')]), [2, 4]);
});

/** Applies the default retention after each daily run, as the leader does; returns the days that are left, from 0. */
function daysLeft(count: number, itemsOf: (day: number) => BackupItemInput[]): number[] {
  let runs: BackupRun[] = [];
  for (let day = 0; day < count; day += 1) {
    runs.push(runAt(new Date(day * 86_400_000).toISOString().slice(0, 16), ...itemsOf(day)));
    const expired = expiredRuns(runs, 'c', defaultRetention);
    runs = runs.filter((run) => !expired.includes(run));
  }
  return runs.map(({ startedAtMs }) => startedAtMs / 86_400_000);
}

function shortLived(day: number): BackupItemInput {
  return { ...volume(), name: `v${day}`, sources: [{ source: `v${day}`, slot: 0 }] };
}

test('short-lived volumes keep the runs of 60 days, and no more', () => {
  for (const itemOf of [shortLived, (day: number) => volume(`day ${day}`)]) {
    const left = daysLeft(150, (day) => [itemOf(day)]);
    assert.equal(left.at(-60), 90);
    assert.ok(left.length <= 60 + defaultRetention.monthly, left.join());
  }
});

test('the last backup of data that fails, is skipped or was on a lost node never expires', () => {
  const [good, bad] = [volume(), { ...volume(''), ...failed }];
  const keepsFirst = (first: BackupItemInput, later: (day: number) => BackupItemInput[]): boolean =>
    daysLeft(150, (day) => [shortLived(day), ...(day === 0 ? [first] : later(day))]).includes(0);
  assert.ok(!keepsFirst(good, () => []));
  assert.ok(keepsFirst(good, () => [bad]));
  assert.ok(keepsFirst(good, () => [{ ...bad, error: '', skipped: 'excluded' }]));
  assert.ok(keepsFirst({ ...good, nodeId: 'lost' }, (day) => (day < 5 ? [{ ...bad, nodeId: 'lost' }] : [])));
  // The 60 days begin when the volume is replaced, and not with its last backup.
  assert.ok(keepsFirst(good, (day) => [day < 100 ? bad : volume('second')]));
});

test('the newest complete run stays, even if later ones have all its items between them', () => {
  const other = { ...volume(), name: 'other', sources: [] };
  assert.deepEqual(
    keptDays({ last: 1 }, [volume(), other], [volume(), { ...other, ...failed }], [{ ...volume(), ...failed }, other]),
    [1, 2, 3],
  );
});

test('a dump does not replace the last backup of the files, and a move changes nothing', () => {
  const dump: BackupItemInput = { ...volume(), kind: 'BACKUP_DUMP', name: 'dump of db' };
  const [files, excluded] = [volume(), { ...volume(), snapshotId: '', skipped: 'excluded' }];
  assert.deepEqual(keptDays({ last: 1 }, [files, dump], [excluded, dump], [excluded, dump]), [1, 3]);
  assert.deepEqual(keptDays({ last: 1 }, [files], [{ ...files, nodeId: 'other' }]), [2]);
});

test('a kept run that lacks an image keeps a run that has it', () => {
  const image: BackupItemInput = { kind: 'BACKUP_CONTENT', name: 'images', snapshotId: 's', digests: ['a'] };
  assert.deepEqual(
    keptDays({ last: 1 }, [image], [image], [{ ...image, ...failed }], [{ ...image, ...failed }]),
    [2, 4],
  );
  assert.deepEqual(keptDays({ last: 1 }, [image], [{ ...image, digests: ['b'] }]), [2]);
});

test("future dates neither end a stack's newer runs nor keep its older ones for ever", () => {
  const inOrder = (...runs: BackupRun[]): BackupRun[] => runs.map((run, sortedAtMs) => ({ ...run, sortedAtMs }));
  const ofStack = (time: string): BackupRun => ({ ...runAt(time), stack: 'shop' });
  const isEnded = (...runs: BackupRun[]): boolean =>
    expiredRuns(inOrder(...runs), 'c', defaultRetention).some(({ stack }) => stack === 'shop');
  assert.equal(isEnded(runAt('2099-01-01T03:00'), runAt('2099-01-02T03:00'), ofStack('2026-01-01T03:00')), false);
  const later = ['2026-01-01T03:00', '2026-04-01T03:00', '2026-04-02T03:00'].map((time) => runAt(time));
  assert.equal(isEnded(ofStack('2099-01-01T03:00'), ...later.slice(0, 2)), false);
  assert.equal(isEnded(ofStack('2099-01-01T03:00'), ...later), true);
});

test('a run from years ahead takes the place of one run, and backups of emptied data use up the history', () => {
  const runs = ['2026-01-01', '2026-01-02', '2026-01-03', '2036-01-01'].map((day) => runAt(`${day}T03:00`, volume()));
  assert.deepEqual(expiredRuns(runs, 'c', { ...none, daily: 3 }), runs.slice(0, 1));
  const emptied = { ...volume(), snapshotId: 'empty' };
  assert.deepEqual(keptDays({ daily: 2 }, [volume()], [emptied], [emptied]), [2, 3]);
});

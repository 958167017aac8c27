/** Compares what plans and `stack history` say about checkpoints with the disks, and with what the services then find. */
import assert from 'node:assert/strict';
import type { CheckpointPart } from '../../../proto/gen/tallship/v1/CheckpointPart.ts';
import type { Tally } from '../tally.ts';
import { Violation } from '../violation.ts';
import type { Act } from './player.ts';
import { isEvictedByRival, placeOf, rivalsOn, type Played, type Scene } from './scene.ts';
import type { Offer, Site } from './site.ts';
import { capacityMiB, reserveMiB, sizeMiBOf, type Copy } from './small-disk.ts';
import { replicated, roles } from './steps.ts';
import { globalService, serviceOf, stackOf } from './writers.ts';

/** How long after the time that is shown a copy may have been made. A power failure of another host can delay it. */
const delayMsMax = 60_000;
const promises = /\+ checkpoint of (.*)/g;
const gaps = /no checkpoint of (.*)/g;

export function checkCheckpoints(played: Played, tally: Tally): void {
  const { site, acts, after } = played;
  for (const { host, peakMiB } of site.disks)
    if (peakMiB > capacityMiB) throw new Violation('no copy fills a disk', `${host.nodeId} has held ${peakMiB} MiB`);
  for (const offer of after.offers)
    for (const part of offer.checkpoint.parts) {
      if (copyOf(site, after, offer, part) === undefined)
        throw new Violation('a shown checkpoint exists', `no copy has the rows of ${describe(offer, part)}`);
      tally.add('shown copies found on a disk');
    }
  for (const act of acts) {
    if (act.plan !== undefined) checkPromise(played, act, tally);
    if (act.target !== undefined) checkRollback(played, act, act.target, tally);
    if (act.kind === 'checkpoint-rm' && act.code === 0) checkDeletion(played, act, tally);
    if (isRelease(act)) checkWayBack(played, act, tally);
    if (played.hasFault) continue;
    if (act.hasCrashed !== true && act.code !== 0) checkUnharmed(played, act);
    if (act.kind === 'bad-release' && act.code === 0) throw new Violation('a bad release fails', act.text);
  }
  checkJumps(played);
  checkFollowing(played, tally);
  tally.add('checkpoint copies evicted', after.evicted.length);
  tally.add('migrations', site.writers.migrations.filter(({ atMs }) => atMs > played.before.atMs).length);
}

/** Whether an act is a deploy that needs room for nothing but its checkpoint. */
function isRelease({ kind }: Act): boolean {
  return kind === 'deploy' || kind === 'bad-release';
}

function describe({ stack, revision }: Offer, { subject, hostname }: CheckpointPart): string {
  return `${subject} on ${hostname} for revision ${revision} of ${stack}`;
}

function dataOf({ writers }: Site, { subject, hostname }: CheckpointPart): string {
  const data = writers.dataBySubject.get(`${subject} on ${hostname}`) ?? writers.dataBySubject.get(subject);
  return data ?? assert.fail(`no service has written to ${subject}`);
}

/** Whether these are the rows from the time that is shown, and no image of a later revision has added one. */
function isOfRevision(site: Site, { stack, revision }: Offer, part: CheckpointPart, rows: string): boolean {
  const [view, data] = [site.cluster.view(), dataOf(site, part)];
  const [own, next] = [revision, revision + 1].map((number) => view.get('REVISION', `${stack}/${number}`));
  const image = own?.services.find(({ name }) => name === serviceOf(data))?.task.container.image;
  const last = site.writers.of(data).find((write) => write.rows === rows);
  const isMigrated = site.writers.migrations.some(
    (write) =>
      `${rows}\n`.startsWith(`${write.rows}\n`) &&
      write.atMs > (next?.summary.createdAtMs ?? Infinity) &&
      own?.services.every(({ task }) => task.container.image !== write.image),
  );
  return (
    last !== undefined &&
    !isMigrated &&
    (own === undefined || last.image === image || last.atMs <= (next?.summary.createdAtMs ?? Infinity)) &&
    last.atMs <= part.takenAtMs + delayMsMax &&
    site.writers.hasAllOf(data, rows, part.takenAtMs)
  );
}

function copyOf(site: Site, scene: Scene, offer: Offer, part: CheckpointPart): Copy | undefined {
  return [...scene.checkpoints, ...scene.unused]
    .filter(({ hostname, rows }) => hostname === part.hostname && isOfRevision(site, offer, part, rows))
    .toSorted((a, b) => a.rows.length - b.rows.length)[0];
}

/** Whether one of the lists that a pattern finds in a text has a subject. */
function names(text: string, lists: RegExp, subject: string): boolean {
  return [...text.matchAll(lists)].some(
    ([, list]) => `${list}, `.includes(`${subject}, `) || list?.includes(`${subject}:`),
  );
}

/** Each new image may change its stack's database, which needs only a snapshot if it is replicated. */
function checkPlan(site: Site, { stack, plan = '', line }: Act): void {
  const subject = `volume ${site.sourceOf(`${stack}_db`)}`;
  if (names(plan, promises, subject)) return;
  if (replicated.includes(stack))
    throw new Violation('a replicated volume gets a checkpoint', `"${line}" has the plan:\n${plan}`);
  if (!names(plan, gaps, subject) && !names(plan, gaps, `${stack}_db`))
    throw new Violation('a plan says whether there is a checkpoint', `"${line}" has the plan:\n${plan}`);
}

function checkPromise(played: Played, act: Act, tally: Tally): void {
  const { site, before, after, hasFault } = played;
  const { stack, revision, plan = '', text, code, line } = act;
  if (code !== 0 && act.hasCrashed !== true) return;
  if (isRelease(act) && !hasFault) checkPlan(site, act);
  const offer = after.offers.find((one) => one.stack === stack && one.revision === revision);
  const isNew = (copy: Copy): boolean => !before.checkpoints.some(({ name }) => name === copy.name);
  const evicted = after.evicted.filter((copy) => isNew(copy) && isEvictedByRival(played, act, copy));
  for (const [subject, data] of site.writers.dataBySubject) {
    if (!names(plan, promises, subject)) continue;
    const { hostname } = site.writers.of(data).findLast(({ atMs }) => atMs <= before.atMs) ?? assert.fail();
    const mayWithdraw = hasFault || rivalsOn(played, act, hostname).length > 0;
    if (offer?.checkpoint.parts.some((part) => part.subject === subject)) tally.add('promises kept');
    else if (names(text, gaps, subject) && mayWithdraw) tally.add('promises withdrawn by the deploy');
    // A checkpoint that has lost one copy is absent as a whole.
    else if (evicted.some((one) => stackOf(one.data) === stack)) tally.add('promised copies evicted at once');
    else throw new Violation('a promised checkpoint exists', `${subject} has none after "${line}":\n${text}`);
  }
}

/** The data may be damaged since a release has failed, so no checkpoint of it is worth the one from before that failure. */
function checkWayBack(played: Played, act: Act, tally: Tally): void {
  const { site, before, after, hasFault } = played;
  const offer = before.offers.find(({ stack, isWayBack }) => stack === act.stack && isWayBack);
  if (offer === undefined) return;
  const copies = offer.checkpoint.parts.map((part) => copyOf(site, before, offer, part) ?? assert.fail());
  if (copies.some((copy) => isEvictedByRival(played, act, copy))) return tally.add('ways back evicted by a rival');
  const shown = after.offers.find(({ stack, revision }) => stack === offer.stack && revision === offer.revision);
  for (const part of offer.checkpoint.parts) {
    // A fault may take the data to another host, which hides a checkpoint but does not delete it.
    const isShown = hasFault || shown?.checkpoint.parts.some(({ subject }) => subject === part.subject);
    if (!isShown || copyOf(site, after, offer, part) === undefined)
      throw new Violation(
        'a deploy leaves the way back',
        `"${act.line}" has cost ${describe(offer, part)}:\n${act.text}`,
      );
  }
  tally.add('ways back that a deploy has left');
}

function checkRollback(played: Played, act: Act, target: Offer, tally: Tally): void {
  const { site, before, after, hasFault } = played;
  const { parts } = target.checkpoint;
  if (act.code === 0) {
    for (const part of parts) {
      const data = dataOf(site, part);
      const found = [
        ...site.writers.jumpsOf(data, before.atMs),
        site.writers.of(data).find(({ atMs }) => atMs > before.atMs),
      ];
      if (!found.some((write) => write !== undefined && isOfRevision(site, target, part, write.found)))
        throw new Violation('a rollback restores its rows', `${data} has not got those of ${describe(target, part)}`);
      tally.add('copies restored and compared');
      if (serviceOf(data) === globalService) tally.add('copies of a global service restored');
    }
    return;
  }
  if (hasFault) return;
  const copies = parts.map((part) => copyOf(site, before, target, part) ?? assert.fail());
  if (copies.some((copy) => isEvictedByRival(played, act, copy)))
    return tally.add('rollbacks refused after an eviction');
  // Only an original needs room, because a release that has failed gets a copy of it. The checkpoints beside it may be copied first.
  const first = played.earlier.findLast(({ atMs }) => atMs < target.checkpoint.takenAtMs) ?? assert.fail();
  const lacksRoom = [...Map.groupBy(copies, ({ hostname }) => hostname)].some(([hostname, own]) => {
    const plain = own.filter(({ isPooled }) => !isPooled);
    if (plain.every(({ isCheckpoint }) => isCheckpoint)) return false;
    const neededMiB = plain.reduce((sum, { rows, isCheckpoint }) => sum + (isCheckpoint ? 2 : 1) * sizeMiBOf(rows), 0);
    const roomMiB = Math.min(...[before, after].map((scene) => scene.roomMiB.get(hostname) ?? 0));
    return roomMiB - neededMiB < reserveMiB && roomMiB < (first.roomMiB.get(hostname) ?? 0);
  });
  if (!lacksRoom || !/not enough space/.test(act.text))
    throw new Violation('a shown checkpoint can be restored', `"${act.line}" has failed:\n${act.text}`);
  tally.add('rollbacks refused for lack of room to copy an original');
}

/** `stack checkpoint rm` deletes the copies of its revision on all hosts, and no others. */
function checkDeletion(played: Played, act: Act, tally: Tally): void {
  const { site, earlier, before, after } = played;
  const { stack, revision, line } = act;
  const revisionOf = ({ name }: Copy): number =>
    earlier[earlier.findIndex(({ checkpoints }) => checkpoints.some((one) => one.name === name)) - 1]?.revisions.get(
      stack,
    ) ?? assert.fail(name);
  // A revision after which the data stayed as it was has the checkpoint of a later one.
  const offer = before.offers.find((one) => one.stack === stack && one.revision === revision);
  const shown = offer?.checkpoint.parts.flatMap((part) => copyOf(site, before, offer, part) ?? []) ?? [];
  const first = Math.min(...shown.filter(({ isCheckpoint }) => isCheckpoint).map(revisionOf));
  const isMeant = (copy: Copy): boolean => revision === 0 || [revision, first].includes(revisionOf(copy));
  const isOwn = ({ data }: Copy): boolean => stackOf(data) === stack;
  const left = after.checkpoints.filter((copy) => isOwn(copy) && isMeant(copy)).map(placeOf);
  if (left.length > 0) throw new Violation('a removal is complete', `"${line}" has left ${left.join(', ')}`);
  for (const copy of before.checkpoints.filter((one) => isOwn(one) && !isMeant(one))) {
    if (after.checkpoints.some(({ name }) => name === copy.name)) tally.add('copies that a removal has left alone');
    else if (!isEvictedByRival(played, act, copy))
      throw new Violation('a removal deletes no other checkpoint', `"${line}" has deleted ${placeOf(copy)}`);
  }
}

/** While all hosts work, a command may fail only for lack of room, and before it stops a service. `checkRollback` judges a rollback's reason. */
function checkUnharmed({ before, after }: Played, { kind, stack, line, text }: Act): void {
  const lacksRoom = ['upgrade', 'copy-data', 'move'].includes(kind) && /not enough space/.test(text);
  if (!lacksRoom && kind !== 'rollback') throw new Violation('a command works', `"${line}" has failed:\n${text}`);
  for (const service of roles.map((role) => `${stack}_${role}`))
    if (before.taskIds.get(service) !== after.taskIds.get(service))
      throw new Violation('a command that fails stops no service', `"${line}" has stopped ${service}:\n${text}`);
}

/** A service finds other rows than it has left only after a failover, or after a rollback that has named its data. */
function checkJumps({ site, acts, before }: Played): void {
  for (const data of site.writers.all()) {
    const causes = acts.filter(
      ({ kind, service, target }) =>
        (kind === 'failover' && service === serviceOf(data)) ||
        target?.checkpoint.parts.some((part) => dataOf(site, part) === data),
    );
    if (site.writers.jumpsOf(data, before.atMs).length > causes.length)
      throw new Violation('acknowledged rows survive', `${data} has other rows than its last writer left`);
  }
}

/** A replicated volume takes its checkpoints to its new owner. A rollback also needs the originals that were set aside, which stay. */
function checkFollowing({ site, acts, before, after }: Played, tally: Tally): void {
  for (const stack of replicated) {
    const own = acts.filter((act) => act.stack === stack);
    if (own.length === 0 || own.some(({ service }) => service !== `${stack}_db`)) continue;
    for (const offer of before.offers.filter((one) => one.stack === stack)) {
      const { parts } = offer.checkpoint;
      const part = parts.find((one) => dataOf(site, one) === `${stack}_db:/data`);
      if (part === undefined || parts.some((one) => copyOf(site, before, offer, one)?.isCheckpoint !== true)) continue;
      const shown = after.offers.find((one) => one.stack === stack && one.revision === offer.revision);
      const now = shown?.checkpoint.parts.find(({ subject }) => subject === part.subject);
      if (now === undefined) throw new Violation('a checkpoint follows its volume', `${describe(offer, part)} is gone`);
      if (now.hostname !== part.hostname) tally.add('checkpoints that followed their volume');
    }
  }
}

/** Compares `volume ls --leftover` with the copies on the disks, and with the acts that have left them. */
import type { Tally } from '../tally.ts';
import { Violation } from '../violation.ts';
import type { Act } from './player.ts';
import { placeOf, type Played } from './scene.ts';
import type { Copy } from './small-disk.ts';
import { serviceOf, stackOf } from './writers.ts';

const rule = 'a kept copy is listed with its origin';

interface Known {
  readonly copy: Copy;
  readonly act: Act;
  readonly operationId: string;
}

function actsOn({ acts }: Played, { data }: Copy): Act[] {
  return acts.filter(({ stack, service = serviceOf(data) }) => stack === stackOf(data) && service === serviceOf(data));
}

export class LeftoverRules {
  /** By place. */
  #known = new Map<string, Known>();
  /** The act that each ID was first shown for. */
  readonly #actsById = new Map<string, Act>();

  check(played: Played, tally: Tally): void {
    const { unused, listed } = played.after;
    for (const { source: name, hostname } of listed)
      if (!unused.some((copy) => placeOf(copy) === placeOf({ name, hostname })))
        throw new Violation(rule, `${placeOf({ name, hostname })} is listed, but is gone or in use`);
    this.#checkRemovals(played, tally);
    this.#known = new Map(unused.map((copy) => [placeOf(copy), this.#explain(played, copy, tally)]));
    for (const [act, own] of Map.groupBy(this.#known.values(), (one) => one.act))
      if (new Set(own.map(({ operationId }) => operationId)).size > 1)
        throw new Violation(rule, `"${act.line}" is listed as several operations`);
  }

  /** Finds the act that has left a copy, and checks that the list names it. */
  #explain(played: Played, copy: Copy, tally: Tally): Known {
    const place = placeOf(copy);
    const shown = played.after.listed.find(({ source: name, hostname }) => placeOf({ name, hostname }) === place);
    if (shown === undefined) throw new Violation(rule, `${place} has rows of ${copy.data}, and is not listed`);
    const known = this.#known.get(place);
    const isOld = known?.copy.rows === copy.rows;
    const candidates = (isOld ? [known.act] : actsOn(played, copy)).filter(({ origin }) => origin !== undefined);
    const { id: operationId = '', description } = { ...shown.operation };
    const act = candidates.find(({ origin }) => origin === description);
    if (act === undefined) {
      const lines = candidates.map(({ line }) => `"${line}"`).join(' or ') || 'nothing';
      throw new Violation(rule, `${place} is listed as "${description ?? shown.origin}", but ${lines} has left it`);
    }
    if ((this.#actsById.get(operationId) ?? act) !== act || (isOld && known.operationId !== operationId))
      throw new Violation(rule, `${place} has the ID ${operationId}, which is not that of "${act.line}"`);
    this.#actsById.set(operationId, act);
    if (!isOld) tally.add(`leftovers of ${act.kind}`);
    return { copy, act, operationId };
  }

  /** A copy goes when the user removes it. Otherwise it goes only if its rows are in another copy, or if a move had passed them on. */
  #checkRemovals({ site, acts, after }: Played, tally: Tally): void {
    for (const [place, { copy, act, operationId }] of this.#known) {
      const removal = acts.find((one) => one.operationId === operationId);
      const isThere = after.unused.some((one) => placeOf(one) === place && one.rows === copy.rows);
      if (isThere && removal?.code === 0) throw new Violation('a removal is complete', `${place} is still there`);
      if (isThere) continue;
      // A removal that fails may delete only what it reports, and a copy whose host has gone down before it could answer.
      const isRemoved =
        removal !== undefined &&
        (removal.code === 0 ||
          removal.text.split('\n').includes(copy.name) ||
          acts.some(({ hostname }) => hostname === copy.hostname));
      if (isRemoved) tally.add('leftovers removed');
      else if (act.kind !== 'move' && !site.copies().some((one) => !one.isCheckpoint && one.rows.startsWith(copy.rows)))
        throw new Violation('no kept copy is lost', `${place} is gone`);
    }
  }
}

import { VirtualClock } from '../../../proto/base/index.ts';
import { RequestHistory } from '../../routes/index.ts';
import { AlertHistory } from '../alert-history.ts';
import { Facts } from '../facts/index.ts';

/** The facts of a leader that has observed nothing. */
export function emptyFacts(): Facts {
  const clock = new VirtualClock();
  return new Facts({ clock, requests: new RequestHistory(clock) }, new AlertHistory());
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FlowTracker, statusBit } from './flow-tracker.ts';

const { confirmed, seenReply, assured } = statusBit;
const kinds = [
  ['attempts', 'original', 0],
  ['retries', 'original', confirmed],
  ['answers', 'reply', confirmed | seenReply],
  ['sent', 'original', confirmed | seenReply | assured],
  ['received', 'reply', confirmed | seenReply | assured],
] as const;

type Interval = Partial<Record<(typeof kinds)[number][0], number>> & { last?: boolean; incomplete?: boolean };

const cases: readonly [name: string, protocol: string, failure: 'unanswered' | 'stalled', Interval[], number[]][] = [
  ['an attempt in flight is no failure', 'tcp', 'unanswered', [{ attempts: 1 }, { answers: 1 }, {}], [0, 0, 0]],
  [
    'a busy flow always has attempts in flight',
    'tcp',
    'unanswered',
    [{ attempts: 9, answers: 7 }, { attempts: 9, answers: 9 }, { answers: 2 }],
    [0, 0, 0],
  ],
  [
    'an attempt is unanswered once',
    'tcp',
    'unanswered',
    [{ attempts: 2, retries: 4 }, { retries: 2 }, { retries: 2 }],
    [0, 2, 0],
  ],
  [
    'failures show among successes',
    'tcp',
    'unanswered',
    [
      { attempts: 9, answers: 7, retries: 4 },
      { attempts: 9, answers: 9 },
    ],
    [0, 2],
  ],
  ['a container that exits has given up', 'tcp', 'unanswered', [{ attempts: 1, last: true }], [1]],
  ['a full table proves nothing', 'tcp', 'unanswered', [{ attempts: 1, incomplete: true }, {}], [0, 0]],
  ['one-way UDP is no failure', 'udp', 'unanswered', [{ attempts: 1, retries: 9 }, {}], [0, 0]],
  [
    'UDP that stops answering is one',
    'udp',
    'unanswered',
    [{ attempts: 1, answers: 1 }, { attempts: 1 }, {}],
    [0, 0, 1],
  ],
  [
    'a burst in flight is not stalled',
    'tcp',
    'stalled',
    [{ sent: 10 }, { sent: 1, received: 5 }, { sent: 1 }, {}],
    [0, 0, 0, 0],
  ],
  [
    'retransmissions without a reply are',
    'tcp',
    'stalled',
    [{ sent: 5 }, { sent: 1 }, {}, { sent: 1 }, { sent: 1, received: 1 }],
    [0, 6, 0, 1, 0],
  ],
];

for (const [name, protocol, failure, intervals, expected] of cases) {
  test(name, () => {
    const tracker = new FlowTracker(protocol);
    const counted = intervals.map((interval) => {
      for (const [kind, direction, status] of kinds)
        tracker.add(direction, status, interval[kind] ?? 0, 60 * (interval[kind] ?? 0));
      return tracker.endInterval(interval)?.[failure] ?? 0;
    });
    assert.deepEqual(counted, expected);
  });
}

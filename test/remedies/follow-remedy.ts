/** Does what the person on call does: reads `tsctl status`, and types the command that it prints. `test/tidy/remedies.test.ts` counts the calls. */
import assert from 'node:assert/strict';
import { debuglog } from 'node:util';
import type { ProblemKind } from '../../manager/health/kinds.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import type { RemedyKind } from '../../proto/model/health/remedy.ts';

/** `NODE_DEBUG=remedies` prints each entry and the output of its command. */
const debug = debuglog('remedies');

/** The commands that list the ways out. They change nothing, so they may be typed until they show the way. */
const listsWays = new Set<string>(['service ps', 'volume ls'] satisfies RemedyKind[]);

export interface Typed {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A terminal from which a cluster can be reached, in a simulation or in a lab. */
export interface OnCall {
  /** Runs a command line that starts with `tsctl`. */
  type(command: string): Promise<Typed>;
  /** Lets time pass until `check` no longer throws. Rejects with its last error if that takes too long. */
  eventually(check: () => Promise<void>): Promise<void>;
}

interface Effects {
  /** The command repairs the fault, so the entry leaves the list. */
  readonly ends: true;
  /** The command's standard output has the cause. */
  readonly shows: RegExp;
  /** Asserts any other effect, such as a saved file. */
  readonly check: (typed: Typed) => unknown;
}

/** At least one effect is required. */
export type Expectation = { [Name in keyof Effects]: Pick<Effects, Name> }[keyof Effects] &
  Partial<Effects> & {
    /** Selects one of several entries of the kind. */
    readonly object?: string;
    /** What the entry asks for before its command, such as the repair of a receiver. */
    readonly first?: () => unknown;
    /** The command's exit code. The default is 0. */
    readonly code?: number;
  };

/** Waits for an entry of this kind with this remedy, types its command, and checks the effect. */
export function followRemedy(
  onCall: OnCall,
  kind: ProblemKind,
  remedy: RemedyKind,
  expectation: Expectation,
): Promise<void> {
  return follow(onCall, kind, remedy, expectation, async (entry) =>
    entry.remedy?.kind === remedy ? entry.command : undefined,
  );
}

/** `followRemedy` for a choice that only the user can make. The entry's command lists the ways out, and the first with this remedy is typed. */
export function followWay(
  onCall: OnCall,
  kind: ProblemKind,
  remedy: RemedyKind,
  expectation: Expectation,
): Promise<void> {
  const way = new RegExp(`\`(tsctl (--node \\S+ )?${remedy} .*?)\``);
  return follow(onCall, kind, remedy, expectation, async ({ command, remedy: own }) => {
    if (!listsWays.has(own?.kind ?? '')) return undefined;
    const { stdout } = await onCall.type(command);
    debug('$ %s\n%s', command, stdout);
    return way.exec(stdout)?.[1];
  });
}

async function follow(
  onCall: OnCall,
  kind: ProblemKind,
  remedy: RemedyKind,
  expectation: Expectation,
  commandOf: (entry: OpenProblem) => Promise<string | undefined>,
): Promise<void> {
  const isMeant = (one: OpenProblem): boolean => one.kind === kind && one.object === (expectation.object ?? one.object);
  let found: { entry: OpenProblem; command: string } | undefined;
  await onCall.eventually(async () => {
    const entries = await listEntries(onCall);
    for (const entry of entries.filter(isMeant)) {
      const command = await commandOf(entry);
      if (command !== undefined) found ??= { entry, command };
    }
    assert.ok(found, `no ${kind} suggests ${remedy}; ${describeList(entries)}`);
  });
  const { entry, command } = found ?? assert.fail();
  debug('%s', describeList([entry]));
  await typeCommand(onCall, command, expectation);
  if (expectation.ends)
    await onCall.eventually(async () => {
      const entries = await listEntries(onCall);
      assert.ok(!entries.some(({ id }) => id === entry.id), `${command} has not ended it; ${describeList(entries)}`);
    });
}

/** `followRemedy` for a message that a notification target got about an incident which was over before it could be listed. */
export async function followAlert(
  onCall: OnCall,
  message: Pick<OpenProblem, 'command'>,
  remedy: RemedyKind,
  expectation: Expectation & { readonly ends?: never },
): Promise<void> {
  assert.ok(`${message.command} `.startsWith(`tsctl ${remedy} `), message.command);
  await typeCommand(onCall, message.command, expectation);
}

export async function listEntries(onCall: OnCall): Promise<OpenProblem[]> {
  const { stdout, stderr } = await onCall.type('tsctl status --all -o json');
  assert.notEqual(stdout, '', stderr);
  return JSON.parse(stdout) as OpenProblem[];
}

async function typeCommand(
  onCall: OnCall,
  command: string,
  { first, code = 0, shows, check }: Expectation,
): Promise<void> {
  await first?.();
  const typed = await onCall.type(command);
  const transcript = `$ ${command}\n${typed.stdout}${typed.stderr}`;
  debug('%s', transcript);
  assert.equal(typed.code, code, transcript);
  // Standard error does not count, because many commands repeat the entry there.
  if (shows !== undefined) assert.match(typed.stdout, shows, `${shows} is missing from:\n${transcript}`);
  await check?.(typed);
}

function describeList(entries: readonly OpenProblem[]): string {
  const lines = entries.map(({ kind, title, cause, command }) => `\n  ${kind}: ${title}: ${cause} -> ${command}`);
  return `the list has${lines.join('') || ' nothing'}`;
}

/** The `kept` world: random releases, rollbacks and faults of several stacks on small disks. test/data-safety/README.md has the rules. */
import { inspect } from 'node:util';
import { World } from '../machine/world.ts';
import type { ChaosOptions, Outcome } from '../raft/chaos.ts';
import { Tally } from '../tally.ts';
import { Violation } from '../violation.ts';
import { checkCheckpoints } from './checkpoint-rules.ts';
import { checkInference } from './inference.ts';
import { LeftoverRules } from './leftover-rules.ts';
import { Player, sizeMiBFor, type Act } from './player.ts';
import { observe, type Scene } from './scene.ts';
import { Site } from './site.ts';
import { generateSteps, stacks, traitsOf, type Command, type Step } from './steps.ts';

export async function runKeptData({ seed, listener }: ChaosOptions, stepCount = 16): Promise<Outcome> {
  const world = new World(seed);
  world.listener = listener ?? world.listener;
  const site = await Site.open(world, traitsOf(seed));
  const [player, leftovers, tally] = [new Player(site), new LeftoverRules(), new Tally()];
  const transcript: string[] = [];
  const describe = (error: unknown): Violation =>
    error instanceof Violation
      ? new Violation(error.checker, [error.message, ...transcript].join('\n'))
      : new Violation('the test goes on', [inspect(error), ...transcript].join('\n'));
  let violation: Violation | undefined;
  try {
    await site.deployAll(() => sizeMiBFor(world.random()));
    const scenes = [await observe(site)];
    const steps = [generateSteps(seed, stepCount), finalRollbacks(scenes)].values().flatMap((some) => some);
    for (const { commands, fault } of steps) {
      if (site.isOnTrial && scenes.length > stepCount / 2) await site.endTrial();
      if (site.isOnTrial) tally.add('steps during a trial');
      const running = [...commands.map((one) => player.run(one)), ...(fault ? [player.strike(fault)] : [])];
      const acts = (await Promise.all(running)).flat();
      transcript.push(...acts.map((act) => `  step ${scenes.length - 1}: ${describeAct(act)}`));
      for (const { kind, code, hasCrashed } of acts)
        tally.add(code === 0 || hasCrashed ? kind : `${kind} (refused or failed)`);
      await site.settle();
      // A bad image that a fault has kept from running must not fail a later command.
      site.doomed.clear();
      const after = await observe(site);
      const played = {
        site,
        acts,
        earlier: scenes,
        before: scenes.at(-1) ?? after,
        after,
        hasFault: fault !== undefined,
      };
      leftovers.check(played, tally);
      checkCheckpoints(played, tally);
      checkInference(site.cluster.view(), stacks, tally);
      scenes.push(after);
    }
  } catch (error) {
    violation = describe(error);
  }
  const [ofAgent] = await site.cluster.close();
  violation ??= ofAgent && describe(ofAgent);
  return { violation, digest: world.digest, summary: `${stepCount} steps, ${Math.round(world.nowMs / 1000)} s`, tally };
}

/**
 * Rolls back to each checkpoint that the random steps have left, as long as the latest scene shows it. The oldest goes first, because it is
 * the first to be evicted. The checkpoints that these rollbacks add are not tried, because each would add another.
 */
function* finalRollbacks(scenes: readonly Scene[]): Generator<Step> {
  const keyOf = ({ stack, revision }: Pick<Command, 'stack' | 'revision'>): string => `${stack}/${revision}`;
  const untried = new Set(scenes.at(-1)?.offers.map(keyOf));
  for (;;) {
    const offers = (scenes.at(-1)?.offers ?? []).filter((offer) => untried.has(keyOf(offer)));
    const commands = [...Map.groupBy(offers, ({ stack }) => stack)].map(([stack, own]): Command => {
      const revision = Math.min(...own.map((one) => one.revision));
      return { kind: 'rollback', stack, revision, role: 'db', choice: 0, afterMs: 0 };
    });
    if (commands.length === 0) return;
    for (const command of commands) untried.delete(keyOf(command));
    yield { commands };
  }
}

function describeAct({ line, stack, code, text }: Act): string {
  return `${stack}: ${line}: ${code === 0 ? 'done' : `exit code ${code}: ${text.trim().split('\n').slice(-3).join(' | ')}`}`;
}

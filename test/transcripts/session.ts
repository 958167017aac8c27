import { Cluster } from './cluster.ts';
import { findDifference, type Difference } from './compare.ts';
import { parseTranscript, rewriteTranscript, type Directive } from './format.ts';
import { MembershipDirectives } from './membership-directives.ts';
import { Output, type OutputLine } from './output.ts';
import { runQuorumDirective } from './quorum-directives.ts';
import { runRaftDirective } from './raft-directives.ts';

/** What the directives of one file act on. */
class Session {
  readonly #output = new Output();
  readonly #cluster = new Cluster(this.#output);
  readonly #membership = new MembershipDirectives();

  /** Returns what the directive printed. Whatever it throws is its last line. */
  run(directive: Directive): readonly OutputLine[] {
    const output = this.#output;
    const quiet = output.quiet;
    try {
      const known =
        runRaftDirective({ cluster: this.#cluster, output, directive }) ||
        runQuorumDirective(directive, output) ||
        this.#membership.run(directive, output);
      if (!known) throw new Error(`unknown directive ${directive.command}`);
      return output.take();
    } catch (error) {
      output.quiet = quiet;
      const text = error instanceof Error ? error.message : String(error);
      return [...output.take(), { text, error: true }];
    }
  }
}

export type TranscriptDifference = Difference & { readonly line: number; readonly command: string };

/** Plays a transcript and returns the first place where the output is another one; `undefined` if there is none. */
export function checkTranscript(text: string): TranscriptDifference | undefined {
  const session = new Session();
  for (const directive of parseTranscript(text)) {
    const actual = session.run(directive);
    if (directive.command === 'log-level') continue;
    const difference = findDifference(directive.expected, actual);
    if (difference !== undefined) return { ...difference, line: directive.line, command: directive.command };
  }
  return undefined;
}

/** Plays a transcript and returns it with the outputs that came. */
export function updateTranscript(text: string): string {
  const session = new Session();
  const directives = parseTranscript(text);
  const outputs = directives.map((directive) => {
    const lines = session.run(directive).map((line) => line.text);
    return lines.length === 0 ? ['ok'] : lines;
  });
  return rewriteTranscript(text, directives, outputs);
}

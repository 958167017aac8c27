import type { HistoryTimeline } from '../../../proto/gen/tallship/v1/HistoryTimeline.ts';
import type { AppliedEntry, StateMachine } from '../types.ts';

/** A state machine that remembers all that was applied, in order. */
export class Journal implements StateMachine {
  texts: readonly string[] = [];
  /** Called after each change. */
  onChange: () => void = () => undefined;

  apply(entries: readonly AppliedEntry[]): void {
    this.texts = [...this.texts, ...entries.map(({ data }) => Buffer.from(data).toString())];
    this.onChange();
  }

  /** A text such as `timeline a 1` begins the timeline `a` in epoch 1. */
  timelines(): HistoryTimeline[] {
    return this.texts.flatMap((text, afterVersion) => {
      const [word, id = '', epoch] = text.split(' ');
      return word === 'timeline' ? [{ id, afterVersion, epoch: Number(epoch) }] : [];
    });
  }

  async *capture(): AsyncGenerator<Uint8Array> {
    const { texts } = this;
    for (let at = 0; at < texts.length; at += 100) {
      yield Buffer.from(
        texts
          .slice(at, at + 100)
          .map((text) => `${text}\n`)
          .join(''),
      );
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.texts = Buffer.concat(parts).toString().split('\n').slice(0, -1);
    this.onChange();
  }
}

import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { History, ProblemList } from '../../api.ts';
import type { Entry } from '../../view/entries.ts';
import type { Selection } from '../../view/graph.ts';
import type { Model } from '../../view/model.ts';
import type { Theme } from '../theme.ts';
import type { Result } from '../use-request.ts';
import { Mark } from './mark.tsx';

/** The state and actions that all panels share. */
export interface Page {
  readonly model: Model;
  readonly history: Result<History>;
  /** The leader's list of problems. Undefined while the list loads or cannot be read, and while the page shows the past. */
  readonly list: ProblemList | undefined;
  /** The length of the graphs' range. */
  readonly spanMs: number;
  readonly setSpanMs: (spanMs: number) => void;
  /** The past time that the page shows, or undefined for the present. */
  readonly atMs: number | undefined;
  /** The stack filter. */
  readonly stack?: string | undefined;
  readonly theme: Theme;
  readonly reveal: (selection: Selection) => void;
  readonly travel: (atMs: number | undefined) => void;
  /** The buttons below the title of a service or a host. */
  readonly actions?: (selection: Selection) => ComponentChildren;
  readonly openLogs?: (serviceId: string) => void;
}

interface ListProps {
  readonly title: string;
  readonly entries: readonly Entry[];
  readonly onOpen: (selection: Selection, index: number) => void;
}

export function EntryList({ title, entries, onOpen }: ListProps): VNode | null {
  const [limit, setLimit] = useState(8);
  if (entries.length === 0) return null;
  return (
    <section aria-label={title}>
      <h3>
        {title} <small>{entries.length}</small>
      </h3>
      {entries.slice(0, limit).map((entry, index) => (
        <button class={`entry ${entry.mark ?? entry.health}`} onClick={() => onOpen(entry.selection, index)}>
          <Mark mark={entry.mark ?? entry.health} />
          <b>{entry.title}</b>
          <small>{entry.detail}</small>
        </button>
      ))}
      {entries.length > limit && <button onClick={() => setLimit(limit + 100)}>Show more</button>}
    </section>
  );
}

/** A list of names and values. Entries with an empty value are left out. */
export function Facts({ facts }: { readonly facts: Readonly<Record<string, string>> }): VNode {
  return <dl>{Object.entries(facts).map(([name, value]) => value && [<dt>{name}</dt>, <dd>{value}</dd>])}</dl>;
}

/** The text for the error of a request that needs a leader. Without a quorum, the banner has already given the reason. */
export function errorText({ lacksQuorum }: Model, error: string): string {
  return lacksQuorum ? 'Unavailable at present' : error;
}

export function Missing({ noun }: { readonly noun: string }): VNode {
  return <p class="hint">This {noun} does not exist at the selected time.</p>;
}

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Problem, ProblemList } from '../../api.ts';
import { worstHealth } from '../../view/health.ts';
import { countsOf, incidentsOf, selectionOf } from '../../view/problems.ts';
import { clockTime } from '../../view/text.ts';
import { Mark } from './mark.tsx';
import type { Page } from './parts.tsx';

interface EntryProps {
  readonly page: Page;
  readonly entry: Problem;
}

/** The whole of the leader's list. */
export function AllEntries({ page, list }: { readonly page: Page; readonly list: ProblemList }): VNode {
  const { problems, risks, acknowledged, unchecked, gap } = list;
  return (
    <>
      {gap !== '' && <p class="warning degraded">The list of problems may be incomplete: {gap}</p>}
      <Entries page={page} title="Problems" entries={problems} />
      <Entries page={page} title="Risks" hint="nothing is harmed yet" entries={risks} />
      {unchecked.length > 0 && (
        <section aria-label="Not checked">
          <h3>
            Not checked <small>{unchecked.length}</small>
          </h3>
          {unchecked.map((text) => (
            <p class="verdict unknown">{text}</p>
          ))}
        </section>
      )}
      {acknowledged.length > 0 && (
        <details class="acknowledged">
          <summary>{acknowledged.length} acknowledged</summary>
          <Entries page={page} title="Acknowledged" entries={acknowledged} />
        </details>
      )}
    </>
  );
}

/** The entries that concern one service or host. */
export function OwnEntries({
  page,
  select,
}: {
  readonly page: Page;
  readonly select: (all: readonly Problem[]) => Problem[];
}): VNode {
  return (
    <>
      <Entries page={page} title="Problems" entries={select(page.list?.problems ?? [])} />
      <Entries page={page} title="Risks" entries={select(page.list?.risks ?? [])} />
    </>
  );
}

/** A line above the tables that sums up the list, and opens to show all of it. */
export function ProblemBar({ page, error }: { readonly page: Page; readonly error: string | undefined }): VNode | null {
  const { list } = page;
  const [isOpen, setIsOpen] = useState(false);
  if (error !== undefined) return <p class="problem-bar degraded">Problems are unknown: {error}</p>;
  if (list === undefined) return null;
  const counts = [...countsOf(list), ...(list.gap === '' ? [] : ['the list of problems may be incomplete'])];
  if (counts.length === 0) return null;
  const [first] = [...incidentsOf(list.problems), ...incidentsOf(list.risks)];
  const mark = list.problems.length > 0 ? worstHealth(list.problems) : list.risks.length > 0 ? 'risk' : 'unknown';
  return (
    <details
      class={`problem-bar ${mark}`}
      aria-label="Problems and risks"
      open={isOpen}
      onToggle={({ currentTarget }) => setIsOpen(currentTarget.open)}
    >
      <summary>
        <b>{counts.join(', ')}</b> {first && <span>{first.cause.title}</span>}
      </summary>
      <div>{isOpen && <AllEntries page={page} list={list} />}</div>
    </details>
  );
}

interface EntriesProps {
  readonly page: Page;
  readonly title: string;
  readonly hint?: string;
  readonly entries: readonly Problem[];
}

function Entries({ page, title, hint, entries }: EntriesProps): VNode | null {
  const [limit, setLimit] = useState(20);
  if (entries.length === 0) return null;
  const incidents = incidentsOf(entries);
  return (
    <section aria-label={title}>
      <h3>
        {title} <small>{[entries.length, hint].filter(Boolean).join(' · ')}</small>
      </h3>
      {incidents.slice(0, limit).map(({ cause, consequences }) => (
        <div key={cause.id} class={`problem ${markOf(cause)}`}>
          <Entry page={page} entry={cause} />
          {consequences.length > 0 && (
            <ul aria-label="Consequences">
              {consequences.map((entry) => (
                <li key={entry.id} class={markOf(entry)}>
                  <Entry page={page} entry={entry} />
                </li>
              ))}
            </ul>
          )}
        </div>
      ))}
      {incidents.length > limit && <button onClick={() => setLimit(limit + 100)}>Show more</button>}
    </section>
  );
}

function Entry({ page, entry }: EntryProps): VNode {
  const { title, cause, command, wait, sinceMs } = entry;
  const selection = selectionOf(entry);
  return (
    <>
      <Mark mark={markOf(entry)} />
      {selection ? (
        <button onClick={() => page.reveal(selection)}>
          <b>{title}</b>
        </button>
      ) : (
        <b>{title}</b>
      )}
      <small>
        {cause && `${cause} · `}since {clockTime(sinceMs)}
      </small>
      {wait !== undefined && (
        <span class="wait">
          <b>Wait:</b> {wait}
        </span>
      )}
      <span class="advice">
        {wait !== undefined && <small>To watch: </small>}
        <code>{command}</code>
      </span>
    </>
  );
}

export function markOf({ health }: Problem): Problem['health'] | 'risk' {
  return health === 'unknown' ? 'risk' : health;
}

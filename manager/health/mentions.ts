/** Renders an entry for a reader who may not know of every service. */
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import type { View } from '../store/index.ts';
import type { Description } from './check.ts';

/** Returns a text as its reader may see it. `mentions` are the names of the services that the text may name. */
export type Render = (text: string, mentions: readonly string[]) => string;

/** Renders only what the entry declares. The rule for a limited credential's call still passes every entry through `conceal`. */
export function renderEntry(view: View, description: Description, entry: OpenProblem, render: Render): OpenProblem {
  const { dependencyIds = [], mentions = [] } = description;
  const names = dependencyIds.flatMap((id) => view.get('SERVICE', id)?.spec.name ?? []);
  if (names.length + mentions.length === 0) return entry;
  const shown = (text: string): string => render(text, [...names, ...mentions]);
  const { id, object, title, cause, command, wait } = entry;
  return {
    ...entry,
    id: shown(id),
    object: shown(object),
    title: shown(title),
    cause: shown(cause),
    command: shown(command),
    ...(wait !== undefined && { wait: shown(wait) }),
  };
}

import { printable } from '../base/io.ts';

/** Labelled values for `--pretty`. Nested objects become indented sections; empty values and empty sections are left out. */
export interface Outline {
  readonly [label: string]: string | number | boolean | undefined | readonly string[] | Outline;
}

const labelWidth = 22;

export function renderOutline(outline: Outline): string {
  return printable(linesOf(outline, '').join('\n'));
}

function linesOf(outline: Outline, indent: string): string[] {
  return Object.entries(outline).flatMap(([label, value]) => {
    if (value === undefined || value === '') return [];
    const heading = `${indent}${label}:`;
    if (typeof value !== 'object') return [`${heading.padEnd(labelWidth)} ${value}`];
    const lines = isList(value) ? value.map((item) => `${indent} ${item}`) : linesOf(value, `${indent} `);
    return lines.length === 0 ? [] : [heading, ...lines];
  });
}

function isList(value: readonly string[] | Outline): value is readonly string[] {
  return Array.isArray(value);
}

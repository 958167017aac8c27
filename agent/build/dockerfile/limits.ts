/** Bounds on the time and memory that a Dockerfile can cost the agent. deploy/docs/reference/limits.md lists them. */
export const limits = {
  fileBytes: 4 << 20,
  instructionLength: 1 << 20,
  stages: 1000,
  variableDepth: 100,
  expandedLength: 16 << 20,
} as const;

/** Counts the characters that variables and port ranges expand to, and equivalent work. Throws a plain `Error` at the limit. */
export class ExpansionBudget {
  #left = limits.expandedLength;

  spend(characters: number): void {
    this.#left -= characters;
    if (this.#left >= 0) return;
    throw new Error(`variables, patterns and port ranges expand to more than ${limits.expandedLength >> 20} MiB`);
  }
}

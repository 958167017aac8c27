const codeNames: readonly string[] = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN', 'NOTIMP', 'REFUSED'];

/** Counts the answers of all containers' DNS servers. */
export class LookupCounter {
  /** Since the agent started, by response code. */
  readonly totals = new Map<string, number>();
  onFailure: ((containerId: string, name: string, code: string) => void) | undefined;

  count(containerId: string, name: string, answer: Buffer): void {
    const number = answer.readUInt8(3) & 0x0f;
    const code = codeNames[number] ?? `RCODE${number}`;
    this.totals.set(code, (this.totals.get(code) ?? 0) + 1);
    if (number !== 0) this.onFailure?.(containerId, name, code);
  }
}

import type { TargetFlags } from './client/target.ts';

/** Splits off the options that may precede a command, for code that runs before the full parser. */
export function splitGlobalOptions(args: readonly string[]): { flags: TargetFlags; rest: readonly string[] } {
  const [, name, attached] = /^(--(?:node|context|host)(?==|$)|-[cH])(?:=?(.+))?$/.exec(args[0] ?? '') ?? [];
  if (name === undefined) return { flags: {}, rest: args };
  const value = attached ?? args[1] ?? '';
  const { flags, rest } = splitGlobalOptions(args.slice(attached === undefined ? 2 : 1));
  if (name === '--node') return { flags, rest };
  if (name === '--context' || name === '-c') return { flags: { context: value, ...flags }, rest };
  return { flags: { ...flags, host: [value, ...(flags.host ?? [])] }, rest };
}

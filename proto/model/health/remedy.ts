/** The commands that health entries suggest. Code decides by a remedy's kind, and only `commandOf` turns one into text. */
import { tsctl } from '../../base/text/command-line.ts';

const keepsData = { losesData: false } as const;
const losesData = { losesData: true } as const;

/** A kind is a command's name. It includes a flag if that flag changes what the command does to data. */
export const remedyKinds = {
  'backup configure': keepsData,
  'backup ls': keepsData,
  'backup rehearse': keepsData,
  'backup restore': losesData,
  'backup restore --dry-run': keepsData,
  'backup rm': losesData,
  'backup run': keepsData,
  'backup verify': keepsData,
  'cluster ca': keepsData,
  'cluster notify show': keepsData,
  'cluster notify test': keepsData,
  'cluster update': keepsData,
  'config rotate': keepsData,
  'credential create': keepsData,
  'credential ls': keepsData,
  'credential revoke': keepsData,
  doctor: keepsData,
  'ingress cert add': keepsData,
  'ingress cert renew': keepsData,
  'ingress configure': keepsData,
  'ingress inspect': keepsData,
  'ingress ip ls': keepsData,
  'machine replace': keepsData,
  'machine ssh': keepsData,
  'machine upgrade': keepsData,
  'network check': keepsData,
  'network flows': keepsData,
  'network trace': keepsData,
  'node ls': keepsData,
  'node ps': keepsData,
  'node rm': losesData,
  'node stats': keepsData,
  'node update': keepsData,
  'operation ls': keepsData,
  'operation wait': keepsData,
  'secret rotate': keepsData,
  'service inspect': keepsData,
  'service logs': keepsData,
  'service ps': keepsData,
  'service rebalance': keepsData,
  'service rm': losesData,
  'service rollback': keepsData,
  'service run': keepsData,
  'service scale': keepsData,
  'service stats': keepsData,
  'service update': keepsData,
  'stack history': keepsData,
  'stack import --undo': losesData,
  'stack ps': keepsData,
  'stack rollback': keepsData,
  'stack rollback --with-data': losesData,
  'stack start': keepsData,
  'stack status': keepsData,
  'stack wait': keepsData,
  start: keepsData,
  stats: keepsData,
  status: keepsData,
  'system df': keepsData,
  'system prune': keepsData,
  unpause: keepsData,
  'volume adopt': losesData,
  'volume backup': keepsData,
  'volume forget': losesData,
  'volume inspect': keepsData,
  'volume ls': keepsData,
  'volume merge': keepsData,
  'volume move': keepsData,
  'volume promote': losesData,
  'volume rm': losesData,
} as const;

export type RemedyKind = keyof typeof remedyKinds;

export interface Remedy {
  readonly kind: RemedyKind;
  readonly args: string[];
  /** The hostname for `--node`. */
  readonly node?: string;
  /** Whether the command gives up writes or deletes data. */
  readonly losesData: boolean;
}

export function suggest(kind: RemedyKind, ...args: readonly string[]): Remedy {
  return { kind, args: [...args], ...remedyKinds[kind] };
}

/** A remedy that acts on one node's own containers, images or volumes. */
export function suggestOn(node: string, kind: RemedyKind, ...args: readonly string[]): Remedy {
  return { ...suggest(kind, ...args), node };
}

export function commandOf({ kind, args, node }: Remedy): string {
  return tsctl(...(node === undefined ? [] : ['--node', node]), ...kind.split(' '), ...args);
}

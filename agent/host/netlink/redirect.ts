import { requestFlag, type KernelRequest } from './socket.ts';
import { encodeAttributes, text, u32, type Attribute } from './wire.ts';

/** The filters of a clsact qdisc. They redirect a device's packets with tc-u32(8) and tc-mirred(8), or drop some with tc-bpf(8). */

const message = { newDiscipline: 36, removeDiscipline: 37, newFilter: 44, removeFilter: 45, getFilter: 46 };
const attribute = { kind: 1, options: 2 };
const u32Attribute = { selector: 5, actions: 7 };
const mirredParameters = 2;
const clsact = { handle: 0xffff_0000, parent: 0xffff_fff1 };
const hooks = { ingress: 0xffff_fff2, egress: 0xffff_fff3 } as const;
/**
 * The filter priority for each hook. The priorities differ, because u32 would otherwise list each hook's filters under the other hook too.
 */
const priorities = { ingress: 1, egress: 2 } as const;
/** ETH_P_ALL in network byte order. */
const allProtocols = 0x0300;
const terminal = 1;
const stolen = 4;
const egressRedirect = 1;

export interface FilterHook {
  readonly index: number;
  readonly hook: keyof typeof hooks;
}

/** struct tcmsg */
function header(index: number, { handle = 0, parent = 0, info = 0 }): Buffer {
  return Buffer.from(Uint32Array.of(0, index, handle, parent, info).buffer);
}

/** Adds the clsact qdisc, which holds a device's ingress and egress filters. */
export function addFilterHooks(index: number): KernelRequest {
  return {
    action: 'add a clsact qdisc',
    type: message.newDiscipline,
    flags: requestFlag.create | requestFlag.exclusive,
    body: Buffer.concat([header(index, clsact), encodeAttributes([{ type: attribute.kind, value: text('clsact') }])]),
  };
}

/** Removes a device's clsact qdisc and all of its filters. */
export function removeFilterHooks(index: number): KernelRequest {
  return { action: 'remove a clsact qdisc', type: message.removeDiscipline, flags: 0, body: header(index, clsact) };
}

/**
 * Adds a filter that redirects all of a hook's packets to the target device for transmission. If the target is an IFB device, it returns
 * the packets to the original hook, where they bypass the filters.
 */
export function addRedirect({ index, hook }: FilterHook, targetIndex: number): KernelRequest {
  // struct tc_u32_sel; without keys, it matches every packet
  const selector = Buffer.alloc(16);
  selector.writeUInt8(terminal);
  // struct tc_mirred
  const parameters = Buffer.from(Uint32Array.of(0, 0, stolen, 0, 0, egressRedirect, targetIndex).buffer);
  const action: Attribute[] = [
    { type: attribute.kind, value: text('mirred') },
    { type: attribute.options, value: [{ type: mirredParameters, value: parameters }] },
  ];
  const options: Attribute[] = [
    { type: u32Attribute.selector, value: selector },
    { type: u32Attribute.actions, value: [{ type: 1, value: action }] },
  ];
  return {
    action: 'add a u32 filter with a mirred action',
    type: message.newFilter,
    flags: requestFlag.create | requestFlag.exclusive,
    body: Buffer.concat([
      header(index, { parent: hooks[hook], info: (priorities[hook] << 16) | allProtocols }),
      encodeAttributes([
        { type: attribute.kind, value: text('u32') },
        { type: attribute.options, value: options },
      ]),
    ]),
  };
}

/** Matches a frame that has each of these byte strings at its offset from the start of the Ethernet header. */
export type FramePattern = readonly (readonly [offset: number, bytes: Uint8Array])[];

/** struct sock_filter, an instruction of classic BPF. A comparison that fails skips `skipped` instructions. */
function instruction(code: number, operand: number, skipped = 0): Buffer {
  return Buffer.from(Uint32Array.of(code | (skipped << 24), operand).buffer);
}

function compilePatterns(patterns: readonly FramePattern[]): Buffer[] {
  const [loadByte, jumpIfEqual, exit] = [0x30, 0x15, 0x06];
  const [pass, drop] = [0, 2];
  const blocks = patterns.flatMap((pattern) => {
    const tests = pattern.flatMap(([start, bytes]) => Array.from(bytes, (byte, at) => ({ offset: start + at, byte })));
    const comparisons = tests.flatMap(({ offset, byte }, at) => [
      instruction(loadByte, offset),
      instruction(jumpIfEqual, byte, 2 * (tests.length - at) - 1),
    ]);
    return [...comparisons, instruction(exit, drop)];
  });
  return [...blocks, instruction(exit, pass)];
}

/** Adds or replaces a filter that drops the frames which match any of the patterns. */
export function dropFrames({ index, hook }: FilterHook, patterns: readonly FramePattern[]): KernelRequest {
  const [bpfAttribute, directAction] = [{ length: 4, program: 5, flags: 8 }, 1];
  const program = compilePatterns(patterns);
  const options: Attribute[] = [
    { type: bpfAttribute.length, value: Buffer.from(Uint16Array.of(program.length).buffer) },
    { type: bpfAttribute.program, value: Buffer.concat(program) },
    { type: bpfAttribute.flags, value: u32(directAction) },
  ];
  return {
    action: 'add a bpf filter',
    type: message.newFilter,
    flags: requestFlag.create | requestFlag.replace,
    body: Buffer.concat([
      header(index, { handle: 1, parent: hooks[hook], info: (priorities[hook] << 16) | allProtocols }),
      encodeAttributes([
        { type: attribute.kind, value: text('bpf') },
        { type: attribute.options, value: options },
      ]),
    ]),
  };
}

export function removeFilters({ index, hook }: FilterHook): KernelRequest {
  const body = header(index, { parent: hooks[hook] });
  return { action: `remove the ${hook} filters`, type: message.removeFilter, flags: 0, body };
}

export function filterDump({ index, hook }: FilterHook): { readonly type: number; readonly body: Buffer } {
  return { type: message.getFilter, body: header(index, { parent: hooks[hook] }) };
}

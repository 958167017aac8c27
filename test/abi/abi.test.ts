/** Checks what the agent passes to C against Debian's headers for amd64 and arm64. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, readFileSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { withDockerRestrictions } from '../../agent/runtime/oci/seccomp-defaults.ts';
import { parseProfile, resolveProfile } from '../../agent/runtime/oci/seccomp.ts';
import { isTestCode } from '../runner/kinds.ts';
import { readSources } from '../tidy/sources.ts';
import { lineOf, nameOf, nodesOf, parse } from '../tidy/syntax.ts';
import {
  architectures,
  compile,
  falseClaims,
  headers,
  netlinkHeaders,
  skip,
  type Architecture,
  type Claim,
} from './compiler.ts';

const sources = readSources().filter(({ path }) => !isTestCode(path));
const callers = sources
  .filter(({ text }) => /\.func\(|from 'koffi'/.test(text))
  .map((file) => ({ ...file, nodes: nodesOf(parse(file.path, file.text)) }));

/** A place in the code that a line of numbers.txt describes. */
interface Piece {
  readonly path: string;
  readonly start: number;
  readonly end: number;
  readonly claims: readonly Claim[];
}

function readPieces(): Piece[] {
  const table = readFileSync(join(import.meta.dirname, 'numbers.txt'), 'utf8').replaceAll(/^(#.*)?\n/gm, '');
  return table.split(/^(?=\S)/m).flatMap((section) => {
    const [path = '', ...lines] = section.trim().split(/\n +/);
    return lines.flatMap((line) => findPieces(path, line));
  });
}

function findPieces(path: string, line: string): Piece[] {
  const { text } = sources.find((file) => file.path === path) ?? assert.fail(`numbers.txt names the missing ${path}`);
  const { code = [], c = [] } = Object.groupBy(line.split('`'), (_, index) => (index % 2 === 0 ? 'code' : 'c'));
  const escaped = code.map((part) => part.replaceAll(/[^\w ]/g, String.raw`\$&`).replaceAll(' ', String.raw`\s*`));
  const matches = [...text.matchAll(new RegExp(escaped.join(String.raw`(-?\d\w*)`), 'g'))];
  assert.ok(matches.length > 0, `update numbers.txt, because ${path} does not have: ${line}`);
  return matches.map((match) => {
    const claims = c.flatMap((expression, index): Claim[] => {
      const value = Number(match[index + 1]?.replaceAll(/_|n$/g, ''));
      return expression === '' ? [] : [[`(${expression}) == ${value}L`, `${path}: ${expression} is not ${value}`]];
    });
    return { path, start: match.index, end: match.index + match[0].length, claims };
  });
}

/** The structures that the agent writes as typed arrays, with the size of an element and the fields in order. */
const arrays: readonly (readonly [string, number, string])[] = [
  ['open_how', 8, 'flags mode resolve'],
  ['mount_attr', 8, 'attr_set attr_clr propagation userns_fd'],
  ['timeval', 8, 'tv_sec tv_usec'],
  ['ifa_cacheinfo', 4, 'ifa_prefered ifa_valid cstamp tstamp'],
  ['tcmsg', 4, 'tcm_family tcm_ifindex tcm_handle tcm_parent tcm_info'],
  ['tc_mirred', 4, 'index capab action refcnt bindcnt eaction ifindex'],
];

function layoutClaims(): Claim[] {
  const conditions = arrays.flatMap(([name, bytes, fields]) => [
    ...fields.split(' ').map((field, index) => `AT(${name}, ${field}) == ${index * bytes}`),
    `SIZE(${name}) == ${fields.split(' ').length * bytes}`,
  ]);
  return [...conditions, 'BYTE_ORDER == LITTLE_ENDIAN', 'sizeof(void *) == 8'].map((one) => [one, one]);
}

function readDeclarations(): string[] {
  return callers.flatMap(({ path, nodes }) =>
    nodes.flatMap((node) => {
      if (node.type !== 'CallExpression' || nameOf(node.callee) !== 'func') return [];
      const [first] = node.arguments;
      if (first?.type === 'Literal') return String(first.value);
      assert.equal(path, 'agent/host/libc.ts', 'a C declaration must be a string literal');
      return [];
    }),
  );
}

/** The prototypes in the headers, one on each line and without the names of parameters. */
function readPrototypes(architecture: Architecture): string {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'tallship-abi-'));
  const file = join(directory.path, 'prototypes');
  compile(architecture, headers, ['-fsyntax-only', '-aux-info', file]);
  return readFileSync(file, 'utf8');
}

/**
 * A declaration must agree with the header on the size of each parameter and of the result, and none may be a float. The agent
 * declares variadic functions with fixed parameters. On Linux, both architectures pass up to six integers and pointers in the same
 * registers either way.
 */
function declarationClaims(declaration: string, prototypes: string): Claim[] {
  const [, result = '', name = '', list = ''] = /^(.*?)(\w+)\((.*)\)$/.exec(declaration) ?? [];
  const own = [
    result,
    ...list
      .split(', ')
      .filter(Boolean)
      .map((one) => one.replaceAll(/^_\w+_ |\w+$/g, '')),
  ];
  const [, realResult = '', realList = ''] =
    new RegExp(String.raw`extern (.*)\b${name} \((.*)\);`).exec(prototypes) ?? assert.fail(`no header has ${name}`);
  const real = [realResult, ...realList.split(', ').filter((type) => type !== 'void' && type !== '...')];
  const countMax = realList.endsWith('...') ? 1 + 6 : real.length;
  const isNoFloat = (type: string): string => `__builtin_classify_type(*(${type} *)0) != __builtin_classify_type(0.0)`;
  const conditions = own.flatMap((type, index) => {
    const other = real[index] ?? type;
    return type === 'void ' ? [] : [`sizeof(${type}) == sizeof(${other})`, isNoFloat(type), isNoFloat(other)];
  });
  const count = `${own.length} >= ${real.length} && ${own.length} <= ${countMax}`;
  return [[[count, ...conditions].join(' && '), `${declaration} does not fit ${realResult}(${realList})`]];
}

for (const architecture of architectures) {
  test(`the numbers and structures are those of ${architecture}`, { skip }, () => {
    const claims = [...readPieces().flatMap((piece) => piece.claims), ...layoutClaims()];
    // This flag differs between the architectures, so it shows that the compiler reads the right headers and finds a false claim.
    const controls: Claim[] = [
      ['O_DIRECTORY != 0200000', 'amd64'],
      ['O_DIRECTORY != 040000', 'arm64'],
    ];
    assert.deepEqual(falseClaims(architecture, [...controls, ...claims]), [architecture]);
  });

  test(`the declared functions fit their prototypes on ${architecture}`, { skip }, () => {
    const prototypes = readPrototypes(architecture);
    const wrong = [
      'int mknod(const char *path, uint mode, uint device)',
      'int listen(int fd)',
      'int fcntl(int fd, int command, double value)',
    ];
    const claims = [...wrong, ...readDeclarations()].flatMap((one) => declarationClaims(one, prototypes));
    assert.ok(claims.length > wrong.length);
    assert.deepEqual(
      falseClaims(architecture, claims),
      claims.slice(0, wrong.length).map(([, description]) => description),
    );
  });
}

test('numbers.txt has every number above 1 in the files that declare C functions', () => {
  const pieces = readPieces();
  const missing = callers.flatMap(({ path, text, nodes }) =>
    nodes
      .filter((node) => node.type === 'Literal' && typeof node.value !== 'string' && Number(node.value) > 1)
      .filter(({ start }) => !pieces.some((piece) => piece.path === path && piece.start <= start && start < piece.end))
      .map((node) => `${path}:${lineOf(node, text)}: ${text.slice(node.start, node.end)}`),
  );
  assert.deepEqual(missing, []);
});

// The tests in agent/host/netlink and agent/network send the messages to this machine's kernel, and so hold for both architectures.
test("netlink's message types, attributes and flags are the same on both architectures", { skip }, () => {
  // Debian's cross headers can be from an older kernel than the machine's. All architectures share the kernel's linux/ directory, so
  // both compilers get the same version of it, and keep their own asm/ directory and macros.
  using directory = mkdtempDisposableSync(join(tmpdir(), 'tallship-abi-'));
  const include = join(directory.path, 'include');
  mkdirSync(include);
  symlinkSync('/usr/include/linux', join(include, 'linux'));
  const [amd64 = [], arm64 = []] = architectures.map((architecture) => {
    const text = compile(architecture, netlinkHeaders, ['-E', '-dD', '-I', include]);
    // swab.h has only inline functions, which use each processor's own instructions.
    const parts = text.split(/^(?=# \d+ ")/m).filter((part) => /^# \d+ ".*\/include\/linux\/(?!swab)/.test(part));
    return parts.flatMap((part) => part.split('\n').slice(1)).filter((line) => line.trim() !== '');
  });
  assert.ok(arm64.some((line) => line.includes('NFTA_SET_KEY_TYPE')));
  assert.deepEqual(arm64, amd64);
});

test('the default seccomp profile treats each system call of arm64 as it does on amd64', { skip }, () => {
  const profile = parseProfile(readFileSync('/usr/share/containers/seccomp.json', 'utf8'));
  const names = compile('arm64', '#include <sys/syscall.h>', ['-E', '-dM']).match(/(?<=#define SYS_)\w+/g) ?? [];
  assert.ok(names.length > 300);
  for (const capabilities of [[], ['CAP_SYS_ADMIN']]) {
    const [amd64, arm64] = architectures.map((architecture) => {
      const filter = withDockerRestrictions(
        resolveProfile(profile, { architecture, capabilities, kernel: '6.12' }),
        capabilities,
      );
      const rules = names.map((name) =>
        filter.syscalls.filter((rule) => rule.names.includes(name)).map((rule) => ({ ...rule, names: [name] })),
      );
      return { ...filter, rules };
    });
    assert.deepEqual(arm64?.architectures, ['SCMP_ARCH_AARCH64', 'SCMP_ARCH_ARM']);
    assert.deepEqual(arm64?.rules, amd64?.rules);
  }
});

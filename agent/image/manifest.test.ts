import assert from 'node:assert/strict';
import { test } from 'node:test';
import { choosePlatform } from './manifest.ts';
import type { Platform } from './types.ts';

function platformOf(text: string): Platform {
  const [architecture = '', variant] = text.split('/');
  return { os: 'linux', architecture, ...(variant === undefined ? {} : { variant }) };
}

test("an index entry is chosen by containerd's rules", () => {
  const cases: [wanted: string, offered: string, chosen: string | undefined][] = [
    ['amd64', 'arm64 amd64/v1', 'amd64/v1'],
    ['amd64/v1', 'amd64', 'amd64'],
    ['amd64', 'amd64/v3 386 X86_64', 'X86_64'],
    ['amd64/v3', 'amd64 amd64/v4 amd64/v2', 'amd64/v2'],
    ['amd64', 'arm64 i386', 'i386'],
    ['amd64', 'amd64/v2 arm', undefined],
    ['arm64', 'arm/v7 aarch64/8', 'aarch64/8'],
    ['arm64', 'arm64/', 'arm64/'],
    ['arm64/v8', 'arm64/v9 arm64/v8.0', 'arm64/v8.0'],
    ['arm64', 'arm/v6 armhf', 'armhf'],
    ['arm/v6', 'arm arm/5 armel', 'armel'],
    ['386', 'amd64', undefined],
    ['riscv64', 'amd64 riscv64', 'riscv64'],
  ];
  for (const [wanted, offered, chosen] of cases) {
    const manifests = offered
      .split(' ')
      .map((digest) => ({ mediaType: '', size: 0, digest, platform: platformOf(digest) }));
    assert.equal(choosePlatform({ schemaVersion: 2, manifests }, platformOf(wanted))?.digest, chosen, offered);
  }
});

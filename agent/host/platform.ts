/** An OCI platform, with Go's names for architectures. */
export interface Platform {
  readonly os: string;
  readonly architecture: string;
  readonly variant?: string;
}

const architectures: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386' };

export const hostPlatform: Platform = { os: 'linux', architecture: architectures[process.arch] ?? process.arch };

/** Formats a platform as for `--platform`. */
export function platformText({ os, architecture, variant }: Platform): string {
  return [os, architecture, variant].filter(Boolean).join('/');
}

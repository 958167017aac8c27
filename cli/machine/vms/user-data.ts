import { stringify } from 'yaml';
import { quoteForShell } from '../../../proto/base/text/command-line.ts';
import { installScript } from '../installer.ts';

export interface Download {
  readonly url: string;
  readonly digest: string;
  readonly natsMirror: string | undefined;
}

const scriptPath = '/run/tallship-join';

/** cloud-init user data that runs the script `join`, after installing Tallship if there is a download. */
export function renderUserData(join: string, download: Download | undefined): string {
  const content = `set -euo pipefail
rm -f "$0"
retry() { for _ in {1..30}; do "$1" && return; sleep 10; done; return 1; }
${download === undefined ? requireInstalled : downloadScript(download)}
join() { ${join}; }
retry join
`;
  const config = { write_files: [{ path: scriptPath, permissions: '0600', content }], runcmd: [['bash', scriptPath]] };
  return `#cloud-config\n${stringify(config, { lineWidth: 0, version: '1.1' })}`.trimEnd();
}

const requireInstalled = `command -v tsagent >/dev/null || { echo 'Tallship is not installed in this image' >&2; exit 1; }`;

/**
 * The script that downloads, verifies and installs the tarball. It downloads with Python, which cloud-init itself needs, because not every
 * image has curl.
 */
function downloadScript({ url, digest, natsMirror }: Download): string {
  const python =
    'import socket, sys, urllib.request as r; socket.setdefaulttimeout(60); r.urlretrieve(input(), sys.argv[1])';
  return `archive=$(mktemp -p /var/tmp)
trap 'rm -f "$archive"' EXIT
download() { python3 -c '${python}' "$archive" <<<${quoteForShell(url)}; }
retry download
sha256sum --check --quiet <<<"${digest}  $archive"
(
${installScript(digest, natsMirror)}
) <"$archive"`;
}

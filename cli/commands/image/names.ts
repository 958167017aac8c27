/** Image references: `registry:5000/team/web:1@sha256:…`. */

/** `team/web` means its tag `latest`. */
export function withTag(reference: string): string {
  return reference.includes('@') || /:[^:/]+$/.test(reference) ? reference : `${reference}:latest`;
}

/** `host:5000/web:1` -> `host:5000/web`, `1`. */
export function splitTag(reference: string): [repository: string, tag: string | undefined] {
  const [, repository = reference, tag] = /^(.*):([^:/]+)$/.exec(reference) ?? [];
  return [repository, tag];
}

export function withoutDigest(image: string): string {
  return image.replace(/@sha256:.*/, '');
}

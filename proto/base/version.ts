/** The version of all Tallship programs. It must match the version in package.json. */
export const version = '0.6.0';

/** The Git commit of the build. deploy/bundle.ts defines this constant when it bundles the sources. */
declare const TALLSHIP_COMMIT: string | undefined;

/** The commit that this bundle was built from. Undefined when the sources run directly. */
export const commit = typeof TALLSHIP_COMMIT === 'string' ? TALLSHIP_COMMIT : undefined;

/** Appends the commit as SemVer build metadata, which version comparisons ignore: `0.6.0+1a2b3c4`. */
export function buildName(build: { readonly version: string; readonly commit?: string | undefined }): string {
  return build.commit ? `${build.version}+${build.commit}` : build.version;
}

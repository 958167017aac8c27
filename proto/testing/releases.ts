/**
 * The commit of each release, oldest first. The release at index N introduced format version N + 1. The tests of the protos, the release
 * transcript and the upgrade tests read this list.
 */
export const releases = ['c87447e', 'dd273dc', '105f4fcf', 'b18d9c5f', '0bbc13b6', '8c7f2b826'] as const;
export type Release = (typeof releases)[number];

/**
 * The extended attribute that belongs to a host rather than to the data. SELinux labels every new file, refuses to remove a label, and
 * refuses a label that its policy lacks. Copies and restores therefore leave the attribute as the target's host has set it.
 */
const label = 'security.selinux';

/** The options with which each program leaves the label alone. */
export const ignoreHostLabel = {
  /**
   * The receiver passes these rules to the sender. Any such rule turns off rsync's default rule, which is therefore repeated: `system.*`
   * holds the ACLs, which `--acls` copies. The slash anchors a pattern, because an attribute's name may contain slashes.
   */
  rsync: `--filter='-x /${label}' --filter='-x /system.**'`,
  tar: `--xattrs-exclude=${label}`,
  /** restic has this option since 0.18. Before 0.17, it removes no attributes. */
  restic: ['--exclude-xattr', label],
} as const;

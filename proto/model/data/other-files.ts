/** An upgrade replaces a whole volume, but a dump has only the database. These scripts carry the volume's other files over. */
import { quoteForShell } from '../../base/text/command-line.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { normalizeSource } from './data-source.ts';
import { processOf, serverOf } from './database-servers.ts';
import type { Transfer } from './server-scripts.ts';

interface ServerFiles {
  /** An entry that every data directory has. */
  readonly marker: string;
  /** Extended regular expressions for the paths in the data directory that the server or its image has written. A directory ends with `/`. */
  readonly own: readonly string[];
}

const serverFiles: Readonly<Record<string, ServerFiles>> = {
  PostgreSQL: {
    marker: 'PG_VERSION',
    own: [
      '(base|global)/.*',
      'pg_(clog|commit_ts|dynshmem|logical|multixact|notify|replslot|serial|snapshots|stat|stat_tmp|subtrans|tblspc|twophase|wal|xact|xlog)(/.*)?',
      'PG_VERSION|postmaster.(pid|opts)|postgresql(.auto)?.conf|pg_(hba|ident).conf|current_logfiles|autoprewarm.blocks',
      '(standby|recovery).(signal|conf|done)|(backup_label|tablespace_map)(.old)?|backup_manifest|.s.PGSQL.*',
    ],
  },
  MySQL: {
    marker: 'mysql',
    own: [
      '[^/]+/|(mysql|sys|performance_schema|#innodb_[a-z]+|#rocksdb|.rocksdb)/.*',
      '[^/]+/[^/]+[.](frm|ibd|isl|opt|par|sdi|MY[DI]|MA[DI]|MRG|CS[MV]|AR[MZ]|TR[GN])',
      '(ibdata|ibtmp|ib_logfile|undo_?)[0-9]+|ib_buffer_pool|#ib_.*|aria_log(_control|[.][0-9]+)|ddl_recovery.*log|tc.log',
      '[^/]+[.]([0-9]{6}([.]idx)?|index|state|info|pid|sock|sock.lock|ib[du])|(mysql|mariadb)_upgrade_(info|history)',
      'auto.cnf|mysqld-auto.cnf|.my-healthcheck.cnf|debian-[0-9.]+flag|gr(astate|wstate).dat|gvwstate.dat|galera.cache',
    ],
  },
  MongoDB: {
    marker: 'WiredTiger',
    own: [
      'WiredTiger[^/]*|[^/]+[.]wt|(journal|diagnostic.data|_tmp)/.*|mongod.lock|storage.bson',
      '[^/]+/|([^/]+/)?(collection|index)(/|[-/][^/]+[.]wt)',
    ],
  },
};

/** Undefined for a service whose own files are not known, so that an upgrade keeps nothing but its dump. */
export function filesOf(spec: Pick<ServiceSpec, 'task'>): ServerFiles | undefined {
  return serverFiles[serverOf(processOf(spec))?.engine ?? ''];
}

/**
 * The scripts for a mount that the old version has at `from`, and the new one at `to`. `count` prints the number of other files and
 * directories. Each keeps its path in the volume, where other services may expect it.
 */
export function otherFilesScripts(
  spec: ServiceSpec,
  { from, to }: Record<'from' | 'to', string>,
): (Transfer & { readonly count: string }) | undefined {
  const files = filesOf(spec);
  if (files === undefined) return undefined;
  const { directories = [] } = { ...serverOf(processOf(spec)) };
  const candidates = [...(directories.length === 1 ? [] : ['"$PGDATA"']), ...[...directories, from].map(quoteForShell)];
  const own = files.own.join('|');
  const { mounts, secrets, configs } = spec.task.container;
  const targets = [...mounts, ...secrets, ...configs].map(({ target }) => normalizeSource(target));
  const inner = targets.flatMap((target) => (target.startsWith(`${from}/`) ? `.${target.slice(from.length)}` : []));
  const skipped = ['./lost+found', ...inner].map(quoteForShell);
  // `data` is the data directory, relative to the mount. `others` prints the topmost paths that hold nothing of the server or of another mount.
  // In a UTF-8 locale, GNU grep would leave out a name that has another encoding.
  const others = `export LC_ALL=C
cd ${quoteForShell(from)} || exit
data=
for one in ${candidates.join(' ')}; do
  case $one/ in "$PWD"/*) [ -n "$data" ] || [ ! -e "$one/${files.marker}" ] || data=.\${one#"$PWD"} ;; esac
done
data=\${data%/}
paths() { find . "$@" -type d -exec printf '%s/\\n' {} + -o -print || echo ./unreadable; }
others() {
  {
    [ "$data" = . ] || paths -path "$data" -prune -o
    [ -z "$data" ] || (cd "$data" && paths) | grep -Ev ${quoteForShell(`^[.]/(${own})$`)} |
      while IFS= read -r path; do printf '%s\\n' "$data\${path#.}"; done
  } | LC_ALL=C sort | while IFS= read -r path; do
    case $path in ./|./.tallship-*|"\${parent:-/}"*) continue ;; esac
    for one in ${skipped.join(' ')}; do case $path/ in "$one"/*) continue 2 ;; esac; done
    case $path in */)
      for one in "$data" ${skipped.join(' ')}; do case $one/ in "$path"*) continue 2 ;; esac; done
      parent=$path
    esac
    printf '%s\\n' "\${path%/}"
  done
}`;
  // BusyBox's tar ignores the variable, and never unquotes names. The files are unpacked aside, so that none replaces one of the new server,
  // and none is moved through a link of the new volume.
  return {
    count: `${others}\nothers | wc -l`,
    dump: `${others}\nlist=$(others); set -f; IFS='\n'; TAR_OPTIONS=--no-unquote tar -cf - -- $list`,
    load: String.raw`cd ${quoteForShell(to)} && mkdir .tallship-files && tar -xp --numeric-owner -C .tallship-files -f - || exit
paths=$(cd .tallship-files && find .) || exit
printf '%s\n' "$paths" | while IFS= read -r path; do
  staged=.tallship-files/$path
  [ -e "$staged" ] || [ -L "$staged" ] || continue
  if [ -L "$path" ]; then
    [ "$(readlink "$path")" != "$(readlink "$staged")" ] || continue
  elif [ -d "$path" ] && [ -d "$staged" ] && [ ! -L "$staged" ]; then
    continue
  fi
  if [ -d "$path" ] || { [ -e "$path" ] && printf '%s\n' "$path" | grep -Eq ${quoteForShell(`/(${own})$`)}; }; then
    echo "both versions have $path in their volume" >&2
    exit 1
  fi
  mv -f "$staged" "$path" || exit
done && rm -r .tallship-files`,
  };
}

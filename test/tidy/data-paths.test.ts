/** Only `DataPaths.open` turns the path of a stack's data into something that the agent opens. agent/volume/README.md says why. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isTest } from './rules.ts';
import { codeOf, readSources, type SourceFile } from './sources.ts';

/** The components that are given the paths of volumes and bind mounts. */
const handlesData = /^agent\/(backup|content|routes|runtime\/data|volume|worker)\//;

const rules: readonly { readonly finds: RegExp; readonly allowed: Readonly<Record<string, string>> }[] = [
  {
    // A path whose links were resolved can lead elsewhere by the time that it is used.
    finds: /\bdriver\.resolve\b|\brealpath(Sync)?\b|\.(locate|tryLocate)\((?!\s*\{)/,
    allowed: {
      'agent/volume/data-paths.ts': 'is the rule',
      'agent/volume/directory-driver.ts': 'implements `resolve`',
      'agent/volume/archive.ts': 'finds the volume to keep mounted',
      'agent/volume/checkpoints.ts': "follows the store's own link into the pool",
      'agent/volume/staging.ts': "follows the store's own link into the pool",
      'agent/volume/pool/pool-space.ts': "resolves the store's directory",
      'agent/volume/store.ts': 'starts a search that follows no link',
      'agent/volume/patch-files.ts': 'checks a file that it has already opened',
      'agent/worker/replica/convert.ts': "follows the store's own link into the pool",
      'agent/worker/storage/inspect.ts': 'looks the path up in the mount table',
      'agent/worker/storage/set-aside.ts': 'reports the names beside a path',
      'agent/backup/capture.ts': 'compares paths',
      'agent/backup/save.ts': 'tells a file from a directory',
      'agent/content/project-files.ts': "resolves an administrator's directory, and uses `EntryHandle` below it",
      'agent/routes/content-rules.ts': 'refuses a request',
      'agent/routes/leftovers.ts': 'compares paths',
      'agent/runtime/data/read-only-mounts.ts': 'looks an open path up in the mount table',
      'agent/runtime/data/rival-writers.ts': 'compares paths',
    },
  },
  {
    // These walk or fill a whole tree.
    finds:
      /\bdriver\.(measure|sizeBytes|fingerprint|scan|invalidate|send|receive|exportArchive|importArchive|confine|pin)\(|\b(copyLocally|addMissingFiles|stageCopy|stageVolume|saveTree|extract)\(|\bnew (TreeCopy|Swap)\(/,
    allowed: {
      'agent/volume/data-paths.ts': 'is the rule',
      'agent/volume/archive.ts': 'opens with `withData`',
      'agent/volume/add-missing-files.ts': 'is given an open path',
      'agent/volume/databases.ts': 'holds each directory while it reads it',
      'agent/volume/room.ts': 'measures a checkpoint, which no container has',
      'agent/volume/rsync.ts': 'is given an open path',
      'agent/volume/staging.ts': 'is given an open path, and opens the place of an interrupted swap',
      'agent/volume/store.ts': "measures a volume's own directory, following no link",
      'agent/volume/trash.ts': 'measures a volume that no container has',
      'agent/backup/capture.ts': 'opens each source',
      'agent/backup/checkpoint-admission.ts': 'opens with `withData`',
      'agent/backup/checkpoint.ts': 'reads with `capture`',
      'agent/backup/clone.ts': 'opens its places, and reads with `capture`',
      'agent/backup/save.ts': 'reads with `capture`',
      'agent/backup/repository.ts': 'is given an open path',
      'agent/backup/stage-copy.ts': 'is given open paths',
      'agent/backup/tree-copy.ts': 'is given an open path',
      'agent/backup/restore/local-copy.ts': 'is given a `Place`, and reads with `capture`',
      'agent/backup/restore/place.ts': 'opens the place',
      'agent/backup/restore/read.ts': 'is given an open path',
      'agent/backup/restore/steps.ts': 'is given a `Place`',
      'agent/routes/leftovers.ts': 'opens with `withData`',
      'agent/worker/move/marker.ts': 'opens the place',
      'agent/worker/move/steps.ts': 'uses the trees of an `Item`',
      'agent/worker/move/import-steps.ts': 'uses the trees of an `Item`',
      'agent/worker/replica/convert.ts': "copies a volume's whole entry, which no container can replace, from a chroot",
    },
  },
];

function breachesOf(files: readonly Pick<SourceFile, 'path' | 'text'>[]): string[] {
  return rules.flatMap(({ finds, allowed }) =>
    files.flatMap(({ path, text }) => {
      const found = finds.exec(codeOf(text))?.[0];
      if (path in allowed) return found === undefined ? `${path}: no longer needs its exception` : [];
      return found === undefined ? [] : `${path}: open the data with volumes.data.open before ${found}`;
    }),
  );
}

test("no other code resolves the path of a stack's data, or copies a tree that it has not opened", () => {
  const files = readSources().filter(({ path }) => handlesData.test(path) && !isTest(path));
  assert.deepEqual(breachesOf(files), []);
});

test('the rule finds a new resolution and a new copy', () => {
  const texts = ['read(volumes.driver.resolve(source))', 'realpathSync(source)', 'await driver.send(tree, streams)'];
  assert.equal(breachesOf(texts.map((text) => ({ path: 'agent/backup/new.ts', text }))).length, texts.length);
});

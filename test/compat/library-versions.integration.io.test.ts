import assert from 'node:assert/strict';
import { join } from 'node:path';
import { openRaft, recoverRaft } from '@flotilla/library';
import { afterEach, describe, expect, test } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { STATE_KINDS, type StateKind } from './fixture/library-program.ts';
import {
  CALL,
  LIBRARY_VERSIONS_SINCE,
  openVersion,
  optionsOf,
  readRows,
  sample,
} from './fixture/library-versions.ts';
import { unpacked } from './recorded-files.ts';
import { testedReleases } from './releases.ts';

afterEach(removeDirectories);

async function expectToContinue(kind: StateKind, dataDir: string): Promise<void> {
  await using node = await openVersion({ openRaft }, kind, 3, dataDir);
  await node.propose(sample(), CALL);
  // Unlike `expect`, this compares prototypes and the named properties of arrays.
  assert.deepEqual(
    await readRows(node),
    [1, 2, 3].map((version) => [version, sample()]),
  );
}

describe.each(testedReleases(LIBRARY_VERSIONS_SINCE))(
  'a state with two versions of apply, from flotilla/raft %s',
  (release) => {
    test.each(STATE_KINDS)('its directory keeps all values, and takes a third version: %s', async (kind) => {
      await expectToContinue(kind, join(unpacked(release, `library-versions-${kind}`), 'data'));
    });

    test.each(STATE_KINDS)('its backup restores all values, and takes a third version: %s', async (kind) => {
      const from = join(unpacked(release, `library-versions-${kind}`), 'backup');
      const dataDir = temporaryDirectory();
      expect(await recoverRaft({ ...optionsOf(kind, 2, dataDir), from })).toMatchObject({
        applyVersion: 2,
        appliedIndex: 4,
      });
      await expectToContinue(kind, dataDir);
    });
  },
);

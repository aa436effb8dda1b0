import { openRaft } from '@flotilla/library';
import { afterEach, describe, expect, test } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { LIBRARY_SINCE, type Replay, replay } from './fixture/library.ts';
import { openApplication, STATE_KINDS } from './fixture/library-program.ts';
import { readExpected, unpackFiles } from './recorded-files.ts';
import { testedReleases } from './releases.ts';

afterEach(removeDirectories);

describe.each(testedReleases(LIBRARY_SINCE))(
  'a directory that flotilla/raft %s left after SIGKILL',
  (release) => {
    test.each(STATE_KINDS)(
      'gives the released results, state and digest, and accepts commands: %s',
      async (kind) => {
        const dataDir = temporaryDirectory();
        unpackFiles(release, `library-${kind}`, dataDir);
        const expected = readExpected<Replay>(release, `library-${kind}`);
        expect(await replay({ openRaft }, kind, dataDir)).toEqual(expected);

        const application = await openApplication({ openRaft }, kind, dataDir);
        await using node = application.node;
        await node.propose(['put', 'new', 1], { timeoutMs: 60_000 });
        expect(node.status().appliedIndex).toBe(expected.index + 1);
        expect(await application.readState()).toEqual([...expected.state, "[ 'new', 1 ]"]);
      },
    );
  },
);

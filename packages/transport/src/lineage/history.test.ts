import { Reader, Writer } from '@flotilla/base';
import { type Lineage, lineageLimits, readLineage, writeLineage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { currentPosition, EMPTY_LINEAGE, findDivergence, withNewStart, withPeer } from './history.ts';

const recorder = { storeId: 's2', incarnation: 'a' };

function restarted(lineage: Lineage, times: number, sequence: number): Lineage {
  let result = lineage;
  for (let at = 0; at < times; at++) result = withNewStart(result, 1_000 + at, sequence + at);
  return result;
}

const announced = withPeer(withNewStart(EMPTY_LINEAGE, 7, 0), recorder, undefined);

test.each([1, 2, lineageLimits.recentStarts, 500])('%i restarts do not change a verdict', (times) => {
  const lineage = restarted(announced, times, 10);
  expect(findDivergence(lineage, recorder, { start: 1, nonce: 7, sequence: 10 })).toBeUndefined();
  expect(findDivergence(lineage, recorder, { start: 1, nonce: 7, sequence: 11 })).toMatch(
    /ends at commit 10/,
  );
  const fork = { start: 2, nonce: 8, sequence: 10 };
  expect(findDivergence(lineage, recorder, fork)).toMatch(/does not contain/);
  expect(findDivergence(lineage, { storeId: 'joined-later', incarnation: 'b' }, fork)).toMatch(
    /does not contain/,
  );
});

test('a record stays valid when the peer failed to save all later announcements', () => {
  const lineage = restarted(withPeer(restarted(announced, 100, 10), recorder, undefined), 1, 200);
  expect(lineage.starts).toHaveLength(lineageLimits.recentStarts);
  expect(findDivergence(lineage, recorder, currentPosition(announced))).toBeUndefined();
});

test('a log that is older than the lineage file is detected for earlier starts too', () => {
  const lineage = withNewStart(restarted(announced, 3, 10), 9, 4);
  expect(findDivergence(lineage, recorder, { start: 1, nonce: 7, sequence: 10 })).toMatch(/ends at commit 4/);
});

test('the lineage stays within the limits of its decoder, and an evicted peer still accepts it', () => {
  let lineage = announced;
  for (let at = 0; at < lineageLimits.peers + 50; at++) {
    const peer = { storeId: 's3', incarnation: String(at) };
    lineage = withPeer(withNewStart(lineage, at, at), peer, currentPosition(lineage));
  }
  lineage = restarted(lineage, 50, 5_000);
  expect(lineage.peers).toHaveLength(lineageLimits.peers);
  expect(lineage.starts).toHaveLength(lineageLimits.peers + lineageLimits.recentStarts);
  const out = new Writer();
  writeLineage(out, lineage);
  expect(readLineage(new Reader(out.finish()))).toEqual(lineage);
  expect(findDivergence(lineage, recorder, currentPosition(announced))).toBeUndefined();
});

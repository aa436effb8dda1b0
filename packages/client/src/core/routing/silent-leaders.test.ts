import { expect, test } from 'vitest';
import { Harness } from '../../testing/harness.ts';

function stalledWrite(answersPings: boolean) {
  const harness = new Harness({ groups: [1] }).warm();
  const store = harness.cluster.store('s1');
  store.script = () => 'ignore';
  store.answersPings = answersPings;
  const write = harness.write('a');
  harness.time.advance(2_000);
  return { harness, write };
}

test('a write stays with a silent leader until another store leads, and then moves at once', () => {
  const { harness, write } = stalledWrite(false);
  expect([write.end, harness.cluster.writes.length]).toEqual(['open', 1]);
  harness.cluster.leaders.set(1, 's3');
  harness.time.advance(35);
  expect(write.end).toBe('ok');
  expect(harness.cluster.writes.map(({ store }) => store)).toEqual(['s1', 's3']);
});

test('no other replica is probed while the leader answers pings', () => {
  const { harness } = stalledWrite(true);
  expect(harness.cluster.seen.map(({ store }) => store)).toEqual(['s1']);
});

test('a replica has at most one unanswered probe', () => {
  const { harness } = stalledWrite(false);
  let probes = 0;
  harness.cluster.store('s2').script = () => {
    probes++;
    return 'ignore';
  };
  harness.time.advance(500);
  expect(probes).toBe(1);
});

import { Prng, VirtualTime } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import type { Replica } from '../replica/replica.ts';
import { hostTuning } from '../tuning.ts';
import { Failover } from './failover.ts';
import { FailoverState } from './state.ts';

interface Actor {
  broken: string | undefined;
  isLeader: boolean;
  readonly failover: FailoverState;
  leader: number;
  promisedUntil: number;
  readonly actions: string[];
  role: string;
}

function setUp(rank = 0) {
  const time = new VirtualTime();
  const actor: Actor = {
    broken: undefined,
    isLeader: false,
    failover: new FailoverState(),
    leader: 1,
    promisedUntil: 0,
    actions: [],
    role: 'follower',
  };
  const record = (what: string): void => {
    actor.actions.push(`${what} ${Math.floor(time.monoMs())}`);
  };
  const replica = Object.assign(actor, {
    promise: {
      get until() {
        return actor.promisedUntil;
      },
    },
    raftId: 2,
    raft: {
      get role() {
        return actor.role;
      },
      get leaderId() {
        return actor.leader;
      },
      forgetLeader: () => {
        actor.leader = 0;
        record('forget');
      },
      campaign: () => {
        actor.role = 'pre-candidate';
        record('campaign');
      },
    },
    leaderStore: () => (actor.leader === 0 ? undefined : `s${actor.leader}`),
    failoverRank: () => rank,
  }) as unknown as Replica;
  const failover = new Failover({
    timers: time,
    random: new Prng(1),
    tuning: { ...hostTuning, failoverJitterMs: 0 },
    now: () => time.monoMs(),
    act: (_replica, work) => work(),
  });
  return { time, actor, replica, failover };
}

describe('after the connection to the leader dropped', () => {
  test('a follower forgets it when the promise ends, and campaigns after 150 ms plus 10 ms per rank', () => {
    for (const rank of [0, 1, 4]) {
      const { time, actor, replica, failover } = setUp(rank);
      time.advance(1_000);
      actor.promisedUntil = 1_100;
      failover.dropped('s1', [replica]);
      time.advance(1_000);
      expect(actor.actions).toEqual(['forget 1100', `campaign ${1_150 + 10 * rank}`]);
    }
  });

  test('a promise that outlasts the 150 ms also delays the campaign', () => {
    const { time, actor, replica, failover } = setUp();
    actor.promisedUntil = 400;
    failover.dropped('s1', [replica]);
    time.advance(1_000);
    expect(actor.actions).toEqual(['forget 400', 'campaign 400']);
  });

  test('a heartbeat from the leader cancels the failover', () => {
    const { time, actor, replica, failover } = setUp();
    actor.promisedUntil = 100;
    failover.dropped('s1', [replica]);
    time.advance(50);
    failover.onLeaderContact(replica);
    time.advance(5_000);
    expect(actor.actions).toEqual([]);
  });

  test('followers of other leaders, leaders and broken replicas do nothing', () => {
    const { time, actor, replica, failover } = setUp();
    failover.dropped('s2', [replica]);
    actor.isLeader = true;
    failover.dropped('s1', [replica]);
    actor.isLeader = false;
    actor.broken = 'corrupt';
    failover.dropped('s1', [replica]);
    time.advance(5_000);
    expect(actor.actions).toEqual([]);
  });

  test('a replica that became leader does not campaign, and a stopped host does nothing', () => {
    const { time, actor, replica, failover } = setUp();
    failover.dropped('s1', [replica]);
    actor.isLeader = true;
    time.advance(1_000);
    expect(actor.actions).toEqual(['forget 0']);
    const stopped = setUp();
    stopped.failover.dropped('s1', [stopped.replica]);
    stopped.failover.stop();
    stopped.failover.dropped('s1', [stopped.replica]);
    stopped.time.advance(1_000);
    expect(stopped.actor.actions).toEqual([]);
    expect(stopped.time.waiting).toBe(0);
  });
});

describe('a vote rejection', () => {
  const leaderless = (rank = 0) => {
    const all = setUp(rank);
    all.actor.leader = 0;
    return all;
  };

  test('causes at most two retries, each when the promise expires', () => {
    const { time, actor, replica, failover } = leaderless(1);
    for (let at = 0; at < 4; at++) {
      failover.refused(replica, 30);
      time.advance(500);
    }
    expect(actor.actions).toEqual(['campaign 40', 'campaign 540']);
    failover.onLeaderContact(replica);
    actor.leader = 0;
    failover.refused(replica, 30);
    time.advance(100);
    expect(actor.actions).toHaveLength(3);
  });

  test('by several voters costs one retry, after the longest promise', () => {
    const { time, actor, replica, failover } = leaderless();
    for (const ms of [20, 90, 50, 10]) failover.refused(replica, ms);
    time.advance(500);
    expect(actor.actions).toEqual(['campaign 90']);
    expect(actor.failover.refusalsLeft).toBe(1);
  });

  test('with an invalid duration is ignored, and an excessive duration is capped', () => {
    const { time, actor, replica, failover } = leaderless();
    for (const ms of [Number.NaN, -5, Number.NEGATIVE_INFINITY]) failover.refused(replica, ms);
    time.advance(1_000);
    expect(actor.actions).toEqual([]);
    expect(time.waiting).toBe(0);
    failover.refused(replica, Number.POSITIVE_INFINITY);
    time.advance(1_000);
    expect(actor.actions).toEqual(['campaign 1150']);
  });

  test('is ignored by a replica that has a leader or is one', () => {
    const { time, actor, replica, failover } = leaderless();
    actor.leader = 2;
    failover.refused(replica, 30);
    actor.leader = 0;
    actor.isLeader = true;
    failover.refused(replica, 30);
    time.advance(1_000);
    expect(actor.actions).toEqual([]);
  });
});

describe('a vote for another candidate', () => {
  test('postpones the scheduled campaign by the promise duration', () => {
    const { time, actor, replica, failover } = setUp(1);
    failover.dropped('s1', [replica]);
    time.advance(155);
    failover.voted(replica);
    time.advance(1_000);
    expect(actor.actions).toEqual(['forget 0', 'campaign 315']);
  });

  test('schedules no new campaign', () => {
    const { time, actor, replica, failover } = setUp();
    actor.leader = 0;
    failover.voted(replica);
    time.advance(1_000);
    expect(actor.actions).toEqual([]);
  });
});

describe('a pre-vote for another candidate', () => {
  test('postpones the scheduled campaign, for any candidate', () => {
    for (const candidate of [1, 3]) {
      const { time, actor, replica, failover } = setUp(1);
      failover.dropped('s1', [replica]);
      time.advance(155);
      failover.preVoted(replica, candidate);
      expect(failover.yields(replica)).toBe(false);
      time.advance(1_000);
      expect(actor.actions).toEqual(['forget 0', 'campaign 315']);
    }
  });

  test('with a lower Raft ID aborts the running pre-vote, which is retried later', () => {
    const { time, actor, replica, failover } = setUp(1);
    failover.dropped('s1', [replica]);
    time.advance(165);
    failover.preVoted(replica, 1);
    expect(failover.yields(replica)).toBe(true);
    time.advance(140);
    expect(failover.yields(replica)).toBe(true);
    time.advance(100);
    expect(actor.actions).toEqual(['forget 0', 'campaign 160', 'campaign 325']);
    expect(failover.yields(replica)).toBe(false);
  });

  test('with a higher Raft ID does not affect the running pre-vote', () => {
    const { time, actor, replica, failover } = setUp(1);
    failover.dropped('s1', [replica]);
    time.advance(165);
    failover.preVoted(replica, 3);
    expect(failover.yields(replica)).toBe(false);
    time.advance(1_000);
    expect(actor.actions).toEqual(['forget 0', 'campaign 160']);
  });

  test('has no effect without a running or scheduled campaign', () => {
    const { time, actor, replica, failover } = setUp();
    actor.leader = 0;
    failover.preVoted(replica, 1);
    time.advance(1_000);
    expect([actor.actions, failover.yields(replica)]).toEqual([[], false]);
  });
});

test('a starting replica campaigns after its startup delay, in rank order', () => {
  const { time, actor, replica, failover } = setUp(2);
  actor.leader = 0;
  failover.started(replica, 150);
  time.advance(1_000);
  expect(actor.actions).toEqual(['campaign 170']);
});

test('a replica of a new group campaigns three times, and the first member has a head start', () => {
  for (const [rank, first] of [
    [0, 50],
    [1, 340],
  ] as const) {
    const { time, actor, replica, failover } = setUp(rank);
    failover.created(replica);
    time.advance(first - 1 + 10 * rank);
    expect(actor.actions).toEqual([]);
    time.advance(1);
    expect(actor.actions.length).toBe(1);
    time.advance(1_000);
    expect(actor.actions.length).toBe(3);
  }
});

test('a replica of a new group stops campaigning when a leader contacts it', () => {
  const { time, actor, replica, failover } = setUp(0);
  failover.created(replica);
  time.advance(60);
  failover.onLeaderContact(replica);
  time.advance(1_000);
  expect(actor.actions.length).toBe(1);
});

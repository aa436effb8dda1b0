import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Prng } from '@flotilla/base';
import { connect, type Db } from '@flotilla/client';
import { afterAll, expect, onTestFailed, test } from 'vitest';
import { Callers } from '../../support/process/callers.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { Proxies } from '../../support/process/proxies.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll, flotilla } from '../../support/process/running.ts';
import { leaderOf, settled } from '../../support/process/shards.ts';
import { health, pause, until } from '../../support/process/waits.ts';
import { firstSeed as seed, sizeOf } from '../../support/seeds.ts';

// Checks linearizability on real processes, sockets and clocks. Leaders are suspended, partitioned and killed
// while clients run and shards move. The seed selects the faults but not their timing, so a failed run saves
// its history and logs.

const SHARDS = 4;
const rounds = sizeOf('chaos');
const proxies = new Proxies();

afterAll(async () => {
  proxies.close();
  await endAll();
  removeDirectories();
});

/** Faults that target one store. Partitions never affect client connections. */
const faults = {
  freeze: (cluster, id) => process.kill(cluster.store(id).pid, 'SIGSTOP'),
  kill: (cluster, id) => cluster.kill(id),
  mute: (_, id, others) => hold([id], others),
  deafen: (_, id, others) => hold(others, [id]),
  isolate: (_, id, others) => cut(id, others),
  'cut one link of': (_, id, others) => cut(id, others.slice(0, 1)),
  // The peers see their connections close and start an election immediately, while this store still considers
  // itself the leader for a second.
  abandon: (_, id, others) => {
    cut(id, others);
    for (const other of others) proxies.reset(id, other);
  },
} satisfies Record<string, (cluster: Cluster, id: string, others: readonly string[]) => unknown>;
type Fault = keyof typeof faults;

function hold(senders: readonly string[], receivers: readonly string[]): void {
  for (const from of senders) for (const to of receivers) proxies.hold(from, to);
}

function cut(id: string, others: readonly string[]): void {
  hold([id], others);
  hold(others, [id]);
}

/**
 * Fault duration ranges in ms. A lease lasts 135 ms, an election starts after 1 to 2 s, and a peer is
 * considered dead after 15 s of silence.
 */
const spans = { blink: [100, 900], election: [2_000, 3_000], death: [15_500, 18_000] } as const;

interface Round {
  readonly strikes: readonly Fault[];
  readonly span: keyof typeof spans;
  /** The first fault targets the controller leader instead of a data group leader. */
  readonly atController?: boolean;
}

function pick<T>(random: Prng, list: readonly T[]): T {
  return list[random.below(list.length)] as T;
}

/** The first rounds are similar for every seed, so that a short run covers each fault category. */
function plan(random: Prng): Round[] {
  const any = (): Fault => pick(random, Object.keys(faults) as Fault[]);
  const first: Round[] = [
    { strikes: ['abandon'], span: 'election' },
    { strikes: ['freeze'], span: 'blink' },
    { strikes: [pick(random, ['mute', 'deafen', 'isolate'] as const)], span: 'election' },
    { strikes: ['freeze'], span: 'election' },
    { strikes: ['kill', any()], span: 'blink', atController: random.chance(0.5) },
  ];
  const later = (round: number): Round => ({
    strikes: random.chance(0.4) ? [any(), any()] : [any()],
    span: round % 10 === 9 ? 'death' : pick(random, ['blink', 'election'] as const),
    atController: random.chance(0.25),
  });
  return Array.from({ length: rounds }, (_, round) => first[round] ?? later(round));
}

/** Injects the first fault into a group leader and the second into another store, then heals all faults. */
async function runRound(
  { strikes, span, atController }: Round,
  cluster: Cluster,
  db: Db,
  random: Prng,
  faultLog: string[],
): Promise<void> {
  const log = (what: string) =>
    faultLog.push(`${new Date().toISOString()} [${Math.round(performance.now())} ms] ${what}`);
  const [fromMs, toMs] = spans[span];
  const ms = fromMs + random.below(toMs - fromMs);
  const { owner } = pick(random, (await db.admin.config()).shards);
  let id = await leaderOf(db, atController ? 0 : owner);
  try {
    for (const fault of strikes) {
      const others = cluster.ids.filter((other) => other !== id);
      others.push(...others.splice(0, random.below(others.length)));
      log(`${fault} ${id}`);
      await faults[fault](cluster, id, others);
      await pause(ms / strikes.length);
      id = pick(random, others);
    }
  } finally {
    log('heal');
    proxies.release();
    for (const { running } of cluster.stores) running?.signal('SIGCONT');
  }
  await cluster.revive(...cluster.down);
}

/** Continuously moves random shards between the two groups, one at a time. */
function keepMoving(db: Db, random: Prng): { moves: number; isStopping: boolean; ended: Promise<void> } {
  const loop = async (): Promise<void> => {
    for (let config = await settled(db); !mover.isStopping; mover.moves++) {
      const shard = random.below(SHARDS);
      await db.admin.move(shard, config.shards[shard]?.owner === 1 ? 2 : 1);
      config = await settled(db, 60_000);
      await pause(random.below(200));
    }
  };
  const mover = { moves: 0, isStopping: false, ended: loop() };
  return mover;
}

function saveArtifacts(faultLog: readonly string[], history: readonly string[], cluster: Cluster): void {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-chaos-'));
  const write = (name: string, lines: readonly string[]) =>
    writeFileSync(join(directory, name), `${lines.join('\n')}\n`, { flag: 'a' });
  write('faults.txt', faultLog);
  write('history.jsonl', history);
  for (const { id, running } of cluster.processes) write(`${id}.log`, running.err);
  process.stderr.write(
    `FLOTILLA_SEED=${seed} FLOTILLA_SIZE=${rounds}: faults, history and logs are kept in ${directory}\n`,
  );
}

test(`calls are linearizable during moves, pauses, partitions and crashes (${rounds} rounds, seed ${seed})`, {
  timeout: 120_000 + rounds * 60_000,
}, async () => {
  const random = new Prng(seed);
  const schedule = plan(random.fork('plan'));
  const cluster = await Cluster.bootstrap({ stores: 4, shards: SHARDS, proxies });
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await db.admin.join({ 1: ['s1', 's2', 's3'], 2: ['s2', 's3', 's4'] });
  await settled(db);
  const callers = new Callers(cluster.endpoints, SHARDS, random.fork('callers'));
  const mover = keepMoving(db, random.fork('moves'));
  const faultLog: string[] = [];
  onTestFailed(() => saveArtifacts(faultLog, callers.lines, cluster));
  const nemesis = async (): Promise<void> => {
    await callers.served();
    for (const round of schedule) {
      if (mover.isStopping) return;
      await runRound(round, cluster, db, random, faultLog);
      const { moves } = mover;
      await callers.served();
      await until('the end of a move', () => mover.moves > moves || undefined);
      callers.nextKeys();
    }
  };
  // When either loop ends, stop and await the other, so that no store is started or suspended after the test.
  const both = [nemesis(), mover.ended].map((each) => each.finally(() => (mover.isStopping = true)));
  await Promise.allSettled(both);
  await callers.stop();
  await Promise.all(both);

  await callers.readAll(db);
  const { out, err } = await flotilla(['check', '-'], { input: callers.lines.join('\n') });
  expect(out + err).toBe(`${callers.lines.length} operations: linearizable`);
  expect(callers.surprises).toEqual([]);
  await health(cluster, 'Healthy');
  const logged = cluster.processes.flatMap(({ running }) => running.err);
  expect(logged.filter((line) => !/^{"level":"(info|warn)"/.test(line))).toEqual([]);
  await cluster.stop();
  // No process exited unexpectedly.
  const exits = await Promise.all(cluster.processes.map(({ running }) => running.exit));
  const kills = schedule.flatMap(({ strikes }) => strikes).filter((fault) => fault === 'kill').length;
  expect(exits.map(({ code, signal }) => String(signal ?? code)).sort()).toEqual([
    ...cluster.ids.map(() => '0'),
    ...Array<string>(kills).fill('SIGKILL'),
  ]);
  process.stdout.write(`seed ${seed}: ${rounds} rounds, ${mover.moves} moves, ${out}\n`);
});

// Copies the events of the outbox into an SQLite database, each exactly once. All nodes use the same database.
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RaftService, ReadonlyState } from 'flotilla/raft';
import { type Command, oldestEvents, type Result, type SeatEvent, type Value } from './machine.ts';

type SeatNode = RaftService<Command, Result, ReadonlyState<Value>>;

const BATCH_EVENTS = 1_000;
const POLL_MS = 200;
const RETRY_MS = 1_000;

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS history (command INTEGER, type TEXT, seat TEXT, user TEXT);
  CREATE TABLE IF NOT EXISTS cursor (cluster TEXT PRIMARY KEY, command INTEGER)`;

/** Copies events whenever this node leads, until it closes. After an error, the events stay in the outbox. */
export async function copyHistory(
  node: SeatNode,
  file: string,
  onError: (error: unknown) => void,
): Promise<void> {
  while (node.status().role !== 'closed') {
    try {
      if ((await copyBatch(node, file)) < BATCH_EVENTS) await sleep(POLL_MS);
    } catch (error) {
      onError(error);
      await sleep(RETRY_MS);
    }
  }
}

async function copyBatch(node: SeatNode, file: string): Promise<number> {
  const { role, clusterId } = node.status();
  if (role !== 'leader' || clusterId === undefined) return 0;
  const events = await node.read((state) => oldestEvents(state, BATCH_EVENTS));
  const last = events.at(-1);
  if (last === undefined) return 0;
  storeEvents(file, clusterId, events);
  // After a crash here, the next leader reads the same events, and `storeEvents` skips them.
  await node.propose({ type: 'trim', index: last.index });
  return events.length;
}

/** Adds the events after the cursor, and advances it. One transaction does both, because a former leader may still run. */
export function storeEvents(file: string, clusterId: string, events: readonly SeatEvent[]): void {
  const db = new DatabaseSync(file);
  try {
    // The outbox is trimmed next, so the commit must survive a power cut.
    db.exec(`PRAGMA synchronous = EXTRA; BEGIN IMMEDIATE; ${SCHEMA}`);
    const cursor = db.prepare('SELECT cluster, command FROM cursor').get();
    // A new or recovered cluster can use the same indexes for other commands.
    if (cursor !== undefined && cursor.cluster !== clusterId)
      throw new Error(`${file} holds the history of another cluster: move it away to start a new history`);
    let copiedIndex = Number(cursor?.command ?? 0);
    const insert = db.prepare('INSERT INTO history VALUES (?, ?, ?, ?)');
    for (const { index, type, seat, user } of events) {
      if (index <= copiedIndex) continue;
      insert.run(index, type, seat, user);
      copiedIndex = index;
    }
    db.prepare('REPLACE INTO cursor VALUES (?, ?)').run(clusterId, copiedIndex);
    db.exec('COMMIT');
  } finally {
    // This rolls back an open transaction.
    db.close();
  }
}

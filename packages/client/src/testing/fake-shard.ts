import { compareBytes, EMPTY_BYTES, utf8Decode, type Writer } from '@flotilla/base';
import {
  type Command,
  depthOfField,
  Op,
  type Read,
  ReadKind,
  Status,
  writeConflict,
  writeCounted,
  writeGap,
  writeOk,
  writeRangeDeleted,
  writeRecord,
  writeRedirect,
  writeWait,
} from '@flotilla/wire';

/**
 * A fake shard holds records, session rows and move state. Records and rows move with the shard, as in a real
 * cluster.
 */

export interface FakeRecord {
  readonly key: Uint8Array;
  value: Uint8Array;
  version: number;
  createVersion: number;
}

export interface FakeMove {
  readonly moveId: number;
  readonly target: number;
  /** `copying`: the source serves; `frozen`: no group does. */
  state: 'copying' | 'frozen';
}

/** The retry delay that a move target suggests before activation. */
const RETRY_MS = 10;

export class FakeShard {
  owner = 1;
  epoch = 1;
  move: FakeMove | undefined;
  /** The group that still has a frozen copy and replies `moved`; other groups reply `wrongGroup`. */
  frozenIn = 0;
  /** Groups that do not serve the shard name the one that does. */
  givesHints = true;
  revision = 0;
  /** The revision at each split; the length is the depth. */
  splits: number[] = [];
  /** The number of page requests to answer with a gap. */
  gaps = 0;
  readonly records: Map<string, FakeRecord> = new Map();
  readonly rows: Map<string, { floor: number; results: Map<number, Uint8Array> }> = new Map();
  /** Every execution, as `session/seq`. */
  readonly executed: string[] = [];

  sorted(): FakeRecord[] {
    return [...this.records.values()].sort((left, right) => compareBytes(left.key, right.key));
  }

  /** Returns the other half, with the records that `moves` selects. */
  split(moves: (key: Uint8Array) => boolean): FakeShard {
    this.epoch++;
    this.splits = [...this.splits, this.revision];
    const { owner, epoch, revision, splits } = this;
    const other = Object.assign(new FakeShard(), { owner, epoch, revision, splits });
    for (const [session, { floor, results }] of this.rows)
      other.rows.set(session, { floor, results: new Map(results) });
    for (const [name, record] of this.records) {
      if (moves(record.key) && this.records.delete(name)) other.records.set(name, record);
    }
    return other;
  }

  beginMove(moveId: number, target: number): void {
    this.move = { moveId, target, state: 'copying' };
  }

  freeze(): void {
    if (this.move !== undefined) this.move.state = 'frozen';
  }

  /** The target serves from now on. */
  activate(): void {
    if (this.move === undefined) return;
    this.frozenIn = this.owner;
    this.owner = this.move.target;
    this.epoch++;
    this.move = undefined;
  }

  /** Completes a move in one step. */
  moveTo(target: number): void {
    this.beginMove(0, target);
    this.activate();
  }

  /** Executes one command as a state machine would and writes its result. */
  execute(out: Writer, gid: number, session: string, floor: number, seq: number, command: Command): void {
    if (!this.admit(out, gid, command)) return;
    const row = this.rows.get(session) ?? { floor: 0, results: new Map<number, Uint8Array>() };
    const kept = row.results.get(seq);
    if (kept !== undefined) {
      out.raw(kept);
      return;
    }
    if (seq < row.floor) {
      out.u8(Status.belowFloor);
      return;
    }
    const at = out.length;
    this.#run(out, command);
    this.executed.push(`${session}/${seq}`);
    row.floor = Math.max(row.floor, floor);
    row.results.set(seq, out.bytes.slice(at, out.length));
    for (const old of [...row.results.keys()]) if (old < row.floor) row.results.delete(old);
    this.rows.set(session, row);
  }

  serveRead(out: Writer, gid: number, read: Read): void {
    if (!this.admit(out, gid, read)) return;
    if (read.kind === ReadKind.get || read.kind === ReadKind.peek || read.kind === ReadKind.exists) {
      const record = this.records.get(read.key.toHex());
      if (record === undefined) out.u8(Status.absent);
      else writeRecord(out, record.version, record.createVersion, record.value);
      return;
    }
    let inside = this.sorted().filter((record) => {
      return (
        compareBytes(record.key, read.key) >= 0 && (!read.hasEnd || compareBytes(record.key, read.to) < 0)
      );
    });
    if (read.reverse) inside = inside.reverse();
    const [first] = inside;
    if (this.gaps > 0 && first !== undefined) {
      this.gaps--;
      // The bound is exclusive for a reverse scan.
      writeGap(out, read.reverse ? new Uint8Array([...first.key, 0]) : first.key);
      return;
    }
    if (read.kind === ReadKind.count) {
      writeCounted(out, Math.min(inside.length, read.limit), inside[read.limit]?.key ?? EMPTY_BYTES);
      return;
    }
    let bytes = 0;
    const page = inside.slice(0, read.limit).filter((record, at) => {
      bytes += record.key.length + record.value.length;
      return at === 0 || bytes <= read.bytesMax;
    });
    out.u8(Status.page);
    out.u32(page.length);
    for (const record of page) {
      out.bytes16(record.key);
      out.u53(record.version);
      out.u53(record.createVersion);
      out.bytes32(record.value);
    }
    out.bool(page.length < inside.length);
  }

  /** Writes a rejection and returns false unless the group serves the shard at this epoch. */
  admit(out: Writer, gid: number, { shard, epoch }: Pick<Read, 'shard' | 'epoch'>): boolean {
    const { move } = this;
    const splitAt = this.splits[depthOfField(shard)];
    if (gid === this.owner && splitAt !== undefined) {
      out.u8(Status.split);
      out.u8(this.splits.length);
      out.u32(this.epoch);
      out.u53(splitAt);
      return false;
    }
    if (gid === move?.target) {
      writeWait(out, Status.notReady, RETRY_MS);
      return false;
    }
    if (gid === this.owner && move?.state === 'frozen') {
      writeRedirect(out, Status.moved, move.target, this.epoch + 1);
      return false;
    }
    if (gid === this.owner && epoch === this.epoch) return true;
    if (gid === this.frozenIn && gid !== this.owner) {
      writeRedirect(out, Status.moved, this.owner, this.epoch);
      return false;
    }
    const [owner, at] = this.givesHints || gid === this.owner ? [this.owner, this.epoch] : [0, 0];
    writeRedirect(out, Status.wrongGroup, owner, at);
    return false;
  }

  #run(out: Writer, command: Command): void {
    const name = command.key.toHex();
    const found = this.records.get(name);
    if ((command.flags & 4) !== 0 && (found?.version ?? 0) !== command.version) {
      writeConflict(out, found?.version ?? 0);
      return;
    }
    const version = ++this.revision;
    if (command.op === Op.deleteRange) {
      const inside = this.sorted().filter((record) => {
        if (compareBytes(record.key, command.key) < 0) return false;
        return command.value.length === 0 || compareBytes(record.key, command.value) < 0;
      });
      const now = inside.slice(0, command.ttl);
      for (const record of now) this.records.delete(record.key.toHex());
      writeRangeDeleted(out, version, now.length, inside[command.ttl]?.key ?? EMPTY_BYTES);
      return;
    }
    if (command.op === Op.delete) {
      this.records.delete(name);
      writeOk(out, version);
      return;
    }
    let value = command.value.slice();
    if (command.op === Op.append && found !== undefined)
      value = new Uint8Array([...found.value, ...command.value]);
    if (command.op === Op.increment) {
      const sum =
        Number(utf8Decode(found?.value ?? new Uint8Array([48]))) + Number(utf8Decode(command.value));
      if (Number.isNaN(sum)) {
        out.u8(Status.notANumber);
        return;
      }
      value = new TextEncoder().encode(String(sum));
    }
    const createVersion = found?.createVersion ?? version;
    this.records.set(name, { key: command.key.slice(), value, version, createVersion });
    writeOk(out, version, command.op === Op.increment ? value : EMPTY_BYTES);
  }
}

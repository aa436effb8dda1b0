import { DISK_RESERVE_BYTES, must } from '@flotilla/base';
import type { DataGroup, Pin } from '@flotilla/kv';
import type { StatusProblem } from '@flotilla/wire';
import { type PinLoss, pinLimits, pinLosses, writePinLost } from '@flotilla/wire/internal/read-snapshots';
import type { FeatureContext } from '../node/context.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import type { MemoryLimit } from '../node/memory-bound.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { PinnedReader } from '../rpc/read-batch.ts';
import { describeHolders, type HeldPin } from './holders.ts';

const PERIOD_MS = 1_000;
const ENDED_MAX = 1_024;
/** The age from which `doctor` names a pin. */
const OLD_MS = 600_000;

/** A pin belongs to its user, not to a connection. Under another user's name it does not exist. */
export interface PinName {
  readonly gid: number;
  readonly userId: number;
  readonly id: string;
}

export interface PinStats {
  /** One for each snapshot and group. */
  readonly open: number;
  readonly imageBytes: number;
  /** The pins that ended before their client closed them. */
  readonly lost: ReadonlyMap<PinLoss, number>;
}

interface OpenPin extends PinName, HeldPin {
  readonly pin: Pin;
  readonly replica: DataReplica;
  readonly machine: DataGroup;
  heardAtMs: number;
}

export function keyOfPin({ gid, userId, id }: PinName): string {
  return `${gid} ${userId} ${id}`;
}

function bytesOf(pins: Iterable<OpenPin>): number {
  let bytes = 0;
  for (const { pin } of pins) bytes += pin.bytes;
  return bytes;
}

function trim(ended: Set<string> | Map<string, PinLoss>): void {
  if (ended.size > ENDED_MAX) ended.delete(ended.keys().next().value as string);
}

/** The open pins of a store. It ends those that exceed a limit, and remembers why. */
export class PinRegistry {
  readonly #context: FeatureContext;
  readonly #limit: MemoryLimit;
  readonly #task: PeriodicTask;
  readonly #open = new Map<string, OpenPin>();
  /** The latest pins that have ended. Closes are frequent, and must not displace the reasons of losses. */
  readonly #closed = new Set<string>();
  readonly #losses = new Map<string, PinLoss>();
  readonly #lost = new Map<PinLoss, number>(pinLosses.map((reason) => [reason, 0]));

  constructor(context: FeatureContext) {
    this.#context = context;
    this.#limit = context.memory.limit('snapshots', () => bytesOf(this.#open.values()));
    this.#task = new PeriodicTask(context.now, PERIOD_MS);
  }

  /** Returns why the pin would exceed a limit, if it would. Only a monitor learns who the other users are. */
  excess(name: PinName, isMonitor: boolean): string | undefined {
    const { gid, userId } = name;
    const nowMs = this.#context.now();
    const others = [...this.#open.values()].filter(
      (each) => each.gid === gid && keyOfPin(each) !== keyOfPin(name),
    );
    const own = others.filter((each) => each.userId === userId);
    if (others.length >= pinLimits.perGroup) {
      const shown = isMonitor ? others : own;
      const hidden = others.length - shown.length;
      const parts = [
        describeHolders(shown, nowMs),
        hidden > 0 && `other users hold ${hidden}, and flotilla doctor names them`,
      ];
      return `group ${gid} has ${others.length} open snapshots (${parts.filter(Boolean).join('; ')})`;
    }
    return userId !== 0 && own.length >= pinLimits.perUser
      ? `this user has ${own.length} open snapshots (${describeHolders(own, nowMs)})`
      : undefined;
  }

  /** Names the holders of the pins that fill a limit, or else of those that may have been forgotten. */
  conditions(): readonly StatusProblem[] {
    const { now, options } = this.#context;
    const pins = [...this.#open.values()];
    const byGroup = Map.groupBy(pins, ({ gid }) => gid);
    const byUser = Map.groupBy(pins, ({ gid, userId }) => `${gid} ${userId}`);
    const full = pins.filter(
      ({ gid, userId }) =>
        must(byGroup.get(gid), 'its group').length >= pinLimits.perGroup ||
        (userId !== 0 && must(byUser.get(`${gid} ${userId}`), 'its user').length >= pinLimits.perUser),
    );
    const named = full.length > 0 ? full : pins.filter(({ openedAtMs }) => now() - openedAtMs >= OLD_MS);
    if (named.length === 0) return [];
    return [
      {
        severity: 'advice',
        what:
          full.length > 0
            ? `store ${options.storeId} refuses new read snapshots, because a group or a user has reached its limit`
            : `store ${options.storeId} has read snapshots that have been open for over ${OLD_MS / 60_000} minutes`,
        evidence: describeHolders(named, now()),
        next: 'make these clients close each snapshot after its last read, or restart them',
        command: '',
      },
    ];
  }

  /** A close can overtake the step that would open the pin. */
  hasEnded(name: PinName): boolean {
    return this.#closed.has(keyOfPin(name)) || this.#losses.has(keyOfPin(name));
  }

  /** Opens a pin, unless an earlier copy of the request has. The client may already be reading that one. */
  open(name: PinName, holder: string, replica: DataReplica, create: () => Pin): Pin {
    const key = keyOfPin(name);
    const nowMs = this.#context.now();
    const earlier = this.#open.get(key);
    if (earlier !== undefined) return earlier.pin;
    const pin = create();
    if (pin.copies.size === 0) return pin;
    this.#open.set(key, {
      ...name,
      holder,
      pin,
      replica,
      machine: replica.machine,
      openedAtMs: nowMs,
      heardAtMs: nowMs,
    });
    this.applied();
    return pin;
  }

  renew(name: PinName): void {
    const open = this.#open.get(keyOfPin(name));
    if (open !== undefined) open.heardAtMs = this.#context.now();
  }

  close(name: PinName): void {
    this.#remove(keyOfPin(name));
    trim(this.#closed.add(keyOfPin(name)));
  }

  /** The pin can end between two reads of a batch, so each read looks it up. */
  readerOf(name: PinName): PinnedReader {
    const key = keyOfPin(name);
    this.renew(name);
    return (read, out, holes) => {
      const open = this.#open.get(key);
      if (open !== undefined && this.#isCurrent(open)) open.pin.read(read, out, holes);
      else writePinLost(out, this.#losses.get(key) ?? 'replica');
    };
  }

  /** Keeps the images within their limit, at the expense of the user who has most. */
  applied(): void {
    while (this.#open.size > 0 && bytesOf(this.#open.values()) > this.#limit.bytes) {
      const byUser = [...Map.groupBy(this.#open.values(), ({ userId }) => userId).values()];
      const [pins] = byUser.sort((left, right) => bytesOf(right) - bytesOf(left));
      const largest = pins?.sort((left, right) => right.pin.bytes - left.pin.bytes)[0];
      this.#lose(keyOfPin(must(largest, 'an open pin')), 'memory');
    }
  }

  tick(): void {
    if (this.#open.size === 0 || !this.#task.takeIfDue()) return;
    for (const [key, open] of this.#open) {
      const loss = this.#lossOf(open);
      if (loss !== undefined) this.#lose(key, loss);
    }
  }

  storeStats(): { readonly pins: PinStats } {
    return {
      pins: { open: this.#open.size, imageBytes: bytesOf(this.#open.values()), lost: new Map(this.#lost) },
    };
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    return { pins: this.#open.size };
  }

  #lossOf(open: OpenPin): PinLoss | undefined {
    const { now, ports } = this.#context;
    const { pins } = open.machine;
    if (!this.#isCurrent(open)) return 'replica';
    if (now() - open.heardAtMs >= pinLimits.silence) return 'silence';
    if (now() - open.openedAtMs >= pinLimits.age) return 'age';
    if (pins.hasClosedShard) return 'closed';
    return ports.disk.freeBytes() < DISK_RESERVE_BYTES && pins.keepsDropped(open.pin) ? 'disk' : undefined;
  }

  /** After a Raft snapshot or a removal, the host deletes the state of the former state machine. */
  #isCurrent({ gid, replica, machine }: OpenPin): boolean {
    return (
      this.#context.host.replica(gid) === replica &&
      replica.machine === machine &&
      replica.broken === undefined
    );
  }

  #lose(key: string, loss: PinLoss): void {
    const open = must(this.#remove(key), 'an open pin');
    trim(this.#losses.set(key, loss));
    this.#lost.set(loss, (this.#lost.get(loss) ?? 0) + 1);
    this.#context.log.log('info', 'read-snapshot-lost', {
      gid: open.gid,
      reason: loss,
      imageBytes: open.pin.bytes,
    });
  }

  /** The state of a stopped replica stays as it is. Its next load deletes the generations that a pin has kept. */
  #remove(key: string): OpenPin | undefined {
    const open = this.#open.get(key);
    this.#open.delete(key);
    if (open !== undefined && this.#isCurrent(open)) open.machine.pins.close(open.pin);
    return open;
  }
}

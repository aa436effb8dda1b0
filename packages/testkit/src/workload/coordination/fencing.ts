import type { Task } from '@flotilla/base';
import { CheckFailure } from '../../checkers/failure.ts';
import { EXPIRING_PREFIX } from '../keys.ts';
import type { Activity } from './activity.ts';
import type { Caller, Found } from './caller.ts';
import { atomic, transact } from './transaction.ts';

const RESOURCES = 3;
/** Shorter than the patience of an intent, so that a lease can run out between a prepare and its commit. */
const TTLS_MS = [80, 200, 500] as const;
const WRITES_PER_LEASE_MAX = 6;

/** A reader found that no token below `token` held the lease, and afterwards that the log had `length` entries. */
interface Observation {
  readonly reader: string;
  readonly token: number;
  readonly length: number;
}

function tokensIn(log: Found | undefined): number[] {
  return log?.value.split(';').slice(0, -1).map(Number) ?? [];
}

/** A lease, and a log to which its holders append their tokens. */
class Resource {
  readonly #lease: string;
  readonly #log: string;
  readonly #observations: Observation[] = [];
  #highestToken = 0;

  constructor(number: number) {
    this.#lease = `${EXPIRING_PREFIX}lease/${number}`;
    this.#log = `fenced/${number}`;
  }

  /** Acquires the lease if it is free, and writes whether or not it still holds it. */
  *hold(caller: Caller): Task {
    const { random } = caller;
    const ttlMs = caller.pick(TTLS_MS);
    const value = caller.uniqueId();
    const earlier = this.#highestToken;
    const token = yield* this.#acquire(caller, value, ttlMs);
    if (token === undefined) return;
    if (token <= earlier)
      this.#fail(`${caller.name} received token ${token} after token ${earlier} was issued`);
    this.#highestToken = Math.max(this.#highestToken, token);
    const condition = { kind: 'value', value } as const;
    for (let left = 1 + random.below(WRITES_PER_LEASE_MAX); left > 0; left--) {
      yield* caller.sleep(random.unit() * ttlMs * (random.chance(0.1) ? 2 : 0.2));
      if (!(yield* this.#append(caller, token))) return;
      if (random.chance(0.3)) yield* caller.write(this.#lease, { kind: 'put', value, condition }, ttlMs);
    }
    if (random.chance(0.5)) yield* caller.write(this.#lease, { kind: 'delete', condition });
  }

  /** Takes the lease from its holder, as an operator would. */
  *revoke(caller: Caller): Task {
    if (caller.random.chance(0.5)) yield* caller.deletePrefix(this.#lease);
    else yield* caller.write(this.#lease, { kind: 'delete' });
    yield* this.observe(caller);
  }

  /** Reads the lease and then the log. Holders that had lost the lease by then must add nothing more. */
  *observe(caller: Caller): Task {
    const earlier = this.#highestToken;
    const token = (yield* caller.get(this.#lease))?.createVersion ?? earlier + 1;
    const tokens = tokensIn(yield* caller.get(this.#log));
    this.#observations.push({ reader: caller.name, token, length: tokens.length });
  }

  *finish(caller: Caller): Task {
    const tokens = tokensIn(yield* caller.get(this.#log));
    const late = tokens.findIndex((token, at) => token < (tokens[at - 1] ?? 0));
    if (late >= 0) this.#fail(`token ${tokens[late]} wrote after token ${tokens[late - 1]}`);
    for (const { reader, token, length } of this.#observations) {
      const next = tokens[length] ?? token;
      if (next < token)
        this.#fail(`token ${next} wrote entry ${length + 1} after ${reader} saw its lease end`);
    }
  }

  /** Returns the token. A commit returns no version, so a transaction has to read it. */
  *#acquire(caller: Caller, value: string, ttlMs: number): Task<number | undefined> {
    if (caller.random.chance(0.7)) {
      const outcome = yield* caller.write(
        this.#lease,
        { kind: 'put', value, condition: { kind: 'absent' } },
        ttlMs,
      );
      return outcome.kind === 'ok' ? outcome.version : undefined;
    }
    const isAcquired = yield* atomic(caller, (tx) => {
      tx.checkCreated(this.#lease, 0);
      tx.write(this.#lease, value, ttlMs);
      tx.write(`${this.#log}/holder`, value);
    });
    const record = isAcquired ? yield* caller.get(this.#lease) : undefined;
    return record?.value === value ? record.createVersion : undefined;
  }

  #append(caller: Caller, token: number): Task<boolean | undefined> {
    const [lease, log] = [this.#lease, this.#log];
    return transact(caller, function* (tx) {
      const [record] = yield* tx.getMany([log]);
      tx.checkCreated(lease, token);
      tx.write(log, `${record?.value ?? ''}${token};`);
      return true;
    });
  }

  #fail(message: string): never {
    throw new CheckFailure('fencing', `${this.#lease}: ${message}`);
  }
}

/**
 * Checks fencing tokens. Leases are records with a TTL, and the version that created one is its token. Holders write
 * in transactions that check the token. None may commit after anyone has seen that its lease expired, was deleted or
 * passed to another holder.
 */
export class Fencing implements Activity {
  readonly #resources = Array.from({ length: RESOURCES }, (_, number) => new Resource(number));

  step(caller: Caller): Task {
    const resource = caller.pick(this.#resources);
    const dice = caller.random.below(100);
    if (dice < 45) return resource.hold(caller);
    return dice < 52 ? resource.revoke(caller) : resource.observe(caller);
  }

  *finish(caller: Caller): Task {
    for (const resource of this.#resources) yield* resource.finish(caller);
  }
}

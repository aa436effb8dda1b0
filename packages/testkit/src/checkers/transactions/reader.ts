import { type Fields, fieldsOf, InputError, listOf, numberOf, oneOf, show, textOf } from '../../input.ts';
import type { ListStep, ListTransaction } from './history.ts';

/**
 * Transactions in the JSON Lines history format:
 *
 *   {"client":"a","call":"transaction","invoked":1,"responded":2,"outcome":"ok",
 *    "steps":[{"call":"get","key":"x","result":["1"]},{"call":"append","key":"y","value":"2"}]}
 */

export interface TransactionLimits {
  readonly steps: number;
  /** Over all lists that were read. */
  readonly elements: number;
  /** Over all distinct clients, keys and elements. */
  readonly characters: number;
}

/** Bounds the memory that a check needs. */
const LIMITS: TransactionLimits = { steps: 500_000, elements: 20_000_000, characters: 64_000_000 };
/** What a distinct string counts as in addition to its length. */
const STRING_OVERHEAD = 32;

const FIELDS = ['client', 'call', 'invoked', 'responded', 'outcome', 'steps'];
const outcomes = {
  ok: 'committed',
  conflict: 'not-applied',
  'not-applied': 'not-applied',
  unknown: 'unknown',
} as const;
const outcomeNames = Object.keys(outcomes) as (keyof typeof outcomes)[];

/** Collects the transactions of a history. Throws {@link InputError}, without the line number. */
export class TransactionReader {
  readonly transactions: ListTransaction[] = [];
  readonly #limits: TransactionLimits;
  readonly #used = { steps: 0, elements: 0, characters: 0 };
  /** Each read repeats the earlier elements of its list, so equal strings are shared. */
  readonly #strings = new Map<string, string>();
  /** By key and element. */
  readonly #appendLines = new Map<string, Map<string, number>>();

  constructor(limits: TransactionLimits = LIMITS) {
    this.#limits = limits;
  }

  add(value: unknown, line: number): void {
    const fields = fieldsOf(value, '', FIELDS);
    const client = this.#shared(textOf(fields.client, 'client'));
    const invokedAt = numberOf(fields.invoked, 'invoked');
    const outcome = outcomes[oneOf(fields.outcome, 'outcome', outcomeNames)];
    const respondedAt =
      outcome === 'unknown' ? undefined : numberOf(fields.responded, 'responded', invokedAt);
    const given = listOf(fields.steps, 'steps');
    this.#count('steps', Math.max(1, given.length));
    const steps = given.flatMap((step, at): ListStep[] => {
      const place = `steps[${at}]`;
      if (oneOf(fieldsOf(step, place).call, `${place}.call`, ['get', 'append']) === 'append')
        return [this.#append(fieldsOf(step, place, ['call', 'key', 'value']), place, line)];
      const read = fieldsOf(step, place, ['call', 'key', 'result']);
      // A transaction that did not commit may have read anything, or failed before the read returned.
      return outcome === 'committed' ? [this.#read(read, place)] : [];
    });
    this.transactions.push({ client, line, invokedAt, respondedAt, outcome, steps });
  }

  #append(fields: Fields, place: string, line: number): ListStep {
    const key = this.#shared(textOf(fields.key, `${place}.key`));
    const element = this.#element(fields.value, () => `${place}.value`);
    const lines = this.#appendLines.get(key) ?? new Map<string, number>();
    const earlier = lines.get(element);
    if (earlier !== undefined)
      throw new InputError(
        `${place}.value`,
        `line ${earlier} already appends ${show(element)} to ${show(key)}: use a new value for each append, also in a retry`,
      );
    this.#appendLines.set(key, lines.set(element, line));
    return { kind: 'append', key, element };
  }

  #read(fields: Fields, place: string): ListStep {
    const key = this.#shared(textOf(fields.key, `${place}.key`));
    if (fields.result === undefined)
      throw new InputError(`${place}.result`, 'required for a read; use [] or null for an absent key');
    const given = listOf(fields.result ?? [], `${place}.result`);
    this.#count('elements', given.length);
    const list = given.map((element, at) => this.#element(element, () => `${place}.result[${at}]`));
    return { kind: 'read', key, list };
  }

  /**
   * Reads a list element, which is a string or a safe integer. Other numbers are rejected because parsing may round
   * two of them to the same value.
   */
  #element(value: unknown, place: () => string): string {
    if (typeof value === 'string' || Number.isSafeInteger(value)) return this.#shared(String(value));
    throw new InputError(place(), `a string or a whole number below 2^53 is required, got ${show(value)}`);
  }

  #shared(text: string): string {
    const known = this.#strings.get(text);
    if (known !== undefined) return known;
    this.#count('characters', text.length + STRING_OVERHEAD);
    this.#strings.set(text, text);
    return text;
  }

  #count(what: keyof TransactionLimits, amount: number): void {
    this.#used[what] += amount;
    if (this.#used[what] <= this.#limits[what]) return;
    const [unit, advice] = {
      steps: ['steps', 'record shorter runs, each on new keys'],
      elements: [
        'elements in the lists that were read',
        'change to new keys more often, to keep lists short',
      ],
      characters: ['characters in distinct clients, keys and values', 'use shorter ones'],
    }[what];
    throw new InputError('', `a history has at most ${this.#limits[what]} ${unit}: ${advice}`);
  }
}

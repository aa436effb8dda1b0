import { binaryText } from '@flotilla/base';
import { CheckKind, type Part, type TransactionCheck } from '@flotilla/wire';

/** A half-open key range, with one character per byte. */
export interface Span {
  readonly from: string;
  readonly to: string;
}

/** Sorts after every key. */
const END = '\u0100';

export function keySpan(key: Uint8Array): Span {
  const from = binaryText(key);
  return { from, to: `${from}\0` };
}

/** Returns the span of a key range. `to` is unbounded if it is empty or undefined. */
export function rangeSpan(from: Uint8Array, to: Uint8Array | undefined): Span {
  return { from: binaryText(from), to: to === undefined || to.length === 0 ? END : binaryText(to) };
}

function checkSpan(check: TransactionCheck): Span {
  return check.kind === CheckKind.range ? rangeSpan(check.key, check.to) : keySpan(check.key);
}

export function checkSpans({ checks }: Part): Span[] {
  return checks.map(checkSpan);
}

export function writeSpans({ writes }: Part): Span[] {
  return writes.map(({ key }) => keySpan(key));
}

/** An immutable set of keys. */
export class SpanSet {
  /** Disjoint and in ascending order. */
  readonly #spans: Span[] = [];

  constructor(spans: readonly Span[]) {
    const sorted = spans.toSorted((left, right) =>
      left.from < right.from ? -1 : left.from > right.from ? 1 : 0,
    );
    for (const span of sorted) {
      const last = this.#spans.at(-1);
      if (span.from >= span.to) continue;
      if (last === undefined || last.to < span.from) this.#spans.push(span);
      else if (span.to > last.to) this.#spans[this.#spans.length - 1] = { from: last.from, to: span.to };
    }
  }

  overlaps({ from, to }: Span): boolean {
    const spans = this.#spans;
    let low = 0;
    let high = spans.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((spans[middle] as Span).to <= from) low = middle + 1;
      else high = middle;
    }
    return from < to && low < spans.length && (spans[low] as Span).from < to;
  }
}

import { CheckFailure } from '../failure.ts';

/** Transactions over append-only lists. Each key holds one list, which is initially empty. */

export type ListStep =
  | { readonly kind: 'read'; readonly key: string; readonly list: readonly string[] }
  /** An element is appended to a key at most once in a history, so it identifies its writer. */
  | { readonly kind: 'append'; readonly key: string; readonly element: string };

export interface ListTransaction {
  readonly client: string;
  /** In the file of a recorded history. */
  readonly line?: number;
  /** An earlier event has a lower position. Events at the same position are concurrent. */
  readonly invokedAt: number;
  readonly respondedAt: number | undefined;
  /** A transaction with an unknown outcome may take effect at any time after its invocation, or never. */
  readonly outcome: 'committed' | 'not-applied' | 'unknown';
  /** Reads are ignored unless the transaction committed. */
  readonly steps: readonly ListStep[];
}

const SHOWN_ELEMENTS = 4;
const SHOWN_STEPS = 12;

export function quote(text: string): string {
  return JSON.stringify(text);
}

/** Shows the end of a list, where two reads of a key usually differ. */
function formatList(list: readonly string[]): string {
  const shown = list.slice(-SHOWN_ELEMENTS).map(quote);
  const omitted = list.length - shown.length;
  return `[${(omitted > 0 ? [`… ${omitted} more`, ...shown] : shown).join(', ')}]`;
}

function formatStep(step: ListStep): string {
  return step.kind === 'read'
    ? `read ${quote(step.key)} = ${formatList(step.list)}`
    : `append ${quote(step.element)} to ${quote(step.key)}`;
}

/** `T1: c3 [4, 9] committed: read "x" = ["a"]; append "b" to "x"` */
function formatTransaction(transaction: ListTransaction, at: number): string {
  const { client, line, invokedAt, respondedAt, outcome, steps } = transaction;
  const end = outcome === 'unknown' ? '…' : (respondedAt ?? '…');
  const shown = steps.slice(0, SHOWN_STEPS).map(formatStep);
  if (steps.length > shown.length) shown.push(`… ${steps.length - shown.length} more steps`);
  const place = line === undefined ? '' : ` (line ${line})`;
  return `T${at + 1}${place}: ${client} [${invokedAt}, ${end}] ${outcome}: ${shown.join('; ')}`;
}

/** A failure whose story lists the transactions as T1, T2, …, followed by the explanation. */
export function anomaly(
  message: string,
  transactions: readonly ListTransaction[],
  explanation: readonly string[] = [],
): CheckFailure {
  return new CheckFailure('serializability', message, [
    ...transactions.map(formatTransaction),
    ...explanation,
  ]);
}

/**
 * Client operations and their results. Positions order the events of a history: an earlier event has a lower
 * position. Timestamps are used only in reports.
 */

export type Condition =
  | { readonly kind: 'absent' }
  | { readonly kind: 'present' }
  | { readonly kind: 'version'; readonly version: number }
  | { readonly kind: 'value'; readonly value: string };

export type Call =
  | { readonly kind: 'get' }
  | { readonly kind: 'put'; readonly value: string; readonly condition?: Condition }
  | { readonly kind: 'append'; readonly value: string; readonly condition?: Condition }
  | { readonly kind: 'increment'; readonly delta: number; readonly condition?: Condition }
  | { readonly kind: 'delete'; readonly condition?: Condition };

export type Outcome =
  /** A successful write. `version` is set if the response had one; `value` is the result of an increment. */
  | { readonly kind: 'ok'; readonly version?: number; readonly value?: string }
  /** A read that found a value. */
  | { readonly kind: 'found'; readonly value: string; readonly version?: number }
  | { readonly kind: 'absent' }
  /** A condition did not hold. The actual version, 0 for an absent key. */
  | { readonly kind: 'conflict'; readonly version?: number }
  /** The operation may have taken effect, may do so later, or may never. */
  | { readonly kind: 'unknown' }
  /** The operation has not taken effect and never will. */
  | { readonly kind: 'not-applied' };

export interface Operation {
  readonly client: string;
  readonly key: string;
  readonly call: Call;
  readonly invokedAt: number;
  /** Undefined if there was no response, which counts as `unknown`. */
  readonly respondedAt: number | undefined;
  readonly outcome: Outcome;
  readonly invokedMs?: number;
  readonly respondedMs?: number;
}

/** One scan over a range of keys; every key listed, and every key not listed, is an observation. */
export interface ScanObservation {
  readonly client: string;
  readonly prefix: string;
  readonly invokedAt: number;
  readonly respondedAt: number;
  readonly records: readonly { readonly key: string; readonly value: string; readonly version?: number }[];
  /** The scan stopped at its limit: nothing is said about keys after the last one listed. */
  readonly limited: boolean;
  readonly invokedMs?: number;
  readonly respondedMs?: number;
}

/**
 * Whether `key` sorts after `other` in UTF-8 byte order, which equals code point order. `>` compares UTF-16
 * code units, which puts characters above U+FFFF before U+E000. Avoids encoding because this is a hot path in
 * the simulator.
 */
export function isAfter(key: string, other: string): boolean {
  const shorter = Math.min(key.length, other.length);
  for (let at = 0; at < shorter; at++) {
    if (key.charCodeAt(at) !== other.charCodeAt(at))
      return (key.codePointAt(at) as number) > (other.codePointAt(at) as number);
  }
  return key.length > other.length;
}

export function isUnknown(operation: Operation): boolean {
  return operation.outcome.kind === 'unknown' || operation.respondedAt === undefined;
}

/** True unless the operation surely changed nothing. */
export function mayChange(operation: Operation): boolean {
  const { call, outcome } = operation;
  return call.kind !== 'get' && outcome.kind !== 'not-applied' && outcome.kind !== 'conflict';
}

function short(text: string): string {
  return text.length <= 48 ? `"${text}"` : `"${text.slice(0, 12)}…${text.slice(-30)}" (${text.length} long)`;
}

function formatCondition(condition: Condition | undefined): string {
  switch (condition?.kind) {
    case undefined:
      return '';
    case 'absent':
      return ' if absent';
    case 'present':
      return ' if present';
    case 'version':
      return ` if version ${condition.version}`;
    case 'value':
      return ` if ${short(condition.value)}`;
  }
}

function formatCall(call: Call): string {
  switch (call.kind) {
    case 'get':
      return 'get';
    case 'increment':
      return `increment by ${call.delta}${formatCondition(call.condition)}`;
    case 'delete':
      return `delete${formatCondition(call.condition)}`;
    default:
      return `${call.kind} ${short(call.value)}${formatCondition(call.condition)}`;
  }
}

function formatOutcome(outcome: Outcome): string {
  const at = 'version' in outcome && outcome.version !== undefined ? `, version ${outcome.version}` : '';
  switch (outcome.kind) {
    case 'ok':
      return `ok${outcome.value === undefined ? '' : ` ${short(outcome.value)}`}${at}`;
    case 'found':
      return `found ${short(outcome.value)}${at}`;
    case 'conflict':
      return `conflict${at}`;
    case 'unknown':
      return 'outcome unknown';
    case 'not-applied':
      return 'not applied';
    case 'absent':
      return 'absent';
  }
}

function formatTime(position: number | undefined, ms: number | undefined): string {
  if (position === undefined) return '…';
  return ms === undefined ? `#${position}` : `${(ms / 1000).toFixed(4)} s`;
}

/** `c3 [1.2000 s, 1.2410 s] put "a" to k: ok, version 7` */
export function formatOperation(operation: Operation): string {
  const { client, key, call, outcome } = operation;
  const span = `[${formatTime(operation.invokedAt, operation.invokedMs)}, ${formatTime(
    isUnknown(operation) ? undefined : operation.respondedAt,
    operation.respondedMs,
  )}]`;
  return `${client} ${span} ${formatCall(call)} on ${key}: ${formatOutcome(outcome)}`;
}

/** The operations of each key, in order of invocation; scans count as reads of every key in their range. */
export function byKey(
  operations: readonly Operation[],
  scans: readonly ScanObservation[] = [],
): Map<string, Operation[]> {
  const keys = new Map<string, Operation[]>();
  for (const operation of operations) {
    keys.getOrInsert(operation.key, []).push(operation);
  }
  for (const scan of scans) {
    const last = scan.records.at(-1)?.key;
    const records = new Map(scan.records.map((record) => [record.key, record]));
    for (const [key, list] of keys) {
      if (!key.startsWith(scan.prefix)) continue;
      if (scan.limited && (last === undefined || isAfter(key, last))) continue;
      const record = records.get(key);
      list.push({
        client: `${scan.client} (scan)`,
        key,
        call: { kind: 'get' },
        invokedAt: scan.invokedAt,
        respondedAt: scan.respondedAt,
        outcome: record === undefined ? { kind: 'absent' } : foundOutcome(record),
        ...(scan.invokedMs === undefined ? {} : { invokedMs: scan.invokedMs }),
        ...(scan.respondedMs === undefined ? {} : { respondedMs: scan.respondedMs }),
      });
    }
  }
  for (const list of keys.values()) list.sort((left, right) => left.invokedAt - right.invokedAt);
  return keys;
}

function foundOutcome(record: { readonly value: string; readonly version?: number }): Outcome {
  return record.version === undefined
    ? { kind: 'found', value: record.value }
    : { kind: 'found', value: record.value, version: record.version };
}

import { Reader, Writer } from '@flotilla/base';
import { type StatusProblem, severities } from '@flotilla/wire';

/**
 * Returns the problems that one part of a store currently has. It is called for every status request, so it must be
 * cheap. Status shows the problems unchanged, so `what` should name the store.
 */
export type ConditionSource = () => readonly StatusProblem[];

const CONDITIONS_MAX = 16;
const TEXT_LENGTH_MAX = 500;
const TEXT_BYTES_MAX = 3 * TEXT_LENGTH_MAX;
/** A severity and four empty strings. */
const CONDITION_BYTES_MIN = 17;

/** The most severe conditions of all sources, bounded in number and length. */
export function collectConditions(sources: readonly ConditionSource[]): StatusProblem[] {
  return sources
    .flatMap((source) => source())
    .sort((left, right) => severities.indexOf(left.severity) - severities.indexOf(right.severity))
    .slice(0, CONDITIONS_MAX)
    .map(({ severity, what, evidence, next, command }) => ({
      severity,
      what: what.slice(0, TEXT_LENGTH_MAX),
      evidence: evidence.slice(0, TEXT_LENGTH_MAX),
      next: next.slice(0, TEXT_LENGTH_MAX),
      // A truncated command would be a different command.
      command: command.length <= TEXT_LENGTH_MAX ? command : '',
    }));
}

export function encodeConditions(conditions: readonly StatusProblem[]): Uint8Array {
  const out = new Writer(256);
  out.u32(conditions.length);
  for (const { severity, what, evidence, next, command } of conditions) {
    out.u8(severities.indexOf(severity));
    for (const text of [what, evidence, next, command]) out.text(text);
  }
  return out.take();
}

export function decodeConditions(bytes: Uint8Array): StatusProblem[] {
  const from = new Reader(bytes);
  const conditions: StatusProblem[] = [];
  for (let left = from.count(CONDITIONS_MAX, CONDITION_BYTES_MIN); left > 0; left--) {
    conditions.push({
      severity: severities[from.u8()] ?? 'warning',
      what: from.text(TEXT_BYTES_MAX),
      evidence: from.text(TEXT_BYTES_MAX),
      next: from.text(TEXT_BYTES_MAX),
      command: from.text(TEXT_BYTES_MAX),
    });
  }
  from.expectEnd();
  return conditions;
}

import { type StatusProblem, severities } from '@flotilla/wire';
import { enumeration, type Layout, list, message, struct, text32 } from '@flotilla/wire/layout';

/**
 * Returns the problems that one part of a store currently has. It is called for every status request, so it must be
 * cheap. Status shows the problems unchanged, so `what` should name the store. A problem also raises an alert,
 * unless it is advice without a `code`.
 */
export type ConditionSource = () => readonly StatusProblem[];

const CONDITIONS_MAX = 16;
const TEXT_LENGTH_MAX = 500;
const OTHER_KIND = 'other';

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

/** Counts the conditions that raise an alert, by their code. */
export function countConditions(sources: readonly ConditionSource[]): Map<string, number> {
  const counts = new Map([[OTHER_KIND, 0]]);
  for (const { severity, code } of sources.flatMap((source) => source())) {
    if (severity === 'advice' && code === undefined) continue;
    const kind = code ?? OTHER_KIND;
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  return counts;
}

const text = text32(3 * TEXT_LENGTH_MAX);
const severity = enumeration(severities, 'warning');
const condition: Layout<StatusProblem> = struct({
  severity,
  what: text,
  evidence: text,
  next: text,
  command: text,
});
export const conditionList = message(list(condition, CONDITIONS_MAX));

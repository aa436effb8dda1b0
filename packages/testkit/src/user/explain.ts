import { asFailure, CheckFailure } from '../checkers/failure.ts';
import type { SimWorld } from '../world/sim-world.ts';

export const STORY_EVENTS = 30;

/** Adds the report of the run to an error. The whole report is the message, since that is what test runners print. */
export function explain(error: unknown, { seed, time, events }: SimWorld): CheckFailure {
  const { checker, message, story, atMs } = asFailure(error);
  const lines = story.length > 0 ? story : events.story(STORY_EVENTS);
  const head = `${checker}: ${message} (seed ${seed}, after ${time.monoMs().toFixed(1)} ms)`;
  return new CheckFailure(checker, [head, ...lines.map((line) => `  ${line}`)].join('\n'), lines, atMs);
}

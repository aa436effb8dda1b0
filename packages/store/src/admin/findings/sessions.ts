import { sessionLimits } from '@flotilla/wire';
import type { FindingContext } from './context.ts';

const REUSE = 'reuse clients instead of connecting for each request';

/** Reports the shard that is nearest to its limit of session rows. */
export function findInSessions({ reports, addProblem }: FindingContext): void {
  const [fullest] = [...reports.values()]
    .flatMap(({ sessionRows }) => sessionRows ?? [])
    .sort((one, other) => other.rows - one.rows);
  if (fullest === undefined) return;
  const { rowsPerShard, reservedFrom } = sessionLimits;
  const what = `shard ${fullest.shard} has ${fullest.rows} of at most ${rowsPerShard} client sessions`;
  if (fullest.rows >= reservedFrom * rowsPerShard) {
    const evidence =
      'sessions are opened faster than they are evicted, so the writes of some new clients wait';
    addProblem({ severity: 'warning', what, evidence, next: REUSE, command: '' });
  } else {
    const evidence =
      'stores evict sessions before the limit; if a client loses both a reply and its session, the outcome of that write is unknown';
    addProblem({
      severity: 'advice',
      what,
      evidence,
      next: `${REUSE}, or give short-lived clients their own user`,
      command: '',
    });
  }
}

import { type Db, UnavailableError } from '@flotilla/client';
import { expect, test } from 'vitest';
import { ExitCode, failureOf } from '../failure.ts';
import type { Output } from '../output.ts';
import { followDoubling } from './follow-doubling.ts';

test('a failure while following does not invite a second doubling', async () => {
  const status = () => Promise.reject(new UnavailableError('no store is reachable'));
  const error = await followDoubling({ admin: { status } } as unknown as Db, {} as Output, 8).catch(
    failureOf,
  );
  expect(error).toMatchObject({
    exitCode: ExitCode.unavailable,
    report: {
      code: 'FLOTILLA_UNAVAILABLE',
      message:
        'no store is reachable; the doubling continues: follow it with flotilla shards double --from 8',
      retry: 'never',
      outcome: 'unknown',
    },
  });
});

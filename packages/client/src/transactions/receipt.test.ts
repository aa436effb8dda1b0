import { expect, test } from 'vitest';
import { FacadeHarness } from '../testing/facade-harness.ts';

test('an open transaction cannot outlast the cancellation of its ID', async () => {
  const harness = new FacadeHarness();
  const tx = (await harness.connect()).begin({ applyOnce: true, requestId: 'late' });
  tx.put('k', 'v');
  harness.time.advance(600_001);
  expect(await harness.failureOf(tx.commit())).toMatchObject({
    outcome: 'not-applied',
    message: expect.stringContaining('more than 10 minutes'),
  });
});

import type { KeyRecord } from '@flotilla/client';
import { expect, test } from 'vitest';
import { limits } from '../limits.ts';
import { readEach } from './commit.ts';
import { Claim, ValueBudget } from './value-budget.ts';

const keys = Array.from({ length: 100 }, (_, at) => `k${at}`);

/** Runs twenty commands at once. Returns how many succeeded, and the most keys that were being read. */
async function readTogether(valueBytes: number): Promise<{ succeeded: number; peakKeys: number }> {
  const budget = new ValueBudget(limits.runningBytes);
  const record = { value: { length: valueBytes } } as KeyRecord;
  let [reading, peakKeys] = [0, 0];
  async function peekMany({ length }: readonly unknown[]): Promise<KeyRecord[]> {
    reading += length;
    peakKeys = Math.max(peakKeys, reading);
    for (let turn = 0; turn < 20; turn++) await Promise.resolve();
    reading -= length;
    return Array.from({ length }, () => record);
  }
  const results = await Promise.allSettled(
    Array.from({ length: 20 }, async () => {
      using claim = new Claim(budget);
      const visited: string[] = [];
      await readEach({ peekMany }, keys, claim, (key) => claim.resize(visited.push(key) * valueBytes));
      return visited;
    }),
  );
  for (const result of results) {
    if (result.status === 'fulfilled') expect(result.value).toEqual(keys);
    else expect(result.reason.message).toMatch(/^TRYAGAIN/);
  }
  expect([budget.usedBytes, budget.unsizedKeys]).toEqual([0, 0]);
  return { succeeded: results.filter(({ status }) => status === 'fulfilled').length, peakKeys };
}

test('commands with large values are refused before they have read them', async () => {
  const { succeeded, peakKeys } = await readTogether(500_000);
  expect(succeeded).toBeGreaterThan(0);
  expect(peakKeys * 500_000).toBeLessThan(1.5 * limits.runningBytes);
});

test('commands with small values all read at the same time', async () => {
  const { succeeded, peakKeys } = await readTogether(100);
  expect([succeeded, peakKeys > 1500]).toEqual([20, true]);
});

test('a claim may fill the budget but not exceed it', () => {
  const budget = new ValueBudget(10);
  new Claim(budget).resize(6);
  const claim = new Claim(budget);
  claim.resize(4);
  expect(() => claim.resize(5)).toThrow('TRYAGAIN');
  expect(budget.usedBytes).toBe(10);
});

import { expect, test } from 'vitest';
import { decidePromotion } from './promotion-decision.ts';
import type { PromotionFacts } from './types.ts';

const point = { id: 'b/point-1', time: 1 };
const missing = { reason: 'missing-point', message: '' } as const;
/** One column of the table each. */
const consents = [
  {},
  { takeOver: true },
  { acceptLoss: true },
  { acceptLoss: true, takeOver: true },
  { acceptLoss: true, id: point.id },
  { acceptLoss: true, takeOver: true, id: point.id },
];
const LOSS = 'loss-not-accepted';
const LOSSLESS = ['switch', 'takeover', 'switch', 'takeover', 'switch', 'takeover'];
const LOSSY = [LOSS, LOSS, 'drill', 'takeover', 'drill', 'takeover'];
const needsId = (reason: string): string[] => [LOSS, LOSS, reason, reason, 'drill', 'takeover'];

test.for<[string, Partial<PromotionFacts>, string[]]>([
  ['a demoted primary', { isLossless: true }, LOSSLESS],
  ['a primary that is not demoted', {}, LOSSY],
  ['a replicated demotion', { isReplica: true }, LOSSY],
  ['a primary with a successor', { successorClusterId: 'c' }, LOSSY],
  ['a chain that no restore could pass', { problem: missing, unreachable: point }, LOSSY],
  ['a later backup', { laterBackup: point }, needsId('avoidable-loss')],
  ['an empty destination', { problem: missing }, needsId('destination-unread')],
  ['a lost destination', { problem: { reason: 'storage', message: '' } }, needsId('destination-unread')],
  ['an unfinished switch', { state: 'committed', isLossless: true }, LOSSLESS],
  ['an unfinished lossy promotion', { state: 'committed' }, LOSSY],
  ['a drill', { state: 'drill' }, [LOSS, LOSS, 'nothing', 'takeover', 'nothing', 'takeover']],
  ['a primary', { state: 'promoted' }, ['nothing', 'takeover', 'nothing', 'takeover', 'nothing', 'takeover']],
])('the decisions for %s', ([, given, expected]) => {
  const base = {
    state: 'standby',
    sourceClusterId: 'a',
    point,
    pendingPoints: 0,
    isLossless: false,
  } as const;
  const decisions = consents.map((consent) => decidePromotion({ ...base, ...given }, consent));
  expect(decisions.map((each) => (each.kind === 'refuse' ? each.reason : each.kind))).toEqual(expected);
});

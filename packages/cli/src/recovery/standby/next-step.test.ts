import type { PromotionPlan } from '@flotilla/client/internal/standby';
import { expect, test } from 'vitest';
import { parseFlags } from '../../framework/flags.ts';
import { standbyFlags } from './flags.ts';
import { type Invocation, nextStep } from './next-step.ts';

const point = { id: 'b/point-1', time: 1 };
const [alive, silent, unproven] = (['alive', 'silent', 'unproven'] as const).map((kind) => ({
  kind,
  text: kind,
}));

function commandAfter(plan: Partial<PromotionPlan>, given: Record<string, unknown> = {}): string | undefined {
  const options = parseFlags({ plan: true, ...given }, standbyFlags) as Invocation['options'];
  const base = {
    state: 'standby',
    sourceClusterId: 'a',
    point,
    pendingPoints: 0,
    isLossless: false,
  } as const;
  return nextStep({ ...base, ...plan }, { location: 'dest', clusterId: 'b', options }).command;
}

test.each<[string, Partial<PromotionPlan>, string | undefined]>([
  ['a running primary', { activity: alive }, undefined],
  ['a running successor', { activity: alive, successorClusterId: 'c' }, undefined],
  ['a drill beside its primary', { state: 'drill', activity: alive }, undefined],
  ['a finished promotion', { state: 'promoted' }, undefined],
  ['a demoted primary', { activity: silent, isLossless: true }, 'promote dest'],
  ['a silent primary', { activity: silent }, 'promote dest --accept-loss --take-over'],
  ['an unproven silence', { activity: unproven }, undefined],
  [
    'later data after a lost point',
    { activity: silent, laterBackup: point, problem: { reason: 'missing-point', message: '' } },
    'resync dest',
  ],
  [
    'a later backup without points',
    { activity: silent, laterBackup: point },
    'promote dest --plan --id b/point-1',
  ],
  ['an unreadable destination', { problem: { reason: 'storage', message: '' } }, undefined],
  [
    'unreadable points',
    { activity: silent, problem: { reason: 'wrong-key', message: '' } },
    'promote dest --plan --id b/point-1',
  ],
  [
    'a drill whose primary is demoted',
    { state: 'drill', activity: { kind: 'silent', text: '', isDemoted: true } },
    undefined,
  ],
  ['a drill whose primary is lost', { state: 'drill', activity: silent }, 'take-over dest --id b/point-1'],
  ['a drill whose primary may run', { state: 'drill', activity: unproven }, undefined],
  ['a drill without its destination', { state: 'drill' }, undefined],
  [
    'an unfinished promotion',
    { state: 'committed', activity: silent },
    'promote dest --accept-loss --take-over --id b/point-1',
  ],
  [
    'signed backups',
    { activity: silent, isSigned: true },
    `promote dest --accept-loss --take-over --sign-key "\${SIGN_KEY:?set it to the file of the signing key}"`,
  ],
])('the plan names the command for %s', (_, plan, words) => {
  expect(commandAfter(plan)).toBe(words && `flotilla standby ${words} --cluster-id=b`);
});

test('the command repeats the given keys, point and connection, but never --force', () => {
  const given = { encryptionKey: "my 'key", id: 'b/point-0', endpoints: 'h:1', json: true };
  expect(commandAfter({ activity: silent }, { ...given, takeOver: true, force: true })).toBe(
    `flotilla standby promote dest --encryption-key 'my '\\''key' --id b/point-0 --accept-loss --take-over --endpoints=h:1 --cluster-id=b`,
  );
});

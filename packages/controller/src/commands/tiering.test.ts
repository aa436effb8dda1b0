import { applyConfigDelta, diffConfig, tierLimits } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ControllerHarness, refusedBy } from '../testing/harness.ts';
import { type ControllerCommand, commandToControlValue, parseControllerCommand } from './command.ts';
import { incarnationName } from './set-format.ts';

const init = (destination: string): ControllerCommand => ({ kind: 'tierInit', destination });
const set = (prefix: string, afterMs = 5): ControllerCommand => ({ kind: 'tierSet', prefix, afterMs });

function cluster(): ControllerHarness {
  const harness = new ControllerHarness();
  harness.bootstrap(3);
  for (const format of [2, 3])
    harness.ok({ kind: 'setFormat', format, incarnations: harness.config.stores.map(incarnationName) });
  return harness;
}

function refusal(harness: ControllerHarness, command: ControllerCommand): string {
  return refusedBy(harness, () => harness.run(command)).code;
}

test('the destination is set once, before any rule, and has no credentials', () => {
  const harness = cluster();
  for (const command of [
    set('a'),
    init('cold'),
    init('s3://key:secret@bucket'),
    init('s3://bucket/a?token=1'),
  ])
    expect(refusal(harness, command)).toBe('bad-request');
  for (const changed of [true, false]) expect(harness.ok(init('s3://bucket/cold')).changed).toBe(changed);
  expect(refusal(harness, init('/cold'))).toBe('bad-request');
});

test('a recall replaces the rules under its prefix and asks for a pass, and everything survives a reload', () => {
  const harness = cluster();
  const before = harness.config;
  for (const command of [init('/cold'), set('b'), set('a/1'), set(''), set('c')]) harness.ok(command);
  expect(harness.ok(set('b')).changed).toBe(false);
  harness.ok({ kind: 'tierUnset', prefix: 'c' });
  const run = harness.ok({ kind: 'tierRecall', prefix: 'a' }).configNumber;
  const collection = { run, timeMs: 9, objects: 1, objectBytes: 7, unreferencedBytes: 2 };
  harness.ok({ kind: 'tierCollected', collection });
  expect(harness.ok({ kind: 'tierCollected', collection: { ...collection, timeMs: 8 } }).changed).toBe(false);
  harness.reload();
  const rules = [
    { prefix: '', afterMs: 5 },
    { prefix: 'a', afterMs: undefined },
    { prefix: 'b', afterMs: 5 },
  ];
  expect(harness.config.extensions?.tiering).toMatchObject({ destination: '/cold', rules, run, collection });
  expect(applyConfigDelta(before, diffConfig(before, harness.config))).toEqual(harness.config);
});

test('the number of rules is limited', () => {
  const harness = cluster();
  harness.ok(init('/cold'));
  for (let at = 0; at < tierLimits.rules; at++) harness.ok(set(`p${at}`));
  harness.ok(set('p0', 6));
  expect(refusal(harness, set('q'))).toBe('limit-reached');
});

test('the destination changes only under the config that was checked, and only the rules are kept', () => {
  const harness = cluster();
  harness.ok({ kind: 'setFormat', format: 4, incarnations: harness.config.stores.map(incarnationName) });
  const change = (checkedAt = harness.config.number): ControllerCommand => ({
    kind: 'tierInit',
    destination: '/next',
    checkedAt,
  });
  for (const command of [init('/cold'), set('a')]) harness.ok(command);
  expect(refusal(harness, change())).toBe('destination-in-use');
  const run = harness.ok({ kind: 'tierRecall', prefix: '' }).configNumber;
  harness.ok({
    kind: 'tierCollected',
    collection: { run, timeMs: 9, objects: 1, objectBytes: 7, unreferencedBytes: 2 },
  });
  expect(harness.run(change(run))).toMatchObject({ code: 'destination-in-use', retry: 'backoff' });
  expect(parseControllerCommand(commandToControlValue(change()), 3)).toStrictEqual(init('/next'));
  const answer = harness.run(change(), 'request');
  expect(harness.run(init('/next'), 'request')).toEqual(answer);
  expect(harness.config.extensions?.tiering).toEqual({
    destination: '/next',
    owner: expect.any(String),
    rules: [{ prefix: '', afterMs: undefined }],
    run: harness.config.number,
  });
});

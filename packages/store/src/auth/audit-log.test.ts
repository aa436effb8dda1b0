import type { LogFields } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { AuditLog } from './audit-log.ts';
import type { RangeCommand } from './range-delete-audit.ts';

test('denials of many identities are limited per second, and changes are not', () => {
  const lines: LogFields[] = [];
  let nowMs = 0;
  const audit = new AuditLog({ log: (_level, _event, fields) => lines.push(fields) }, () => nowMs);
  const record = (at: number) => ({ identity: `user ${at}`, from: 'client:1', action: 'join' });
  for (let at = 0; at <= 100; at++) audit.denied(record(at));
  audit.record({ ...record(0), result: 'ok' });
  nowMs = 1_000;
  audit.tick();
  audit.denied(record(100));
  expect(lines.slice(99)).toMatchObject([record(99), { result: 'ok' }, { omitted: 1 }, record(100)]);
});

const client = { identity: 'user a', from: 'app' };

function range(start: string, end: string): RangeCommand {
  const bytes = (text: string): Uint8Array => Uint8Array.from(text, (each) => each.charCodeAt(0));
  return { start: bytes(start), end: bytes(end), isProbe: false };
}

test('range deletes have a limit of their own, and one record at the start of each', () => {
  const lines: unknown[] = [];
  let nowMs = 0;
  const audit = new AuditLog({ log: (_level, _event, fields) => lines.push(fields) }, () => nowMs);
  for (let end = 0; end <= 10; end++) audit.rangeDelete(client, range('', `${end}`));
  audit.rangeDelete(client, range('', '0'));
  audit.denied({ ...client, action: 'put' });
  nowMs = 1_000;
  audit.tick();
  audit.rangeDelete(client, range('', '10'));
  expect(lines.slice(10)).toMatchObject([
    { result: 'denied' },
    { action: 'deleteRange', omitted: 1 },
    client,
  ]);
});

test.each([
  ['a/', 'a0', { prefix: 'a/' }],
  ['', '', { prefix: '' }],
  ['\xfe', '\xff', { prefixHex: 'fe' }],
  ['a5', 'b', { from: 'a5', to: 'b' }],
  ['a', '', { from: 'a' }],
])('the records of a range delete name its range, and add up to its count (%#)', (start, end, bounds) => {
  const lines: unknown[] = [];
  let nowMs = 0;
  const audit = new AuditLog(
    { log: (_level, _event, { result, details }) => lines.push([result, details]) },
    () => nowMs,
  );
  const pass = (seconds: number): void => {
    for (let left = seconds; left > 0; left--) {
      nowMs += 1_000;
      audit.tick();
    }
  };
  audit.rangeDelete(client, range(start, end))(1_000);
  const slow = audit.rangeDelete(client, range(`${start}next`, end));
  pass(12);
  slow(7);
  audit.rangeDelete(client, range(start, end))(undefined);
  pass(30);
  expect(lines).toEqual([
    ['allowed', bounds],
    ['ok', { ...bounds, deleted: 1_000 }],
    ['unknown', { ...bounds, deleted: 7 }],
  ]);
});

import type { LogFields } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { AuditLog } from './audit-log.ts';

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

test('range deletes have a limit of their own, and one record per range and second', () => {
  const lines: unknown[] = [];
  let nowMs = 0;
  const audit = new AuditLog({ log: (_level, _event, fields) => lines.push(fields) }, () => nowMs);
  const client = { identity: 'user a', from: 'app' };
  for (let end = 0; end <= 10; end++) audit.rangeDelete(client, Uint8Array.of(end));
  audit.rangeDelete(client, Uint8Array.of(0));
  audit.denied({ ...client, action: 'put' });
  nowMs = 1_000;
  audit.tick();
  audit.rangeDelete(client, Uint8Array.of(0));
  expect(lines.slice(10)).toMatchObject([
    { result: 'denied' },
    { action: 'deleteRange', omitted: 1 },
    client,
  ]);
});

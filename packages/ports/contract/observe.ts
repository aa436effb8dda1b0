import type { LogFields, LogLevel, LogSink } from '@flotilla/ports';
import { describe, expect, test } from 'vitest';

export interface LogSinkHarness {
  readonly sink: LogSink;
  read(): readonly { readonly level: LogLevel; readonly event: string; readonly fields: LogFields }[];
}

export function logSinkContract(name: string, make: () => LogSinkHarness): void {
  describe(`log sink contract: ${name}`, () => {
    test('keeps level, event and fields of each line, in order', () => {
      const { sink, read } = make();
      sink.log('info', 'leader-elected', { group: '1.4', term: 7 });
      sink.log('warn', 'slow-disk', { pendingMs: 3200 });
      sink.log('error', 'replica-quarantined', { group: '2.4', why: 'a checksum' });
      expect(read()).toEqual([
        { level: 'info', event: 'leader-elected', fields: { group: '1.4', term: 7 } },
        { level: 'warn', event: 'slow-disk', fields: { pendingMs: 3200 } },
        { level: 'error', event: 'replica-quarantined', fields: { group: '2.4', why: 'a checksum' } },
      ]);
    });

    test('tolerates fields that cannot be serialized', () => {
      const { sink, read } = make();
      const round: Record<string, unknown> = {};
      round.self = round;
      sink.log('info', 'odd', { round, nothing: undefined, big: 2n ** 70n });
      sink.log('info', 'after', {});
      expect(read().at(-1)?.event).toBe('after');
    });
  });
}

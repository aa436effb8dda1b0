import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DAY_MS } from '@flotilla/server/endpoint';
import { expect, onTestFinished, test, vi } from 'vitest';
import { privateCertificate } from '../testing/private-certificate.ts';
import type { Access } from './globals.ts';
import { warnOfOwnExpiry } from './own-expiry.ts';

test('a service warns daily in the last two weeks of its certificate, and outlasts a missing file', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-expiry-'));
  const tlsCert = join(directory, 'service.crt');
  // Valid for 30 days.
  const { cert } = await privateCertificate();
  writeFileSync(tlsCert, cert);
  vi.useFakeTimers();
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(directory, { recursive: true });
  });
  const warnings: string[] = [];
  const warningsIn = (days: number): string[] => {
    vi.advanceTimersByTime(days * DAY_MS);
    return warnings.splice(0);
  };
  const warning = expect.stringMatching(/^the certificate of this command expires in .*service\.crt/);
  {
    using _ = warnOfOwnExpiry({ warn: (text) => void warnings.push(text) }, { tlsCert } as Access);
    expect(warningsIn(15)).toEqual([]);
    warningsIn(1);
    expect(warningsIn(2)).toEqual([warning, warning]);
    rmSync(tlsCert);
    expect(warningsIn(1)).toEqual([]);
    writeFileSync(tlsCert, cert);
    expect(warningsIn(1)).toEqual([warning]);
  }
  expect(warningsIn(1)).toEqual([]);
});

import { describe, expect, test } from 'vitest';
import { certificateNameIn, certificateNameText, parseCertificateName } from './certificate-name.ts';

describe('the name in a certificate', () => {
  test('is the single Flotilla URI among the alternative names', () => {
    const names = 'DNS:s1.example, IP Address:10.0.0.1, URI:flotilla://c1/store/s1, URI:https://example/x';
    const name = { cluster: 'c1', role: 'store', id: 's1' } as const;
    expect(certificateNameIn(names)).toEqual(name);
    expect(certificateNameText(name)).toBe('flotilla://c1/store/s1');
  });

  test('is undefined if there are two Flotilla URIs', () => {
    expect(certificateNameIn('URI:flotilla://c1/store/s1, URI:flotilla://c1/store/s2')).toBeUndefined();
    expect(certificateNameIn('URI:flotilla://c1/store/s1, URI:flotilla://c1/admin/s1')).toBeUndefined();
  });

  test('cannot be injected through a quoted name', () => {
    expect(certificateNameIn('DNS:"a, URI:flotilla://c1/store/s1"')).toBeUndefined();
    expect(certificateNameIn('URI:"flotilla://c1/store/s1\\u0000"')).toBeUndefined();
    expect(certificateNameIn('DNS:"\\", URI:flotilla://c1/store/s1"')).toBeUndefined();
    expect(certificateNameIn('DNS:"a", URI:flotilla://c1/store/s1')?.id).toBe('s1');
  });

  test('has exactly three parts, written like store ids, and one of two roles', () => {
    expect(parseCertificateName(`flotilla://${'c'.repeat(64)}/client/${'i'.repeat(64)}`)).toBeDefined();
    const wrong = [
      `flotilla://${'c'.repeat(65)}/client/i`,
      `flotilla://c/client/${'i'.repeat(65)}`,
      'flotilla://c/store',
      'flotilla://c/store/s1/',
      'flotilla://c/store/s1?x',
      'flotilla:///store/s1',
      'flotilla://c/admin/s1',
      'flotilla://c/Store/s1',
      'FLOTILLA://c/store/s1',
      'https://c/store/s1',
      'flotilla://c/store/s%31',
      '',
    ];
    for (const uri of wrong) expect([uri, parseCertificateName(uri)]).toEqual([uri, undefined]);
    expect(certificateNameIn(undefined)).toBeUndefined();
    expect(certificateNameIn('')).toBeUndefined();
  });
});

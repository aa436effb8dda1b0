import { expect, test } from 'vitest';
import { parseBackupEnvironment } from './backup-environment.ts';

const ID = 'AWS_ACCESS_KEY_ID=id\r\n';

test.each([
  ['AWS_SECRET_ACCESS_KEY=a+b/c==', 'a+b/c=='],
  ['export AWS_SECRET_ACCESS_KEY="a b" # note', 'a b'],
  ["\n# note\n  AWS_SECRET_ACCESS_KEY='$a'\t", '$a'],
  ['aws_secret_access_key = a#b', 'a#b'],
  ['AWS_SECRET_ACCESS_KEY=#a', '#a'],
])('reads %j', (line, secret) => {
  const { variables, warnings } = parseBackupEnvironment(ID + line);
  expect(Object.fromEntries(variables)).toEqual({ AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: secret });
  expect(warnings).toEqual([]);
});

test.each([
  ['hidden==', 'line 2 does not have the form'],
  ['AWS_SECRET_ACCESS_KEY: hidden', 'line 2 does not have the form'],
  ['AWS_SECRET_ACCESS_KEY="hidden', 'a quote'],
  ['AWS_SECRET_ACCESS_KEY=“hidden”', 'not ASCII'],
  ['AWS_SECRET_ACCESS_KEY=$hidden', 'refers to a variable'],
  ['AWS_SECRET_ACCESS_KEY= # hidden', 'set both'],
  ['AWS_ACCESS_KEY_ID=hidden', 'already set'],
  ['AWS_ENDPOINT_URL=hidden:8333', 'not a URL'],
])('refuses %j without quoting the value', (line, problem) => {
  expect(() => parseBackupEnvironment(ID + line)).toThrow(new RegExp(`^(?!.*hidden).*${problem}`, 'i'));
});

test('accepts the name that the AWS CLI has for the region', () => {
  expect(parseBackupEnvironment('AWS_DEFAULT_REGION=eu').variables.get('AWS_REGION')).toBe('eu');
});

test('warns of settings with which a pod would have no lasting access', () => {
  const { variables, warnings } = parseBackupEnvironment('AWS_PROFILE=me\nAWS_SESSION_TOKEN=a');
  expect([...variables.keys()]).toEqual(['AWS_SESSION_TOKEN']);
  expect(warnings.join()).toMatch(/ignored AWS_PROFILE.*no S3 key.*expires/);
});

test.each([
  ['/home/zoë/my certs/ca.pem', '/home/zoë/my certs/ca.pem'],
  ['"ca.pem" # note', 'ca.pem'],
  ['', undefined],
])('keeps the path of AWS_CA_BUNDLE=%s out of the variables', (value, caBundle) => {
  expect(parseBackupEnvironment(`AWS_CA_BUNDLE=${value}`)).toMatchObject({ caBundle, variables: new Map() });
});

import { environmentName, settingNames } from '@flotilla/server/config';
import { expect, test } from 'vitest';
import { misspeltVariables } from './framework/misspelt-variables.ts';
import { runInProcess } from './testing/run-in-process.ts';

test.each([
  ['TOKENS_FILE', 'TOKEN_FILE'],
  ['TOKEN_FIEL', 'TOKEN_FILE'],
  ['TOKEN', 'TOKEN_FILE'],
  ['TLS_CA_FILE', 'TLS_CA'],
  ['DATA_DIR', 'DATA'],
  ['log_level', 'LOG_LEVEL'],
])('a store warns that the variable %s resembles %s', async (given, meant) => {
  const { err } = await runInProcess(['store'], {}, { [`FLOTILLA_${given}`]: 'secret' });
  expect(err).toContain(`the variable FLOTILLA_${given} is ignored: did you mean FLOTILLA_${meant}?`);
  expect(err).not.toContain('secret');
});

test.each(['store', 'gateway'])('%s accepts the variables of stores and of Kubernetes', async (command) => {
  const others = [
    'PORT',
    'SERVICE_HOST',
    'PORT_7401_TCP_ADDR',
    'GATEWAY_PORT',
    'LOCK_TOKEN',
    'CALLER_DIRECTORY',
  ];
  const names = [...settingNames.map(environmentName), ...others.map((name) => `FLOTILLA_${name}`)];
  expect(await misspeltVariables(command, Object.fromEntries(names.map((name) => [name, '1'])))).toEqual([]);
});

test.each([
  'store --id s1 --data',
  'store --config',
  'store --recovery-token-file',
  'store --kubernetes-credentials',
  'gateway --listen-key ./key --listen-cert',
  'status --token-file',
  'status --tls-ca',
  'dev --dir',
  'cert ca --cluster c1 --dir',
  'backup list',
  'tier init',
  'load',
  'inspect state',
])('%s names the cause of a mistyped path', async (command) => {
  const { code, err } = await runInProcess([...command.split(' '), '/dev/null/volume\r']);
  expect(err).toContain('the path "/dev/null/volume\\r" contains a carriage return');
  expect(code).toBe(1);
});

test('a quoted URL does not become a directory, and its credentials are not printed', async () => {
  const { err } = await runInProcess(['backup', 'list', '"s3://id:secret@bucket"']);
  expect(err).toContain('the path includes quotes');
  expect(err).not.toContain('secret');
});

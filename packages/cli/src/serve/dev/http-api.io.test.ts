import { expect, test, vi } from 'vitest';
import type { Globals } from '../../framework/globals.ts';
import { defaultHttpPort, serveHttpApi } from './http-api.ts';

test('a busy port is replaced unless the user has chosen it', async () => {
  const warn = vi.fn();
  const plan = { stores: [], listenHost: '127.0.0.1', endpoints: [], groups: {} };
  const globals = { timeoutMs: 1000, access: {} } as Globals;
  await using first = await serveHttpApi(plan, defaultHttpPort(7501), globals, warn);
  const port = Number(new URL(first.url).port);
  await using second = await serveHttpApi(plan, { ...defaultHttpPort(7401), port }, globals, warn);
  expect(second.url).not.toBe(first.url);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('uses a free port')]]);
  await expect(serveHttpApi(plan, { port, isRequired: true }, globals, warn)).rejects.toThrow('--http-port');
});
